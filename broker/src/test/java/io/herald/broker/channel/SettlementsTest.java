package io.herald.broker.channel;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestInbox;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.ConnectionMessage.Failure;
import io.herald.broker.api.ConnectionMessage.MoreWaits;
import io.herald.broker.api.ConnectionMessage.ReadySet;
import io.herald.broker.api.DeliveryMemory;
import io.herald.broker.api.HeaderFilter;
import io.herald.broker.api.Subscriber;
import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.Ledgers;
import io.herald.broker.delivery.Limits;
import io.herald.broker.delivery.Outcomes;
import io.herald.broker.delivery.Proximity;
import io.herald.broker.request.Settlement;
import io.herald.broker.stats.ClientIdentity;
import io.herald.broker.stats.ClientStats;
import io.herald.config.ChannelSettings;
import io.herald.persistence.cursor.CursorState;
import io.herald.protocol.error.ErrorCode;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class SettlementsTest {
  private static final long ID = 7;
  private static final long NOW = 1_000_000;

  private final ChannelLedger ledger =
      Ledgers.of(new Limits(3, 900_000, 3_600_000), CursorState.startingAt(0), new Random(1));
  private final Outboxes outboxes =
      new Outboxes(0, ledger, new DeliveryMemory(new TopicName("orders")));
  private final List<String> events = new ArrayList<>();
  private final Settlements settlements = new Settlements(0, ledger, outboxes, new Recorder());
  private final TestInbox<ConnectionMessage> connection = TestInbox.create();

  private final class Recorder implements Settlements.Listener {
    @Override
    public void finished(long offset) {
      events.add("finished " + offset);
    }

    @Override
    public void gaveUp(long offset, Subscriber consumer, GiveUps.Fate fate) {
      events.add(fate + " " + offset);
    }

    @Override
    public void rejectedDelay() {
      events.add("rejected a delay");
    }

    @Override
    public void cutDelay(long requestedMillis) {
      events.add("cut " + requestedMillis);
    }
  }

  @Test
  void aMessageIsFinishedOnce() {
    deliverOne(false);
    assertThat(apply(Settlement.FINISH, 0)).isEmpty();
    assertThat(apply(Settlement.FINISH, 0))
        .map(Failure::code)
        .containsExactly(ErrorCode.E_FIN_FAILED);
    assertThat(events).containsExactly("finished 0");
  }

  @Test
  void aConsumerCanDeadLetterAMessage() {
    deliverOne(false);
    assertThat(apply(Settlement.REQUEUE, Settlement.NEVER)).isEmpty();
    assertThat(ledger.hasDeadLetters()).isTrue();
  }

  @Test
  void withoutPermissionTheMessageIsDeferredInstead() {
    deliverOne(true);
    assertThat(apply(Settlement.REQUEUE, Settlement.NEVER))
        .containsExactly(Failure.deadLetterDenied(MessageId.of(0, 0)));
    assertThat(ledger.deferredCount()).isEqualTo(1);
  }

  @Test
  void aConsumerThatWasToldThatNothingWaitsIsNotifiedOnce() {
    deliverOne(false);
    assertThat(apply(Settlement.READY_ANSWERED, 1)).isEmpty();
    outboxes.confirmReadyCounts(false, id -> true);
    outboxes.confirmReadyCounts(true, id -> false);
    assertThat(connection.getAllReceived()).containsExactly(new ReadySet(0, 1, false));

    outboxes.confirmReadyCounts(true, id -> true);
    assertThat(connection.getAllReceived()).containsExactly(new MoreWaits(0));
    assertThat(outboxes.isAnyInterested()).isFalse();
  }

  @ParameterizedTest
  @CsvSource({
    "go-nsq/1.1.0, 5, false", "go-nsq/1.1.0, 6, true", "pynsq/0.9.1, 6, true", "billing/1, 6, true",
    "'', 6, true", "nsqjs/0.13.0, 6, false", "herald-client, 6, false", "go-nsq/1.1.0, 7, false",
    "go-nsq/1.1.0, 10, false", "go-nsq/1.1.0, 11, true", "go-nsq/1.1.0, 21, true"
  })
  void aFinishThatMayMeanGivingUpIsADeadLetter(String userAgent, int attempt, boolean isDead) {
    deliverOne(userAgent, false);
    requeueUntil(attempt);
    assertThat(apply(Settlement.FINISH, 0)).isEmpty();
    ledger.limitAttempts(100); // a changed setting does not bring it back
    assertThat(ledger.hasDeadLetters()).isEqualTo(isDead);
    assertThat(ledger.ackFloor()).as("finished only once it is stored").isEqualTo(isDead ? 0 : 1);
    assertThat(events).containsExactly(isDead ? "DEAD_LETTERED 0" : "finished 0");
  }

  @ParameterizedTest
  @CsvSource({"go-nsq/1.1.0, 5", "billing/1, 5", "nsqjs/0.13.0, 8", "herald-client, 8"})
  void withMaxAttemptsNoClientGivesUp(String userAgent, int shown) {
    ledger.limitAttempts(8);
    deliverOne(userAgent, false);
    for (int failures = 0; failures < 7; failures++) {
      apply(Settlement.REQUEUE, 0);
      redeliver();
    }
    assertThat(ledger.attempts(ID, 0)).isEqualTo(shown);
    assertThat(ledger.view().at(0).attempts()).isEqualTo(8);
    ledger.limitAttempts(0); // what counts is what the client has seen
    apply(Settlement.FINISH, 0);
    assertThat(events).containsExactly("finished 0");
  }

  @Test
  void aLimitThatIsSetLaterDoesNotHideAGiveUp() {
    deliverOne(false);
    requeueUntil(6);
    ledger.limitAttempts(8);
    apply(Settlement.FINISH, 0);
    assertThat(events).containsExactly("DEAD_LETTERED 0");
  }

  @ParameterizedTest
  @ValueSource(bytes = {Settlement.REQUEUE, Settlement.TOUCH})
  void aLateAnswerToTheFifthAttemptSaysNothingOfTheClientsLimit(byte kind) {
    deliverOne(false);
    requeueUntil(5);
    ledger.expire(NOW + 1000);
    redeliver();
    assertThat(ledger.attempts(ID, 0)).isEqualTo(6);
    apply(kind, 0);
    assertThat(outboxes.get(ID).consumer.stats().handledAttempt()).isZero();
  }

  @ParameterizedTest
  @CsvSource({"1, 2, false", "1, 3, true", "4, 3, false"})
  void aLateFinishCountsFromTheThirdTimeoutUnlessItMayMeanGivingUp(
      int attempt, int timeouts, boolean counts) {
    deliverOne(false);
    requeueUntil(attempt);
    ledger.expire(NOW + 1000);
    for (int more = 1; more < timeouts; more++) {
      redeliver();
      ledger.expire(NOW + 1000);
    }
    assertThat(apply(Settlement.FINISH, 0)).hasSize(counts ? 0 : 1);
    assertThat(ledger.ackFloor()).isEqualTo(counts ? 1 : 0);
  }

  @Test
  void aPostponedMessageHasNotFailed() {
    ledger.limitAttempts(1);
    deliverOne(false);
    assertThat(apply(Settlement.POSTPONE, 200)).isEmpty();
    assertThat(ledger.view().at(0).untilMillis()).isEqualTo(NOW + 200);
    assertThat(apply(Settlement.POSTPONE, 200))
        .map(Failure::code)
        .containsExactly(ErrorCode.E_REQ_FAILED);
  }

  @Test
  void aDelayAboveTheNodesMaximumIsReported() {
    deliverOne(false);
    apply(Settlement.REQUEUE, 3_600_001);
    assertThat(events).containsExactly("cut 3600001");
  }

  @Test
  void aClientThatTouchesAMessageIsHandlingIt() {
    deliverOne(false);
    requeueUntil(6);
    apply(Settlement.TOUCH, 0);
    apply(Settlement.FINISH, 0);
    assertThat(events).containsExactly("finished 0");
  }

  @Test
  void withoutPermissionAMessageThatWasAbandonedStartsAgain() {
    deliverOne(true);
    requeueUntil(6);
    assertThat(apply(Settlement.FINISH, 0)).isEmpty();
    assertThat(ledger.deferredCount()).isOne();
    assertThat(ledger.view().at(0).attempts()).isZero();
  }

  @ParameterizedTest
  @CsvSource({"orders, tail#ephemeral", "orders#ephemeral, billing"})
  void nothingEphemeralCreatesADeadLetterTopic(String topic, String channel) {
    settlements.configure(new TopicName(topic), new ChannelName(channel), ChannelSettings.DEFAULTS);
    deliverOne(false);
    requeueUntil(6);
    apply(Settlement.FINISH, 0);
    assertThat(ledger.view().ending(0).outcome()).isEqualTo(Outcomes.Outcome.GAVE_UP);
    assertThat(ledger.ackFloor()).isOne();
  }

  private void requeueUntil(int attempt) {
    while (ledger.attempts(ID, 0) < attempt) {
      apply(Settlement.REQUEUE, 0);
      redeliver();
    }
  }

  private void redeliver() {
    ledger.redeliver(ledger.takeRedeliveries(1, false, NOW)[0], NOW, NOW, (to, at, n) -> {});
  }

  private void deliverOne(boolean isDeadLetterDenied) {
    deliverOne("", isDeadLetterDenied);
  }

  private void deliverOne(String userAgent, boolean isDeadLetterDenied) {
    var identity = new ClientIdentity("h", "h", userAgent, 0, "", "");
    var stats = new ClientStats("h:1", identity, Instant.EPOCH);
    ledger.addConsumer(ID, 1000, 0, Proximity.ZONE, null);
    outboxes.add(
        new Subscriber(
            ID,
            connection.getRef(),
            stats,
            1000,
            Headers.Layout.NONE,
            HeaderFilter.NONE,
            false,
            isDeadLetterDenied,
            false),
        count -> {});
    ledger.ready(ID, 1);
    ledger.offer(0, 1, MessageBatch.Deferrals.NONE, NOW, NOW, (consumer, first, count) -> {});
  }

  private List<Failure> apply(byte kind, long argument) {
    Settlement settlement = new Settlement();
    settlement.add(kind, 0, argument);
    return settlements.apply(outboxes.get(ID), settlement, NOW);
  }
}
