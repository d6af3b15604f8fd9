/** Rereads a partition's messages for a channel, and decides what a read without them means. */
package io.herald.broker.read;
