package io.herald.broker.partition;

import io.herald.config.ChannelSettings;
import io.herald.config.NodeClock;
import java.time.Duration;
import java.util.function.LongPredicate;

/**
 * Decides when a channel is deleted that has had no consumer for longer than its setting {@code
 * expire-unused}. Since when it is unused is stored with its settings, and so survives restarts.
 * Has no clock; times are milliseconds since 1970.
 */
final class UnusedChannel {
  /** How long consumers have to return after the partition has started, at most. */
  private static final long RETURN_MILLIS = Duration.ofHours(1).toMillis();

  /** How long before its deletion a channel is named, at most. */
  private static final long NOTICE_MILLIS = Duration.ofDays(1).toMillis();

  enum Step {
    NONE,
    /** Store that the channel is unused from now on. */
    MARK,
    /** Store that the channel is in use. */
    UNMARK,
    DELETE
  }

  private final long startedAt;
  private long usedAt;

  UnusedChannel(long now) {
    startedAt = now;
  }

  /** A consumer subscribes, even if it does not stay until the next check. */
  void used(long now) {
    usedAt = now;
  }

  /** The next step; {@code mayExpire} is {@link NodeClock#mayExpire}. */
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

  /** When a channel will be deleted, if that is soon; else 0. */
  static long expiresSoonAt(ChannelSettings settings, long now) {
    long unusedSince = settings.unusedSince().toEpochMilli();
    long limit = settings.expireUnused().toMillis();
    long expiresAt = unusedSince + limit;
    boolean isSoon = now >= expiresAt - Math.min(limit / 2, NOTICE_MILLIS);
    return limit > 0 && unusedSince > 0 && isSoon ? expiresAt : 0;
  }
}
