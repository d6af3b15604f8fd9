package io.herald.broker.partition;

import io.herald.cluster.runtime.NodeClock;
import io.herald.config.ChannelSettings;
import java.time.Duration;
import java.util.function.LongBinaryOperator;
import java.util.function.LongPredicate;

/**
 * Decides when to delete a channel that has had no consumer for longer than its {@code
 * expire-unused} setting. The time at which the channel became unused is stored with its settings,
 * so it survives restarts. Callers pass in all times, in epoch milliseconds.
 */
final class UnusedChannel {
  /** Maximum grace period for consumers to reconnect after the partition has started. */
  private static final long RETURN_MILLIS = Duration.ofHours(1).toMillis();

  /** Maximum advance warning before a channel is deleted. */
  private static final long NOTICE_MILLIS = Duration.ofDays(1).toMillis();

  enum Step {
    NONE,
    /** Record that the channel is unused from now on. */
    MARK,
    /** Record that the channel is in use. */
    UNMARK,
    DELETE
  }

  private long startedAt;
  private long usedAt;

  UnusedChannel(long now) {
    startedAt = now;
  }

  /** Records the time of a subscription, so that even a brief one counts as use of the channel. */
  void used(long now) {
    usedAt = now;
  }

  /** What to do with the channel now; {@code mayExpire} is {@link NodeClock#mayExpire}. */
  Step next(ChannelSettings settings, boolean hasConsumer, long now, LongPredicate mayExpire) {
    long unusedSince = settings.unusedSince().toEpochMilli();
    long limit = settings.expireUnused().toMillis();
    boolean isMarked = unusedSince > 0;
    boolean isOutdated = usedAt >= unusedSince || NodeClock.isFuture(unusedSince, now);
    if (limit == 0 || hasConsumer || (isMarked && isOutdated)) {
      return isMarked ? Step.UNMARK : Step.NONE;
    } else if (!isMarked) {
      return Step.MARK;
    }
    boolean couldReturn = now - startedAt >= Math.min(limit / 2, RETURN_MILLIS);
    return now >= unusedSince + limit && couldReturn && mayExpire.test(limit)
        ? Step.DELETE
        : Step.NONE;
  }

  long startedAt() {
    return startedAt;
  }

  /** Restores the start time after passivation, so that the reconnect grace period continues. */
  void resume(long firstStartedAt) {
    startedAt = firstStartedAt;
  }

  /**
   * When a channel without consumers next needs a check; 0 = now, Long.MAX_VALUE = never.
   *
   * @param checked the time of the last check
   * @param expiry {@link NodeClock#expiryMillis}
   */
  long nextCheckMillis(ChannelSettings settings, long checked, LongBinaryOperator expiry) {
    long unusedSince = settings.unusedSince().toEpochMilli();
    long limit = settings.expireUnused().toMillis();
    if (next(settings, false, checked, age -> false) != Step.NONE) {
      return 0;
    } else if (limit == 0) {
      return Long.MAX_VALUE;
    }
    return expiresSoonAt(settings, checked) == 0
        ? unusedSince + limit - Math.min(limit / 2, NOTICE_MILLIS)
        : Math.max(
            expiry.applyAsLong(unusedSince, limit), startedAt + Math.min(limit / 2, RETURN_MILLIS));
  }

  /** When a channel will be deleted, if that is soon; otherwise 0. */
  static long expiresSoonAt(ChannelSettings settings, long now) {
    long unusedSince = settings.unusedSince().toEpochMilli();
    long limit = settings.expireUnused().toMillis();
    long expiresAt = unusedSince + limit;
    boolean isSoon = now >= expiresAt - Math.min(limit / 2, NOTICE_MILLIS);
    return limit > 0 && unusedSince > 0 && isSoon ? expiresAt : 0;
  }
}
