package io.herald.persistence.replicated.raft;

/**
 * The heap that one Raft log may use, and the limits that follow from it. Ratis keeps an index of
 * all entries in the heap, and caches the newest two segments.
 *
 * <pre>
 * cached bytes      two segments           up to 12/16
 * cached objects    two segments            up to 1/16
 * index             one record per entry      the rest
 * </pre>
 *
 * @param heapBytes the whole share
 * @param segmentBytes the size of a segment, which is the unit in which a log is cached and purged
 */
public record LogShare(long heapBytes, long segmentBytes) {
  /** The heap for the objects of one entry in the index, and again for those in the cache. */
  static final int ENTRY_BYTES = 320;

  private static final long SEGMENT_BYTES_MAX = 32L << 20;
  private static final int SEGMENTS_PER_INDEX = 32;

  /** Divides a share of the heap for a log that retains {@code keptLogBytes} on disk. */
  static LogShare of(long heapBytes, long keptLogBytes) {
    return new LogShare(
        heapBytes, Math.min(SEGMENT_BYTES_MAX, Math.min(keptLogBytes, heapBytes / 8 * 3)));
  }

  /** The most entries in a segment, and in a request to a follower. */
  public int segmentEntries() {
    return (int) Math.max(1, heapBytes / ENTRY_BYTES / SEGMENTS_PER_INDEX);
  }

  /** Whether the open segment must be closed before the entry with this index is appended. */
  public boolean startsSegment(long index) {
    return index % segmentEntries() == 0;
  }

  /** How many entries fit beside this many {@linkplain RaftLog#cachedBytes cached bytes}. */
  public long entriesMax(long cachedBytes) {
    return (heapBytes - Math.min(cachedBytes, 2 * segmentBytes)) / ENTRY_BYTES
        - 2L * segmentEntries();
  }
}
