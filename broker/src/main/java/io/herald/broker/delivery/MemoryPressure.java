package io.herald.broker.delivery;

/**
 * How full the node's memory budget for channels is for a topic, and how many messages one channel
 * may hold per partition at that level. Deferred messages are limited first, to leave memory for
 * deliveries. Small channels are limited last, so that a large channel cannot starve them.
 */
public enum MemoryPressure {
  /** Up to half of the budget is in use. */
  NONE(Integer.MAX_VALUE, Integer.MAX_VALUE),
  /** Up to three quarters of the budget is in use. */
  MODERATE(4096, Integer.MAX_VALUE),
  /** Up to the whole budget is in use. */
  HIGH(4096, 4096),
  /** Up to one and a half times the budget is in use. */
  EXCEEDED(64, 64),
  /**
   * More than one and a half times the budget is in use, because thousands of channels each hold a
   * few messages.
   */
  CRITICAL(4, 4);

  /**
   * Maximum number of messages deferred by REQ; applies separately to messages published as
   * deferred.
   */
  final int deferredMax;

  /**
   * Maximum number of messages in flight or waiting for redelivery; at this limit, no new messages
   * are delivered.
   */
  final int activeMax;

  MemoryPressure(int deferredMax, int activeMax) {
    this.deferredMax = deferredMax;
    this.activeMax = activeMax;
  }

  /** The pressure when {@code bytes} of a budget of {@code bytesMax} are in use. */
  public static MemoryPressure of(long bytes, long bytesMax) {
    if (bytes <= bytesMax / 2) {
      return NONE;
    }
    if (bytes <= bytesMax) {
      return bytes <= bytesMax / 4 * 3 ? MODERATE : HIGH;
    }
    return bytes <= bytesMax / 2 * 3 ? EXCEEDED : CRITICAL;
  }

  /** Whether usage exceeds the budget. */
  boolean isExceeded() {
    return compareTo(EXCEEDED) >= 0;
  }
}
