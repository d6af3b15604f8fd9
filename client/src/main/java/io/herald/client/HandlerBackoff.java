package io.herald.client;

import io.herald.common.retry.Backoff;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import java.util.function.DoubleSupplier;

/**
 * Slows a consumer down when its handler fails on every message, as go-nsq does. Repeated failures
 * of a single message do not trigger a backoff, because other messages may still succeed. This
 * class does not read the clock.
 *
 * <pre>
 *   level 0: full speed ──10 messages in a row──► pause ──over──► one message at a time
 *                                                   ▲                │ failure: level + 1
 *                                                   └────────────────┤ success: level − 1;
 *                                                                    ▼ at 0, full speed
 * </pre>
 */
final class HandlerBackoff {
  /** The number of distinct messages that must fail in a row to trigger a backoff. */
  private static final int FAILED_MAX = 10;

  private final Backoff pauses;
  private final DoubleSupplier jitter;
  private int level;
  private boolean isPausing;
  private final Set<String> failed = new HashSet<>(); // consecutive failures at full speed

  /**
   * Starts at full speed.
   *
   * @param unitNanos the time unit; the pause at level n lasts 2ⁿ units
   * @param pauseNanosMax the maximum pause; 0 disables backoff
   * @param jitter supplies the fraction of the pause to use, from 0 to 1
   */
  HandlerBackoff(long unitNanos, long pauseNanosMax, DoubleSupplier jitter) {
    this.pauses = new Backoff(Duration.ofNanos(unitNanos), Duration.ofNanos(pauseNanosMax));
    this.jitter = jitter;
  }

  /** Whether the consumer runs at full speed and has no recent failures. */
  boolean isCalm() {
    return level == 0 && failed.isEmpty();
  }

  /** How many messages may be in flight now, out of {@code full}. */
  int allowed(int full) {
    if (isPausing) {
      return 0;
    }
    return level > 0 ? Math.min(1, full) : full;
  }

  /** Records a failure. Returns the pause in nanoseconds, or -1 if nothing changes. */
  long failed(String message) {
    if (isPausing || pauses.max().isZero()) {
      return -1;
    }
    failed.add(message);
    if (level == 0 && failed.size() < FAILED_MAX) {
      return -1;
    }
    failed.clear();
    // Like go-nsq, stay at the last level whose whole pause fits.
    if (pauses.exactDelay(level).compareTo(pauses.max().dividedBy(2)) <= 0) {
      level++;
    }
    return pause();
  }

  /**
   * Records a success. Returns the pause in nanoseconds, 0 to resume full speed, or -1 if nothing
   * changes.
   */
  long succeeded() {
    failed.clear();
    if (isPausing || level == 0) {
      return -1;
    }
    level--;
    return level == 0 ? 0 : pause();
  }

  void resume() {
    isPausing = false;
  }

  private long pause() {
    if (level == 0) {
      return -1; // even the first pause would be longer than allowed
    }
    isPausing = true;
    return (long) (pauses.exactDelay(level).toNanos() * jitter.getAsDouble());
  }
}
