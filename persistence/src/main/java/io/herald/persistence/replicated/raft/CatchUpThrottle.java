package io.herald.persistence.replicated.raft;

import java.util.concurrent.TimeUnit;

/**
 * Limits the combined rate of the catch-ups that a node receives, or of those that it serves. Bytes
 * are charged after their transfer, and the receiver then pauses. Thread-safe.
 */
final class CatchUpThrottle {
  /** Unused time is credited up to this long, so that the transfer itself counts as a pause. */
  private static final long BURST_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  private final double nanosPerByte;
  private long paidNanos; // when the bytes so far are within the rate

  CatchUpThrottle(long bytesPerSecond, long nowNanos) {
    this.nanosPerByte = 1e9 / bytesPerSecond;
    this.paidNanos = nowNanos - BURST_NANOS;
  }

  /** Returns the pause in nanoseconds, which is 0 if there are no bytes to charge. */
  synchronized long charge(long bytes, long nowNanos) {
    long debt =
        Math.max(-BURST_NANOS, paidNanos - nowNanos) + (long) Math.ceil(bytes * nanosPerByte);
    paidNanos = nowNanos + debt;
    return bytes == 0 ? 0 : Math.max(0, debt);
  }

  /**
   * The bytes of one catch-up that are not charged: twice what its group has stored since it began.
   * It therefore gains on the leader at any limit, and ends before the leader has purged the Raft
   * log that it needs next. Not thread-safe.
   */
  static final class Exemption {
    private static final int INGEST_FACTOR = 2;

    private long ingestedBytes = Long.MAX_VALUE; // unknown at first
    private long credit;

    /** Takes the leader's count of applied bytes, which starts again when it restarts. */
    void ingested(long totalBytes) {
      credit += INGEST_FACTOR * Math.max(0, totalBytes - ingestedBytes);
      ingestedBytes = totalBytes;
    }

    /** Returns how many of these bytes must be charged. */
    long deduct(long bytes) {
      long exempt = Math.min(credit, bytes);
      credit -= exempt;
      return bytes - exempt;
    }
  }
}
