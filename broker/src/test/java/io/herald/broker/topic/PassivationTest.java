package io.herald.broker.topic;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.pattern.StatusReply;
import akka.persistence.query.PersistenceQuery;
import akka.stream.javadsl.Source;
import com.typesafe.config.ConfigFactory;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.api.TopicDirectory.PartitionChoice;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.api.UndeliveredResponder;
import io.herald.broker.partition.PartitionWorld;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.partition.RevocableEpoch;
import io.herald.broker.partition.SimulatedDisk;
import io.herald.broker.partition.TestConsumer;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Change.EmptyChannel;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.Published;
import io.herald.broker.request.Reconfiguration.ConfigChange;
import io.herald.broker.request.Reconfiguration.CreateChannel;
import io.herald.broker.request.Reconfiguration.DeleteChannel;
import io.herald.broker.request.Reconfiguration.PauseChannel;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.shard.Shards;
import io.herald.broker.stats.Count;
import io.herald.broker.stats.TopicStats;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.SoleLeader;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.routing.ShardHost;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.config.Endpoint;
import io.herald.persistence.journal.EmbeddedReadJournal;
import io.herald.persistence.topic.TopicSpec;
import io.herald.protocol.command.ClientCommand;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import io.herald.testkit.Seeds;
import io.herald.testkit.Volume;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Real topics with a very short idle timeout. */
@Order(1)
class PassivationTest {
  private static final ChannelName CHANNEL = new ChannelName("c");

  private final TopicName name = new TopicName("orders");
  private final SimulatedDisk disk = new SimulatedDisk();
  private final OneShard leadership = new OneShard();
  private PartitionWorld world;
  private Shards shards;
  private ActorRef<TopicsProtocol.Command> topics;
  @TempDir private Path directory;

  private void start(boolean isShared, int partitions) {
    world =
        PartitionWorld.embedded(
            directory,
            "unused",
            Limits.WIDE,
            ConfigFactory.parseString("herald.topic-idle-timeout = 100ms"),
            "--max-defer-timeout=1s",
            "--max-req-timeout=1s");
    world.storeOn(disk);
    world.chargeTopicsTo(new HeapBudget("topics", 1 << 20), isShared);
    world.kit.spawn(UndeliveredResponder.create());
    shards =
        new Shards(
            world.kit.system(),
            world.shared,
            isShared ? leadership : SoleLeader.INSTANCE,
            Optional::empty);
    topics = world.kit.spawn(Topics.create(world.shared, shards, partitions, message -> {}));
    world.shared.directory().openedBy(topics);
    assertThat(
            shards.start(
                PersistenceQuery.get(world.kit.system())
                    .getReadJournalFor(EmbeddedReadJournal.class, EmbeddedReadJournal.IDENTIFIER),
                Source::empty))
        .succeedsWithin(TIMEOUT);
    this.<Done>ask(
        replyTo -> new TopicsProtocol.CreateTopic(name, TopicSpec.of(partitions), replyTo));
    apply(new CreateChannel(CHANNEL, List.of()));
  }

  @AfterEach
  void stop() {
    world.close();
  }

  @Test
  void anIdleTopicKeepsItsMessagesAttemptsAndCounters() {
    start(false, 1);
    publish("a");
    publish("b");
    TestConsumer consumer = subscribe().ready(2);
    consumer.finish(consumer.next());
    assertThat(consumer.next().attempts()).isOne();
    leave(consumer);
    awaitIdle();
    assertThat(count(Count.DEPTH)).isOne();
    assertThat(count(Count.OLDEST)).isPositive();

    consumer = subscribe().ready(1);
    TestConsumer.Received again = consumer.next();
    assertThat(again.attempts()).isEqualTo(2);
    consumer.finish(again);
    leave(consumer);
    awaitIdle();
    assertThat(count(Count.FINISHED)).isEqualTo(2);
    assertThat(count(Count.MESSAGES)).isEqualTo(2);

    this.<Done>ask(replyTo -> new TopicsProtocol.DeleteTopic(name, Cancellation.NONE, replyTo));
    assertThat(world.shared.activity().idle()).isEmpty();
    assertThat(world.shared.stats().topics()).isEmpty();
  }

