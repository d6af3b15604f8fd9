package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.delivery.LedgerView.KeyQueue;
import io.herald.broker.delivery.LedgerView.MessageState.Place;
import io.herald.broker.delivery.LedgerView.Ordering;
import io.herald.config.OrderBy;
import io.herald.persistence.cursor.CursorState;
import io.herald.protocol.message.MessageBatch.Deferrals;
import java.util.Random;
import java.util.function.LongUnaryOperator;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Ordering by key. {@link KeyedChannel} checks the invariant under random operations. */
class LedgerOrderTest extends LedgerFixture {
  private static final Order SKIP = new Order(OrderBy.KEY, true, false);
  private static final Order BLOCK = new Order(OrderBy.KEY, true, true);

  /** The memory that channels with a 512 MB heap may use for reading ahead. */
  private static final long BUDGET_BYTES = 22 << 20;

  private CursorState stored = CursorState.startingAt(0);
  private LongUnaryOperator keys;

  private void open(Order order, LongUnaryOperator keyOfOffset, int readyCount) {
    keys = keyOfOffset;
    ledger = Ledgers.of(LIMITS, stored, new Random(1), order);
    ledger.order().hashes(keys);
    consumer(1, readyCount);
    delivered.clear();
  }

  private void learn() {
    long[] unknown = ledger.order().unknown(8192);
    while (unknown.length > 0) {
      ledger.order().learn(unknown, LongStream.of(unknown).map(keys).toArray(), unknown.length);
      unknown = ledger.order().unknown(8192);
    }
  }

  /** Flushes, and delivers what that has released. */
  private void proceed() {
    var delta = ledger.delta();
    ledger.deltaConfirmed();
    stored = delta == null ? stored : stored.apply(delta);
    for (long offset : ledger.takeRedeliveries(1000, false, NOW)) {
      if (ledger.admit(offset, true, 0, NOW)) {
        ledger.redeliver(offset, NOW, NOW, again);
      }
    }
  }

  private Place place(long offset) {
    return ledger.view().at(offset).place();
  }

  @Test
  void aMillionWithheldMessagesTakeLittleMemoryAndDelayNoOther() {
    consumer(1, 9);
    ledger.order().withholdTo(NOW - 1, Long.MAX_VALUE, NOW);

    assertThat(ledger.offer(0, 1_000_000, Deferrals.NONE, NOW - 1, NOW, sink)).isEqualTo(1_000_000);
    offer(1);

    assertThat(delivered).containsExactly("1:1000000+1");
    assertThat(ledger.heapBytes()).isLessThan(4 << 20);
    assertThat(flushed(stored).unfinished().offsetCount()).isEqualTo(1_000_001);
  }

  @Test
  void aWithheldMessageHoldsItsKeyUntilItExpires() {
    ledger = Ledgers.of(LIMITS, stored, new Random(1), new Order(OrderBy.KEY, false, false));
    ledger.order().hashes(offset -> offset < 3 ? 1 : 2);
    consumer(1, 9);
    ledger.order().withholdTo(NOW - 1, Long.MAX_VALUE, NOW);
    ledger.offer(0, 2, Deferrals.NONE, NOW - 1, NOW, sink);
    offer(2);
    assertThat(delivered).containsExactly("1:3+1");

    ledger.ttl(1);
    ledger.order().withholdTo(0, Long.MAX_VALUE, NOW);
    ledger.order().expire(ledger.order().stalled(0, 2));
    for (long offset : ledger.takeRedeliveries(9, false, NOW)) {
      ledger.redeliver(offset, offset < 2 ? NOW - 1 : NOW, NOW, again);
    }
    redeliverAll(NOW);

    assertThat(delivered).containsExactly("1:3+1", "1:2 x1");
    assertThat(ledger.expiredCount()).isEqualTo(2);
  }

