package io.herald.broker.topic;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.pattern.StatusReply;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.partition.PartitionWorld;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.ChannelAccess;
import io.herald.broker.request.ChannelRequest;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.Published;
import io.herald.broker.request.Reconfiguration.CreateChannel;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.TopicRequest;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A bug in request handling returns an error to the caller and restarts at most one topic. */
class FailingRequestTest {
  private static final TopicName ORDERS = new TopicName("orders");
  private static final TopicName OTHERS = new TopicName("others");
  private static final ChannelName ARCHIVE = new ChannelName("archive");

  @TempDir private Path directory;
  private PartitionWorld world;
  private ActorRef<TopicsProtocol.Command> topics;

  private record InTopic(boolean isChange) implements PartitionRequest {
    @Override
    public List<TopicEvent> events(TopicState topic) {
      throw new IllegalStateException("a bug in the topic");
    }

    @Override
    public void handle(PartitionAccess partition, ReplyTarget replyTo) {}
  }

  private record InPartition(boolean isChange) implements PartitionRequest {
    @Override
    public void handle(PartitionAccess partition, ReplyTarget replyTo) {
      throw new IllegalStateException("a bug in the partition");
    }
  }

  /** Continues until it is canceled. */
  private record Endless(CompletableFuture<Void> started) implements PartitionRequest {
    @Override
    public void handle(PartitionAccess partition, ReplyTarget replyTo) {
      partition.when(
          new CompletableFuture<Done>()
              .completeOnTimeout(Done.getInstance(), 10, TimeUnit.MILLISECONDS),
          replyTo,
          done -> handle(partition, replyTo));
      started.complete(null);
    }
  }

  private record InChannel(boolean isChange) implements ChannelRequest {
    @Override
    public ChannelName channel() {
      return ARCHIVE;
    }

    @Override
    public void handle(ChannelAccess channel, ReplyTarget replyTo) {
      throw new IllegalStateException("a bug in the channel");
    }
  }

  @BeforeEach
  void start() {
    world = PartitionWorld.embedded(directory, "unused", PartitionWorld.Limits.WIDE);
    topics = TopicFixtures.embedded(world);
  }

  @AfterEach
  void stop() {
    world.close();
  }

  private <A> StatusReply<A> ask(
      Function<ActorRef<StatusReply<A>>, TopicsProtocol.Command> toCommand) {
    TestProbe<StatusReply<A>> caller = world.kit.createTestProbe();
    topics.tell(toCommand.apply(caller.ref()));
    return caller.receiveMessage(TIMEOUT.dividedBy(2)); // before the reply timeout
  }

  private void publish(TopicName topic) {
    var layout = FramedMessages.of(List.of(new byte[1]), 0, PublishMetadata.UNKNOWN);
    StatusReply<Published> reply =
        ask(to -> new TopicsProtocol.Publish(topic, "", -1, layout, Cancellation.NONE, to));
    assertThat(reply.isSuccess()).as("published to %s: %s", topic, reply).isTrue();
  }

  private Reason rejection(TopicRequest broken) {
    StatusReply<PartitionResults> reply = ask(to -> new TopicsProtocol.Ask(ORDERS, broken, to));
    assertThat(reply.getError()).hasMessageContaining("see the log");
    return ((BrokerException) reply.getError()).reason();
  }

  @Test
  void aFailedTopicRestartsWithoutClientsAndIsNeverReportedMissing() {
    publish(ORDERS);
    Object before = world.shared.directory().find(ORDERS);
    assertThat(rejection(new InPartition(true))).isEqualTo(Reason.OUTCOME_UNKNOWN);
    Await.until("the topic has stopped", () -> world.shared.directory().find(ORDERS) != before);
    StatusReply<PartitionResults> reply =
        ask(to -> new TopicsProtocol.Ask(ORDERS, new PartitionRequest.AwaitPartition(0), to));
    assertThat(reply.isSuccess()).as("%s", reply).isTrue();
  }

  @Test
  void theCallerGetsAnErrorAndTheTopicsStayAvailable() {
    for (TopicName topic : List.of(ORDERS, OTHERS)) {
      StatusReply<Done> created =
          ask(to -> new TopicsProtocol.CreateTopic(topic, TopicSpec.UNSPECIFIED, to));
      assertThat(created.isSuccess()).isTrue();
    }
    StatusReply<PartitionResults> opened =
        ask(to -> new TopicsProtocol.Ask(ORDERS, new CreateChannel(ARCHIVE, List.of()), to));
    assertThat(opened.isSuccess()).isTrue();
    assertThat(rejection(new InTopic(true))).isEqualTo(Reason.NOT_STORED);
    for (boolean isChange : new boolean[] {false, true}) {
      for (TopicRequest broken : List.of(new InPartition(isChange), new InChannel(isChange))) {
        Object before = world.shared.directory().find(ORDERS);
        assertThat(rejection(broken))
            .as("%s", broken)
            .isEqualTo(isChange ? Reason.OUTCOME_UNKNOWN : Reason.NOT_AVAILABLE);
        publish(OTHERS);
        if (isChange) { // the partition restarts from its stored state
          Await.until(
              "restart after " + broken,
              TIMEOUT,
              () -> world.shared.directory().find(ORDERS),
              topic -> topic != before);
        }
        publish(ORDERS);
        assertThat(world.shared.directory().find(ORDERS) == before).isEqualTo(!isChange);
      }
    }
  }

  @Test
  void aCanceledQueryStopsInItsPartition() {
    publish(ORDERS);
    Cancellation cancellation = new Cancellation();
    Endless query = new Endless(new CompletableFuture<>());
    var unused = query.started().thenRun(cancellation::cancel);
    StatusReply<PartitionResults> reply =
        ask(to -> new TopicsProtocol.Ask(ORDERS, query, cancellation, to));
    assertThat(reply.getError()).hasMessage(Cancellation.error().getMessage());
  }

  @Test
  void theFirstPublishToATopicIsStoredAlthoughItsClientHasLeft() {
    publish(ORDERS); // the first topic is much slower to open
    Cancellation left = new Cancellation();
    left.cancel();
    var layout = FramedMessages.of(List.of(new byte[1]), 0, PublishMetadata.UNKNOWN);
    StatusReply<Published> reply =
        ask(to -> new TopicsProtocol.Publish(new TopicName("new"), "", -1, layout, left, to));
    assertThat(reply.isSuccess()).as("%s", reply).isTrue();
  }
}
