package io.herald.broker.delivery;

/**
 * How full the node's memory for channels is, and how many messages one channel may then hold in
 * each partition. Deferred messages are limited first, so that they leave room for deliveries.
 * Small channels are limited last, so that a large one cannot stop them.
 */
public enum MemoryPressure {
  /** Up to half of the budget is in use. */
  NONE(Integer.MAX_VALUE, Integer.MAX_VALUE),
  /** Up to three quarters. */
  MODERATE(4096, Integer.MAX_VALUE),
  /** Up to all of it. */
  HIGH(4096, 4096),
  /** Up to one and a half times the budget. */
  EXCEEDED(64, 64),
  /** More, because thousands of channels each hold a little. */
  CRITICAL(4, 4);

  /** Messages that are deferred by REQ, and separately those that were published as deferred. */
  final int deferredMax;

  /** Messages in flight or waiting for redelivery, beyond which no new ones are delivered. */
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

  /** Whether more than the budget is in use. */
  boolean isExceeded() {
    return compareTo(EXCEEDED) >= 0;
  }
}
