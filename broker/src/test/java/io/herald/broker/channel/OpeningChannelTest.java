package io.herald.broker.channel;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.ConnectionMessage.ChannelMoved;
import io.herald.broker.api.ConnectionMessage.Disconnect;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.delivery.CanceledKeys;
import io.herald.broker.partition.PartitionWorld;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.partition.TestConsumer;
import io.herald.broker.request.ChannelAccess;
import io.herald.broker.request.ChannelTask;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.ReplyTarget;
import io.herald.cluster.leadership.SoleLeader;
import io.herald.config.ChannelSettings;
import io.herald.config.TopicSettings;
import io.herald.persistence.partition.Restores;
import io.herald.protocol.name.ChannelName;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A channel that has not loaded its cursor, because its partition has not sent the log's end. */
class OpeningChannelTest {
  private static final ChannelName NAME = new ChannelName("c");
  private static final int WAITING_MAX = 10_000;

  @TempDir private Path directory;
  private PartitionWorld world;
  private TestProbe<PartitionReply> replyTo;
  private ActorRef<ChannelProtocol.Command> channel;

  /** A request that a channel replies to only when it is open. */
  private record Request(ChannelName channel) implements ChannelTask {
    @Override
    public void handle(ChannelAccess access, ReplyTarget replyTo) {
      throw new AssertionError("the channel is not open");
    }
  }

  @BeforeEach
  void start() {
    world = PartitionWorld.embedded(directory, "orders", Limits.WIDE);
    replyTo = world.kit.createTestProbe();
    channel =
        world.kit.spawn(
            Channel.create(
                world.shared,
                new ChannelSpec(
                    world.id, NAME, 0, 0, true, false, false, Restores.NONE, new CanceledKeys()),
                new ChannelProtocol.Configured(TopicSettings.DEFAULTS, ChannelSettings.DEFAULTS, 1),
                new AtomicLong(),
                SoleLeader.INSTANCE,
                world.kit.<PartitionProtocol.Command>createTestProbe().ref()));
  }

  @AfterEach
  void stop() {
    world.close();
  }

  private void ask(int count) {
    for (int n = 0; n < count; n++) {
      channel.tell(new ChannelProtocol.Ask(new Request(NAME), new ReplyTarget(0, replyTo.ref())));
    }
  }

  private void expectRejections(int count, String reason) {
    for (int n = 0; n < count; n++) {
      PartitionReply.Rejected rejected =
          replyTo.expectMessageClass(PartitionReply.Rejected.class, TIMEOUT);
      assertThat(rejected.reason()).hasMessage(reason);
    }
  }

  @Test
  void everyCallerGetsAReplyEvenIfTheStashOverflows() {
    ask(WAITING_MAX + 1);
    expectRejections(1, "channel c is starting and has too many requests");
    TestConsumer consumer = new TestConsumer(world, "c", 60_000);
    channel.tell(new ChannelProtocol.Subscribe(0, consumer.consumer()));
    consumer.connection.expectMessage(TIMEOUT, Disconnect.INSTANCE);
    channel.tell(ChannelProtocol.Close.INSTANCE);
    expectRejections(WAITING_MAX, "channel c stopped before it finished opening");
  }

  @Test
  void aChannelThatOpensWhileItsNodeIsStoppingAcceptsNoConsumers() {
    TestConsumer consumer = new TestConsumer(world, "c", 60_000);
    channel.tell(new ChannelProtocol.Subscribe(0, consumer.consumer()));
    channel.tell(new ChannelProtocol.Move(world.kit.system().ignoreRef()));
    consumer.connection.expectMessage(TIMEOUT, new ChannelMoved(0, channel));
  }
}
