package io.herald.persistence.partition;

import io.herald.persistence.cursor.OffsetRanges;

/**
 * The object in the archive that contains a sealed segment. Its key is derived from these numbers
 * instead of being stored, because tens of thousands of keys would not fit in a manifest's
 * snapshot.
 *
 * @param owner identifies the node or cluster that uploaded the object, and may delete it
 * @param attempt a random number that identifies the upload
 * @param bytes the object's compressed size; 0 if the segment is not archived
 * @param isEvicted whether the local copy has been deleted. The flag is set after the deletion, so
 *     the local copy of any archived segment may be missing
 * @param archiveId the ID of the archive that the object was uploaded to; 0 if unknown
 * @param loss the part of the object that an operator has declared lost; if the segment is not
 *     archived, the lost part of the local copy
 */
public record ArchivedCopy(
    long owner, long attempt, long bytes, boolean isEvicted, int archiveId, Loss loss) {
  /**
   * The largest archive ID. It is limited to three encoded bytes, because a manifest snapshot
   * stores the ID for every segment and must fit in one Raft entry.
   */
  public static final int ARCHIVE_ID_MAX = (1 << 20) - 1;

  public static final ArchivedCopy NONE = new ArchivedCopy(0, 0, 0, false, 0);

  /**
   * The part of a segment that cannot be read.
   *
   * @param events sequence numbers; the last range is open-ended if the end of the segment is lost
   * @param offsets the offsets of the messages in these events
   */
  public record Loss(OffsetRanges events, OffsetRanges offsets) {
    public static final Loss NONE = new Loss(OffsetRanges.EMPTY, OffsetRanges.EMPTY);

    /** The end of an open-ended range of sequence numbers. */
    public static final long END = 1L << 62;

    private static final OffsetRanges ALL_EVENTS = OffsetRanges.of(1, END);

    /** The loss of a whole sealed segment. */
    public static Loss of(Segment segment) {
      boolean isEmpty = segment.baseOffset() == segment.endOffset();
      return new Loss(
          ALL_EVENTS,
          isEmpty
              ? OffsetRanges.EMPTY
              : OffsetRanges.of(segment.baseOffset(), segment.endOffset()));
    }

    /** Whether the last event is lost. */
    public boolean includesEnd() {
      return events.contains(END - 1);
    }

    public boolean isTotal() {
      return !events.isEmpty() && events.equals(ALL_EVENTS);
    }

    /** The events that can still be read, starting at a sequence number. */
    public OffsetRanges intactEvents(long from) {
      return events.gapsWithin(Math.max(1, from), END);
    }

    public Loss plus(Loss more) {
      return new Loss(events.union(more.events), offsets.union(more.offsets));
    }
  }

  public ArchivedCopy(long owner, long attempt, long bytes, boolean isEvicted, int archiveId) {
    this(owner, attempt, bytes, isEvicted, archiveId, Loss.NONE);
  }

  public ArchivedCopy evicted() {
    return new ArchivedCopy(owner, attempt, bytes, true, archiveId, loss);
  }

  ArchivedCopy withLoss(Loss more) {
    return new ArchivedCopy(owner, attempt, bytes, isEvicted, archiveId, loss.plus(more));
  }

  /** Returns a copy that refers to another archive object, with the same isEvicted and loss. */
  public ArchivedCopy movedTo(ArchivedCopy object) {
    return new ArchivedCopy(
        object.owner, object.attempt, object.bytes, isEvicted, object.archiveId, loss);
  }
}
