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
  private final ChannelServices shared;
  private long limitMillis = Long.MAX_VALUE; // the limit last passed to the ledger

  DelayLimit(ChannelContext context, ChannelLedger ledger) {
    this.ledger = ledger;
    this.shared = context.shared();
    update(NodeClock.millis());
  }

  /**
   * Limits message delays if the clock is trusted, and lifts the limit otherwise. Read the time
   * before calling this, because reading it can detect a clock jump and mark the clock as
   * untrusted.
   */
  void update(long nowMillis) {
    long wanted = NodeClock.isTrusted() ? shared.broker().plausibleDelayMillis() : Long.MAX_VALUE;
    if (wanted != limitMillis) {
      limitMillis = wanted;
      ledger.limitDelays(wanted, nowMillis);
    }
  }

  /** Time of the next {@link #update}, in epoch milliseconds; Long.MAX_VALUE = never. */
  long nextMillis() {
    return limitMillis < Long.MAX_VALUE
        ? Long.MAX_VALUE
        : NodeClock.millis() + CHECK_INTERVAL_MILLIS;
  }
}
