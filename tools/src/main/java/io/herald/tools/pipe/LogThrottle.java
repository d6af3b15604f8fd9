package io.herald.tools.pipe;

import java.time.Duration;

/**
 * Limits how often a persistent problem is logged: immediately, then after 1 s, 2 s, 4 s … up to 10
 * minutes. Thread-safe.
 */
public final class LogThrottle {
  private static final long FIRST_PAUSE = Duration.ofSeconds(1).toNanos();
  private static final long LONGEST_PAUSE = Duration.ofMinutes(10).toNanos();

  /** After this long without a problem, the next one is logged immediately. */
  private static final long CALM = Duration.ofMinutes(1).toNanos();

  private long lastProblem;
  private long due;
  private long pause; // 0 = no problem yet

  /** Whether to log the problem that has just occurred. */
  public boolean isDue() {
    return isDue(System.nanoTime());
  }

  synchronized boolean isDue(long now) {
    if (pause == 0 || now - lastProblem > CALM) {
      pause = FIRST_PAUSE;
      due = now;
    }
    lastProblem = now;
    if (now - due < 0) {
      return false;
    }
    due = now + pause;
    pause = Math.min(LONGEST_PAUSE, 2 * pause);
    return true;
  }
}
