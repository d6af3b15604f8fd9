package io.herald.persistence.partition;

/**
 * The stored times from which a segment's retention and expiry are computed, in epoch milliseconds.
 *
 * @param writtenMillis when its newest message was published, or when it was sealed if it is empty;
 *     0 while it is open
 * @param lastDueMillis the latest due time of its deferred messages; 0 if it has none or is open
 * @param discardedMillis when an administrator last discarded unfinished messages from this segment
 *     or an earlier one; 0 = never
 * @param compactedMillis when it was last compacted; 0 = never
 */
public record SegmentTimes(
    long writtenMillis, long lastDueMillis, long discardedMillis, long compactedMillis) {
  public static final SegmentTimes NONE = new SegmentTimes(0, 0, 0, 0);

  /**
   * Stands for a time that the first layout of format 4 did not store. It is in the year 9999, so
   * nothing looks expired because of it, and sums with it do not overflow.
   */
  public static final long UNKNOWN_MILLIS = 253_402_300_799_999L;

  public SegmentTimes sealed(long written, long lastDue) {
    return new SegmentTimes(written, lastDue, discardedMillis, compactedMillis);
  }

  SegmentTimes discarded(long millis) {
    return new SegmentTimes(writtenMillis, lastDueMillis, millis, compactedMillis);
  }

  SegmentTimes compacted(long millis) {
    return new SegmentTimes(writtenMillis, lastDueMillis, discardedMillis, millis);
  }
}
