package io.herald.broker.channel;

import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.LedgerView;
import io.herald.broker.read.ChannelReader;
import io.herald.cluster.runtime.HeapBudget;

/**
 * Reads delayed messages before they are due, and keeps their copies within {@link
 * HeapBudget#PREFETCH}. Runs in its {@link Channel}.
 */
final class DueMessages implements ChannelParts.Part {
  /** How often to look for copies that are no longer needed, or whose memory is. */
  private static final long CHECK_MILLIS = 5_000;

  final MessageCopies copies;
  final Prefetch prefetch;
  private final SpanReader spans;
  private final LedgerView view;
  private long checkedMillis;

  DueMessages(ChannelContext context, ChannelLedger ledger, ChannelReader reader) {
    this.copies = new MessageCopies(HeapBudget.PREFETCH.of(context.spec().partition().topic()));
    this.prefetch = new Prefetch(context, ledger, reader, copies);
    this.spans = new SpanReader(context, reader, ledger, copies);
    this.view = ledger.view();
  }

  /** Starts the reads that are needed now. */
  void read(long nowMillis) {
    spans.readIfDue(nowMillis);
    prefetch.proceed(nowMillis);
  }

  /** Evicts copies, and charges the others to the budget. Call this after every event. */
  void trim(long nowMillis) {
    if (copies.isEmpty()) {
      return;
    }
    if (Math.abs(nowMillis - checkedMillis) >= CHECK_MILLIS) {
      checkedMillis = nowMillis;
      spans.evictObsolete();
      // Only a FIN removes a copy at once. This scan waits until it is sure to find many others.
      if (copies.size() > view.trackedCount() + view.trackedCount() / 8) {
        copies.removeIf(offset -> !view.isTracked(offset));
      }
    }
    if (copies.isOverfull()) {
      spans.evictUntilFree();
      copies.removeIf(offset -> copies.freeBytes() == 0);
    }
    copies.recount();
  }

  @Override
  public long nextWakeMillis() {
    return copies.isEmpty() ? Long.MAX_VALUE : checkedMillis + CHECK_MILLIS;
  }

  @Override
  public void release() {
    copies.release();
  }
}
