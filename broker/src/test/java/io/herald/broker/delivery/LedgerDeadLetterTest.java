package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.delivery.LedgerView.MessageState;
import io.herald.broker.delivery.LedgerView.MessageState.Place;
import io.herald.persistence.cursor.CursorState;
import io.herald.protocol.message.MessageBatch.Deferrals;
import org.junit.jupiter.api.Test;

/** Tests messages that are no longer delivered: out of attempts, expired, or cancelled. */
class LedgerDeadLetterTest extends LedgerFixture {
  private static final long MINUTE = 60_000;

  private void deliverAndRequeue(int times) {
    for (int n = 0; n < times; n++) {
      redeliverAll(NOW);
      Ledgers.requeue(ledger, 1, 0, 0, NOW);
    }
  }

  @Test
  void aMessageIsDeadLetteredWhenItsLastAttemptIsRequeuedWithAnyDelay() {
    ledger.limitAttempts(2);
    consumer(1, 1);
    offer(1);
    Ledgers.requeue(ledger, 1, 0, 0, NOW);
    redeliverAll(NOW);
    assertThat(Ledgers.requeue(ledger, 1, 0, MINUTE, NOW)).isTrue();
    assertThat(ledger.view().at(0)).isEqualTo(new MessageState(Place.DEAD_LETTERING, 2, 0, 0, 0));
    assertThat(ledger.redeliverable(NOW + MINUTE)).isZero();
    assertThat(ledger.deadLetters().take(9)).containsExactly(0);
    assertThat(ledger.deadLetters().reason(0)).isEqualTo(DeadLetterReason.REQUEUED);
    assertThat(ledger.ackFloor()).as("until the dead-letter topic has it").isZero();
    assertThat(ledger.deadLetters().published(0)).isTrue();
    assertThat(ledger.ackFloor()).isEqualTo(1);
    assertThat(ledger.view().at(0).place()).isEqualTo(Place.DEAD_LETTERED);
  }

  @Test
  void aRejectedDeadLetterRepeatsItsLastAttemptEvenAfterARestart() {
    ledger.limitAttempts(2);
    consumer(1, 1);
    offer(1);
    deliverAndRequeue(2);
    CursorState stored = flushed(CursorState.startingAt(0));
    delivered.clear();

    ledger.returnDeadLetters();
    stored = flushed(stored);
    deliverAndRequeue(1);
    assertThat(ledger.hasDeadLetters()).as("it has failed again").isTrue();

    ledger = ledgerFrom(stored);
    ledger.limitAttempts(2);
    consumer(2, 1);
    redeliverSuspects(false, NOW);
    assertThat(delivered).containsExactly("1:0 x2", "2:0 x2");
    assertThat(ledger.finish(2, 0)).isTrue();
    assertThat(ledger.deadLetteredCount()).isZero();
  }

  @Test
  void aReportedReasonAppliesToTheRequeueOfThatDeliveryOnly() {
    consumer(1, 1);
    offer(1);
    ledger.reportFailure(0, 2, "first");
    Ledgers.requeue(ledger, 1, 0, 0, NOW);
    deliverAndRequeue(1);
    assertThat(ledger.hasDeadLetters()).as("the second failure has no reason").isFalse();
    redeliverAll(NOW);
    ledger.reportFailure(0, 2, "third");
    assertThat(ledger.isInFlight(1, 0)).isTrue();
    Ledgers.requeue(ledger, 1, 0, MINUTE, NOW);
    assertThat(ledger.deadLetters().why(0)).isEqualTo("third");
  }

  @Test
  void aReportedReasonAppliesToATimeoutButNotToAFin() {
    consumer(1, 2);
    offer(2);
    ledger.reportFailure(0, 1, "slow");
    ledger.reportFailure(1, 1, "recovered");
    assertThat(ledger.finish(1, 1)).isTrue();
    ledger.expire(NOW + 60 * MINUTE);
    assertThat(ledger.deadLetters().take(9)).containsExactly(0);
    assertThat(ledger.deadLetters().why(0)).isEqualTo("slow");
  }

  @Test
  void aBurstOfDeadLettersKeepsItsReasons() {
    int count = 100_000;
    consumer(1, count);
    offer(count);
    for (int offset = 0; offset < count; offset++) {
      ledger.reportFailure(offset, 1, "no such customer: " + offset);
      Ledgers.requeue(ledger, 1, offset, 0, NOW);
    }
    for (long offset : ledger.deadLetters().take(count)) {
      assertThat(ledger.deadLetters().why(offset)).isEqualTo("no such customer: " + offset);
      ledger.deadLetters().published(offset);
    }
    assertThat(ledger.ackFloor()).isEqualTo(count);
  }

  @Test
  void reportedReasonsAreBoundedAndReleased() {
    consumer(1, 15_000);
    offer(15_000);
    for (int offset = 0; offset < 15_000; offset++) {
      ledger.reportFailure(offset, 9, "x".repeat(5000));
    }
    assertThat(ledger.deadLetters().heapBytes()).isBetween(20_000_000L, 21_000_000L);
    for (int offset = 0; offset < 15_000; offset++) {
      ledger.finish(1, offset);
    }
    ledger.delta();
    assertThat(ledger.deadLetters().heapBytes()).isLessThan(1000);
  }

  @Test
  void deliveriesThatAFailoverInterruptsDoNotCountTowardsTheLimit() {
    ledger.limitAttempts(2);
    consumer(1, 1);
    offer(1);
    CursorState stored = CursorState.startingAt(0);
    for (int failover = 0; failover < 2; failover++) {
      stored = flushed(stored);
      ledger = ledgerFrom(stored);
      ledger.limitAttempts(2);
      consumer(1, 1);
      redeliverAll(NOW);
    }
    ledger.loseConsumer(1);
    consumer(1, 1);
    deliverAndRequeue(1);
    assertThat(ledger.hasDeadLetters()).isFalse();
    deliverAndRequeue(1);
    assertThat(delivered).containsExactly("1:0+1", "1:0 x2", "1:0 x2", "1:0 x2", "1:0 x2");
    assertThat(ledger.hasDeadLetters()).isTrue();
  }

