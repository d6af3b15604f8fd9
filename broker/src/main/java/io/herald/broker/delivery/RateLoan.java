package io.herald.broker.delivery;

import io.herald.broker.delivery.RateBudget.Tokens;

/**
 * One partition's part of a rate limit that several partitions share. It borrows tokens from the
 * {@link RateBudget} while it has messages to deliver, and soon returns those that it has not used.
 *
 * <p>While the budget does not respond, the partition uses an equal share of the limit. The share
 * starts empty, so that a failover causes no burst. Has no clock.
 */
public final class RateLoan implements Allowance {
  /** The minimum time between requests. The budget saves four times as much. */
  static final long PAUSE_MILLIS = 25;

  /** Long enough for a connection to move its ready count to this partition. */
  static final long TERM_MILLIS = 1000;

  private static final long SILENCE_MILLIS = 1000;

  /**
   * A request to the budget.
   *
   * @param hasDelivered whether a message was delivered since the previous request
   */
  public record Request(Tokens returned, boolean wantsMore, boolean hasDelivered) {}

  private final RateBudget share = new RateBudget();
  private long messages;
  private long bytes;
  private long returnAtMillis;
  private long askAtMillis;
  private long silentAtMillis = Long.MAX_VALUE; // set while a request is unanswered
  private boolean isAsking;
  private boolean isWanted;
  private boolean hasDelivered;
  private boolean usesShare;

  /** Takes the limits of the whole channel; 0 = none. */
  public RateLoan(double messagesPerSecond, double bytesPerSecond, int partitions) {
    share.set(messagesPerSecond / partitions, bytesPerSecond / partitions);
  }

  @Override
  public int allowed(long messageBytes, long nowMillis) {
    if (nowMillis >= silentAtMillis) {
      useShare(nowMillis);
    }
    if (usesShare) {
      return share.allowed(messageBytes, nowMillis);
    }
    return nowMillis < returnAtMillis ? Allowance.fitting(messages, bytes, messageBytes) : 0;
  }

  @Override
  public void used(long messageCount, long byteCount) {
    hasDelivered = true;
    if (usesShare) {
      share.used(messageCount, byteCount);
    } else {
      messages -= messageCount;
      bytes -= byteCount;
    }
  }

  @Override
  public boolean isExhausted() {
    return usesShare ? share.isExhausted() : isWanted && !hasTokens();
  }

  private boolean hasTokens() {
    return messages > 0 && bytes > 0;
  }

  /**
   * Returns the request to send now, or null. Report its outcome with {@link #answered} or {@link
   * #failed}.
   *
   * @param isAnyWaiting whether the partition has consumers and messages for them
   */
  public Request request(boolean isAnyWaiting, long nowMillis) {
    isWanted = isAnyWaiting;
    if (nowMillis >= silentAtMillis) {
      useShare(nowMillis);
    }
    if (nowMillis < nextRequestMillis()) {
      return null;
    }
    Request request = new Request(new Tokens(messages, bytes, 0), isWanted, hasDelivered);
    messages = 0;
    bytes = 0;
    hasDelivered = false;
    isAsking = true;
    silentAtMillis = nowMillis + SILENCE_MILLIS;
    return request;
  }

  private long nextRequestMillis() {
    if (isAsking) {
      return Long.MAX_VALUE;
    } else if (hasTokens()) {
      return returnAtMillis;
    }
    return isWanted || (hasDelivered && !usesShare) ? askAtMillis : Long.MAX_VALUE;
  }

  public void answered(Tokens lent, long nowMillis) {
    ended(nowMillis + Math.max(PAUSE_MILLIS, lent.retryMillis()));
    usesShare = false;
    messages = lent.messages();
    bytes = lent.bytes();
    returnAtMillis = nowMillis + TERM_MILLIS;
  }

  public void failed(long nowMillis) {
    ended(nowMillis + SILENCE_MILLIS);
    useShare(nowMillis);
  }

  private void ended(long nextMillis) {
    isAsking = false;
    silentAtMillis = Long.MAX_VALUE;
    askAtMillis = nextMillis;
  }

  private void useShare(long nowMillis) {
    silentAtMillis = Long.MAX_VALUE;
    if (!usesShare) {
      usesShare = true;
      share.emptyAt(nowMillis);
    }
  }

  /** When to try to deliver and call {@link #request} again; Long.MAX_VALUE = never. */
  public long nextMillis() {
    long next = Math.min(nextRequestMillis(), silentAtMillis);
    return usesShare && isWanted ? Math.min(next, share.nextMillis()) : next;
  }
}
