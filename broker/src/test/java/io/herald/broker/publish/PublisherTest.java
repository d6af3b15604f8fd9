package io.herald.broker.publish;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.PartitionProtocol.Append;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.api.TopicDirectory.PartitionChoice;
import io.herald.broker.api.TopicDirectory.PartitionRef;
import io.herald.broker.limit.Waiting;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Published;
import io.herald.broker.stats.BrokerStats;
import io.herald.broker.topic.TopicFixtures;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class PublisherTest {
  private static final TopicName ORDERS = new TopicName("orders");
  private static final Published BY_DETOUR = new Published(99, false);

  private final ActorTestKit kit = ActorTestKit.create();
  private final TestProbe<PartitionProtocol.Command> partition = kit.createTestProbe();
  private final TopicDirectory directory = new TopicDirectory();
  private final Publisher publisher =
      Publisher.start(
          kit.system(),
          directory,
          new BrokerStats(Instant.EPOCH, 0).traffic(),
          command -> CompletableFuture.completedFuture(BY_DETOUR));

  @AfterEach
  void stop() {
    kit.shutdownTestKit();
  }

  @Test
  void anOpenPartitionGetsMessagesImmediatelyAndRepliesMatchTheirRequests() {
    open();
    CompletableFuture<Published> first = publish("a");
    CompletableFuture<Published> second = publish("b");
    Append one = partition.expectMessageClass(Append.class);
    Append other = partition.expectMessageClass(Append.class);
    assertThat(one.bodyBytes()).isEqualTo(1);

    other.replyTo().tell(new AppendReply.Appended(other.token(), 8, true));
    one.replyTo().tell(new AppendReply.Appended(one.token(), 7, false));

    assertThat(outcome(first)).isEqualTo(new Published(7, false));
    assertThat(outcome(second)).isEqualTo(new Published(8, true));
  }

  @Test
  void aRejectionCarriesThePartitionsReason() {
    open();
    CompletableFuture<Published> rejected = publish("a");
    Append append = partition.expectMessageClass(Append.class);
    append.replyTo().tell(new AppendReply.Rejected(append.token(), "the disk is full"));

    assertThatThrownBy(() -> outcome(rejected))
        .hasRootCauseInstanceOf(BrokerException.class)
        .hasMessageContaining("the disk is full")
        .extracting(failure -> ((BrokerException) failure.getCause()).reason())
        .isEqualTo(BrokerException.Reason.NOT_STORED);
  }

  @Test
  void anUnknownOutcomeIsNotReportedAsRejected() {
    open();
    CompletableFuture<Published> unknown = publish("a");
    Append append = partition.expectMessageClass(Append.class);
    append.replyTo().tell(new AppendReply.Unconfirmed(append.token(), "the disk failed"));

    assertThatThrownBy(() -> outcome(unknown))
        .hasRootCauseInstanceOf(BrokerException.class)
        .hasRootCauseMessage("it is unknown whether this is stored: the disk failed")
        .extracting(failure -> ((BrokerException) failure.getCause()).reason())
        .isEqualTo(BrokerException.Reason.OUTCOME_UNKNOWN);
  }

  @Test
  void aPublishThatThePartitionRedirectsGoesThroughTopics() {
    open();
    CompletableFuture<Published> published = publish("a");
    Append append = partition.expectMessageClass(Append.class);
    append.replyTo().tell(new AppendReply.TopicGone(append.token()));

    assertThat(outcome(published)).isEqualTo(BY_DETOUR);
  }

  @Test
  void topicsHandlesPublishesWhileATopicIsNotOpenOrTheNodeIsStopping() {
    assertThat(outcome(publish("a"))).isEqualTo(BY_DETOUR);
    open();
    directory.drain();
    assertThat(outcome(publish("a"))).isEqualTo(BY_DETOUR);
    partition.expectNoMessage(Duration.ZERO);
  }

  private void open() {
    directory.add(
        TopicFixtures.openTopic(
            ORDERS,
            new TopicSpec(1, false),
            List.of(new PartitionRef(0, partition.getRef(), true))),
        () -> {});
  }

  private CompletableFuture<Published> publish(String body) {
    FramedMessages layout =
        FramedMessages.of(
            List.of(body.getBytes(StandardCharsets.UTF_8)), 0, PublishMetadata.UNKNOWN);
    return publisher
        .publish(ORDERS, "", PartitionChoice.ANY, layout, Waiting.IMPOSSIBLE, Cancellation.NONE)
        .toCompletableFuture();
  }

  private static Published outcome(CompletableFuture<Published> published) {
    return published.orTimeout(Await.limitMillis(), TimeUnit.MILLISECONDS).join();
  }
}
