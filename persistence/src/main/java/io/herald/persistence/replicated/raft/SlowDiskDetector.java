package io.herald.persistence.replicated.raft;

import io.herald.protocol.retry.Backoff;
import java.time.Duration;

/**
 * Decides whether this node's disk is too slow for the node to lead a Raft group: either a write
 * takes 2 s, or local fsyncs consistently finish after the other nodes have stored the same
 * entries. Short stalls are ignored, because moving topics also delays their clients. Time is
 * measured in checks, so a process pause is not mistaken for a disk stall.
 */
public final class SlowDiskDetector {
  /** The interval between calls to {@link #check}, which are made by a single thread. */
  public static final int CHECK_MILLIS = 250;

  /** Corresponds to about 2 s, because each check takes longer on a slow disk. */
  private static final int STALLS_MAX = 7;

  /**
   * The score at which a disk is considered slow. Each check that finds a late fsync adds one
   * point. The first on-time check after that is ignored, because it may fall between two writes;
   * each further one subtracts three. Reaching this score takes longer than the store's periodic
   * sync.
   */
  private static final int SCORE_MAX = 5000 / CHECK_MILLIS;

  /**
   * How long a slow disk must perform normally before it is considered recovered. Doubles each time
   * the disk becomes slow again, because it may only have been idle.
   */
  private static final Backoff RECOVERY =
      new Backoff(Duration.ofMinutes(1), Duration.ofMinutes(16));

  /** A busy node's writes also wait for the CPU, so only every third check counts. */
  private static final int BUSY_FACTOR = 3;

  private long checks;
  private long flushed;
  private int stalls;
  private boolean wasLate;
  private int score;
  private int relapses;
  private long recovery; // in checks
  private long quickChecks = Integer.MAX_VALUE; // since the disk was last slow

  /**
   * Records the disk's progress.
   *
   * @param written the last index in the Raft log
   * @param onDisk the last index that has been fsynced
   * @param isLate whether local fsyncs are currently late
   * @param isBusy whether the node is starting, loading or short of CPU time
   */
  void check(long written, long onDisk, boolean isLate, boolean isBusy) {
    int weight = ++checks % BUSY_FACTOR == 0 || !isBusy ? 1 : 0;
    stalls = written > onDisk && onDisk == flushed ? stalls + weight : 0;
    flushed = onDisk;
    if (isLate) {
      score = Math.min(SCORE_MAX, score + weight);
    } else if (!wasLate) {
      score = Math.max(0, score - 3 * weight);
    }
    wasLate = isLate;
    if (hangs() || (isLate && score == SCORE_MAX)) {
      if (!isSlow()) {
        boolean isRelapse = quickChecks < recovery + RECOVERY.max().toMillis() / CHECK_MILLIS;
        relapses = isRelapse ? relapses + 1 : 0;
        recovery = RECOVERY.exactDelay(relapses).toMillis() / CHECK_MILLIS;
      }
      quickChecks = 0;
    } else {
      quickChecks++;
    }
  }

  public boolean hangs() {
    return stalls >= STALLS_MAX;
  }

  /** Whether the disk is or recently was slow. */
  public boolean isSlow() {
    return quickChecks < recovery;
  }
}
