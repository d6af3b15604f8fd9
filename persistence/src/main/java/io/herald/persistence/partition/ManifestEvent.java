package io.herald.persistence.partition;

import io.herald.protocol.name.ChannelName;

/** A change to a partition's segments, channels or keys; see {@link ManifestState#apply}. */
public sealed interface ManifestEvent {

  /** The partition was created; its first message will have {@code firstOffset}. */
  record PartitionCreated(long firstOffset) implements ManifestEvent {}

  /**
   * The partition was restored from a backup and skips the offsets in {@code [from, to)}.
   *
   * @param atMillis when it first started after the restore, in epoch milliseconds
   */
  record PartitionRestored(long atMillis, long from, long to) implements ManifestEvent {}

  /** Messages starting at {@code baseOffset} go to a new segment; no other segment is open. */
  record SegmentOpened(long segment, long baseOffset) implements ManifestEvent {}

  /**
   * The open segment ends at {@code endOffset} and never changes again; see {@link SegmentTimes}.
   */
  record SegmentSealed(
      long endOffset,
      long bytes,
      long writtenMillis,
      long lastDueMillis,
      OffsetIndex index,
      Audiences audiences)
      implements ManifestEvent {}

  /** Replaces the deduplication keys of the manifest, or of a block of keys or markers. */
  record PublishKeysKept(KeyLog keys) implements ManifestEvent {}

  /** Replaces the list of key blocks. Since format 9. */
  record KeyBlocksChanged(KeyBlocks blocks) implements ManifestEvent {}

  /**
   * Adds the markers of a segment that is being sealed, and replaces all occurrences. Since format
   * 8.
   */
  record MarksKept(long segment, SegmentMarks marks) implements ManifestEvent {}

  /**
   * Replaces the list of marker blocks. Since format 9.
   *
   * @param lastSegment the manifest's markers of the segments up to this number are replaced
   * @param rest those of them that are still needed and are in no block
   */
  record MarkersMoved(KeyBlocks blocks, long lastSegment, KeyLog rest) implements ManifestEvent {}

  /** Replaces what the partition owes its first durable channel. Since format 9. */
  record BacklogChanged(WaitingBacklog backlog) implements ManifestEvent {}

  /**
   * A compaction is about to write segment {@code segment}; 0 means that none is in progress. Any
   * earlier incomplete compaction is abandoned, and its data can be deleted.
   */
  record CarryOverStarted(long segment) implements ManifestEvent {}

  /**
   * The segments from {@code baseOffset} to {@code endOffset} were compacted into segment {@code
   * segment}, which replaces them and contains only the messages that channels still need. If no
   * message is needed, {@code segment} is 0 and nothing replaces them; every deletion of segments
   * begins with such an event.
   *
   * @param count number of messages in the new segment
   * @param completeFrom the new segment has every message from this offset on
   */
  record SegmentsCarriedOver(
      long baseOffset,
      long endOffset,
      long segment,
      long bytes,
      long compactedMillis,
      OffsetIndex index,
      long count,
      long completeFrom)
      implements ManifestEvent {
    /** Removes the segments in a range of offsets, and replaces them with nothing. */
    public static SegmentsCarriedOver removal(long baseOffset, long endOffset) {
      return new SegmentsCarriedOver(baseOffset, endOffset, 0, 0, 0, OffsetIndex.EMPTY, 0, 0);
    }
  }

  /**
   * A sealed segment was uploaded to the archive and verified. Has no effect if the segment has
   * been deleted or replaced.
   *
   * @param baseOffset the segment's first offset, by which it is found
   */
  record SegmentArchived(long segment, long baseOffset, ArchivedCopy copy)
      implements ManifestEvent {}

  /** The local copy of an archived segment was deleted; see {@link SegmentArchived}. */
  record SegmentEvicted(long segment, long baseOffset) implements ManifestEvent {}

  /**
   * The object of an archived segment is missing or corrupt, and its local copy is intact, so it
   * needs another upload. Has no effect if the segment has been evicted or uploaded again.
   *
   * @param attempt identifies the object; see {@link ArchivedCopy}
   */
  record SegmentUnarchived(long segment, long baseOffset, long attempt) implements ManifestEvent {}

  /**
   * An operator has declared a part or all of a segment lost, so readers and channels skip those
   * messages. Has no effect if the segment has been uploaded again since.
   */
  record MessagesLost(long segment, long baseOffset, long attempt, ArchivedCopy.Loss loss)
      implements ManifestEvent {}

  /** The data of a segment was deleted. */
  record SegmentDeleted(long segment) implements ManifestEvent {}

  /**
   * The topic was full: messages below {@code upTo} are no longer delivered, whether finished or
   * not, and their segments are deleted.
   */
  record MessagesDropped(long upTo) implements ManifestEvent {}

  /**
   * An administrator discards unfinished messages, the oldest of which is at or after {@code from}.
   * The retention age of the segments from there on restarts, so that a rewind can undo a mistake.
   *
   * @param atMillis in epoch milliseconds
   */
  record MessagesDiscarded(long from, long atMillis) implements ManifestEvent {}

  /**
   * A channel starts reading at {@code startOffset}.
   *
   * @param revision the latest topic revision that the partition had seen
   */
  record ChannelOpened(ChannelName channel, long startOffset, long revision)
      implements ManifestEvent {}

  /** A channel was deleted; {@code revision} is as in {@link ChannelOpened}. */
  record ChannelClosed(ChannelName channel, long revision) implements ManifestEvent {
    /**
     * Creates the event that records that a deleted channel's cursor and traces have been removed.
     */
    public static ChannelClosed purged(ChannelName channel) {
      return new ChannelClosed(channel, 0);
    }
  }

  /** Messages from {@code offset} on are held, because the topic is paused or has no channel. */
  record MessagesHeld(long offset) implements ManifestEvent {}

  /**
   * The topic's {@code compression} setting changed. The manifest stores a copy of the setting,
   * because a node may have a replica of the partition but not of the topic's settings.
   */
  record CompressionChanged(boolean isUncompressed) implements ManifestEvent {}

  /** The partition no longer withholds messages: channels receive them as they arrive. */
  enum MessagesReleased implements ManifestEvent {
    INSTANCE
  }
}
