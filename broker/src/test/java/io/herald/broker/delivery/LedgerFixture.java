package io.herald.broker.delivery;

import io.herald.broker.delivery.ChannelLedger.DeliverySink;
import io.herald.broker.delivery.ChannelLedger.RedeliverySink;
import io.herald.persistence.cursor.CursorEvent.CursorAdvanced;
import io.herald.persistence.cursor.CursorState;
import io.herald.protocol.message.MessageBatch.Deferrals;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/**
 * Test fixture with a ledger, its deliveries, and shorthand for its operations. Consumers settle
 * messages only when the test tells them to.
 */
abstract class LedgerFixture {
  static final long NOW = 1_000_000;
  static final long TIMEOUT = 60_000;
  static final Limits LIMITS = new Limits(3, 900_000, 3_600_000);

  final List<String> delivered = new ArrayList<>();
  final DeliverySink sink =
      (consumer, first, count) -> delivered.add(consumer + ":" + first + "+" + count);
  final RedeliverySink again =
      (consumer, offset, attempts) -> delivered.add(consumer + ":" + offset + " x" + attempts);

  ChannelLedger ledger = ledgerFrom(CursorState.startingAt(0));

  static ChannelLedger ledgerFrom(CursorState cursor) {
    return Ledgers.of(LIMITS, cursor, new Random(1));
  }

  void consumer(long id, int readyCount) {
    ledger.addConsumer(id, TIMEOUT, 0, Proximity.ZONE, null);
    ledger.ready(id, readyCount);
  }

  /** The number of messages that were finished without a FIN from a client. */
  long unwantedCount() {
    return ledger.readOffset() - ledger.messages.count() - ledger.finishCount();
  }

  /** NSQ's depth: unread and waiting messages, but not those in flight or deferred. */
  long depth(long tailOffset) {
    return tailOffset - ledger.readOffset() + ledger.waitingCount();
  }

  int offer(int count) {
    return ledger.offer(ledger.readOffset(), count, Deferrals.NONE, NOW, NOW, sink);
  }

  int offer(int count, long deferredOffset, long due) {
    Deferrals deferrals = new Deferrals(new long[] {deferredOffset}, new long[] {due});
    return ledger.offer(ledger.readOffset(), count, deferrals, NOW, NOW, sink);
  }

  void redeliverAll(long now) {
    for (long offset : ledger.takeRedeliveries(100, false, now)) {
      ledger.redeliver(offset, NOW, now, again);
    }
  }

  /** Also redelivers suspects, to consumers that have no other partition. */
  void redeliverSuspects(boolean hasUnread, long now) {
    for (int round = 0; round < 2; round++) { // the first one finds the suspects
      ledger.isolateSuspects(hasUnread);
      ledger.isolation().reservations().forEach(ledger.isolation()::confirm);
      redeliverAll(now);
    }
  }

  CursorState flushed(CursorState cursor) {
    CursorAdvanced delta = ledger.delta();
    ledger.deltaConfirmed();
    return cursor.apply(delta);
  }
}
