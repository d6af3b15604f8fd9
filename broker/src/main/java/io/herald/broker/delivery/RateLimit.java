package io.herald.broker.delivery;

/**
 * Limits deliveries per second. Unused allowance accumulates for up to a tenth of a second. Has no
 * clock.
 */
public final class RateLimit {
  /** Minimum wait for the next delivery. */
  private static final long PAUSE_MIN_MILLIS = 10;

  private static final double MILLIS_PER_SECOND = 1000;
  private static final int SAVED_PART = 10; // fraction of a second (1/n)

  private long perSecond; // 0 = no limit
  private double left; // negative if one delivery exceeded the allowance
  private long lastMillis;

  /** Sets the limit; 0 = none. */
  public void set(long newPerSecond) {
    perSecond = newPerSecond;
    left = Math.min(left, saved());
  }

  private double saved() {
    return Math.max(1, (double) perSecond / SAVED_PART);
  }

  /** The remaining allowance. If it is at least 1, a single delivery may exceed it. */
  public int left(long nowMillis) {
    if (perSecond == 0) {
      return Integer.MAX_VALUE;
    }
    long passed = Math.max(0, nowMillis - lastMillis);
    lastMillis = nowMillis;
    left = Math.min(saved(), left + passed * (perSecond / MILLIS_PER_SECOND));
    return (int) Math.min(Integer.MAX_VALUE, Math.max(0, left));
  }

  public void used(long amount) {
    left -= perSecond == 0 ? 0 : amount;
  }

  /** When the next delivery is allowed; Long.MAX_VALUE if one is allowed now. */
  public long nextMillis() {
    return perSecond == 0 || left >= 1
        ? Long.MAX_VALUE
        : lastMillis
            + Math.max(
                PAUSE_MIN_MILLIS, (long) Math.ceil((1 - left) * MILLIS_PER_SECOND / perSecond));
  }
}
