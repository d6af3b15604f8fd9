package io.herald.lookup.registry;

import java.time.Duration;
import java.time.Instant;

/**
 * Limits how many bytes are sent as deltas. The replicator puts all pending deltas into one
 * message, which is lost if it exceeds the Artery maximum frame size. Changes beyond the budget are
 * gossiped as whole parts, which is slightly slower but splits large messages.
 */
final class DeltaBudget {
  static final int BYTES_MAX = 96 * 1024;

  /** Long enough for a delta to reach all nodes; it is sent to a few of them every 0.2 s. */
  static final Duration WINDOW = Duration.ofSeconds(2);

  private Instant windowEnd = Instant.MIN;
  private int bytesLeft;

  /**
   * Whether a change of this size may be sent as a delta. If so, it is deducted from the budget.
   */
  boolean take(int bytes, Instant now) {
    if (!now.isBefore(windowEnd)
        || now.plus(WINDOW).plus(WINDOW).isBefore(windowEnd)) { // or the clock went backward
      windowEnd = now.plus(WINDOW);
      bytesLeft = BYTES_MAX;
    }
    if (bytes > bytesLeft) {
      return false;
    }
    bytesLeft -= bytes;
    return true;
  }
}
