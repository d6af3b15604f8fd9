package io.herald.persistence.replicated;

import java.util.concurrent.TimeUnit;

/**
 * Decides whether this node's disk is too slow for it to lead a Raft group: if a write takes more
 * than 2 s, or if the disk keeps holding up what the other nodes have stored. A single pause must
 * not count, because each move of topics makes their clients wait, too. Times are in nanoseconds.
 */
final class DiskPace {
  /** How often one thread calls {@link #check}. */
  static final long CHECK_MILLIS = 250;

  private static final long STALL_NANOS = TimeUnit.SECONDS.toNanos(2);
  private static final long RECOVERY_NANOS = TimeUnit.MINUTES.toNanos(1);

  /** A late check scores one, and any other takes two away. */
  private static final int SCORE_MAX = 8;

  private long flushed;
  private long flushedSince;
  private int score;
  private volatile long slowUntil;

  DiskPace(long now) {
    flushedSince = now;
    slowUntil = now;
  }

  /**
   * Notes how far the disk is.
   *
   * @param written the last index of Raft's log
   * @param onDisk the last index that has been fsynced
   * @param isLate whether this disk holds up entries at this moment
   */
  void check(long now, long written, long onDisk, boolean isLate) {
    if (written <= onDisk || onDisk != flushed) {
      flushed = onDisk;
      flushedSince = now;
    }
    score = isLate ? Math.min(SCORE_MAX, score + 1) : Math.max(0, score - 2);
    if (score == SCORE_MAX || now - flushedSince > STALL_NANOS) {
      slowUntil = now + RECOVERY_NANOS;
    }
  }

  /** Whether the disk is slow, or has been so within the last minute. */
  boolean isSlow(long now) {
    return now - slowUntil < 0;
  }
}
