package io.herald.lookup.registry;

import java.time.Duration;
import java.time.Instant;

/**
 * Limits how many bytes are sent as deltas. The replicator puts all pending deltas into one
 * message, which is lost if it exceeds Artery's maximum frame size (256 KiB). Changes beyond the
 * budget travel by gossip of whole parts, which splits its messages and is a little slower.
 */
final class DeltaBudget {
  static final int BYTES_MAX = 96 * 1024;

  /** Long enough to send a delta to all nodes, a few of which are served every 0.4 s. */
  static final Duration WINDOW = Duration.ofSeconds(2);

  private Instant windowEnd = Instant.MIN;
  private int bytesLeft;

  /** Whether a change of this size may be sent as a delta; if so, deducts it. */
  boolean take(int bytes, Instant now) {
    if (!now.isBefore(windowEnd)
        || now.plus(WINDOW).plus(WINDOW).isBefore(windowEnd)) { // or a step back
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
