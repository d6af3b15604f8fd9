package io.herald.broker.channel;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.persistence.testkit.JournalOperation;
import akka.persistence.testkit.PersistenceTestKitPlugin;
import akka.persistence.testkit.PersistenceTestKitSnapshotPlugin;
import akka.persistence.testkit.ProcessingSuccess;
import akka.persistence.testkit.StorageFailure;
import akka.persistence.testkit.WriteEvents;
import akka.persistence.testkit.javadsl.PersistenceTestKit;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.broker.api.ChannelProtocol;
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
import io.herald.cluster.runtime.HeapBudget;
import io.herald.config.ChannelSettings;
import io.herald.config.TopicSettings;
import io.herald.persistence.PersistencePlugins;
import io.herald.persistence.partition.Restores;
import io.herald.persistence.timeline.MessageEvent;
import io.herald.persistence.timeline.TimelineEntry;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicConfig;
import io.herald.protocol.name.ChannelName;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Tests a channel's timelines on the Akka in-memory journal, with injected failures and delays. */
@Isolated // reads the JVM-wide memory budget, whose pressure also turns tracing off
class TimelineRecorderTest {
  private static final ChannelName NAME = new ChannelName("billing");
  private static final Config CONFIG =
      ConfigFactory.parseString("akka.loglevel = OFF")
          .withFallback(PersistenceTestKitPlugin.getInstance().config())
          .withFallback(PersistenceTestKitSnapshotPlugin.config())
          .withFallback(ConfigFactory.load());

  private record ReadTimeline(
      ChannelName channel, long offset, ActorRef<List<TimelineEntry>> replyTo)
      implements ChannelTask {
    @Override
    public void handle(ChannelAccess access, ReplyTarget asker) {
      access.timeline(offset, replyTo::tell);
    }
  }

  private final ActorTestKit kit = ActorTestKit.create("timeline", CONFIG);
  private final PersistenceTestKit journal = PersistenceTestKit.create(kit.system());
  private final PartitionWorld world =
      new PartitionWorld(
          kit,
          PersistencePlugins.DEFAULTS,
          Optional.empty(),
          log -> CompletableFuture.completedFuture(Done.getInstance()),
          null,
          "orders",
          Limits.WIDE);
  private final CompletableFuture<String> writeStarted = new CompletableFuture<>();
  private final CompletableFuture<Done> writeAllowed = new CompletableFuture<>();

  @AfterEach
  void shutdown() {
    writeAllowed.complete(Done.getInstance());
    world.close();
  }

  private List<TimelineEntry> timeline(ActorRef<ChannelProtocol.Command> channel, long offset) {
    TestProbe<List<TimelineEntry>> timeline = kit.createTestProbe();
    ReplyTarget asker = new ReplyTarget(0, kit.<PartitionReply>createTestProbe().ref());
    channel.tell(new ChannelProtocol.Ask(new ReadTimeline(NAME, offset, timeline.ref()), asker));
    return timeline.receiveMessage(TIMEOUT);
  }

  /** Returns a consumer of a traced channel, to which one message is being delivered. */
  private TestConsumer tracedConsumer() {
    world.start(false, NAME.toString());
    SettingValues tracing = SettingValues.of(Map.of("trace-one-in", "1"));
    world.configure(new TopicConfig(tracing, Map.of()));
    TestConsumer consumer = world.subscribe(NAME.toString(), 600_000);
    world.publish("traced");
    return consumer.ready(1);
  }

  private static boolean isTimelineWrite(String persistenceId, JournalOperation operation) {
    return persistenceId.startsWith("timeline|") && operation instanceof WriteEvents;
  }

  private void holdTimelineWrites() {
    journal.withPolicy(
        (id, operation) -> {
          if (isTimelineWrite(id, operation)) {
            writeStarted.complete(id);
            writeAllowed.join();
          }
          return ProcessingSuccess.getInstance();
        });
  }

  @Test
  void entriesThatAreBeingWrittenAreInTheTimeline() throws Exception {
    holdTimelineWrites();
    TestConsumer consumer = tracedConsumer();
    writeStarted.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    TestConsumer.Received message = consumer.next();
    consumer.finish(message);
    assertThat(timeline(consumer.channel(), message.offset()))
        .extracting(TimelineEntry::event)
        .containsExactly(MessageEvent.DELIVERED, MessageEvent.FINISHED);
  }

  @Test
  void aDrainStoresTheEntriesThatWaitForAnEarlierWrite() throws Exception {
    holdTimelineWrites();
    TestConsumer consumer = tracedConsumer();
    String timelineId = writeStarted.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    TestConsumer.Received message = consumer.next();
    consumer.finish(message);
    TestProbe<Done> drained = kit.createTestProbe();
    consumer.channel().tell(new ChannelProtocol.Move(drained.ref()));
    assertThat(timeline(consumer.channel(), message.offset()))
        .as("the drain has begun")
        .isNotEmpty();
    writeAllowed.complete(Done.getInstance());
    drained.expectMessage(TIMEOUT, Done.getInstance());
    assertThat(journal.persistedInStorage(timelineId)).hasSize(2);
  }

  @Test
  void aDrainDoesNotWaitForATimelineThatCannotBeStored() {
    journal.withPolicy(
        (id, operation) ->
            isTimelineWrite(id, operation)
                ? StorageFailure.create()
                : ProcessingSuccess.getInstance());
    TestConsumer consumer = tracedConsumer();
    consumer.finish(consumer.next());
    world.drain();
  }

  @Test
  void aTimelineThatCannotBeReadIsEmptyAndTheChannelContinues() {
    journal.failNextNReads(world.id.timelinePersistenceId(NAME, 0), 100);
    ActorRef<ChannelProtocol.Command> channel =
        kit.spawn(
            Channel.create(
                world.shared,
                new ChannelSpec(
                    world.id, NAME, 0, 0, true, false, false, Restores.NONE, new CanceledKeys()),
                new ChannelProtocol.Configured(TopicSettings.DEFAULTS, ChannelSettings.DEFAULTS, 1),
                new AtomicLong(),
                SoleLeader.INSTANCE,
                kit.<PartitionProtocol.Command>createTestProbe().ref()));
    channel.tell(new ChannelProtocol.ReadableTo(0, 0, List.of()));

    long before = HeapBudget.CHANNELS.bytes();
    assertThat(timeline(channel, 0)).isEmpty();
    assertThat(HeapBudget.CHANNELS.bytes()).as("the keeper is charged").isGreaterThan(before);

    TestConsumer consumer = new TestConsumer(world, "billing", 60_000);
    channel.tell(new ChannelProtocol.Subscribe(0, consumer.consumer()));
    consumer.expectSubscribed();
  }
}