  /** With one key for the whole partition, the fresh message is still unread when it gets old. */
  @Test
  void messagesBehindAWithheldOneGetAWholeTtlAfterTheWithholding() {
    long ttl = 1000;
    ledger = Ledgers.of(LIMITS, stored, new Random(1), new Order(OrderBy.PARTITION, false, false));
    consumer(1, 9);
    ledger.order().withholdTo(NOW - ttl, Long.MAX_VALUE, NOW);
    ledger.offer(0, 1, Deferrals.NONE, NOW - ttl, NOW, sink);
    assertThat(ledger.offer(1, 2, Deferrals.NONE, NOW, NOW, sink)).isZero();

    long end = NOW + 5 * ttl;
    ledger.order().withholdTo(end - ttl, Long.MAX_VALUE, end);
    assertThat(ledger.order().withholds(NOW)).isFalse();
    ledger.ttl(ttl);
    assertThat(ledger.order().withholdTo(0, Long.MAX_VALUE, end)).isTrue();
    assertThat(ledger.order().isExpired(NOW - ttl, end)).isTrue();
    ledger.order().expire(ledger.order().stalled(0, 1));

    ledger.order().withholdTo(0, Long.MAX_VALUE, end + ttl - 1);
    ledger.offer(1, 2, Deferrals.NONE, NOW, end + ttl - 1, sink);
    assertThat(delivered).containsExactly("1:1+1");
    assertThat(ledger.expiredCount()).isEqualTo(1);

    ledger.order().withholdTo(0, Long.MAX_VALUE, end + ttl);
    ledger.offer(2, 1, Deferrals.NONE, NOW, end + ttl, sink);
    assertThat(ledger.expiredCount()).isEqualTo(2);
  }

  @Test
  void withheldMessagesThatDelayNoOtherExtendNoTtl() {
    consumer(1, 9);
    ledger.order().withholdTo(NOW - 1000, Long.MAX_VALUE, NOW);
    ledger.offer(0, 1, Deferrals.NONE, NOW - 1000, NOW, sink);

    ledger.ttl(1000);
    ledger.order().withholdTo(0, Long.MAX_VALUE, NOW + 1000);

    assertThat(ledger.order().isExpired(NOW, NOW + 1000)).isTrue();
  }

  @Test
  void aMessageWithoutAKeyIsCountedOnce() {
    open(SKIP, offset -> offset == 0 ? 1 : KeyOrder.NO_KEY, 3);
    assertThat(offer(10)).isEqualTo(3);
    assertThat(offer(7)).isZero();
    assertThat(ledger.view().unkeyedCount()).isEqualTo(2);
  }

  @Test
  void fiveHundredKeysFillAReadyCountOfFiveHundred() {
    open(SKIP, offset -> 1 + offset / 10, 500);
    offer(5000);
    assertThat(ledger.view().inFlight(1000))
        .isEqualTo(LongStream.range(0, 500).map(key -> 10 * key).toArray());
    assertThat(ledger.view().ordering()).isEqualTo(new Ordering(500, 4491, 0, false));
  }

  @Test
  void aKeyIsProcessableOnceEvenWhileItsFinishIsBeingStored() {
    open(SKIP, offset -> 1, 10);
    assertThat(ledger.view().processable(5)).as("unread").isEqualTo(1);
    offer(5);
    assertThat(ledger.view().processable(4)).isEqualTo(1);
    ledger.finish(1, 0);
    assertThat(ledger.view().processable(4)).isEqualTo(1);
    proceed();
    open(SKIP, offset -> 1, 0);
    assertThat(ledger.view().processable(4)).as("after a restart").isEqualTo(1);
  }

  @Test
  void messagesBeyondTheReadAheadLimitAreNotProcessable() {
    open(SKIP, offset -> 1, 10);
    ledger.order().limitMemory(false);
    offer(10_000);
    assertThat(ledger.view().processable(9_999)).isEqualTo(1);
  }

  @Test
  void aFailingKeyStopsOnlyItself() {
    open(SKIP, offset -> 1 + offset % 500, 500);
    for (int round = 0; round < 20; round++) {
      offer((int) (5000 - ledger.readOffset()));
      for (long offset : ledger.view().inFlight(500)) {
        assertThat(offset == 7 ? Ledgers.requeue(ledger, 1, 7, 0, NOW) : ledger.finish(1, offset))
            .isTrue();
      }
      proceed();
    }
    assertThat(ledger.finishCount()).isEqualTo(4990);
    assertThat(ledger.view().busiestKeys(5)).containsExactly(new KeyQueue(7, 9, false));
  }

  @Test
  void theNextMessageWaitsUntilTheFinishIsStored() {
    open(SKIP, offset -> 1, 10);
    offer(2);
    assertThat(ledger.order().isFlushAwaited()).isFalse();
    ledger.finish(1, 0);
    assertThat(ledger.order().isFlushAwaited()).isTrue();
    var unused = ledger.delta();
    ledger.deltaFailed();
    assertThat(place(1)).isEqualTo(Place.WAITING_FOR_KEY);
    proceed();
    assertThat(delivered).containsExactly("1:0+1", "1:1 x1");
  }

