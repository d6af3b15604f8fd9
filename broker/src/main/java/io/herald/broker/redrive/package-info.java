/**
 * Finds the dead letters of a channel and redrives them. A redrive reads the waiting dead letters
 * and republishes them for that channel only. It finishes a dead letter only after the new message
 * is stored, so an interruption loses nothing. Deduplication keys prevent duplicate messages.
 *
 * <p>A replay republishes a range of the topic's own messages in the same way.
 */
package io.herald.broker.redrive;
