/**
 * Sends dead letters back to the channel in which they died. Each round reads those that wait,
 * publishes them again for that channel only, and finishes them once that is stored, so a redrive
 * that is interrupted loses nothing.
 */
package io.herald.broker.redrive;