  @Test
  void anOrderedTopicNeitherReadsAheadNorWaitsForAFlush() {
    open(Ledgers.BY_PARTITION, offset -> 1, 10);
    assertThat(offer(3)).isEqualTo(1);
    assertThat(ledger.wantsUnread()).isFalse();
    assertThat(ledger.order().isLimitReached()).isFalse();
    ledger.finish(1, 0);
    assertThat(offer(2)).isEqualTo(1);
  }

  @Test
  void messagesWithoutAKeyAreUnorderedAndNeverBlocked() {
    open(BLOCK, offset -> KeyOrder.NO_KEY, 10);
    offer(3);
    assertThat(ledger.inFlightCount()).isEqualTo(3);
    ledger.requeue(1, 0, 0, 1, "bad", NOW);
    assertThat(place(0)).isEqualTo(Place.DEAD_LETTERING);
  }

  @Test
  void aDeadLetterReleasesItsKeyOnceItIsPublished() {
    open(SKIP, offset -> 1, 10);
    offer(2);
    ledger.requeue(1, 0, 0, 1, "bad", NOW);
    assertThat(ledger.deadLetters().take(10)).containsExactly(0);
    proceed();
    assertThat(place(1)).isEqualTo(Place.WAITING_FOR_KEY);
    ledger.deadLetters().published(0);
    proceed();
    assertThat(place(1)).isEqualTo(Place.IN_FLIGHT);
  }

  @Test
  void aKeyStaysBlockedAcrossARestartUntilItsMessageIsRetriedOrSkipped() {
    open(BLOCK, offset -> 1, 10);
    offer(3);
    ledger.requeue(1, 0, 0, 1, "bad", NOW);
    assertThat(ledger.view().failureReason(0)).isEqualTo("bad");
    proceed();
    open(BLOCK, keys, 10);
    ledger.limitAttempts(1);
    learn();
    proceed();
    assertThat(ledger.view().busiestKeys(5)).containsExactly(new KeyQueue(0, 2, true));
    assertThat(ledger.hasDeadLetters()).isFalse();

    assertThat(ledger.unblock(0, true)).isTrue();
    proceed();
    Ledgers.requeue(ledger, 1, 0, 0, NOW);
    assertThat(place(0)).isEqualTo(Place.BLOCKED);
    assertThat(ledger.unblock(0, false)).isTrue();
    ledger.deadLetters().published(ledger.deadLetters().take(1)[0]);
    proceed();
    assertThat(delivered).containsExactly("1:0 x1", "1:1 x1");
  }

  @Test
  void aRejectedDeadLetterIsRedeliveredBeforeTheRestOfItsKey() {
    open(SKIP, offset -> 1, 10);
    ledger.limitAttempts(1);
    offer(2);
    Ledgers.requeue(ledger, 1, 0, 0, NOW);
    proceed();
    delivered.clear();
    ledger.returnDeadLetters();
    proceed();
    assertThat(delivered).containsExactly("1:0 x1");
    ledger.finish(1, 0);
    proceed();
    assertThat(delivered).containsExactly("1:0 x1", "1:1 x1");
  }

  @Test
  void aSkippedMessageBlocksItsKeyAgainIfItsDeadLetterIsRejected() {
    open(BLOCK, offset -> 1, 10);
    offer(2);
    ledger.requeue(1, 0, 0, 1, "bad", NOW);
    ledger.unblock(0, false);
    ledger.returnDeadLetters();
    assertThat(place(0)).isEqualTo(Place.BLOCKED);
    assertThat(ledger.view().failureReason(0)).isEqualTo("bad");
  }

  @Test
  void aKeyIsReleasedOnlyByAConfirmationEvenIfItsFinishIsAlreadyStored() {
    open(Ledgers.UNORDERED, offset -> 1, 10);
    offer(2);
    Ledgers.requeue(ledger, 1, 1, 0, NOW);
    ledger.order().configure(SKIP);
    ledger.finish(1, 0);
    proceed();
    learn();
    assertThat(ledger.delta()).as("no other event would resume delivery").isNotNull();
    ledger.deltaConfirmed();
    proceed();
    assertThat(place(1)).isEqualTo(Place.IN_FLIGHT);
  }

  @Test
  void finishedKeysDoNotFillTheHeapWhileFlushesFail() {
    open(SKIP, offset -> 1 + offset, 100);
    ledger.order().limitMemory(false);
    for (int round = 0; round < 100; round++) {
      offer(100);
      LongStream.of(ledger.view().inFlight(100)).forEach(offset -> ledger.finish(1, offset));
      var unused = ledger.delta();
      ledger.deltaFailed();
    }
    assertThat(ledger.finishCount()).isLessThan(5000);
    assertThat(ledger.wantsUnread()).isFalse();
    proceed();
    assertThat(offer(100)).isEqualTo(100);
  }

