package io.herald.broker.delivery;

import io.herald.common.retry.Backoff;
import io.herald.config.ChannelSettings;
import java.time.Duration;
import java.util.random.RandomGenerator;

/**
 * A channel's settings for retries, timeouts and concurrency. Zero means that a value is not set.
 *
 * @param retries the first and the longest wait after a failure
 */
public record Policy(
    Backoff retries, long msgTimeoutMillis, long maxMsgTimeoutMillis, int maxInFlight) {
  public static final Policy NONE = of(ChannelSettings.DEFAULTS);

  /** A wait is up to this fraction shorter or longer, so that failures do not recur together. */
  private static final double JITTER = 0.2;

  public static Policy of(ChannelSettings settings) {
    return new Policy(
        new Backoff(settings.retryDelay(), settings.maxRetryDelay()),
        millis(settings.msgTimeout()),
        millis(settings.maxMsgTimeout()),
        settings.maxInFlight());
  }

  private static long millis(Duration duration) {
    return duration.isZero() ? 0 : Math.max(1, duration.toMillis());
  }

  /**
   * How long a message waits after a failure.
   *
   * @param failures its failures, including this one
   * @param requestedMillis the delay that its consumer has asked for, which is never cut
   */
  long retryDelayMillis(int failures, long requestedMillis, RandomGenerator random) {
    if (retries.min().isZero()) {
      return requestedMillis;
    }
    long exact = retries.exactDelay(failures - 1L).toMillis();
    long varied = Math.round(exact * random.nextDouble(1 - JITTER, 1 + JITTER));
    return Math.max(Math.min(varied, retries.max().toMillis()), requestedMillis);
  }

  /** How far a client depends on the timeout that its connection has negotiated. */
  public enum Timeout {
    /** It has not chosen one, so the channel's applies. */
    DEFAULT,
    /** It times its touches by it, so the channel's applies only if that is longer. */
    ANNOUNCED,
    /** It has chosen it. */
    OWN
  }

  /** The timeout of a consumer's messages, given the one that its connection has negotiated. */
  public long timeoutMillis(long givenMillis, Timeout kind, Limits node) {
    if (kind == Timeout.OWN) {
      return Math.min(givenMillis, timeoutMillisMax(node));
    }
    long given = maxMsgTimeoutMillis > 0 ? Math.min(givenMillis, maxMsgTimeoutMillis) : givenMillis;
    return kind == Timeout.DEFAULT && msgTimeoutMillis > 0
        ? msgTimeoutMillis
        : Math.max(given, msgTimeoutMillis);
  }

  /** The longest time in flight. Unless it is set, it leaves room for touches. */
  long timeoutMillisMax(Limits node) {
    return maxMsgTimeoutMillis > 0
        ? maxMsgTimeoutMillis
        : Math.max(node.maxMsgTimeoutMillis(), 2 * msgTimeoutMillis);
  }
}
