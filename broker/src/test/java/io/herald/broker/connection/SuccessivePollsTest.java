package io.herald.broker.connection;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.ManualTime;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.Behaviors;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.ConnectionMessage.Deliver;
import io.herald.broker.api.ConnectionMessage.ReadySet;
import io.herald.broker.api.ConnectionMessage.SubscribeFailed;
import io.herald.broker.api.ConnectionMessage.Subscribed;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.api.TopicDirectory.PartitionRef;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.connection.PolledConsumer.ReceiveRequest;
import io.herald.broker.connection.PolledConsumer.Received;
import io.herald.broker.request.Settlement;
import io.herald.broker.stats.ClientIdentity;
import io.herald.broker.stats.ClientStats;
import io.herald.broker.topic.TopicFixtures;
import io.herald.broker.wire.FrameSlice;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.config.Settings;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The requests of HTTP consumers, with a stopped clock. The test acts as the partitions. */
class SuccessivePollsTest {
  private static final TopicName TOPIC = new TopicName("t");

  private final ActorTestKit kit = ActorTestKit.create(ManualTime.config());
  private final TestProbe<TopicsProtocol.Command> topics = kit.createTestProbe();
  private final TopicDirectory directory = new TopicDirectory();
  private final PolledConsumer.Shared node =
      new PolledConsumer.Shared(
          Settings.defaults().broker(),
          new Connections(new ClientMemory(64 << 20)),
          directory,
          topics.ref());

  @AfterEach
  void stop() {
    kit.shutdownTestKit();
  }

  /** One request for up to ten messages. */
  private final class Poll {
    final CompletableFuture<List<Received>> answer = new CompletableFuture<>();
    final AtomicInteger replies = new AtomicInteger();
    final ActorRef<Object> consumer;

    Poll(String address) {
      var request =
          new ReceiveRequest(
              TOPIC,
              new ChannelName("c"),
              10,
              Duration.ofSeconds(20),
              Optional.empty(),
              new ClientStats(address, ClientIdentity.unknown("host"), Instant.EPOCH),
              CompletableFuture.completedFuture(null));
      consumer = kit.spawn(PolledConsumer.create(node, request, 1, answer));
    }

    /** Subscribes it to a partition in which this many messages wait. */
    void join(int partition, int waiting) {
      AtomicInteger sent = new AtomicInteger();
      ActorRef<ChannelProtocol.Command> channel =
          kit.spawn(
              Behaviors.receiveMessage(
                  command -> {
                    if (command instanceof ChannelProtocol.Settle settle) {
                      onReady(partition, waiting, sent, settle.settlement());
                    }
                    return Behaviors.same();
                  }));
      consumer.tell(new Subscribed(partition, channel, 0));
    }

    private void onReady(int partition, int waiting, AtomicInteger sent, Settlement ready) {
      byte[] frame = ByteBuffer.allocate(64).putInt(64 - Integer.BYTES).array();
      while (sent.get() < Math.min(waiting, ready.argument(0))) {
        sent.incrementAndGet();
        consumer.tell(new Deliver(partition, List.of(new FrameSlice(frame, 0, frame.length, 1))));
      }
      if (ready.kind(0) == Settlement.READY_ANSWERED) {
        consumer.tell(new ReadySet(partition, sent.get(), sent.get() < waiting));
        replies.incrementAndGet();
      }
    }

    List<Received> messages() throws Exception {
      assertThat(answer).succeedsWithin(TIMEOUT);
      return answer.get();
    }
  }

  private void open(int partitions) {
    ActorRef<PartitionProtocol.Command> any = kit.spawn(Behaviors.ignore());
    TopicFixtures.open(
        directory,
        TOPIC,
        new TopicSpec(partitions, false),
        IntStream.range(0, partitions)
            .mapToObj(index -> new PartitionRef(index, any, true))
            .toArray(PartitionRef[]::new));
  }

