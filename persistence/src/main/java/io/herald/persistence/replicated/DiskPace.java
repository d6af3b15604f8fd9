package io.herald.persistence.replicated;

/**
 * Decides whether this node's disk is too slow for it to lead a Raft group: if a write takes 2 s,
 * or if the disk keeps holding up what the other nodes have stored. A short pause must not count,
 * because each move of topics makes their clients wait, too. Time is counted in checks, so a pause
 * of the whole process is not taken for one of its disk.
 */
final class DiskPace {
  /** How often one thread calls {@link #check}. */
  static final int CHECK_MILLIS = 250;

  /** About 2 s, because a check of a slow disk takes time itself. */
  private static final int STALLS_MAX = 7;

  /**
   * A late check scores one. The next check may find any disk between two writes; each further one
   * that is not late takes three away. Reaching this takes longer than the store's periodic sync.
   */
  private static final int SCORE_MAX = 5000 / CHECK_MILLIS;

  /** How long a slow disk has to be quick; doubled at each relapse, as it may only be idle. */
  private static final int RECOVERY_MIN = 60_000 / CHECK_MILLIS;

  private static final int RECOVERY_MAX = 16 * RECOVERY_MIN;

  private long flushed;
  private int stalls;
  private boolean wasLate;
  private int score;
  private int recovery;
  private long quickChecks = Integer.MAX_VALUE; // since it was last seen to be slow

  /**
   * Notes how far the disk is.
   *
   * @param written the last index of Raft's log
   * @param onDisk the last index that has been fsynced
   * @param isLate whether this disk holds up entries at this moment
   */
  void check(long written, long onDisk, boolean isLate) {
    stalls = written > onDisk && onDisk == flushed ? stalls + 1 : 0;
    flushed = onDisk;
    if (isLate) {
      score = Math.min(SCORE_MAX, score + 1);
    } else if (!wasLate) {
      score = Math.max(0, score - 3);
    }
    wasLate = isLate;
    if (hangs() || (isLate && score == SCORE_MAX)) {
      if (!isSlow()) {
        boolean isRelapse = quickChecks < recovery + RECOVERY_MAX;
        recovery = isRelapse ? Math.min(RECOVERY_MAX, 2 * recovery) : RECOVERY_MIN;
      }
      quickChecks = 0;
    } else {
      quickChecks++;
    }
  }

  /** For how long the disk has made no progress, if it was late at the last check; else 0. */
  long holdUpMillis() {
    return wasLate ? (long) stalls * CHECK_MILLIS : 0;
  }

  boolean hangs() {
    return stalls >= STALLS_MAX;
  }

  /** Whether the disk is slow, or has been so recently. */
  boolean isSlow() {
    return quickChecks < recovery;
  }
}
