/**
 * The binary form of messages: IDs, frames, and batches of frames that are written both to disk and
 * to consumers.
 */
package io.herald.protocol.message;