  /** A request that has received one message, which has then been finished. */
  private Poll settled(String address) throws Exception {
    Poll poll = new Poll(address);
    topics.expectMessageClass(TopicsProtocol.Subscribe.class, TIMEOUT);
    poll.join(0, 1);
    assertThat(poll.messages()).hasSize(1);
    poll.consumer.tell(new ReadySet(0, 0, false));
    Await.until("it is idle", () -> node.pollers.idleCount() == 1);
    return poll;
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3, 16})
  void aResponseDoesNotWaitForPartitionsWithoutMessages(int partitions) throws Exception {
    open(partitions);
    Poll poll = new Poll("host:1");
    for (int index = 0; index < partitions; index++) {
      poll.join(index, index == partitions - 1 ? 1 : 0);
    }
    assertThat(poll.messages()).hasSize(1);
  }

  @Test
  void aResponseWaitsForAPartitionThatHasNotYetReplied() throws Exception {
    open(2);
    Poll poll = new Poll("host:1");
    poll.join(0, 1);
    Await.until("the first partition has replied", () -> poll.replies.get() > 0);
    poll.join(1, 7);
    assertThat(poll.messages()).hasSize(8);
  }

  @Test
  void theNextRequestReplacesTheSubscriptionWithoutCreatingTheChannel() throws Exception {
    open(1);
    Poll first = settled("host:1");
    Poll next = new Poll("host:1");
    topics.expectMessageClass(TopicsProtocol.Resubscribe.class, TIMEOUT);
    next.join(0, 1);
    topics.expectTerminated(first.consumer, TIMEOUT);
    assertThat(next.messages().get(0).consumer())
        .as("a receipt is valid for one delivery")
        .isNotEqualTo(first.messages().get(0).consumer());
  }

  /** The address under which statistics list the consumer of the latest request. */
  private String listedAs() {
    var subscribe = topics.expectMessageClass(TopicsProtocol.Subscribe.class, TIMEOUT);
    return subscribe.consumer().stats().remoteAddress();
  }

  @Test
  void consecutiveRequestsOnNewConnectionsAreOneConsumer() throws Exception {
    open(1);
    for (int port = 1; port <= 3; port++) {
      Poll poll = new Poll("host:" + port);
      assertThat(listedAs()).isEqualTo("host:1");
      poll.join(0, 1);
      assertThat(poll.messages()).hasSize(1);
    }
  }

  @Test
  void concurrentRequestsAreSeparateConsumersThatKeepTheirConnections() throws Exception {
    open(1);
    List<Poll> polls = new ArrayList<>();
    for (int port = 1; port <= 3; port++) {
      polls.add(new Poll("host:" + port));
      assertThat(listedAs()).isEqualTo("host:" + port);
    }
    for (Poll poll : polls) {
      poll.join(0, 1);
      assertThat(poll.messages()).hasSize(1);
    }
    var unused = new Poll("host:2");
    assertThat(listedAs()).isEqualTo("host:2");
  }

  @Test
  void aChannelThatWasDeletedBetweenRequestsIsCreatedAgain() throws Exception {
    open(1);
    settled("host:1");
    Poll next = new Poll("host:1");
    topics.expectMessageClass(TopicsProtocol.Resubscribe.class, TIMEOUT);
    next.consumer.tell(new SubscribeFailed(0, "to deleted topic/channel", true));
    topics.expectMessageClass(TopicsProtocol.Subscribe.class, TIMEOUT);
    next.join(0, 1);
    assertThat(next.messages()).hasSize(1);
  }

  @Test
  void aSubscriptionEndsIfNoRequestFollows() throws Exception {
    open(1);
    Poll only = settled("host:1");
    ManualTime.get(kit.system()).timePasses(Duration.ofSeconds(5));
    topics.expectTerminated(only.consumer, TIMEOUT);
    Await.until("it is forgotten", () -> node.pollers.idleCount() == 0);
  }
}