  @Test
  @Tag("long")
  void relearningManyDistinctKeysUsesBoundedMemory() {
    int count = 3 * KeyOrder.RELEASED_KEYS_MAX;
    open(SKIP, offset -> 1, 10);
    offer(count);
    proceed();
    open(SKIP, offset -> 1 + offset, 1000); // the setting was changed before the restart
    while (ledger.finishCount() < count) {
      learn();
      proceed();
      LongStream.of(ledger.view().inFlight(1000)).forEach(offset -> ledger.finish(1, offset));
      delivered.clear();
      if (ledger.finishCount() > 2L * KeyOrder.RELEASED_KEYS_MAX) {
        assertThat(ledger.order().heapBytes()).isLessThan(12 << 20);
      }
    }
  }

  @Test
  void aDeferredMessageBlocksItsKeyAndCanBeCancelledWhileItWaits() {
    open(SKIP, offset -> offset == 3 ? 2 : 1, 10);
    var deferrals = new Deferrals(new long[] {0, 1}, new long[] {NOW + 500, NOW + 900});
    ledger.offer(0, 4, deferrals, NOW, NOW, sink);
    assertThat(delivered).containsExactly("1:3+1");
    assertThat(ledger.cancel(2, 0, NOW)).isFalse();
    assertThat(ledger.cancel(1, NOW + 900, NOW)).isTrue();
    assertThat(ledger.cancel(0, NOW + 500, NOW)).isTrue();
    proceed();
    assertThat(delivered).containsExactly("1:3+1", "1:2 x1");
  }

  @Test
  void aRequeuedMessageIsNotStarvedByOtherKeys() {
    open(SKIP, offset -> 1 + offset % 3, 10);
    offer(300);
    ledger.ready(1, 1);
    Ledgers.requeue(ledger, 1, 0, 0, NOW - 1);
    for (int round = 0; round < 5 && place(0) != Place.IN_FLIGHT; round++) {
      LongStream.of(ledger.view().inFlight(10)).forEach(offset -> ledger.finish(1, offset));
      ledger.expire(NOW);
      proceed();
    }
    assertThat(delivered).contains("1:0 x2");
  }

  @Test
  void atTheLimitReadingStopsAndTheWaitingMessagesStillDrain() {
    open(SKIP, offset -> 1, 10);
    ledger.order().limitMemory(false);
    assertThat(offer(10_000)).isEqualTo(1 + KeyOrder.WAITING_MIN);
    assertThat(ledger.view().ordering().isLimitReached()).isTrue();
    assertThat(ledger.wantsUnread()).isFalse();
    for (long offset = 0; offset < 5000; offset++) {
      assertThat(ledger.finish(1, offset)).isTrue();
      proceed();
      offer((int) (10_000 - ledger.readOffset()));
    }
    ledger.order().limitMemory(true);
    assertThat(ledger.view().ordering().isLimitReached()).isFalse();
  }

  @Test
  @Tag("long")
  void aMillionWaitingMessagesOfOneKeyFitTheBudgetAndDoNotStopOthers() {
    open(SKIP, offset -> offset % 2 == 0 ? 1 : KeyOrder.NO_KEY, 10_000);
    while (ledger.readOffset() < 2_000_000) {
      long from = ledger.readOffset();
      assertThat(offer(10_000)).isEqualTo(10_000);
      for (long offset = from + 1; offset < from + 10_000; offset += 2) {
        ledger.finish(1, offset);
      }
      delivered.clear();
    }
    proceed();
    assertThat(ledger.finishCount()).isEqualTo(1_000_000);
    assertThat(ledger.heapBytes()).isLessThan(BUDGET_BYTES);

    open(SKIP, keys, 10);
    assertThat(ledger.heapBytes()).isLessThan(BUDGET_BYTES);
    assertThat(offer(2)).as("before the keys are known").isZero();
    learn();
    assertThat(ledger.heapBytes()).isLessThan(BUDGET_BYTES);
    assertThat(ledger.view().busiestKeys(5)).containsExactly(new KeyQueue(0, 999_999, false));
    proceed();
    ledger.finish(1, 0);
    proceed();
    assertThat(delivered).containsExactly("1:0 x2", "1:2 x1");

    ledger.order().configure(Ledgers.UNORDERED);
    keys = offset -> KeyOrder.NO_KEY;
    learn();
    assertThat(ledger.readyCount()).as("released gradually").isBetween(10, 50_000);
  }
}
