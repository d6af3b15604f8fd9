/**
 * Moves channels to a position among their topic's retained messages, or creates them there.
 *
 * <p>{@link io.herald.broker.seek.ChannelSeek} first resolves the target to an offset in every
 * partition, validates the offsets, and only then moves the channel. A target that is invalid in
 * one partition therefore changes nothing in the others.
 */
package io.herald.broker.seek;
