package io.herald.broker.delivery;

/**
 * How full the node's memory budget for channels is, as seen by one topic, and how many messages a
 * channel may track per partition at that level. Deferred messages are limited first, to leave
 * memory for deliveries. Small channels are limited last, so that a large channel cannot starve
 * them.
 */
public enum MemoryPressure {
  /** Up to half of the budget is in use. */
  NONE(Integer.MAX_VALUE, Integer.MAX_VALUE),
  /** Up to three quarters of the budget is in use. */
  MODERATE(4096, Integer.MAX_VALUE),
  /** Up to seven eighths of the budget are in use. */
  HIGH(4096, 4096),
  /** Up to the whole budget is in use. */
  SEVERE(64, 64),
  /** The budget is exceeded. Each channel gets just enough to make progress. */
  EXCEEDED(4, 4);

  /** The most deferred messages in memory. REQ and deferred publishes each have this limit. */
  final int deferredMax;

  /** With this many messages in flight or awaiting redelivery, no new messages are delivered. */
  final int activeMax;

  MemoryPressure(int deferredMax, int activeMax) {
    this.deferredMax = deferredMax;
    this.activeMax = activeMax;
  }

  public static MemoryPressure of(long bytes, long bytesMax) {
    if (bytes <= bytesMax / 2) {
      return NONE;
    } else if (bytes <= bytesMax / 8 * 7) {
      return bytes <= bytesMax / 4 * 3 ? MODERATE : HIGH;
    }
    return bytes <= bytesMax ? SEVERE : EXCEEDED;
  }

  boolean isSevere() {
    return compareTo(SEVERE) >= 0;
  }
}
