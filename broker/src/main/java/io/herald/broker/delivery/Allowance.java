package io.herald.broker.delivery;

/** What a channel's rate limits let one partition deliver. */
public interface Allowance {
  /** How many messages of this size may be delivered now. */
  int allowed(long messageBytes, long nowMillis);

  void used(long messageCount, long byteCount);

  /** Whether the limits were delaying deliveries at the last check. */
  boolean isExhausted();

  /** How many messages of a size these tokens pay for. The last one may overdraw the bytes. */
  static int fitting(long messages, long bytes, long messageBytes) {
    return (int) Math.max(0, Math.min(messages, (bytes + messageBytes - 1) / messageBytes));
  }
}