  @Test
  @Tag("long")
  void timersStillFire() {
    start(false, 1);
    apply(new ConfigChange(Optional.empty(), Map.of("ttl", "1s", "retention-age", "3s")));
    publish("expires");
    Await.until("it has expired", () -> count(Count.EXPIRED) == 1);
    Await.until("it is deleted", () -> stats().value(Count.STORED) == 0);
    apply(new ConfigChange(Optional.of(CHANNEL), Map.of("expire-unused", "2s")));
    Await.until("the channel has expired", () -> stats().channels().isEmpty());
    publish("held");
    Await.until("it is counted", () -> stats().value(Count.MESSAGES) == 2);
    Await.until(
        "the held message has expired", () -> stats().isIdle() && stats().value(Count.DEPTH) == 0);
  }

  @Test
  void aLowDiskTakesTheFinishedMessagesOfIdleTopics() {
    start(false, 1);
    publish("a");
    apply(new EmptyChannel(CHANNEL));
    awaitIdle();
    assertThat(stats().value(Count.STORED)).isOne();
    disk.free(14);
    Await.until("it is deleted", () -> stats().value(Count.STORED) == 0);
  }

  @Test
  void anEphemeralChannelKeepsItsTopicRunning() {
    start(false, 2);
    var ephemeral = new ChannelName("e#ephemeral");
    apply(new CreateChannel(ephemeral, List.of()));
    long before = world.shared.stats().passivations();
    Await.pass(Duration.ofMillis(500));
    assertThat(world.shared.stats().passivations()).isEqualTo(before);
    apply(new DeleteChannel(ephemeral));
    awaitIdle();
  }

  /** Otherwise, many topics could each fill the channels' budget, and then start together. */
  @Test
  void manyMessagesThatAwaitRedeliveryKeepTheirTopicRunning() {
    start(false, 1);
    TestConsumer consumer = subscribe().ready(100);
    for (int n = 0; n < 100; n++) {
      publish("m" + n);
      consumer.next();
    }
    long before = world.shared.stats().passivations();
    leave(consumer);
    Await.pass(Duration.ofMillis(500));
    assertThat(world.shared.stats().passivations()).isEqualTo(before);
    apply(new EmptyChannel(CHANNEL));
    awaitIdle();
  }

  @Test
  void clientsStartAnIdleTopicHoweverFullTheBudgetIs() {
    start(false, 1);
    awaitIdle();
    overdrawBudget();
    publish("a");
    awaitIdle();
    TestConsumer consumer = subscribe().ready(1);
    assertThat(consumer.next().body()).isEqualTo("a");
    leave(consumer);
    awaitIdle();
    apply(new EmptyChannel(CHANNEL));
    awaitIdle();
    this.<Done>ask(replyTo -> new TopicsProtocol.DeleteTopic(name, Cancellation.NONE, replyTo));
  }

  @Test
  void housekeepingStartsAnIdleTopicHoweverFullTheBudgetIs() {
    start(false, 1);
    publish("a");
    apply(new EmptyChannel(CHANNEL));
    awaitIdle();
    overdrawBudget();
    disk.free(14);
    Await.until("it is deleted", () -> stats().value(Count.STORED) == 0);
  }

  @Test
  void aNewLeaderLoadsItsTopicsAlthoughTheBudgetIsExceeded() {
    start(true, 2);
    publish("a");
    awaitIdle();
    assertThat(leadership.listener.resigned(0)).succeedsWithin(TIMEOUT);
    overdrawBudget();
    leadership.listener.elected(0, new RevocableEpoch(2));
    Await.until("it is idle again", () -> world.shared.activity().idle().size() == 2);
    assertThat(count(Count.DEPTH)).isOne();
  }

  /** Counts more running topics than any tenant could create, so no minimum is left either. */
  private void overdrawBudget() {
    for (int n = 0; n < 100; n++) {
      world.shared.stats().partition(new TopicName("loud" + n), 0);
    }
    world.shared.heap().release(name); // its grant would expire within seconds
    world.shared.heap().count(System.nanoTime());
    assertThat(world.shared.heap().rejection(new TopicName("new"), 1, Map.of())).isNotNull();
  }

