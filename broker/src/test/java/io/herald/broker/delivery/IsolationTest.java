package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.cursor.CursorState;
import org.junit.jupiter.api.Test;

/** Which messages are retried alone, and for how long that may occupy a consumer. */
class IsolationTest extends LedgerFixture {
  private long now = NOW;

  private void dispatch(boolean hasUnread) {
    redeliverAlone(hasUnread, now);
  }

  /** Delivers three messages to a consumer that crashes this often. */
  private void crash(int times) {
    for (int life = 0; life < times; life++) {
      consumer(9, 10);
      offer(life == 0 ? 3 : 0);
      dispatch(false);
      ledger.removeConsumer(9);
    }
    delivered.clear();
  }

  private void timeOut() {
    now += TIMEOUT;
    ledger.expire(now);
    delivered.clear();
    dispatch(false);
  }

  @Test
  void oneDisconnectMakesNoSuspect() {
    crash(1);
    consumer(1, 10);
    dispatch(false);
    assertThat(delivered).containsExactly("1:0 x2", "1:1 x2", "1:2 x2");
  }

  @Test
  void afterTwoOneConsumerGetsThemOneByOneAndNothingElse() {
    crash(2);
    consumer(1, 10);
    consumer(2, 10);
    dispatch(false);
    offer(2);
    assertThat(delivered).containsExactly("1:0 x3", "2:3+2");
    ledger.finish(1, 0);
    dispatch(false);
    ledger.requeue(1, 1, 0, now);
    dispatch(false);
    assertThat(delivered).endsWith("1:1 x3", "1:2 x3", "2:1 x4");
    ledger.finish(1, 2);
    dispatch(false);
    assertThat(ledger.capacity()).isEqualTo(17);
  }

  @Test
  void aSuspectWaitsUntilItsConsumerIsDrainedEverywhere() {
    crash(2);
    consumer(1, 10);
    offer(1);
    redeliverAll(now);
    ledger.isolateSuspects(false, now);
    ledger.finish(1, 3);
    ledger.isolation().confirm(ledger.isolation().reservation() + 1);
    redeliverAll(now);
    assertThat(delivered).containsExactly("1:3+1");
    dispatch(false);
    assertThat(delivered).endsWith("1:0 x3");
  }

  @Test
  void theLastAttemptIsAloneAfterOneDisconnectAndAfterARestart() {
    ledger.limitAttempts(2);
    crash(1);
    CursorState stored = flushed(CursorState.startingAt(0));
    consumer(1, 10);
    dispatch(false);
    ledger = ledgerFrom(stored);
    ledger.limitAttempts(2);
    consumer(2, 10);
    dispatch(false);
    assertThat(delivered).containsExactly("1:0 x2", "2:0 x2");
  }

  @Test
  void aConsumerThatIsNotReadyIsReplaced() {
    crash(2);
    consumer(1, 10);
    consumer(2, 10);
    redeliverAll(now);
    ledger.isolateSuspects(false, now);
    ledger.ready(ledger.isolation().consumer(), 0);
    dispatch(false);
    assertThat(delivered).containsExactly("2:0 x3");
  }

  @Test
  void aLongJobDoesNotHoldUpTheSuspectsIfAnotherConsumerIsIdle() {
    crash(2);
    consumer(1, 10);
    offer(1);
    dispatch(false);
    consumer(2, 10);
    now = ledger.nextWakeMillis();
    dispatch(false);
    assertThat(delivered).containsExactly("1:3+1", "2:0 x3");
    assertThat(now).isEqualTo(NOW + Isolation.DRAIN_MILLIS);
  }

  @Test
  void aMessageThatOnlyTimesOutIsNotAloneForever() {
    consumer(1, 10);
    offer(1);
    for (int attempt = 2; attempt <= 7; attempt++) {
      timeOut();
      assertThat(delivered).containsExactly("1:0 x" + attempt);
      assertThat(ledger.capacity()).isEqualTo(attempt >= 3 && attempt <= 5 ? 0 : 9);
    }
  }

  @Test
  void afterASuspectHasFailedNewMessagesGoFirst() {
    crash(2);
    consumer(1, 200);
    dispatch(false);
    ledger.requeue(1, 0, NOW, now);
    dispatch(true);
    assertThat(offer(Redeliveries.OTHERS_PER_FAILURE)).isEqualTo(Redeliveries.OTHERS_PER_FAILURE);
    dispatch(true);
    assertThat(ledger.capacity()).as("the consumer is reserved again").isZero();
  }

  @Test
  void newMessagesGetAsMuchTimeAsTheSuspects() {
    crash(2);
    consumer(1, 10);
    dispatch(false);
    now += 2000;
    ledger.finish(1, 0);
    dispatch(true);
    assertThat(ledger.capacity()).isEqualTo(10);
    now += 2000;
    dispatch(true);
    assertThat(delivered).containsExactly("1:0 x3", "1:1 x3");
  }

  @Test
  void aLongJobStopsItsConsumerForOneTimeoutAtMost() {
    crash(2);
    consumer(1, 10);
    offer(1);
    dispatch(false);
    now += TIMEOUT;
    dispatch(false);
    assertThat(delivered).containsExactly("1:3+1", "1:0 x3", "1:1 x3", "1:2 x3");
  }

  @Test
  void aHungConsumerDoesNotUseUpTheLastAttemptsOfOthers() {
    ledger.limitAttempts(3);
    consumer(1, 10);
    offer(3);
    timeOut();
    timeOut();
    assertThat(delivered).containsExactly("1:0 x3");
    timeOut();
    timeOut();
    assertThat(delivered).isEmpty();
    assertThat(ledger.nextWakeMillis()).isEqualTo(now + TIMEOUT);
    ledger.respondedLate(1);
    dispatch(false);
    assertThat(delivered).containsExactly("1:1 x3");
  }

  @Test
  void slowSuspectsAreClearedAfterAWhile() {
    crash(2);
    finishOneSlowly();
    dispatch(false);
    assertThat(delivered).containsExactly("1:0 x3", "1:1 x3", "1:2 x3");
    assertThat(ledger.capacity()).isEqualTo(8);
  }

  @Test
  void suspectsOnTheirLastAttemptStayAloneButLetOthersHaveATurn() {
    ledger.limitAttempts(3);
    crash(2);
    finishOneSlowly();
    dispatch(true);
    assertThat(ledger.capacity()).isEqualTo(10);
    assertThat(ledger.nextWakeMillis()).isEqualTo(now + Isolation.TOTAL_MILLIS);
    dispatch(false);
    assertThat(delivered).containsExactly("1:0 x3", "1:1 x3");
  }

  private void finishOneSlowly() {
    consumer(1, 10);
    dispatch(false);
    now += Isolation.TOTAL_MILLIS;
    ledger.finish(1, 0);
  }
}
