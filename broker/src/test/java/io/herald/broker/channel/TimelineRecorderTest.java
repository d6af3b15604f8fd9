package io.herald.broker.channel;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;

import akka.Done;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.persistence.testkit.PersistenceTestKitPlugin;
import akka.persistence.testkit.PersistenceTestKitSnapshotPlugin;
import akka.persistence.testkit.javadsl.PersistenceTestKit;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.broker.partition.PartitionWorld;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.partition.TestConsumer;
import io.herald.broker.partition.TopicPartition;
import io.herald.broker.request.ChannelAccess;
import io.herald.broker.request.ChannelTask;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.ReplyTarget;
import io.herald.config.ChannelSettings;
import io.herald.config.TopicSettings;
import io.herald.persistence.PersistencePlugins;
import io.herald.persistence.leadership.SoleLeader;
import io.herald.persistence.partition.Restores;
import io.herald.persistence.timeline.TimelineEntry;
import io.herald.protocol.name.ChannelName;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

/** Tests a channel's timelines on the Akka in-memory journal, with injected read failures. */
class TimelineRecorderTest {
  private static final ChannelName NAME = new ChannelName("billing");
  private static final Config CONFIG =
      ConfigFactory.parseString("akka.loglevel = OFF")
          .withFallback(PersistenceTestKitPlugin.getInstance().config())
          .withFallback(PersistenceTestKitSnapshotPlugin.config())
          .withFallback(ConfigFactory.load());

  private record ReadTimeline(ChannelName channel, ActorRef<List<TimelineEntry>> replyTo)
      implements ChannelTask {
    @Override
    public void handle(ChannelAccess access, ReplyTarget asker) {
      access.timeline(0, replyTo::tell);
    }
  }

  @Test
  void aTimelineThatCannotBeReadIsEmptyAndTheChannelContinues() {
    ActorTestKit kit = ActorTestKit.create("timeline", CONFIG);
    try (PartitionWorld world =
        new PartitionWorld(
            kit,
            PersistencePlugins.DEFAULTS,
            Optional.empty(),
            log -> CompletableFuture.completedFuture(Done.getInstance()),
            null,
            "orders",
            Limits.WIDE)) {
      ChannelSpec spec = new ChannelSpec(world.id, NAME, 0, 0, false, false, Restores.NONE);
      PersistenceTestKit.create(kit.system()).failNextNReads(spec.timelinePersistenceId(), 100);
      ActorRef<Channel.Command> channel =
          kit.spawn(
              Channel.create(
                  world.shared,
                  spec,
                  new Channel.Configured(TopicSettings.DEFAULTS, ChannelSettings.DEFAULTS),
                  new AtomicLong(),
                  SoleLeader.INSTANCE,
                  kit.<TopicPartition.Command>createTestProbe().ref()));
      channel.tell(new Channel.ReadableTo(0, 0, List.of()));

      TestProbe<List<TimelineEntry>> timeline = kit.createTestProbe();
      ReplyTarget asker = new ReplyTarget(0, kit.<PartitionReply>createTestProbe().ref());
      channel.tell(new Channel.Ask(new ReadTimeline(NAME, timeline.ref()), asker));
      timeline.expectMessage(TIMEOUT, List.of());

      TestConsumer consumer = new TestConsumer(world, "billing", 60_000);
      channel.tell(new Channel.Subscribe(0, consumer.consumer()));
      consumer.expectSubscribed();
    }
  }
}
