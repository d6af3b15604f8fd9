package io.herald.persistence.partition;

import io.herald.protocol.name.ChannelName;

/**
 * A change to a partition's segments, channels or publish keys; applied by {@link
 * ManifestState#apply}.
 */
public sealed interface ManifestEvent {

  /** The partition was created; its first message will have {@code firstOffset}. */
  record PartitionCreated(long firstOffset) implements ManifestEvent {}

  /**
   * The partition was restored from a backup, and skips the offsets in {@code [from, to)}.
   *
   * @param atMillis when it first ran again, since 1970
   */
  record PartitionRestored(long atMillis, long from, long to) implements ManifestEvent {}

  /** Messages from {@code baseOffset} on go to a new segment; no other segment is open. */
  record SegmentOpened(long segment, long baseOffset) implements ManifestEvent {}

  /** The open segment ends at {@code endOffset} and never changes again. */
  record SegmentSealed(long endOffset, long bytes, long sealedAtMillis, OffsetIndex index)
      implements ManifestEvent {}

  /**
   * The publish keys of messages in sealed segments that are still remembered. Replaces the keys of
   * the previous such event.
   */
  record PublishKeysKept(KeyLog keys) implements ManifestEvent {}

  /**
   * A carry-over is about to write segment {@code segment}; 0 = none is. Any earlier one that has
   * not completed is abandoned, and its data can be deleted.
   */
  record CarryOverStarted(long segment) implements ManifestEvent {}

  /**
   * What channels still needed of the segments from {@code baseOffset} to {@code endOffset} is
   * stored again in segment {@code segment}, which takes their place; 0 = they needed nothing.
   *
   * @param count number of messages in that segment
   */
  record SegmentsCarriedOver(
      long baseOffset,
      long endOffset,
      long segment,
      long bytes,
      long sealedAtMillis,
      OffsetIndex index,
      long count)
      implements ManifestEvent {}

  /** The data of a segment was deleted. */
  record SegmentDeleted(long segment) implements ManifestEvent {}

  /**
   * The topic was full: messages below {@code upTo} are not delivered any more, finished or not,
   * and their segments go.
   */
  record MessagesDropped(long upTo) implements ManifestEvent {}

  /** A channel reads from {@code startOffset} on. */
  record ChannelOpened(ChannelName channel, long startOffset) implements ManifestEvent {}

  record ChannelClosed(ChannelName channel) implements ManifestEvent {}

  /**
   * Messages from {@code offset} on are not given to the channels: the topic is paused or has none.
   */
  record MessagesHeld(long offset) implements ManifestEvent {}

  /** Messages are given to the channels as they come. */
  enum MessagesReleased implements ManifestEvent {
    INSTANCE
  }
}
