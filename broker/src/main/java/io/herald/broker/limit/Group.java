package io.herald.broker.limit;

import io.herald.broker.delivery.RateLimit;
import io.herald.cluster.membership.PublishUsage;

/**
 * The token buckets of a topic, a publisher or a header value. A publish is allowed whenever they
 * are not empty, and may leave them in debt. One that is larger than the burst therefore gets
 * through whole, and delays the next.
 */
final class Group {
  final String name;
  final long createdMillis;
  long seenMillis;

  /** See {@link FairShare}. */
  final FairShare.Turn turn = new FairShare.Turn();

  private final RateLimit messages;
  private final RateLimit bytes;
  private Rate rate;

  // Since the last call of takeUsage.
  private long usedMessages;
  private long usedBytes;
  private boolean wasLimited;

  /** Creates full buckets, which hold the tokens of {@code burstMillis}. */
  Group(String name, Rate rate, long burstMillis, long now) {
    this.name = name;
    this.createdMillis = now;
    this.seenMillis = now;
    this.rate = rate;
    this.messages = RateLimit.full(rate.messages(), burstMillis, now);
    this.bytes = RateLimit.full(rate.bytes(), burstMillis, now);
  }

  Rate rate() {
    return rate;
  }

  void rate(Rate changed) {
    if (!changed.equals(rate)) {
      rate = changed;
      messages.set(changed.messages());
      bytes.set(changed.bytes());
    }
  }

  /** The time until both buckets are filled to this level (0 to 1) and not empty; 0 = now. */
  long millisUntil(double level, long now) {
    return Math.max(messages.millisUntil(level, now), bytes.millisUntil(level, now));
  }

  /** Takes tokens. Call {@link #millisUntil} first, which adds those that have accrued. */
  void use(long messageCount, long byteCount) {
    messages.used(messageCount);
    bytes.used(byteCount);
    usedMessages += messageCount;
    usedBytes += byteCount;
  }

  void limited() {
    wasLimited = true;
  }

  /** The usage since the previous call, which was this many milliseconds ago. */
  PublishUsage takeUsage(String topic, long millis, long now) {
    PublishUsage usage =
        new PublishUsage(
            topic,
            name,
            1000.0 * usedMessages / millis,
            1000.0 * usedBytes / millis,
            wasLimited || millisUntil(0, now) > 0);
    usedMessages = 0;
    usedBytes = 0;
    wasLimited = false;
    return usage;
  }
}
