/**
 * Redrives dead letters to their source channel. Each round reads the waiting dead letters,
 * republishes them for that channel only, and finishes them once the new messages are stored, so an
 * interrupted redrive loses nothing.
 */
package io.herald.broker.redrive;
