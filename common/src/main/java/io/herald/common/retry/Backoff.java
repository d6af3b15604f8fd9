package io.herald.common.retry;

import java.time.Duration;
import java.util.concurrent.ThreadLocalRandom;
import java.util.random.RandomGenerator;

/**
 * Exponential backoff with jitter. The caller counts the retries, so a backoff can be a constant.
 *
 * @param min the shortest delay; not negative, and lowered to {@code max} if it is longer
 * @param max the longest delay, including jitter; not negative
 */
public record Backoff(Duration min, Duration max) {
  /** Throws {@link IllegalArgumentException} if a duration is negative. */
  public Backoff {
    if (min.isNegative() || max.isNegative()) {
      throw new IllegalArgumentException("negative backoff: " + min + " to " + max);
    }
    min = min.compareTo(max) > 0 ? max : min;
  }

  /**
   * Returns {@link #exactDelay} plus up to a quarter at random, so that callers that failed
   * together do not retry together. Near {@code max}, the random range shifts down to end there.
   *
   * @param retries the number of earlier retries: 0 after the first failure
   */
  public Duration delay(long retries) {
    return delay(retries, ThreadLocalRandom.current());
  }

  Duration delay(long retries, RandomGenerator random) {
    long exact = exactDelay(retries).toNanos();
    long longest = exact + Math.min(exact / 4, max.toNanos() - exact);
    long shortest = Math.max(min.toNanos(), longest - longest / 5);
    return Duration.ofNanos(shortest + random.nextLong(longest - shortest + 1));
  }

  /**
   * Returns {@code min}, doubled for each retry up to {@code max}. Use it only where the delays are
   * documented or must be reproducible.
   *
   * @param retries the number of earlier retries; a negative number counts as 0
   */
  public Duration exactDelay(long retries) {
    int doublings = (int) Math.max(0, Math.min(retries, Long.SIZE - 1));
    long nanos = min.toNanos();
    return nanos > (max.toNanos() >> doublings) ? max : Duration.ofNanos(nanos << doublings);
  }
}
