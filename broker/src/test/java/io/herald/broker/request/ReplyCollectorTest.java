package io.herald.broker.request;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.BehaviorTestKit;
import akka.actor.testkit.typed.javadsl.TestInbox;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.Behaviors;
import akka.pattern.StatusReply;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.PartitionReply.Answered;
import io.herald.broker.request.PartitionReply.Expected;
import io.herald.broker.request.PartitionReply.Rejected;
import io.herald.broker.request.ReplyCollector.Retry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class ReplyCollectorTest {
  private final TestInbox<StatusReply<PartitionResults>> replyTo = TestInbox.create();

  private static Answered answered(int partition) {
    return new Answered(partition, Applied.INSTANCE);
  }

  private static Rejected rejected(int partition, Reason reason) {
    return new Rejected(partition, new BrokerException(reason, reason + " in " + partition));
  }

  /** The result of a query, which must arrive right after the last reply. */
  private StatusReply<PartitionResults> collected(PartitionReply... replies) {
    return collected(false, replies);
  }

  private StatusReply<PartitionResults> collected(boolean isChange, PartitionReply... replies) {
    BehaviorTestKit<PartitionReply> collector =
        BehaviorTestKit.create(
            ReplyCollector.create(isChange, Duration.ofMinutes(1), replyTo.getRef()));
    for (PartitionReply reply : replies) {
      assertThat(replyTo.hasMessages()).isFalse();
      collector.run(reply);
    }
    return replyTo.receiveMessage();
  }

  private void expectError(Reason reason, StatusReply<PartitionResults> reply) {
    assertThat(((BrokerException) reply.getError()).reason()).isEqualTo(reason);
  }

  @Test
  void theResultCombinesAllPartitionsInAnyOrder() {
    assertThat(
            collected(
                    answered(1),
                    new Expected(List.of(0, 1, 2), false),
                    answered(2),
                    answered(2),
                    answered(0))
                .getValue()
                .as(Applied.class))
        .containsOnlyKeys(0, 1, 2);
    assertThat(collected(new Expected(List.of(4), false), answered(4)).getValue().byPartition())
        .containsOnlyKeys(4);
  }

  @Test
  void theLowestPartitionsErrorIsTheResultOnceAllHaveReplied() {
    expectError(
        Reason.NOT_STORED,
        collected(
            new Expected(List.of(0, 1, 2), false),
            rejected(2, Reason.NOT_AVAILABLE),
            answered(0),
            rejected(1, Reason.NOT_STORED)));
  }

  @Test
  void aChannelIsFoundIfAnyPartitionHasIt() {
    Rejected first = rejected(0, Reason.CHANNEL_NOT_FOUND);
    assertThat(
            collected(new Expected(List.of(0, 1), false), first, answered(1))
                .getValue()
                .byPartition())
        .containsOnlyKeys(1);
    expectError(
        Reason.CHANNEL_NOT_FOUND,
        collected(
            new Expected(List.of(0, 1), false), first, rejected(1, Reason.CHANNEL_NOT_FOUND)));
    expectError(
        Reason.NOT_STORED,
        collected(new Expected(List.of(0, 1), false), first, rejected(1, Reason.NOT_STORED)));
  }

  @Test
  void aPartitionThatSucceedsOnRetryDoesNotCountForAnother() {
    Rejected first = rejected(0, Reason.CHANNEL_NOT_FOUND);
    assertThat(
            collected(new Expected(List.of(0, 1), false), first, answered(0), first, answered(1))
                .getValue()
                .byPartition())
        .containsOnlyKeys(0, 1);
  }

  @Test
  void aRejectionByTheTopicDoesNotWaitForPartitions() {
    expectError(
        Reason.TOPIC_NOT_FOUND, collected(rejected(PartitionReply.TOPIC, Reason.TOPIC_NOT_FOUND)));
  }

  /** A rejection would mean that nothing was stored. */
  @Test
  void aPartlyStoredChangeHasAnUnknownOutcome() {
    Rejected moving = rejected(0, Reason.NOT_AVAILABLE);
    expectError(Reason.NOT_AVAILABLE, collected(true, new Expected(List.of(0), false), moving));
    expectError(Reason.OUTCOME_UNKNOWN, collected(true, new Expected(List.of(0), true), moving));
    expectError(
        Reason.OUTCOME_UNKNOWN,
        collected(true, new Expected(List.of(0, 1), false), answered(1), moving));
    expectError(
        Reason.OUTCOME_UNKNOWN,
        collected(
            true, new Expected(List.of(0, 1), false), rejected(1, Reason.OUTCOME_UNKNOWN), moving));
    expectError(
        Reason.INVALID,
        collected(true, new Expected(List.of(0), true), rejected(0, Reason.INVALID)));
  }

  @Test
  @Tag("long")
  void partitionsThatTimeOutAreNamed() {
    ActorTestKit kit = ActorTestKit.create();
    try {
      TestProbe<StatusReply<PartitionResults>> late = kit.createTestProbe();
      kit.spawn(
          Behaviors.<PartitionReply>setup(
              context -> {
                // The replies are in the mailbox before the timer starts.
                context.getSelf().tell(new Expected(List.of(0, 1, 2, 3), false));
                context.getSelf().tell(answered(2));
                context.getSelf().tell(rejected(0, Reason.NOT_STORED));
                return ReplyCollector.create(false, Duration.ofSeconds(1), late.ref());
              }));
      Throwable error = late.receiveMessage(Duration.ofSeconds(20)).getError();
      assertThat(error).hasMessage("partition 1, 3 did not respond within 1 s");
      kit.spawn(ReplyCollector.create(false, Duration.ofSeconds(1), late.ref()));
      assertThat(late.receiveMessage(Duration.ofSeconds(20)).getError())
          .hasMessage("the topic did not respond within 1 s");
      kit.spawn(ReplyCollector.create(true, Duration.ofSeconds(1), late.ref()));
      assertThat(late.receiveMessage(Duration.ofSeconds(20)).getError())
          .hasMessage("it is unknown whether this is stored: the topic did not respond within 1 s");
    } finally {
      kit.shutdownTestKit();
    }
  }

  /** The rejection may stand for one partition, and overtake the topic's reply. */
  @Test
  void anUndeliveredChangeHasAnUnknownOutcomeOnceItCarriesTheTopicsVersion() {
    TestInbox<StatusReply<PartitionResults>> answer = TestInbox.create();
    List<TopicVersion> sent = new ArrayList<>();
    var collector =
        BehaviorTestKit.create(
            ReplyCollector.create(
                true,
                Duration.ofMinutes(1),
                (to, version) -> sent.add(version),
                Optional.empty(),
                Optional::empty,
                answer.getRef()));
    collector.run(new PartitionReply.Outdated(new TopicVersion(7, 3)));
    collector.run(rejected(PartitionReply.TOPIC, Reason.NOT_AVAILABLE));

    assertThat(sent).containsExactly(TopicVersion.UNKNOWN, new TopicVersion(7, 3));
    assertThat(((BrokerException) answer.receiveMessage().getError()).reason())
        .isEqualTo(Reason.OUTCOME_UNKNOWN);
  }

  @Test
  void lostRequestsAreRetriedAndEachReplyCountsOnce() {
    ActorTestKit kit = ActorTestKit.create();
    try {
      TestProbe<StatusReply<PartitionResults>> answer = kit.createTestProbe();
      TestProbe<ActorRef<PartitionReply>> asked = kit.createTestProbe();
      ActorRef<PartitionReply> collector =
          kit.spawn(
              ReplyCollector.create(
                  true,
                  Duration.ofMinutes(1),
                  (to, version) -> asked.ref().tell(to),
                  Optional.of(new Retry(Duration.ofMillis(50), true)),
                  Optional::empty,
                  answer.ref()));
      collector.tell(rejected(PartitionReply.TOPIC, Reason.NOT_AVAILABLE)); // it is moving
      collector.tell(new Expected(List.of(0, 1), false));
      collector.tell(answered(1)); // partition 0 did not receive the request
      asked.receiveMessage(Duration.ofSeconds(20));
      ActorRef<PartitionReply> again = asked.receiveMessage(Duration.ofSeconds(20));
      again.tell(new Expected(List.of(0, 1), false));
      again.tell(answered(1));
      again.tell(rejected(0, Reason.NOT_AVAILABLE)); // it is also moving
      again.tell(rejected(0, Reason.OUTCOME_UNKNOWN));
      answer.expectNoMessage();
      again.tell(answered(0));
      assertThat(
              answer.receiveMessage(Duration.ofSeconds(20)).getValue().as(Applied.class).keySet())
          .containsExactly(0, 1);
    } finally {
      kit.shutdownTestKit();
    }
  }
}