  /** Each operation starts at a random moment of a passivation. */
  @Test
  void clientsDoNotNoticeAPassivation() {
    long seed = Seeds.first();
    System.out.println("-Dseed=" + seed);
    SplittableRandom random = new SplittableRandom(seed);
    start(true, 3);
    ActorRef<ShardHost.Command> host =
        NodeActors.on(world.kit.system(), "akka://partition", ShardHost.NAME);
    var check = new TopicProtocol.CheckIdle(0, world.kit.system().ignoreRef());
    int published = 0;
    for (int round = Volume.of(20, 100, 1_000); round > 0; round--) {
      host.tell(new ShardHost.Envelope(TopicOrPartition.of(name), check, 0));
      LockSupport.parkNanos(random.nextLong(1L << random.nextInt(16, 23)));
      if (random.nextInt(4) == 0) {
        apply(new PauseChannel(CHANNEL, random.nextBoolean()));
      } else {
        publish("m" + published++);
      }
    }
    awaitIdle();

    assertThat(count(Count.DEPTH)).isEqualTo(published);
    assertThat(count(Count.MESSAGES)).isEqualTo(published);
  }

  @Test
  @Tag("long")
  void anIdleTopicLeavesWithItsShardAndIsLoadedByTheNextLeader() {
    start(true, 2);
    publish("a");
    awaitIdle();
    assertThat(leadership.listener.resigned(0)).succeedsWithin(TIMEOUT);
    assertThat(world.shared.stats().topics()).isEmpty();
    assertThat(shards.partitions()).isZero();
    leadership.listener.elected(0, new RevocableEpoch(2));
    Await.until("it is idle again", () -> world.shared.activity().idle().size() == 2);
    assertThat(count(Count.DEPTH)).isOne();
  }

  private void awaitIdle() {
    Await.until(
        "nothing runs",
        () ->
            world.shared.activity().runningCount() == 0
                && stats().isIdle()
                && shards.partitions() == stats().partitionCount());
  }

  private TopicStats stats() {
    return world.shared.stats().topics().get(name);
  }

  private long count(Count count) {
    return stats().channels().get(CHANNEL).value(count);
  }

  /** Retries as a connection does, because a stall can outlast this idle timeout. */
  private TestConsumer subscribe() {
    while (true) {
      var consumer = new TestConsumer(world, CHANNEL.value(), TIMEOUT.toMillis());
      topics.tell(
          new TopicsProtocol.Subscribe(
              name, CHANNEL, ClientCommand.NO_PARTITION, consumer.consumer(), any -> true));
      if (consumer.connection.receiveMessage(TIMEOUT)
          instanceof ConnectionMessage.Subscribed reply) {
        consumer.connection.ref().tell(reply);
        consumer.expectSubscribed();
        return consumer;
      }
      consumer.connection.stop();
    }
  }

  private static void leave(TestConsumer consumer) {
    consumer.leave();
    consumer.connection.stop();
  }

  private void publish(String body) {
    var messages =
        FramedMessages.of(
            List.of(body.getBytes(StandardCharsets.UTF_8)), 0, PublishMetadata.UNKNOWN);
    this.<Published>ask(
        replyTo ->
            new TopicsProtocol.Publish(
                name, body, PartitionChoice.ANY, messages, Cancellation.NONE, replyTo));
  }

  private void apply(TopicRequest request) {
    this.<PartitionResults>ask(replyTo -> new TopicsProtocol.Ask(name, request, replyTo));
  }

  private <T> void ask(Function<ActorRef<StatusReply<T>>, TopicsProtocol.Command> command) {
    TestProbe<StatusReply<T>> caller = world.kit.createTestProbe();
    topics.tell(command.apply(caller.ref()));
    assertThat(caller.receiveMessage(TIMEOUT)).matches(StatusReply::isSuccess);
  }

  private static final class OneShard implements Leadership {
    private Listener listener;

    @Override
    public int shards() {
      return 1;
    }

    @Override
    public int shardOf(TopicOrPartition key) {
      return 0;
    }

    @Override
    public Optional<Leader> leader(int shard) {
      return Optional.empty();
    }

    @Override
    public void listen(Listener only) {
      listener = only;
      only.elected(0, new RevocableEpoch(1));
    }

    @Override
    public CompletionStage<Done> transfer(int shard, Endpoint to) {
      return leave();
    }

    @Override
    public CompletionStage<Done> leave() {
      return listener.resigned(0);
    }
  }
}
