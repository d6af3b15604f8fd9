package io.herald.broker.delivery;

/**
 * Remembers that a suspect has timed out on a consumer that has not responded since. That consumer
 * may be hung, and would then fail every other suspect too. It may also just ignore some messages,
 * so it is tried again after a wait that doubles each time.
 */
final class Silence {
  private static final long WAIT_MILLIS_MAX = Isolation.TOTAL_MILLIS;

  /** The offset of the consumer's latest suspect. */
  long suspect = -1;

  private long waitMillis;
  private long untilMillis;

  /** Records the end of the latest suspect's delivery. */
  void ended(boolean isSilent, long timeoutMillis, long now) {
    waitMillis = isSilent ? Math.min(2 * Math.max(waitMillis, timeoutMillis), WAIT_MILLIS_MAX) : 0;
    untilMillis = now + waitMillis;
  }

  long untilMillis() {
    return untilMillis;
  }

  /** Whether to keep this suspect from the consumer for now. */
  boolean spares(long offset, long now) {
    return offset != suspect && now < untilMillis;
  }
}
