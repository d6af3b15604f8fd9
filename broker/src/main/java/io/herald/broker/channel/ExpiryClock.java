package io.herald.broker.channel;

import java.time.Duration;

/**
 * Schedules the check for expired messages while no consumer is ready. Unread messages are checked
 * when the first of them expires; requeued messages, whose age is not kept in memory, are checked
 * every quarter of the TTL and at least once a minute.
 */
final class ExpiryClock {
  private static final long GAP_MIN_MILLIS = 1_000;
  private static final long GAP_MAX_MILLIS = 60_000;

  private long ttlMillis; // 0 = messages never expire
  private long nextUnreadMillis; // 0 = unknown
  private long nextWaitingMillis;

  void ttl(Duration ttl) {
    ttlMillis = ttl.toMillis();
    nextUnreadMillis = 0;
    nextWaitingMillis = 0;
  }

  /** Whether the first unread message may have expired. */
  boolean isTimeForUnread(long nowMillis) {
    return ttlMillis > 0 && nowMillis >= nextUnreadMillis;
  }

  /** Records the publish time of the first unread message while no consumer is ready for it. */
  void firstUnread(long publishedMillis, long nowMillis) {
    nextUnreadMillis = Math.max(publishedMillis + ttlMillis, nowMillis + GAP_MIN_MILLIS);
  }

  void askedForUnread(long nowMillis) {
    nextUnreadMillis = nowMillis + GAP_MIN_MILLIS;
  }

  void unreadMoved() {
    nextUnreadMillis = 0;
  }

  /** Whether requeued messages may have expired. */
  boolean isTimeForWaiting(long nowMillis) {
    return ttlMillis > 0 && nowMillis >= nextWaitingMillis;
  }

  void checkedWaiting(long nowMillis) {
    nextWaitingMillis =
        nowMillis + Math.max(GAP_MIN_MILLIS, Math.min(GAP_MAX_MILLIS, ttlMillis / 4));
  }

  /** Brings the next check forward if a message whose TTL began at this time expires before it. */
  void watch(long bornMillis, long nowMillis) {
    nextWaitingMillis =
        Math.min(nextWaitingMillis, Math.max(bornMillis + ttlMillis, nowMillis + GAP_MIN_MILLIS));
  }

  /** Records that a requeued message has expired, so others may have expired as well. */
  void foundExpired() {
    nextWaitingMillis = 0;
  }

  /** Time of the next check, in epoch milliseconds; Long.MAX_VALUE = never. */
  long nextMillis(boolean isAnyUnread, boolean isAnyWaiting) {
    if (ttlMillis == 0) {
      return Long.MAX_VALUE;
    }
    return Math.min(
        isAnyUnread ? nextUnreadMillis : Long.MAX_VALUE,
        isAnyWaiting ? nextWaitingMillis : Long.MAX_VALUE);
  }
}
