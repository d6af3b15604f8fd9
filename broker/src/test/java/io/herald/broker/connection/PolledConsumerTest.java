package io.herald.broker.connection;

import static io.herald.broker.partition.PartitionWorld.PATIENCE;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.herald.broker.channel.Channel;
import io.herald.broker.connection.ConnectionMessage.ChannelMoved;
import io.herald.broker.connection.ConnectionMessage.Subscribed;
import io.herald.broker.connection.PolledConsumer.ReceiveRequest;
import io.herald.broker.connection.PolledConsumer.Received;
import io.herald.broker.stats.ClientIdentity;
import io.herald.broker.stats.ClientStats;
import io.herald.broker.topic.Topics;
import io.herald.config.ClientMemory;
import io.herald.config.Settings;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class PolledConsumerTest {
  private final ActorTestKit kit = ActorTestKit.create();

  @AfterEach
  void stop() {
    kit.shutdownTestKit();
  }

  @Test
  void aRequestDoesNotGoOnWaitingForAPartitionThatHasMoved() {
    TestProbe<Topics.Command> topics = kit.createTestProbe();
    var client = new ClientStats("test:1", ClientIdentity.unknown("test"), Instant.EPOCH);
    var request =
        new ReceiveRequest(
            new TopicName("t"),
            new ChannelName("c"),
            1,
            Duration.ofHours(1),
            Optional.empty(),
            client);
    var answer = new CompletableFuture<List<Received>>();
    ActorRef<Object> consumer =
        kit.spawn(
            PolledConsumer.create(
                Settings.defaults().broker(),
                new Connections(ClientMemory.ofThisProcess()),
                topics.ref(),
                request,
                answer));
    ActorRef<Channel.Command> channel = kit.<Channel.Command>createTestProbe().ref();
    consumer.tell(new Subscribed(0, channel));
    consumer.tell(new ChannelMoved(0, channel));
    assertThat(answer).succeedsWithin(PATIENCE).isEqualTo(List.of());
  }
}
