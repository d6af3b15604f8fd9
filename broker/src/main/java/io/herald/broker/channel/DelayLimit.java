package io.herald.broker.channel;

import io.herald.broker.delivery.ChannelLedger;
import io.herald.cluster.runtime.NodeClock;

/**
 * Caps due times that are implausibly far in the future, but only while the clock is trusted. With
 * a clock that is behind, the cap would deliver all deferred messages early.
 */
final class DelayLimit {
  private static final long CHECK_INTERVAL_MILLIS = 60_000;

  private final ChannelLedger ledger;
  private boolean isTrusted;

  DelayLimit(ChannelLedger ledger) {
    this.ledger = ledger;
    update(NodeClock.millis());
  }

  /**
   * Limits message delays if the clock is trusted, and lifts the limit otherwise. Read the time
   * before calling this, because reading it can detect a clock jump and mark the clock as
   * untrusted.
   */
  void update(long nowMillis) {
    if (NodeClock.isTrusted() != isTrusted) {
      isTrusted = !isTrusted;
      ledger.trustClock(isTrusted, nowMillis);
    }
  }

  /** Time of the next {@link #update}, in epoch milliseconds; Long.MAX_VALUE = never. */
  long nextMillis() {
    return isTrusted ? Long.MAX_VALUE : NodeClock.millis() + CHECK_INTERVAL_MILLIS;
  }
}
