package io.herald.broker.delivery;

/**
 * A token bucket, which limits deliveries or publishes per second. By default, unused allowance
 * accumulates for up to a tenth of a second. Has no clock.
 */
public final class RateLimit {
  /** Minimum wait for the next delivery. */
  private static final long PAUSE_MIN_MILLIS = 10;

  private static final double MILLIS_PER_SECOND = 1000;

  private long burstMillis = 100;
  private double perSecond; // 0 = no limit
  private double left; // negative if one delivery exceeded the allowance
  private long lastMillis;

  public static RateLimit full(double perSecond, long burstMillis, long nowMillis) {
    RateLimit limit = new RateLimit();
    limit.perSecond = perSecond;
    limit.burstMillis = burstMillis;
    limit.left = limit.saved();
    limit.lastMillis = nowMillis;
    return limit;
  }

  /** Sets the limit; 0 = none. */
  public void set(double newPerSecond) {
    perSecond = newPerSecond;
    left = Math.min(left, saved());
  }

  /** Makes the bucket refill from empty, starting at this time. */
  void emptyAt(long millis) {
    left = 0;
    lastMillis = millis;
  }

  private double saved() {
    return Math.max(1, perSecond * burstMillis / MILLIS_PER_SECOND);
  }

  /** The number of tokens left. While at least one is left, a delivery may overdraw the bucket. */
  public int left(long nowMillis) {
    if (perSecond == 0) {
      return Integer.MAX_VALUE;
    }
    refill(nowMillis);
    return (int) Math.min(Integer.MAX_VALUE, Math.max(0, left));
  }

  private void refill(long nowMillis) {
    long passed = Math.max(0, nowMillis - lastMillis);
    lastMillis = nowMillis;
    left = Math.min(saved(), left + passed * (perSecond / MILLIS_PER_SECOND));
  }

  /** The time until the bucket is filled to this level (0 to 1) and has at least one token. */
  public long millisUntil(double level, long nowMillis) {
    if (perSecond == 0) {
      return 0;
    }
    refill(nowMillis);
    double missing = Math.max(1, level * saved()) - left;
    return (long) Math.ceil(Math.max(0, missing) * MILLIS_PER_SECOND / perSecond);
  }

  public void used(long amount) {
    left -= perSecond == 0 ? 0 : amount;
  }

  /** The time at which the next delivery is allowed; Long.MAX_VALUE if one is allowed now. */
  public long nextMillis() {
    return perSecond == 0 || left >= 1
        ? Long.MAX_VALUE
        : lastMillis
            + Math.max(
                PAUSE_MIN_MILLIS, (long) Math.ceil((1 - left) * MILLIS_PER_SECOND / perSecond));
  }
}