  @Test
  void aFailureThatWasStoredCountsAfterACrash() {
    consumer(1, 1);
    offer(1);
    CursorState stored = flushed(CursorState.startingAt(0));
    ledger.removeConsumer(1);
    ledger = ledgerFrom(flushed(stored));
    ledger.limitAttempts(1);
    assertThat(ledger.hasDeadLetters()).isTrue();
  }

  @Test
  void deadLetteringIsRepeatedOnlyIfACrashComesBeforeItIsStored() {
    ledger.limitAttempts(2);
    consumer(1, 1);
    offer(1);
    Ledgers.requeue(ledger, 1, 0, 0, NOW);
    deliverAndRequeue(1);
    CursorState stored = flushed(CursorState.startingAt(0));
    ledger.deadLetters().published(ledger.deadLetters().take(1)[0]);
    ledger = ledgerFrom(stored);
    ledger.limitAttempts(2);
    assertThat(ledger.deadLetters().take(1)).containsExactly(0);
    assertThat(ledger.deadLetters().reason(0)).isEqualTo(DeadLetterReason.NOT_FINISHED);
    ledger.deadLetters().published(0);
    stored = flushed(stored);
    ledger = ledgerFrom(stored);
    ledger.limitAttempts(2);
    assertThat(ledger.deadLetters().first(Integer.MAX_VALUE).length).isZero();
    assertThat(ledger.deadLetteredCount()).isEqualTo(1);
  }

  @Test
  void noNewMessagesAreDeliveredWhileAMillionAwaitDeadLettering() {
    ledger.limitAttempts(1);
    consumer(1, Integer.MAX_VALUE);
    offer(Redeliveries.WAITING_MAX + 1);
    ledger.finish(1, Redeliveries.WAITING_MAX); // overtakes all the others
    assertThat(ledger.expire(NOW + TIMEOUT)).isEqualTo(Redeliveries.WAITING_MAX);
    assertThat(offer(1)).isZero();
    ledger.deadLetters().published(ledger.deadLetters().take(1)[0]);
    assertThat(offer(1)).isEqualTo(1);
  }

  @Test
  void raisingTheLimitReleasesPendingDeadLetters() {
    ledger.limitAttempts(1);
    consumer(1, 1);
    offer(1);
    ledger.expire(NOW + TIMEOUT);
    assertThat(ledger.deadLetters().first(Integer.MAX_VALUE).length).isEqualTo(1);
    ledger.limitAttempts(2);
    redeliverSuspects(false, NOW + TIMEOUT);
    assertThat(delivered).containsExactly("1:0+1", "1:0 x2");
  }

  @Test
  void aChangeOfSettingsDoesNotReleaseAMessageThatItsConsumerHasDeadLettered() {
    consumer(1, 1);
    offer(1);
    assertThat(ledger.requeue(1, 0, 0, 1, "invalid", NOW)).isTrue();
    for (int limit : new int[] {0, 5, 9, 0}) {
      ledger.limitAttempts(limit);
      assertThat(ledger.deadLetters().first(9)).as("limit %d", limit).containsExactly(0);
    }
  }

  @Test
  void oldMessagesExpireWithoutConsumersUnlessTheyBecameDueRecently() {
    ledger.ttl(MINUTE);
    Deferrals deferrals =
        new Deferrals(new long[] {2, 3}, new long[] {NOW - MINUTE, NOW - MINUTE + 1});
    assertThat(ledger.offer(0, 5, deferrals, NOW - 2 * MINUTE, NOW, sink)).isEqualTo(3);
    assertThat(ledger.expiredCount()).isEqualTo(3);
    consumer(1, 9);
    ledger.offer(3, 2, deferrals, NOW - 2 * MINUTE, NOW, sink);
    assertThat(delivered).containsExactly("1:3+1");
    assertThat(ledger.expiredCount()).isEqualTo(4);
    assertThat(ledger.view().at(4).place()).isEqualTo(Place.EXPIRED);
  }

  @Test
  void cancellingAnUnreadDeferredMessageSurvivesACrash() {
    consumer(1, 1);
    assertThat(ledger.cancel(1, NOW + MINUTE, NOW)).isTrue();
    assertThat(ledger.cancel(0, 0, NOW)).as("due at once").isFalse();
    CursorState stored = flushed(CursorState.startingAt(0));
    ledger = ledgerFrom(stored);
    consumer(1, 9);
    assertThat(offer(3, 1, NOW + MINUTE)).isEqualTo(3);
    assertThat(delivered).containsExactly("1:0+1", "1:2+1");
    assertThat(ledger.deferredCount()).isZero();
    assertThat(ledger.cancel(2, 0, NOW)).as("in flight").isFalse();
  }

  @Test
  void anUnreadableDeadLetterLetsOthersPass() {
    ledger.limitAttempts(1);
    consumer(1, 2);
    offer(2);
    Ledgers.requeue(ledger, 1, 0, 0, NOW);
    Ledgers.requeue(ledger, 1, 1, 0, NOW);
    ledger.deadLetters().unreadable(ledger.deadLetters().take(1)[0]);
    assertThat(ledger.deadLetters().take(9)).containsExactly(1);
    ledger.readable(0, 1);
    assertThat(ledger.deadLetters().take(9)).containsExactly(0);
  }
}
