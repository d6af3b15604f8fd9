package io.herald.persistence.partition;

/**
 * A segment of a partition's log.
 *
 * @param number part of its persistence ID; consecutive. A compacted segment, which contains only
 *     the unfinished messages of deleted segments, has a random negative number
 * @param baseOffset the offset of its first message
 * @param endOffset the offset after its last message; {@link Long#MAX_VALUE} while it is open
 * @param bytes total size of its frames; 0 while it is open
 * @param index the sparse offset index; empty while it is open
 * @param carriedCount the number of messages if the segment is compacted; otherwise 0
 * @param compactedTo compaction has removed no message at or after this offset; 0 if it is not
 *     compacted
 * @param archived its copy in the archive; {@link ArchivedCopy#NONE} if there is none
 */
public record Segment(
    long number,
    long baseOffset,
    long endOffset,
    long bytes,
    SegmentTimes times,
    OffsetIndex index,
    long carriedCount,
    long compactedTo,
    ArchivedCopy archived) {

  /** An uncompacted segment, which contains every message in its range. */
  public Segment(
      long number,
      long baseOffset,
      long endOffset,
      long bytes,
      SegmentTimes times,
      OffsetIndex index) {
    this(number, baseOffset, endOffset, bytes, times, index, 0, 0, ArchivedCopy.NONE);
  }

  public static Segment open(long number, long baseOffset) {
    return new Segment(number, baseOffset, Long.MAX_VALUE, 0, SegmentTimes.NONE, OffsetIndex.EMPTY);
  }

  /** This open segment with the contents that it has now, for readers. */
  public Segment closedAt(long tail, SegmentState state) {
    return new Segment(number, baseOffset, tail, state.bytes(), times, state.index());
  }

  /** A copy whose offset index has about one entry for every {@code entryBytes} of messages. */
  Segment withCoarseIndex(long entryBytes) {
    OffsetIndex coarse = index.thinnedTo((int) Math.max(1, bytes / entryBytes));
    return new Segment(
        number, baseOffset, endOffset, bytes, times, coarse, carriedCount, compactedTo, archived);
  }

  /** The offset of its first message, which compaction may have moved past {@code baseOffset}. */
  public long firstOffset() {
    return isCompacted() && index.size() > 0 ? index.offset(0) : baseOffset;
  }

  /** The offset from which it has every message. */
  public long completeFrom() {
    return Math.max(baseOffset, compactedTo);
  }

  public boolean isCompacted() {
    return number < 0;
  }

  /** Whether the archive has a copy; there may also be a local one. */
  public boolean isArchived() {
    return archived.bytes() > 0;
  }

  /** Whether the segment is only in the archive, and uses no disk space. */
  public boolean isEvicted() {
    return archived.isEvicted();
  }

  /** Whether the archive has a copy that an operator has not declared entirely lost. */
  public boolean hasObject() {
    return isArchived() && !archived.loss().isTotal();
  }

  public Segment with(ArchivedCopy copy) {
    return new Segment(
        number, baseOffset, endOffset, bytes, times, index, carriedCount, compactedTo, copy);
  }

  Segment with(SegmentTimes changed) {
    return new Segment(
        number, baseOffset, endOffset, bytes, changed, index, carriedCount, compactedTo, archived);
  }

  /** The number of messages in a sealed segment. */
  public long messageCount() {
    return isCompacted() ? carriedCount : endOffset - baseOffset;
  }

  /** Like {@link #messageCount}, without the offsets that an operator has declared lost. */
  public long readableCount() {
    return Math.max(0, messageCount() - archived.loss().offsets().offsetCount());
  }

  public boolean isOpen() {
    return endOffset == Long.MAX_VALUE;
  }

  /**
   * An upper bound on the number of messages in one stored batch of this segment. Every index entry
   * points to the start of a batch, so no batch is larger than the widest gap between two entries.
   */
  public long eventMessagesMax() {
    long most = 0;
    long from = baseOffset;
    for (int n = 0; n <= index.size(); n++) {
      long to = n < index.size() ? index.offset(n) : endOffset;
      most = Math.max(most, to - from);
      from = to;
    }
    return carriedCount > 0 ? Math.min(most, carriedCount) : most;
  }
}
