package io.herald.persistence.replicated.replica;

/**
 * Exempts part of a catch-up from the rate limit: twice the bytes that its group has stored since
 * the catch-up began. The replica therefore gains on the leader at any rate limit. If the leader
 * has purged the Raft log entries that it needs next, its next catch-up is shorter. Not
 * thread-safe.
 */
final class CatchUpExemption {
  private static final int INGEST_FACTOR = 2;

  private long ingestedBytes = Long.MAX_VALUE; // unknown at first
  private long credit;

  /** Records the leader's total of applied bytes, which resets when the leader restarts. */
  void ingested(long totalBytes) {
    credit += INGEST_FACTOR * Math.max(0, totalBytes - ingestedBytes);
    ingestedBytes = totalBytes;
  }

  /** Returns how many of these bytes count against the rate limit. */
  long deduct(long bytes) {
    long exempt = Math.min(credit, bytes);
    credit -= exempt;
    return bytes - exempt;
  }
}
