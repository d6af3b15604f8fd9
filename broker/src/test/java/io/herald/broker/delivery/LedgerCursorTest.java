package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.cursor.CursorEvent.Counters;
import io.herald.persistence.cursor.CursorEvent.CursorAdvanced;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.DeferredSpan.Changes;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.cursor.PendingMessages;
import io.herald.persistence.cursor.StoredOutcomes;
import io.herald.protocol.message.MessageBatch.Deferrals;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Tests which ledger state is stored and recovered after a crash. */
class LedgerCursorTest extends LedgerFixture {
  @Test
  void aFlushContainsTheChangesSinceThePreviousOne() {
    consumer(1, 10);
    offer(10);
    ledger.finish(1, 0);
    ledger.finish(1, 4);
    CursorAdvanced first = ledger.delta();
    assertThat(first.outcomes().added().version()).isOne();
    assertThat(first.explained(StoredOutcomes.Changes.NONE, first.reasons()))
        .isEqualTo(
            new CursorAdvanced(
                1,
                OffsetRanges.of(4, 5),
                10,
                PendingMessages.EMPTY,
                OffsetRanges.EMPTY,
                OffsetRanges.EMPTY,
                0,
                OffsetRanges.EMPTY,
                0,
                Counters.ZERO,
                Changes.NONE));
    ledger.finish(1, 5);
    assertThat(ledger.delta()).isNull();
    ledger.deltaConfirmed();
    CursorAdvanced next = ledger.delta();
    assertThat(next.finished()).isEqualTo(OffsetRanges.of(5, 6));
    assertThat(next.readFrom()).isEqualTo(10);
    ledger.deltaConfirmed();
    assertThat(ledger.delta()).isNull();
  }

  /** One event would exceed the limit of a Raft entry, and so would each retry. */
  @Test
  void manyChangesAreStoredInSeveralFlushesAndThePositionInTheLast() {
    int count = CursorChanges.CHANGED_MAX + 10;
    var never = new Limits.Parking(count, count, count);
    ledger =
        Ledgers.of(
            new Limits(count, 900_000, 3_600_000, never), CursorState.startingAt(0), new Random(1));
    long[] offsets = LongStream.range(0, count).toArray();
    long[] dues = LongStream.range(NOW + 1, NOW + 1 + count).toArray();
    ledger.offer(0, count, new Deferrals(offsets, dues), NOW, NOW, sink);
    CursorState cursor = flushed(CursorState.startingAt(0));
    assertThat(cursor.pending().size()).isEqualTo(CursorChanges.CHANGED_MAX);
    assertThat(cursor.readTo()).isZero();
    assertThat(ledger.hasChanges()).isTrue();
    cursor = flushed(cursor);
    assertThat(cursor.pending().size()).isEqualTo(count);
    assertThat(cursor.readTo()).isEqualTo(count);
    assertThat(ledger.hasChanges()).isFalse();
  }

  /** With Cassandra, a write that seemed to fail may arrive after a later one. */
  @Test
  void aLateFlushLosesNoParkedMessage() {
    Limits limits = new Limits(3, 900_000, 3_600_000, new Limits.Parking(1, 10, 100));
    ledger = Ledgers.of(limits, CursorState.startingAt(0), new Random(1));
    long[] offsets = LongStream.range(0, 20).toArray();
    Deferrals all = new Deferrals(offsets, LongStream.of(offsets).map(n -> NOW + 9).toArray());
    ledger.offer(0, 10, all, NOW, NOW, sink);
    CursorAdvanced late = ledger.delta();
    ledger.deltaFailed();
    ledger.offer(10, 10, all, NOW, NOW, sink);
    ledger = Ledgers.of(limits, flushed(CursorState.startingAt(0)).apply(late), new Random(1));
    assertThat(ledger.deferredCount()).isEqualTo(1);
    assertThat(LongStream.range(1, 20)).allMatch(at -> ledger.parked().contains(at, NOW + 9));
  }

  @Test
  void aFailedFlushIsPartOfTheNext() {
    consumer(1, 10);
    offer(10);
    ledger.finish(1, 4);
    Ledgers.requeue(ledger, 1, 3, 500, NOW);
    ledger.delta();
    ledger.finish(1, 5);
    ledger.deltaFailed();
    CursorAdvanced delta = ledger.delta();
    assertThat(delta.finished()).isEqualTo(OffsetRanges.of(4, 6));
    assertThat(delta.readTo()).isEqualTo(10);
    assertThat(delta.pending().dueMillis(delta.pending().indexOf(3))).isEqualTo(NOW + 500);
  }

  @Test
  void afterACrashAllUnfinishedMessagesAreRedelivered() {
    consumer(1, 10);
    offer(6, 5, NOW + 700);
    ledger.finish(1, 1);
    Ledgers.requeue(ledger, 1, 2, 300, NOW);
    CursorState cursor = flushed(CursorState.startingAt(0));
    ledger.finish(1, 0); // never flushed, so it is redelivered
    ledger = ledgerFrom(cursor);
    delivered.clear();
    consumer(2, 10);
    redeliverAll(NOW);
    assertThat(delivered).containsExactly("2:0 x2", "2:3 x2", "2:4 x2");
    delivered.clear();
    redeliverAll(NOW + 1000);
    assertThat(delivered).containsExactly("2:2 x2", "2:5 x1");
    assertThat(ledger.readOffset()).isEqualTo(6);
  }

  @Test
  void attemptsSurviveACrash() {
    consumer(1, 1);
    offer(1);
    for (int i = 0; i < 4; i++) {
      Ledgers.requeue(ledger, 1, 0, 0, NOW);
      redeliverAll(NOW);
    }
    ledger = ledgerFrom(flushed(CursorState.startingAt(0)));
    consumer(1, 1);
    redeliverAll(NOW);
    assertThat(delivered).endsWith("1:0 x5", "1:0 x5");
    assertThat(ledger.view().at(0).attempts()).isEqualTo(6);
  }

  @Test
  void aMessageWhoseCancellationIsLostIsNotDeliveredEarly() {
    consumer(1, 10);
    assertThat(ledger.cancel(1, NOW + 700, NOW)).isTrue();
    flushed(CursorState.startingAt(0)); // lost in a power failure
    offer(3, 1, NOW + 700);
    ledger = ledgerFrom(flushed(CursorState.startingAt(0)));
    consumer(2, 10);
    assertThat(ledger.takeRedeliveries(9, false, NOW)).contains(1);
    assertThat(ledger.admit(1, true, NOW + 700, NOW)).isFalse();
    assertThat(ledger.nextWakeMillis()).isEqualTo(NOW + 700);
  }

  @Test
  void messagesReadInALostFlushAreDeferredAgainOrSkipped() {
    consumer(1, 10);
    offer(1);
    CursorState cursor = flushed(CursorState.startingAt(0));
    offer(3, 2, NOW + 700);
    flushed(cursor); // lost in a power failure
    offer(1);
    ledger = ledgerFrom(flushed(cursor));
    consumer(2, 10);
    assertThat(ledger.takeRedeliveries(9, false, NOW)).containsExactly(1, 2, 3, 0, 4);
    assertThat(ledger.admit(1, false, 0, NOW)).isFalse();
    assertThat(ledger.admit(2, true, NOW + 700, NOW)).isFalse();
    assertThat(ledger.admit(3, true, 0, NOW)).isTrue();
    assertThat(ledger.skippedCount()).isEqualTo(1);
    assertThat(ledger.nextWakeMillis()).isEqualTo(NOW + 700);
    delivered.clear();
    redeliverAll(NOW + 700);
    assertThat(delivered).containsExactly("2:2 x1");
  }
}
