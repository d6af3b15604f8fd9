/**
 * Finds the dead letters of a channel and redrives them. Each round of a redrive reads the waiting
 * dead letters, republishes them for that channel only, and finishes them once the new messages are
 * stored, so an interrupted redrive loses nothing. Deduplication keys keep it from storing a
 * message twice.
 */
package io.herald.broker.redrive;
