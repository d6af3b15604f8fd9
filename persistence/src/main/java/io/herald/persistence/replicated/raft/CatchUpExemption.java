package io.herald.persistence.replicated.raft;

/**
 * The bytes of one catch-up that are not charged: twice what its group has stored since it began.
 * It therefore gains on the leader at any limit, and ends before the leader has purged the Raft log
 * that it needs next. Not thread-safe.
 */
final class CatchUpExemption {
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
