package io.herald.broker.connection;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.ConnectionMessage.ChannelMoved;
import io.herald.broker.api.ConnectionMessage.Deliver;
import io.herald.broker.api.ConnectionMessage.ReadySet;
import io.herald.broker.api.ConnectionMessage.Subscribed;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.connection.PolledConsumer.ReceiveRequest;
import io.herald.broker.connection.PolledConsumer.Received;
import io.herald.broker.stats.ClientIdentity;
import io.herald.broker.stats.ClientStats;
import io.herald.broker.wire.FrameSlice;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.config.Settings;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class PolledConsumerTest {
  private final ActorTestKit kit = ActorTestKit.create();
  private final ClientMemory memory = new ClientMemory(64 << 20);
  private final CompletableFuture<List<Received>> answer = new CompletableFuture<>();
  private final CompletableFuture<Void> responded = new CompletableFuture<>();

  @AfterEach
  void stop() {
    kit.shutdownTestKit();
  }

  private ActorRef<Object> spawn() {
    return spawn(Duration.ofHours(1));
  }

  private ActorRef<Object> spawn(Duration maxWait) {
    TestProbe<TopicsProtocol.Command> topics = kit.createTestProbe();
    var client = new ClientStats("test:1", ClientIdentity.unknown("test"), Instant.EPOCH);
    var request =
        new ReceiveRequest(
            new TopicName("t"),
            new ChannelName("c"),
            1,
            maxWait,
            Optional.empty(),
            client,
            responded);
    var node =
        new PolledConsumer.Shared(
            Settings.defaults().broker(),
            new Connections(memory),
            new TopicDirectory(),
            topics.ref());
    return kit.spawn(PolledConsumer.create(node, request, 64, answer));
  }

  @Test
  void partitionsAreChargedBeforeTheyAreSubscribed() {
    ActorRef<Object> consumer = spawn();
    assertThat(memory.bytes()).isGreaterThan(64 * ConnectionMemory.PARTITION_BYTES);
    kit.stop(consumer);
    Await.until("the memory is released", () -> memory.bytes() == 0);
  }

  @Test
  void messagesAreChargedUntilTheResponseIsBuilt() {
    ActorRef<Object> consumer = spawn();
    TestProbe<ChannelProtocol.Command> channel = kit.createTestProbe();
    byte[] frame = ByteBuffer.allocate(1 << 20).putInt((1 << 20) - Integer.BYTES).array();
    consumer.tell(new Subscribed(0, channel.ref(), 0));
    consumer.tell(new Deliver(0, List.of(new FrameSlice(frame, 0, frame.length, 1))));
    for (int i = 0; i < 10; i++) { // at least one per ready count that needed a reply
      consumer.tell(new ReadySet(0, 1, false));
    }
    assertThat(answer).succeedsWithin(TIMEOUT);
    assertThat(memory.bytes()).isGreaterThan(frame.length);

    responded.complete(null);
    long written = 0;
    while (written == 0) {
      written = channel.expectMessageClass(ChannelProtocol.Settle.class, TIMEOUT).writtenBytes();
    }
    assertThat(written).isEqualTo(frame.length);
    assertThat(memory.bytes()).isLessThan(frame.length);
  }

  /** An empty response would suggest that the channel exists, and gets all later messages. */
  @Test
  @Tag("long")
  void aShortWaitLeavesATopicTimeToStartAndFailsWithoutASubscription() {
    long start = System.nanoTime();
    spawn(Duration.ofMillis(1));
    assertThat(answer)
        .failsWithin(TIMEOUT)
        .withThrowableThat()
        .withMessageContaining("may not exist");
    assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThan(Duration.ofSeconds(1));
  }

  @Test
  void aRequestStopsWaitingForAPartitionThatHasMoved() {
    ActorRef<Object> consumer = spawn();
    ActorRef<ChannelProtocol.Command> channel =
        kit.<ChannelProtocol.Command>createTestProbe().ref();
    consumer.tell(new Subscribed(0, channel, 0));
    consumer.tell(new ChannelMoved(0, channel));
    assertThat(answer).succeedsWithin(TIMEOUT).isEqualTo(List.of());
  }
}
