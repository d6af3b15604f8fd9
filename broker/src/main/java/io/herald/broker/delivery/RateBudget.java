package io.herald.broker.delivery;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The token buckets for a channel's deliveries, in messages and in bytes. If the topic has several
 * partitions, they all borrow from the budget of partition 0 ({@link RateLoan}), so the limit is
 * their total wherever the backlog is. Partitions that must wait take turns. Has no clock.
 */
public final class RateBudget implements Allowance {
  /** A waiting partition asks at least this often, so it notices returned tokens. */
  private static final long RETRY_MILLIS_MAX = 1000;

  /** A waiting partition loses its turn if it asks this much later than it was told to. */
  private static final long LATE_MILLIS = 500;

  /**
   * Tokens for one partition, or none.
   *
   * @param retryMillis how long to wait before asking again, if there are none
   */
  public record Tokens(long messages, long bytes, long retryMillis) {
    public static final Tokens NONE = new Tokens(0, 0, 0);
  }

  private final RateLimit messages = new RateLimit();
  private final RateLimit bytes = new RateLimit();

  /** The waiting partitions in the order of their turns, and when each loses its turn. */
  private final Map<Integer, Long> waiting = new LinkedHashMap<>();

  /** Sets the limits; 0 = none. */
  public void set(double messagesPerSecond, double bytesPerSecond) {
    messages.set(messagesPerSecond);
    bytes.set(bytesPerSecond);
  }

  /** Makes the budget refill from empty, starting at this time. */
  public void emptyAt(long millis) {
    messages.emptyAt(millis);
    bytes.emptyAt(millis);
  }

  @Override
  public int allowed(long messageBytes, long nowMillis) {
    return Allowance.fitting(messages.left(nowMillis), bytes.left(nowMillis), messageBytes);
  }

  @Override
  public void used(long messageCount, long byteCount) {
    messages.used(messageCount);
    bytes.used(byteCount);
  }

  @Override
  public boolean isExhausted() {
    return nextMillis() != Long.MAX_VALUE;
  }

  /** When to check an exhausted budget again; Long.MAX_VALUE if it is not exhausted. */
  public long nextMillis() {
    return Math.min(messages.nextMillis(), bytes.nextMillis());
  }

  /**
   * Takes back a partition's tokens, and lends it more if it wants them and its turn has come.
   *
   * @param returned the tokens that it has not used; negative if a large message has overdrawn them
   */
  public Tokens exchange(int partition, Tokens returned, boolean wantsMore, long nowMillis) {
    var unused = allowed(1, nowMillis); // refills first, so that a full bucket forgives no debt
    used(-returned.messages(), -returned.bytes());
    waiting.values().removeIf(until -> until < nowMillis);
    if (!wantsMore) {
      waiting.remove(partition);
      return Tokens.NONE;
    }
    waiting.put(partition, nowMillis);
    long ahead = List.copyOf(waiting.keySet()).indexOf(partition);
    Tokens lent = new Tokens(messages.left(nowMillis) - ahead, bytes.left(nowMillis) - ahead, 0);
    if (lent.messages() > 0 && lent.bytes() > 0) {
      waiting.remove(partition);
      used(lent.messages(), lent.bytes());
      return lent;
    }
    long refill = Math.max(messages.millisUntil(0, nowMillis), bytes.millisUntil(0, nowMillis));
    long retry = Math.min(RETRY_MILLIS_MAX, refill + ahead * RateLoan.PAUSE_MILLIS);
    waiting.put(partition, nowMillis + retry + LATE_MILLIS);
    return new Tokens(0, 0, retry);
  }
}
