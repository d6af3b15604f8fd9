/**
 * Seeks channels to a position among their topic's retained messages, and creates channels that
 * start at such a position.
 *
 * <p>{@link io.herald.broker.seek.ChannelSeek} first resolves a {@link
 * io.herald.broker.seek.SeekTarget} to an offset in every partition, validates the offsets with
 * {@link io.herald.broker.seek.SeekRule}, and only then moves the channel. A target that is invalid
 * in one partition therefore changes nothing in the others.
 */
package io.herald.broker.seek;
