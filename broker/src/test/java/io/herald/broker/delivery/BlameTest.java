package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.cursor.CursorState;
import org.junit.jupiter.api.Test;

/** A message is charged only for its own failures. */
class BlameTest extends LedgerFixture {
  private long now = NOW;

  private void timeOut() {
    now += TIMEOUT;
    ledger.expire(now);
    delivered.clear();
    redeliverSuspects(false, now);
  }

  private long[] dead() {
    return ledger.deadLetters().first(100);
  }

  @Test
  void aDisconnectFailsOnlyAMessageThatWasAlone() {
    ledger.limitAttempts(1);
    consumer(1, 1);
    consumer(2, 2);
    offer(3);
    ledger.removeConsumer(1);
    ledger.removeConsumer(2);
    assertThat(dead()).containsExactly(0);
  }

  @Test
  void aMessageIsNotAloneBesideThoseOfAnotherPartition() {
    ledger.limitAttempts(1);
    consumer(1, 5);
    offer(1);
    ledger.busyElsewhere(1, true);
    timeOut();
    ledger.removeConsumer(1);
    assertThat(dead()).isEmpty();
  }

  @Test
  void aTimeoutFailsAMessageThatALaterOneHasOvertaken() {
    ledger.limitAttempts(1);
    consumer(1, 5);
    offer(4);
    ledger.finish(1, 1);
    timeOut();
    assertThat(dead()).containsExactly(0);
    assertThat(delivered).containsExactly("1:2 x2", "1:3 x2");
  }

  @Test
  void aLateAnswerOvertakesNothing() {
    ledger.limitAttempts(1);
    consumer(1, 5);
    offer(3);
    timeOut();
    ledger.finish(1, 2); // may answer the first delivery, which was ahead of the others' second
    timeOut();
    assertThat(dead()).isEmpty();
  }

  @Test
  void aHungConsumerFailsNothingThatWaitsBehindItsHandler() {
    ledger.limitAttempts(2);
    consumer(1, 1);
    offer(1);
    timeOut();
    timeOut();
    offer(1);
    for (int round = 0; round < 20; round++) {
      timeOut();
      assertThat(delivered).containsExactly("1:1 x2");
    }
    assertThat(dead()).containsExactly(0);
  }

  @Test
  void aHungConsumerMakesNoSuspects() {
    consumer(1, 10);
    offer(8);
    for (int round = 0; round < 20; round++) {
      timeOut();
      assertThat(delivered).hasSize(8);
    }
  }

  @Test
  void aConsumerThatHasCaughtUpCanFailAMessageAgain() {
    ledger.limitAttempts(1);
    consumer(1, 5);
    offer(2);
    timeOut();
    offer(1);
    ledger.finish(1, 2);
    ledger.finish(1, 0);
    ledger.finish(1, 1);
    offer(1);
    timeOut();
    assertThat(dead()).containsExactly(3);
  }

  @Test
  void theLastMessageOfAStoppedWorkerIsChargedOnce() {
    for (int life = 0; life < 3; life++) {
      consumer(1, 10);
      offer(life == 0 ? 2 : 0);
      redeliverAll(now);
      ledger.finish(1, life == 2 ? 0 : -1);
      ledger.removeConsumer(1);
    }
    consumer(1, 10);
    redeliverAll(now);
    assertThat(delivered).endsWith("1:1 x2");
    assertThat(ledger.view().at(1).attempts()).isEqualTo(4);
  }

  @Test
  void aLateFinishAlsoEndsTheDeliveryToAnotherConsumer() {
    consumer(1, 5);
    offer(2);
    timeOut();
    timeOut();
    ledger.ready(1, 0);
    consumer(2, 5);
    consumer(3, 0);
    timeOut();
    assertThat(ledger.finishLate(3, 0)).as("from one that never had it").isFalse();
    assertThat(ledger.finishLate(1, 0)).isTrue();
    assertThat(ledger.view().inFlight(5)).containsExactly(1);
    assertThat(ledger.capacity()).isEqualTo(4);
    timeOut();
    assertThat(ledger.view().failures(1)).as("it waited behind the finished job").isZero();
  }

  @Test
  void aReportedFailureCountsHoweverTheDeliveryEnds() {
    ledger.limitAttempts(1);
    consumer(1, 5);
    offer(2);
    ledger.reportFailure(1, Integer.MAX_VALUE, "no such customer");
    ledger.removeConsumer(1);
    assertThat(dead()).containsExactly(1);
  }

  @Test
  void aPostponedMessageUsesNoAttemptEvenAfterARestart() {
    ledger.limitAttempts(1);
    consumer(1, 1);
    offer(1);
    for (int round = 0; round < 10; round++) {
      ledger.postpone(0);
      Ledgers.requeue(ledger, 1, 0, 200, now);
      assertThat(ledger.view().at(0).untilMillis()).isEqualTo(now + 200);
      now += 200;
      redeliverAll(now);
    }
    ledger = ledgerFrom(flushed(CursorState.startingAt(0)));
    ledger.limitAttempts(1);
    consumer(2, 1);
    redeliverAll(now);
    assertThat(delivered).endsWith("1:0 x2", "2:0 x2");
    Ledgers.requeue(ledger, 2, 0, 200, now);
    assertThat(dead()).containsExactly(0);
  }
}
