package io.herald.common.retry;

import java.time.Duration;

/** Limits how often a line is logged, and counts the suppressed ones. Thread-safe. */
public final class LogLimit {
  private final int linesMax;
  private final long intervalNanos;

  // Guarded by this.
  private long begin;
  private int lines;
  private long suppressed;

  /** Allows one line per {@code quiet} period. */
  public LogLimit(Duration quiet) {
    this(1, quiet);
  }

  /** Allows {@code linesMax} lines in each {@code interval}. */
  public LogLimit(int linesMax, Duration interval) {
    this.linesMax = linesMax;
    this.intervalNanos = interval.toNanos();
  }

  /**
   * Like {@link #suffix}, for a line that does not report the number of suppressed ones.
   *
   * @return whether the line may be logged now
   */
  public boolean allows(long now) {
    return suffix(now) != null;
  }

  /** Allows the next line at once, because it reports a new problem. */
  public synchronized void reset() {
    lines = 0;
    suppressed = 0;
  }

  /**
   * Returns the suffix for a line that may be logged now: the number of suppressed lines, or an
   * empty string.
   *
   * @param now a monotonic time in nanoseconds, such as {@code System.nanoTime()}
   * @return null if this line must be suppressed because the interval's limit has been reached
   */
  public synchronized String suffix(long now) {
    if (lines == 0 || now - begin >= intervalNanos) {
      begin = now;
      lines = 0;
    }
    if (lines == linesMax) {
      suppressed++;
      return null;
    }
    lines++;
    long others = suppressed;
    suppressed = 0;
    return others == 0 ? "" : " (" + others + " similar failures suppressed)";
  }
}
