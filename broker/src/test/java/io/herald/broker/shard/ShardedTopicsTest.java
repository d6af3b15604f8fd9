package io.herald.broker.shard;

import static io.herald.broker.request.PartitionRequest.ALL;
import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.actor.DeadLetter;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.Adapter;
import akka.pattern.StatusReply;
import akka.persistence.query.PersistenceQuery;
import akka.persistence.query.javadsl.CurrentPersistenceIdsQuery;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.broker.api.ConnectionMessage;
import io.herald.broker.api.FramedMessages;
import io.herald.broker.api.HeaderFilter;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.api.Subscriber;
import io.herald.broker.api.TopicDirectory;
import io.herald.broker.api.TopicDirectory.PartitionChoice;
import io.herald.broker.api.TopicDirectory.PartitionRef;
import io.herald.broker.api.TopicProtocol;
import io.herald.broker.api.TopicsProtocol;
import io.herald.broker.api.UndeliveredResponder;
import io.herald.broker.archive.NodeArchive;
import io.herald.broker.archive.Tombstones;
import io.herald.broker.capacity.DiskKeeper;
import io.herald.broker.capacity.DiskReserve;
import io.herald.broker.capacity.TopicHeap;
import io.herald.broker.inspect.DescribePartition;
import io.herald.broker.inspect.DescribePartition.PartitionDescription;
import io.herald.broker.inspect.SkipLost;
import io.herald.broker.inspect.UnblockKeys;
import io.herald.broker.partition.PartitionActivity;
import io.herald.broker.partition.RevocableEpoch;
import io.herald.broker.partition.SimulatedDisk;
import io.herald.broker.partition.TopicContext;
import io.herald.broker.request.Applied;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.BrokerException.Reason;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Change.DropHeld;
import io.herald.broker.request.Change.EmptyChannel;
import io.herald.broker.request.Change.EmptyTopic;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.request.MoveChannel;
import io.herald.broker.request.OrderingRules.Expanded;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.PartitionResults;
import io.herald.broker.request.Published;
import io.herald.broker.request.Reconfiguration.ConfigChange;
import io.herald.broker.request.Reconfiguration.CreateChannel;
import io.herald.broker.request.Reconfiguration.DeclareTopic;
import io.herald.broker.request.Reconfiguration.DeleteChannel;
import io.herald.broker.request.Reconfiguration.ExpandTopic;
import io.herald.broker.request.Reconfiguration.PauseChannel;
import io.herald.broker.request.Reconfiguration.PauseTopic;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.ShowConfig;
import io.herald.broker.request.ShowConfig.ConfigShown;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.request.TopicVersion;
import io.herald.broker.seek.SeekChannel;
import io.herald.broker.stats.ArchiveStats;
import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.ClientIdentity;
import io.herald.broker.stats.ClientStats;
import io.herald.broker.topic.AnnouncedTopics;
import io.herald.broker.topic.Topics;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.routing.ShardHost;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.config.Endpoint;
import io.herald.config.Settings;
import io.herald.lookup.announce.Listing;
import io.herald.persistence.PersistencePlugins;
import io.herald.persistence.journal.EmbeddedReadJournal;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.EventWriter;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.replicated.status.PeerDisks;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicConfig;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import io.herald.testkit.Await;
import io.herald.testkit.Seeds;
import io.herald.testkit.Volume;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Topics and partitions on a {@link ShardHost} with a real store, whose leadership the test
 * controls.
 */
@Order(1)
class ShardedTopicsTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final TopicName ORDERS = new TopicName("orders");
  private static final ChannelName ARCHIVE = new ChannelName("archive");

  private static final String NO_QUORUM = "its group has no quorum";

  /** Tags the tests whose partitions act as they do on the replicated store. */
  private static final String REPLICATED = "replicated";

  private volatile int shardWithoutPurges = -1;
  @TempDir private Path directory;
  private ActorTestKit kit;
  private TopicContext shared;
  private Shards shards;
  private ActorRef<TopicsProtocol.Command> topics;
  private final List<ConnectionMessage> expansions = new CopyOnWriteArrayList<>();
  private final ManualLeadership leadership = new ManualLeadership();
  private final AnnouncedTopics announced = new AnnouncedTopics();
  private final SimulatedDisk disk = new SimulatedDisk();
  private volatile Optional<String> storeTrouble = Optional.empty();

  @BeforeEach
  void start(TestInfo test) {
    boolean isReplicated = test.getTags().contains(REPLICATED);
    Config config =
        ConfigFactory.parseString(
                "akka { actor.testkit.typed.system-shutdown-default = 60s, loglevel = WARNING,"
                    + " log-dead-letters = off, actor.allow-java-serialization = off }\n"
                    + "herald.embedded-store { durability = process, dir = \""
                    + directory
                    + "\" }")
            .withFallback(ConfigFactory.load());
    kit = ActorTestKit.create("herald", config);
    kit.spawn(UndeliveredResponder.create()); // a publish can reach a partition that has stopped
    PersistencePlugins plugins =
        new PersistencePlugins(
            "herald.persistence.embedded-journal",
            "herald.persistence.embedded-snapshot-store",
            EmbeddedReadJournal.IDENTIFIER);
    Settings settings =
        isReplicated
            ? Settings.ofFlags("--store=replicated", "--cluster-seed=127.0.0.1:4550")
            : Settings.defaults();
    shared =
        new TopicContext(
            () -> settings,
            plugins,
            Optional.of(EventWriter.of(kit.system())).filter(any -> isReplicated),
            this::purge,
            new TopicDirectory(),
            new BrokerStats(Instant.EPOCH, 10_000),
            new TopicHeap(
                new BrokerStats(Instant.EPOCH, 10_000), new HeapBudget("topics", 16 << 20), true),
            new PartitionActivity(),
            new HeapBudget("cache", 1 << 20),
            new DiskReserve(disk, PeerDisks.NONE, 0),
            PersistenceQuery.get(kit.system())
                .getReadJournalFor(EmbeddedReadJournal.class, EmbeddedReadJournal.IDENTIFIER),
            NodeArchive.none(new ArchiveStats()),
            announced,
            anyTopic -> CompletableFuture.completedFuture(Listing.NONE),
            1,
            () -> 0);
    shards = new Shards(kit.system(), shared, leadership, () -> storeTrouble);
    var ids = (CurrentPersistenceIdsQuery) shared.history();
    var unused = shards.start(ids, ids);
    leadership.elect();
    topics = kit.spawn(Topics.create(shared, shards, 3, expansions::add), "topics");
  }

  /** Stops like a real node, which first stops using the topics. */
  @AfterEach
  void stop() {
    TestProbe<Done> drained = kit.createTestProbe();
    topics.tell(new TopicsProtocol.Drain(drained.ref()));
    drained.receiveMessage(TIMEOUT);
    assertThat(shards.stop()).succeedsWithin(TIMEOUT);
    kit.shutdownTestKit();
  }

  @Test
  void aTopicIsCreatedWithItsPartitionsAndDeletedWithThem() {
    expectReason(answer(new CreateChannel(ARCHIVE, List.of())), Reason.TOPIC_NOT_FOUND);
    expectDone(replyTo -> new TopicsProtocol.CreateTopic(ORDERS, TopicSpec.of(0), replyTo));
    expectApplied(new CreateChannel(ARCHIVE, List.of()));
    for (int n = 0; n < 20; n++) {
      publish("message " + n);
    }
    assertThat(shared.directory().find(ORDERS).partitions()).hasSize(3);
    assertThat(announced.topics()).containsExactly("orders");
    assertThat(announced.channels()).containsExactly("orders/archive");

    expectDone(replyTo -> new TopicsProtocol.DeleteTopic(ORDERS, Cancellation.NONE, replyTo));
    assertThat(shared.directory().find(ORDERS)).isNull();
    kit.createTestProbe().awaitAssert(TIMEOUT, () -> expectNothingAnnounced());
    expectReason(
        this.<Done>ask(
            replyTo -> new TopicsProtocol.DeleteTopic(ORDERS, Cancellation.NONE, replyTo)),
        Reason.TOPIC_NOT_FOUND);
  }

  @Test
  void topicsAndChannelsThatDoNotFitIntoTheHeapAreRejected() {
    expectReason(
        this.<Done>ask(
            replyTo -> new TopicsProtocol.CreateTopic(ORDERS, TopicSpec.of(1024), replyTo)),
        Reason.NOT_STORED);
    expectDone(replyTo -> new TopicsProtocol.CreateTopic(ORDERS, TopicSpec.of(0), replyTo));
    expectReason(answer(new ExpandTopic(1024, false, false)), Reason.NOT_STORED);
    Map<ChannelName, Map<String, String>> channels = new HashMap<>();
    for (int n = 0; n < 200; n++) {
      channels.put(new ChannelName(n % 2 == 0 ? "c" + n : "c" + n + "#ephemeral"), Map.of());
    }
    expectReason(answer(DeclareTopic.of(0, Map.of(), channels)), Reason.NOT_STORED);
    expectApplied(new CreateChannel(ARCHIVE, List.of()));
    publish("what exists is served");
  }

  @Test
  void aSurvivorRejectsTheClientsOfATopicThatDoesNotFitUntilThereIsRoom() {
    expectDone(replyTo -> new TopicsProtocol.CreateTopic(ORDERS, TopicSpec.of(0), replyTo));
    expectApplied(new CreateChannel(ARCHIVE, List.of()));
    publish("before the failover");
    assertThat(leadership.resign()).succeedsWithin(TIMEOUT);
    var other = new TopicName("other");
    TopicState wide = TopicState.NONE.apply(new TopicEvent.TopicCreated(1, TopicSpec.of(1024)));
    assertThat(shared.heap().startRejection(other, wide)).isEmpty();
    leadership.elect();

    StatusReply<Published> rejected = tryPublish("without room");
    expectReason(rejected, Reason.NOT_STORED);
    assertThat(rejected.getError()).hasMessageContaining("more topics than fit in its memory");
    assertThat(shards.unreadableTopics()).containsExactly("orders");

    shared.heap().stopped(other);
    Await.until("the topic runs again", () -> tryPublish("with room").isSuccess());
    assertThat(shards.unreadableTopics()).isEmpty();
  }

  @Test
  void aFullDiskRejectsOnlyNewTopicsThatNoConsumerNeeds() {
    TopicName dead = new TopicName("orders.archive.dead");
    var spec = TopicSpec.of(1);
    disk.free(5);
    kit.spawn(DiskKeeper.create(shared.reserve(), shared.stats().disk(), Map::of));
    Await.until(
        "the disk is full", () -> shared.reserve().rejection(TopicOrPartition.of(ORDERS)) != null);

    StatusReply<Done> rejected =
        ask(replyTo -> new TopicsProtocol.CreateTopic(ORDERS, spec, replyTo));
    expectReason(rejected, Reason.NOT_STORED);
    assertThat(rejected.getError()).hasMessageContaining("the disk is full");
    expectDone(replyTo -> new TopicsProtocol.CreateTopic(dead, spec, true, replyTo));

    var otherNode = kit.spawn(Topics.create(shared, shards, 3, expansions::add));
    TestProbe<StatusReply<Done>> opened = kit.createTestProbe();
    otherNode.tell(new TopicsProtocol.CreateTopic(dead, spec, opened.ref()));
    opened.expectMessage(TIMEOUT, StatusReply.ack());
    kit.stop(otherNode, TIMEOUT);
  }

  @Test
  void aDeletedTopicIsRecreatedByItsNextPublisher() {
    publish("before");
    expectDone(replyTo -> new TopicsProtocol.DeleteTopic(ORDERS, Cancellation.NONE, replyTo));
    publish("after");
    expectApplied(new CreateChannel(ARCHIVE, List.of()));
  }

  @Test
  void aShardStopsWhenItResignsAndStartsWithoutClientsWhenItIsElected() {
    expectDone(replyTo -> new TopicsProtocol.CreateTopic(ORDERS, TopicSpec.of(3), replyTo));
    expectApplied(new CreateChannel(ARCHIVE, List.of()));
    TestProbe<Done> drained = kit.createTestProbe();
    topics.tell(new TopicsProtocol.Drain(drained.ref())); // no gateway asks for the partitions
    drained.receiveMessage(TIMEOUT);

    assertThat(leadership.resign()).succeedsWithin(TIMEOUT);
    assertThat(shards.partitions()).isZero();
    assertThat(announced.topics()).containsExactly("orders");

    leadership.elect();
    Await.until("all partitions run again", () -> shards.partitions() == 3);
    topics = kit.spawn(Topics.create(shared, shards, 3, expansions::add));
  }

  @Test
  void aRequestWaitsForTheNextElectionAfterLeadershipIsLost() {
    expectDone(replyTo -> new TopicsProtocol.CreateTopic(ORDERS, TopicSpec.of(1), replyTo));
    leadership.leaderEpoch.lose();
    assertThat(leadership.resign()).succeedsWithin(TIMEOUT);
    TestProbe<PartitionReply> replies = kit.createTestProbe();
    shards.tell(
        ORDERS, new TopicProtocol.Ask(new CreateChannel(ARCHIVE, List.of()), replies.ref()));
    replies.expectNoMessage();

    leadership.elect();
    replies.expectMessageClass(PartitionReply.Expected.class, TIMEOUT);
    replies.expectMessageClass(PartitionReply.Answered.class, TIMEOUT);
  }

  @Test
  void afterALeaderChangeOnlyTopicsWithClientsAreRequested() {
    for (int n = 0; n < 5; n++) {
      var name = new TopicName("unused" + n);
      expectDone(replyTo -> new TopicsProtocol.CreateTopic(name, TopicSpec.of(1), replyTo));
    }
    // Requests for the other topics would occupy the only batch, which no leader accepts.
    TestProbe<DeadLetter> sent = followAnotherNode(5);
    topics.tell(new TopicsProtocol.Open(ORDERS, true, kit.system().ignoreRef()));

    // A request that was just answered may be sent again before its gateway withdraws it.
    Await.until(
        "a batch contains only the topic with a client",
        () ->
            nextEnvelope(sent).command() instanceof ShardHost.Batch batch
                && batch.requests().stream()
                    .map(ShardHost.Request::key)
                    .toList()
                    .equals(List.of(TopicOrPartition.of(ORDERS))));
  }

  @Test
  void retriesDoNotFillTheQueueOfAShardWithoutALeader() {
    expectDone(replyTo -> new TopicsProtocol.CreateTopic(ORDERS, TopicSpec.of(1), replyTo));
    assertThat(leadership.resign()).succeedsWithin(TIMEOUT);
    for (int retry = 0; retry < 2 * ShardHost.WAITING_MAX; retry++) {
      shards.tell(ORDERS, TopicProtocol.Wake.INSTANCE);
    }
    TestProbe<PartitionReply> replies = kit.createTestProbe();
    shards.tell(
        ORDERS, new TopicProtocol.Ask(new CreateChannel(ARCHIVE, List.of()), replies.ref()));
    leadership.elect();
    replies.expectMessageClass(PartitionReply.Expected.class, TIMEOUT);
  }

  @Test
  void aPartitionRestartsInTheSameEpochAfterALateLeaseRenewal() {
    expectDone(replyTo -> new TopicsProtocol.CreateTopic(ORDERS, TopicSpec.of(1), replyTo));
    leadership.leaderEpoch.valid(false);
    assertThat(tryPublish("unconfirmed").isSuccess()).isFalse();
    Await.until("the partition has stopped", () -> shards.partitions() == 0);

    leadership.leaderEpoch.valid(true);
    Await.until("the partition accepts messages", () -> tryPublish("again").isSuccess());
  }

  /** The earlier one has a higher number if its node's clock was ahead. */
  @Test
  void deletingAnEarlierIncarnationDoesNothing() {
    expectDone(replyTo -> new TopicsProtocol.CreateTopic(ORDERS, TopicSpec.of(1), replyTo));
    expectApplied(new CreateChannel(ARCHIVE, List.of()));
    for (long earlier : List.of(1L, Long.MAX_VALUE)) {
      shards.tell(ORDERS, new TopicProtocol.Delete(earlier));
      var deleted = new PartitionProtocol.Converge(described(earlier, false).topic());
      shards.tell(new PartitionId(ORDERS, earlier, 0), deleted);
      expectApplied(new PauseChannel(ARCHIVE, true));
      assertThat(shards.partitions()).isOne();
    }
  }

  @Test
  void everyEarlierAttemptIsOutdatedOnceItsRetryIsAnswered() {
    expectDone(replyTo -> new TopicsProtocol.CreateTopic(ORDERS, TopicSpec.of(2), replyTo));
    var ephemeral = new ChannelName("passing#ephemeral");
    var rewind = new MoveChannel.Destination(0, 0, MoveChannel.Direction.BACKWARD);
    TestProbe<PartitionReply> replies = kit.createTestProbe();
    for (TopicRequest request :
        List.of(
            new EmptyTopic(),
            new DropHeld(),
            new EmptyChannel(ARCHIVE),
            new EmptyChannel(ephemeral),
            new SeekChannel(ARCHIVE, 0, List.of(rewind), DiscardPolicy.REJECT),
            new SkipLost(DiscardPolicy.REJECT, false),
            new UnblockKeys(ARCHIVE, MessageId.NONE, false),
            new PauseChannel(ARCHIVE, true),
            new DeleteChannel(ephemeral),
            new DeleteChannel(ARCHIVE))) {
      expectApplied(new CreateChannel(ARCHIVE, List.of()));
      Await.until("the topic is settled", () -> !state().origin(ARCHIVE).isPending());
      var seen = Optional.of(TopicVersion.of(state()));
      assertThat(request.isConditional()).isTrue();
      var unused = answer(request);

      shards.tell(ORDERS, new TopicProtocol.Ask(request, replies.ref(), seen));
      replies.expectMessageClass(PartitionReply.Outdated.class, TIMEOUT);
    }
  }

  @Test
  void aRemovalIsDroppedIfItsClientLeavesWhileItWaitsForTheTopic() {
    expectDone(replyTo -> new TopicsProtocol.CreateTopic(ORDERS, TopicSpec.of(1), replyTo));
    expectApplied(new CreateChannel(ARCHIVE, List.of()));
    assertThat(leadership.resign()).succeedsWithin(TIMEOUT);
    Cancellation client = new Cancellation();
    TestProbe<StatusReply<Done>> ofTopic = kit.createTestProbe();
    TestProbe<StatusReply<PartitionResults>> ofChannel = kit.createTestProbe();
    topics.tell(new TopicsProtocol.DeleteTopic(ORDERS, client, ofTopic.ref()));
    topics.tell(
        new TopicsProtocol.Ask(ORDERS, new DeleteChannel(ARCHIVE), client, ofChannel.ref()));
    client.cancel();
    leadership.elect();

    expectReason(ofTopic.receiveMessage(TIMEOUT), Reason.NOT_STORED);
    expectReason(ofChannel.receiveMessage(TIMEOUT), Reason.NOT_STORED);
    assertThat(state().channels()).contains(ARCHIVE);
  }

  @Test
  void aMissingChannelIsNotFoundRegardlessOfItsKind() {
    expectDone(replyTo -> new TopicsProtocol.CreateTopic(ORDERS, TopicSpec.of(3), replyTo));
    for (ChannelName name : List.of(ARCHIVE, new ChannelName("passing#ephemeral"))) {
      expectReason(answer(new PauseChannel(name, true)), Reason.CHANNEL_NOT_FOUND);
      expectReason(answer(new EmptyChannel(name)), Reason.CHANNEL_NOT_FOUND);
      expectReason(answer(new DeleteChannel(name)), Reason.CHANNEL_NOT_FOUND);
      expectApplied(new CreateChannel(name, List.of()));
      assertThat(answer(new PauseChannel(name, true)).getValue().as(Applied.class))
          .containsOnlyKeys(0, 1, 2);
      expectApplied(new DeleteChannel(name));
      expectReason(answer(new DeleteChannel(name)), Reason.CHANNEL_NOT_FOUND);
    }
  }

  @Test
  void aRequestReachesAllPartitionsOrOnlyTheSelectedOne() {
    expectReason(answer(new WhichPartition(ALL)), Reason.TOPIC_NOT_FOUND);
    expectDone(replyTo -> new TopicsProtocol.CreateTopic(ORDERS, TopicSpec.of(3), replyTo));
    assertThat(answer(new WhichPartition(ALL)).getValue().as(WhichPartition.Answer.class))
        .isEqualTo(Map.of(0, answerOf(0), 1, answerOf(1), 2, answerOf(2)));
    assertThat(answer(new WhichPartition(1)).getValue().as(WhichPartition.Answer.class))
        .isEqualTo(Map.of(1, answerOf(1)));
    expectReason(answer(new WhichPartition(3)), Reason.PARTITION_NOT_FOUND);
  }

  @Test
  void newPartitionsGetTheTopicsExistingChannels() {
    expectReason(answer(new ExpandTopic(2, false, false)), Reason.TOPIC_NOT_FOUND);
    expectDone(replyTo -> new TopicsProtocol.CreateTopic(ORDERS, TopicSpec.of(1), replyTo));
    expectApplied(new CreateChannel(ARCHIVE, List.of()));
    PartitionRef first = shared.directory().find(ORDERS).partitions().get(0);

    assertThat(
            answer(new ExpandTopic(3, false, false))
                .getValue()
                .as(Expanded.class)
                .get(0)
                .partitions())
        .isEqualTo(3);
    kit.createTestProbe()
        .awaitAssert(
            TIMEOUT, () -> assertThat(shared.directory().find(ORDERS).partitions()).hasSize(3));
    assertThat(shared.directory().find(ORDERS).partitions()).contains(first);
    assertThat(expansions)
        .containsExactly(
            new ConnectionMessage.TopicExpanded(ORDERS, TopicSpec.of(1).expanded(3, false)));
    assertThat(answer(new PauseChannel(ARCHIVE, true)).getValue().as(Applied.class))
        .containsOnlyKeys(0, 1, 2);

    assertThat(
            answer(new ExpandTopic(3, false, false))
                .getValue()
                .as(Expanded.class)
                .get(0)
                .partitions())
        .isEqualTo(3);
    expectReason(answer(new ExpandTopic(2, false, false)), Reason.INVALID);
    publish("still");
  }

  @Test
  void settingsReachEveryPartition() {
    expectDone(replyTo -> new TopicsProtocol.CreateTopic(ORDERS, TopicSpec.of(3), replyTo));
    ConfigChange ofArchive = new ConfigChange(Optional.of(ARCHIVE), Map.of("max-attempts", "5"));
    expectReason(answer(ofArchive), Reason.CHANNEL_NOT_FOUND);
    expectApplied(new CreateChannel(ARCHIVE, List.of()));
    ConfigChange ofTopic = new ConfigChange(Optional.empty(), Map.of("ttl", "1h"));
    expectApplied(ofTopic);
    expectApplied(ofArchive);
    TopicConfig expected =
        new TopicConfig(
            SettingValues.of(Map.of("ttl", "1h")),
            Map.of(ARCHIVE, SettingValues.of(Map.of("max-attempts", "5"))));
    for (int partition = 0; partition < 3; partition++) {
      assertThat(answer(new ConfigOf(partition)).getValue().as(ConfigShown.class))
          .isEqualTo(
              Map.of(partition, new ConfigShown(Set.of(ARCHIVE), expected, TopicSpec.of(3))));
    }
  }

  private record ConfigOf(int partition) implements PartitionRequest {
    @Override
    public void handle(PartitionAccess access, ReplyTarget replyTo) {
      new ShowConfig().handle(access, replyTo);
    }
  }

  private static WhichPartition.Answer answerOf(int partition) {
    return new WhichPartition.Answer(partition);
  }

  private record WhichPartition(int partition) implements PartitionRequest {
    record Answer(int index) implements PartitionResult {}

    @Override
    public void handle(PartitionAccess access, ReplyTarget replyTo) {
      replyTo.answer(new Answer(access.id().index()));
    }
  }

  @Test
  void aRequestToAPartitionOfADeletedTopicIsRejected() {

    TestProbe<PartitionReply> replyTo = kit.createTestProbe();
    PartitionProtocol.Ask ask =
        new PartitionProtocol.Ask(new EmptyChannel(ARCHIVE), 0, replyTo.ref());
    shards.tell(new PartitionId(ORDERS, 1, 0), ask);
    PartitionReply.Rejected rejected =
        replyTo.expectMessageClass(PartitionReply.Rejected.class, TIMEOUT);
    assertThat(rejected.reason().reason()).isEqualTo(Reason.NOT_AVAILABLE);
  }

  @Test
  void requestsWaitingForATopicGetAReplyWhenTheNodeDrains() {
    assertThat(leadership.resign()).succeedsWithin(TIMEOUT);
    TestProbe<StatusReply<Done>> waiting = kit.createTestProbe();
    TestProbe<Done> drained = kit.createTestProbe();
    topics.tell(new TopicsProtocol.CreateTopic(ORDERS, TopicSpec.of(1), waiting.ref()));
    topics.tell(new TopicsProtocol.Drain(drained.ref()));
    expectReason(waiting.receiveMessage(TIMEOUT), Reason.OUTCOME_UNKNOWN);
    drained.receiveMessage(TIMEOUT);
  }

  /** Otherwise the caller would time out before receiving the reason. */
  @Test
  void aTopicThatCannotStartWithoutItsStoreReportsTheReason() {
    assertThat(leadership.resign()).succeedsWithin(TIMEOUT);
    storeTrouble = Optional.of("Cassandra does not answer");
    StatusReply<Done> reply =
        ask(replyTo -> new TopicsProtocol.CreateTopic(ORDERS, TopicSpec.of(1), replyTo));
    expectReason(reply, Reason.OUTCOME_UNKNOWN); // it will exist once Cassandra is back
    assertThat(reply.getError()).hasMessageContaining("Cassandra does not answer");
  }

  @Test
  void aCommandIsForwardedOnlyToALaterLeaderThanItsSenderKnows() {
    TestProbe<DeadLetter> sent = followAnotherNode(5);
    ActorRef<ShardHost.Command> host = NodeActors.on(kit.system(), "akka://herald", ShardHost.NAME);
    var key = TopicOrPartition.of(ORDERS);
    host.tell(new ShardHost.Envelope(key, new TopicProtocol.Delete(0), 6));
    host.tell(new ShardHost.Envelope(key, TopicProtocol.Wake.INSTANCE, 4));
    assertThat(nextEnvelope(sent))
        .isEqualTo(new ShardHost.Envelope(key, TopicProtocol.Wake.INSTANCE, 5));

    leadership.follow(7);
    assertThat(nextEnvelope(sent))
        .isEqualTo(new ShardHost.Envelope(key, new TopicProtocol.Delete(0), 7));
  }

  @Test
  void aPartitionOfADeletedTopicMakesWayForThatOfTheRecreatedOne() {
    TestProbe<DeadLetter> sent = followAnotherNode(5);
    ActorRef<PartitionEntity.Command> entity = spawnPartition();
    var describe = (TopicProtocol.Describe) nextEnvelope(sent).command();
    describe.replyTo().tell(described(1, false));
    describe.replyTo().tell(described(2, true));
    kit.createTestProbe().expectTerminated(entity, TIMEOUT);
  }

  /** Messages that it accepted would be lost with the deleted topic's log. */
  @Test
  void aPartitionThatADeposedLeaderDescribedIsNotLocatedForTheRecreatedTopic() {
    TestProbe<DeadLetter> sent = followAnotherNode(5);
    ActorRef<PartitionEntity.Command> entity = spawnPartition();
    ((TopicProtocol.Describe) nextEnvelope(sent).command()).replyTo().tell(described(1, true));
    Await.until("the partition runs", () -> !announced.topics().isEmpty());
    TestProbe<TopicGateway.Located> gateway = kit.createTestProbe();
    entity.tell(new PartitionEntity.Locate(2, gateway.ref()));
    ((TopicProtocol.Describe) nextEnvelope(sent).command()).replyTo().tell(described(2, true));
    gateway.expectTerminated(entity, TIMEOUT);
    gateway.expectNoMessage();
  }

  /** Without remoting, the commands for that node become dead letters. */
  private TestProbe<DeadLetter> followAnotherNode(long epoch) {
    assertThat(leadership.resign()).succeedsWithin(TIMEOUT);
    leadership.follow(epoch);
    TestProbe<DeadLetter> sent = kit.createTestProbe();
    Adapter.toClassic(kit.system())
        .getEventStream()
        .subscribe(Adapter.toClassic(sent.ref()), DeadLetter.class);
    return sent;
  }

  private static ShardHost.Envelope nextEnvelope(TestProbe<DeadLetter> sent) {
    return sent.receiveMessage(TIMEOUT).message() instanceof ShardHost.Envelope envelope
            && !(envelope.command() instanceof TopicProtocol.Converged)
        ? envelope
        : nextEnvelope(sent);
  }

  private ActorRef<PartitionEntity.Command> spawnPartition() {
    return kit.spawn(PartitionEntity.create(shared, ORDERS, 0, leadership.leaderEpoch, shards));
  }

  private static TopicProtocol.Described described(long incarnation, boolean isLive) {
    TopicState topic =
        TopicState.NONE.apply(new TopicEvent.TopicCreated(incarnation, TopicSpec.of(1)));
    return new TopicProtocol.Described(
        isLive ? topic : topic.apply(TopicEvent.TopicDeleted.INSTANCE));
  }

  @Test
  void aPartitionThatIsSplitOffBeforeItsLeaderResignsRestartsInTheNewShard() {
    createWithTwoPartitions();
    long first = publishTo(1).getValue().firstId();
    PartitionRef before = shared.directory().find(ORDERS).partition(1, 0);

    leadership.split();
    leadership.elect(1, 0);

    kit.createTestProbe().expectTerminated(before.actor(), TIMEOUT);
    assertThat(publishTo(1).getValue().firstId()).isEqualTo(first + 1);
    assertThat(leadership.listener.resigned(1)).succeedsWithin(TIMEOUT);
    assertThat(shards.partitions()).isOne();
  }

  @Test
  void aCommandThatWaitsForTheParentFollowsItsKeyToTheChild() {
    assertThat(leadership.resign()).succeedsWithin(TIMEOUT);
    TestProbe<PartitionEntity.Inspected> reply = kit.createTestProbe();
    shards.tell(
        new ShardHost.Envelope(
            TopicOrPartition.of(ORDERS, 1), new PartitionEntity.Inspect(1, reply.ref()), 0));
    reply.expectNoMessage();

    leadership.split();
    leadership.elect(1, 0);

    assertThat(reply.receiveMessage(TIMEOUT).exists()).isFalse();
  }

  @Test
  void requestsForAnUnavailableShardAreRejectedWithTheReasonAndCreateNothing() {
    assertThat(leadership.resign()).succeedsWithin(TIMEOUT);
    TestProbe<StatusReply<PartitionResults>> waiting = kit.createTestProbe();
    topics.tell(new TopicsProtocol.Ask(ORDERS, new PauseTopic(true), waiting.ref()));
    waiting.expectNoMessage();

    leadership.loseQuorum(0);

    expectNoQuorum(waiting.receiveMessage(TIMEOUT));
    expectNoQuorum(tryPublish("one"));
    expectNoQuorum(answer(new ShowConfig()));
    expectNoQuorum(
        this.<Done>ask(to -> new TopicsProtocol.CreateTopic(ORDERS, TopicSpec.of(1), to)));
    expectNoQuorum(
        this.<Done>ask(to -> new TopicsProtocol.DeleteTopic(ORDERS, Cancellation.NONE, to)));
    assertThat(subscribe(ALL)).isEqualTo(new ConnectionMessage.SubscribeFailed(NO_QUORUM));
    leadership.elect();
    expectReason(answer(new ShowConfig()), Reason.TOPIC_NOT_FOUND);
  }

  @Test
  void aTopicWithAnUnavailablePartitionServesTheOthers() {
    createInTwoShards();
    assertThat(leadership.listener.resigned(1)).succeedsWithin(TIMEOUT);
    TestProbe<StatusReply<PartitionResults>> waiting = kit.createTestProbe();
    topics.tell(new TopicsProtocol.Ask(ORDERS, new PauseTopic(true), waiting.ref()));
    Await.until("the change is stored", () -> state().paused());

    leadership.loseQuorum(1);

    StatusReply<PartitionResults> interrupted = waiting.receiveMessage(TIMEOUT);
    expectReason(interrupted, Reason.OUTCOME_UNKNOWN);
    assertThat(interrupted.getError()).hasMessageContaining(NO_QUORUM);
    expectNoQuorum(publishTo(1));
    expectNoQuorum(answer(new PauseTopic(false)));
    expectNoQuorum(answer(new CreateChannel(new ChannelName("new"), List.of())));
    expectNoQuorum(
        this.<Done>ask(to -> new TopicsProtocol.DeleteTopic(ORDERS, Cancellation.NONE, to)));
    assertThat(state().paused()).isTrue();
    assertThat(subscribe(1)).isEqualTo(new ConnectionMessage.SubscribeFailed(NO_QUORUM));
    assertThat(subscribe(ALL)).isInstanceOf(ConnectionMessage.Subscribed.class);
    publish("to any partition");
  }

  @Test
  void aRetriedChannelCreationDoesNotSkipAnUnavailablePartitionEvenAfterAFailover() {
    createInTwoShards();
    assertThat(leadership.listener.resigned(1)).succeedsWithin(TIMEOUT);
    var create = new CreateChannel(new ChannelName("new"), List.of());
    TestProbe<StatusReply<PartitionResults>> waiting = kit.createTestProbe();
    topics.tell(new TopicsProtocol.Ask(ORDERS, create, waiting.ref()));
    Await.until("the change is stored", () -> state().channels().contains(create.channel()));
    leadership.loseQuorum(1);
    assertThat(waiting.receiveMessage(TIMEOUT).isError()).isTrue();

    expectNoQuorum(answer(create));
    assertThat(leadership.resign()).succeedsWithin(TIMEOUT);
    leadership.elect();
    expectNoQuorum(answer(create));
    assertThat(shared.stats().topic(ORDERS).channel(create.channel()).isConfirmed()).isFalse();
    assertThat(subscribe(ALL)).isInstanceOf(ConnectionMessage.Subscribed.class);

    leadership.elect(1, 0);
    Await.until("the creation succeeds", () -> answer(create).isSuccess());
  }

  @ParameterizedTest(name = "the other partition keeps running: {0}")
  @ValueSource(booleans = {true, false})
  void aTopicThatARecoveryHasLostIsRebuiltFromItsOtherPartition(boolean keepsRunning) {
    createInTwoShards();
    long lost = publishTo(0).getValue().firstId();
    long kept = publishTo(1).getValue().firstId();
    long incarnation = state().incarnation();
    assertThat(leadership.resign()).succeedsWithin(TIMEOUT);
    if (!keepsRunning) {
      assertThat(leadership.listener.resigned(1)).succeedsWithin(TIMEOUT);
      leadership.elect(1, 0);
    }
    EmbeddedStore store = EmbeddedStore.of(kit.system());
    store.persistenceIds().join().stream()
        .filter(id -> leadership.shardOf(TopicOrPartition.of(id)) == 0)
        .forEach(id -> assertThat(store.purge(id)).succeedsWithin(TIMEOUT));

    leadership.elect(0, incarnation + 100);

    Await.until("both partitions run without a client", () -> shards.partitions() == 2);
    assertThat(state().incarnation()).isEqualTo(incarnation);
    expectApplied(new PauseChannel(ARCHIVE, true));
    assertThat(
            answer(new DescribePartition())
                .getValue()
                .as(PartitionDescription.class)
                .get(1)
                .contents()
                .channels()
                .get(0)
                .depth())
        .isOne();
    assertThat(publishTo(0).getValue().firstId()).isGreaterThan(lost);
    assertThat(publishTo(1).getValue().firstId()).isEqualTo(kept + 1);
    expectDone(replyTo -> new TopicsProtocol.DeleteTopic(ORDERS, Cancellation.NONE, replyTo));
    expectReason(answer(new ShowConfig()), Reason.TOPIC_NOT_FOUND);
  }

  @Test
  void aPartitionSkipsOffsetsOncePerRecoveryOfItsShard() {
    createInTwoShards();
    long recoveredMillis = state().incarnation() + 100;
    List<Long> ids = new ArrayList<>(List.of(publishTo(1).getValue().firstId()));
    for (int election = 0; election < 2; election++) {
      assertThat(leadership.listener.resigned(1)).succeedsWithin(TIMEOUT);
      leadership.elect(1, recoveredMillis);
      ids.add(publishTo(1).getValue().firstId());
    }
    assertThat(ids.get(1)).isGreaterThan(ids.get(0) + 1000);
    assertThat(ids.get(2)).isEqualTo(ids.get(1) + 1);
  }

  @Test
  @Tag(REPLICATED)
  void aTopicResumesTheDeletionThatARecoveryHasLost() {
    TopicState before = deleteAndLose(0);
    String log = TopicState.persistenceId(ORDERS);
    assertThat(purge(log)).succeedsWithin(TIMEOUT);
    assertThat(
            shared.eventWriter().orElseThrow().write(log, 1, new TopicEvent.TopicRecovered(before)))
        .succeedsWithin(TIMEOUT);

    leadership.elect(0, before.incarnation() + 1);

    Await.until("only tombstones remain", () -> logs().allMatch(PartitionId::isTombstone));
    expectReason(answer(new ShowConfig()), Reason.TOPIC_NOT_FOUND);
    var tombstones = new Tombstones(shared.archive(), shared.purge());
    for (int remaining : List.of(2, 0)) {
      assertThat(tombstones.sweep(logs().toList())).succeedsWithin(TIMEOUT);
      assertThat(logs()).hasSize(remaining);
    }
  }

  @ParameterizedTest(name = "the topic has been re-created: {0}")
  @ValueSource(booleans = {true, false})
  @Tag(REPLICATED)
  void aPartitionIsPurgedAgainAfterARecoveryHasLostThat(boolean isRecreated) {
    var old = new PartitionId(ORDERS, deleteAndLose(1).incarnation(), 1);
    if (isRecreated) {
      leadership.elect(1, 0);
      createWithTwoPartitions();
      assertThat(publishTo(1).isSuccess()).isTrue();
      assertThat(leadership.listener.resigned(1)).succeedsWithin(TIMEOUT);
    }
    List<String> others = logs().filter(id -> !old.owns(id)).toList();
    assertThat(logs()).contains(old.manifestPersistenceId(), old.segmentPersistenceId(1));

    leadership.elect(1, old.incarnation() + 1);

    Await.until("it is purged", () -> logs().filter(old::owns).allMatch(PartitionId::isTombstone));
    assertThat(logs()).containsAll(others);
  }

  @Test
  @Tag(REPLICATED)
  void aRestoredPartitionOfALiveTopicRemovesItsTombstone() {
    createInTwoShards();
    assertThat(publishTo(1).isSuccess()).isTrue();
    var id = new PartitionId(ORDERS, state().incarnation(), 1);
    assertThat(leadership.listener.resigned(1)).succeedsWithin(TIMEOUT);
    assertThat(Tombstones.write(id, shared.eventWriter().orElseThrow(), shared.purge()))
        .succeedsWithin(TIMEOUT);

    leadership.elect(1, id.incarnation() + 1);

    assertThat(publishTo(1).isSuccess()).isTrue();
    Await.until("the tombstone is removed", () -> logs().noneMatch(PartitionId::isTombstone));
    assertThat(logs()).contains(id.segmentPersistenceId(1));
  }

  /** Deletes a new topic, and leaves a shard without its leader, its purges and its tombstone. */
  private TopicState deleteAndLose(int shard) {
    createInTwoShards();
    assertThat(publishTo(shard).isSuccess()).isTrue();
    TopicState before = state();
    shardWithoutPurges = shard;
    expectDone(replyTo -> new TopicsProtocol.DeleteTopic(ORDERS, Cancellation.NONE, replyTo));
    assertThat(leadership.listener.resigned(shard)).succeedsWithin(TIMEOUT);
    shardWithoutPurges = -1;
    assertThat(purge(new PartitionId(ORDERS, before.incarnation(), shard).tombstonePersistenceId()))
        .succeedsWithin(TIMEOUT);
    return before;
  }

  private CompletionStage<Done> purge(String id) {
    return leadership.shardOf(TopicOrPartition.of(id)) == shardWithoutPurges
            && !TopicState.isTopic(id)
            && !PartitionId.isTombstone(id)
        ? CompletableFuture.completedStage(Done.getInstance())
        : EmbeddedStore.of(kit.system()).purge(id);
  }

  private Stream<String> logs() {
    return EmbeddedStore.of(kit.system()).persistenceIds().join().stream();
  }

  private void createWithTwoPartitions() {
    expectDone(replyTo -> new TopicsProtocol.CreateTopic(ORDERS, TopicSpec.of(2), replyTo));
    expectApplied(new CreateChannel(ARCHIVE, List.of()));
  }

  private void createInTwoShards() {
    leadership.split();
    leadership.elect(1, 0);
    createWithTwoPartitions();
  }

  private TopicState state() {
    TestProbe<TopicProtocol.Description> probe = kit.createTestProbe();
    shards.tell(ORDERS, new TopicProtocol.Describe(0, probe.ref()));
    return probe.expectMessageClass(TopicProtocol.Described.class, TIMEOUT).topic();
  }

  /** Returns the first reply. */
  private ConnectionMessage subscribe(int partition) {
    TestProbe<ConnectionMessage> connection = kit.createTestProbe();
    var identity = new ClientIdentity("c", "h", "", 0, "", "");
    var consumer =
        new Subscriber(
            1,
            connection.ref(),
            new ClientStats("h:1", identity, Instant.EPOCH),
            1000,
            Headers.Layout.NONE,
            HeaderFilter.NONE,
            false,
            false,
            false);
    topics.tell(new TopicsProtocol.Subscribe(ORDERS, ARCHIVE, partition, consumer, count -> true));
    return connection.receiveMessage(TIMEOUT);
  }

  private StatusReply<Published> publishTo(int partition) {
    FramedMessages layout = FramedMessages.of(List.of(new byte[1]), 0, PublishMetadata.UNKNOWN);
    return ask(
        replyTo ->
            new TopicsProtocol.Publish(ORDERS, "", partition, layout, Cancellation.NONE, replyTo));
  }

  private static void expectNoQuorum(StatusReply<?> reply) {
    expectReason(reply, Reason.NOT_STORED);
    assertThat(reply.getError()).hasMessage(NO_QUORUM);
  }

  /**
   * Shards that have no leader unless the test elects one. A split moves partition 1 to shard 1.
   */
  private static final class ManualLeadership implements Leadership {
    private Listener listener;
    private RevocableEpoch leaderEpoch;
    private long epoch = 1L << 40;
    private volatile int count = 1;
    private final Set<Integer> unavailable = ConcurrentHashMap.newKeySet();
    private volatile Optional<Leader> other = Optional.empty();

    void follow(long itsEpoch) {
      other = Optional.of(new Leader(new Endpoint("other", 1), itsEpoch));
      listener.leaderChanged(0);
    }

    void elect() {
      elect(0, 0);
    }

    void elect(int shard, long recoveredMillis) {
      unavailable.remove(shard);
      leaderEpoch = new RevocableEpoch(++epoch, recoveredMillis);
      listener.elected(shard, leaderEpoch);
    }

    void split() {
      count = 2;
      listener.shardsChanged();
    }

    void loseQuorum(int shard) {
      unavailable.add(shard);
      listener.leaderChanged(shard);
    }

    @Override
    public Optional<String> unavailableReason(int shard) {
      return unavailable.contains(shard) ? Optional.of(NO_QUORUM) : Optional.empty();
    }

    CompletionStage<Done> resign() {
      return listener.resigned(0);
    }

    @Override
    public int shards() {
      return count;
    }

    @Override
    public int shardOf(TopicOrPartition key) {
      return key.partition() == 1 ? count - 1 : 0;
    }

    @Override
    public Optional<Leader> leader(int shard) {
      return other;
    }

    @Override
    public void listen(Listener only) {
      listener = only;
    }

    @Override
    public CompletionStage<Done> transfer(int shard, Endpoint to) {
      return resign();
    }

    @Override
    public CompletionStage<Done> leave() {
      return resign();
    }
  }

  @Test
  void anEphemeralTopicHasOnePartition() {
    TopicName name = new TopicName("passing#ephemeral");
    expectDone(replyTo -> new TopicsProtocol.CreateTopic(name, TopicSpec.of(5), replyTo));
    assertThat(shared.directory().find(name).partitions()).hasSize(1);
  }

  /** {@code -Dseed=N} repeats the changes, but not the thread scheduling. */
  @Test
  void afterAnyChangesAndCrashesEveryPartitionEqualsTheTopic() throws Exception {
    long seed = Seeds.first();
    SplittableRandom random = new SplittableRandom(seed);
    expectDone(replyTo -> new TopicsProtocol.CreateTopic(ORDERS, TopicSpec.of(1), replyTo));
    for (int round = 0; round < Volume.of(12, 100); round++) {
      TestProbe<PartitionReply> replies = kit.createTestProbe();
      for (int left = random.nextInt(1, 12); left > 0; left--) {
        shards.tell(ORDERS, new TopicProtocol.Ask(randomChange(random), replies.ref()));
      }
      replies.receiveMessage(TIMEOUT); // the other changes are still in progress
      if (random.nextInt(3) == 0) {
        leadership.leaderEpoch.valid(false);
        leadership.resign().toCompletableFuture().get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        leadership.elect();
      }
      Await.until("the partitions equal the topic; seed " + seed, this::differences, List::isEmpty);
    }
  }

  private static TopicRequest randomChange(SplittableRandom random) {
    ChannelName channel = new ChannelName("c" + random.nextInt(3));
    return switch (random.nextInt(8)) {
      case 0 -> new ExpandTopic(random.nextInt(1, 5), false, false);
      case 1 -> new ConfigChange(Optional.empty(), Map.of("when-limited", "overflow"));
      case 2 ->
          new ConfigChange(Optional.empty(), Map.of("retention-age", random.nextInt(1, 9) + "h"));
      case 3 -> new PauseTopic(random.nextBoolean());
      case 4 -> new PauseChannel(channel, random.nextBoolean());
      case 5 -> new DeleteChannel(channel);
      default -> new CreateChannel(channel, List.of());
    };
  }

  /** Asks the partitions directly, because a request through the topic would update them. */
  private List<PartitionReply> differences() {
    TopicState topic = state();
    List<PartitionReply> different = new ArrayList<>();
    for (int index : topic.spec().indexes()) {
      TestProbe<PartitionReply> replies = kit.createTestProbe();
      var ask = new PartitionProtocol.Ask(new DescribePartition(), 0, replies.ref());
      shards.tell(new PartitionId(ORDERS, topic.incarnation(), index), ask);
      PartitionReply reply = replies.receiveMessage(TIMEOUT);
      if (!(reply instanceof PartitionReply.Answered answered
          && matches((PartitionDescription) answered.answer(), topic))) {
        different.add(reply);
      }
    }
    return different;
  }

  private boolean matches(PartitionDescription partition, TopicState topic) {
    Map<ChannelName, Boolean> wanted = new HashMap<>();
    Map<ChannelName, Boolean> running = new HashMap<>();
    topic.channels().forEach(name -> wanted.put(name, topic.settings(name).paused()));
    partition.contents().channels().forEach(each -> running.put(each.channel(), each.isPaused()));
    Duration age = topic.settings().retentionAge().orElse(shared.store().retentionAge());
    return running.equals(wanted)
        && partition.isPaused() == topic.paused()
        && partition.settings().retentionAgeMs() == age.toMillis()
        && partition.order().keyPartitions() == topic.partitions();
  }

  private Object expectNothingAnnounced() {
    assertThat(announced.topics()).isEmpty();
    return Done.getInstance();
  }

  private void publish(String body) {
    assertThat(tryPublish(body).isSuccess()).isTrue();
  }

  private StatusReply<Published> tryPublish(String body) {
    List<byte[]> bodies = List.of(body.getBytes(java.nio.charset.StandardCharsets.UTF_8));
    FramedMessages layout = FramedMessages.of(bodies, 0, PublishMetadata.UNKNOWN);
    return ask(
        replyTo ->
            new TopicsProtocol.Publish(
                ORDERS, "", PartitionChoice.ANY, layout, Cancellation.NONE, replyTo));
  }

  private void expectDone(Function<ActorRef<StatusReply<Done>>, TopicsProtocol.Command> command) {
    assertThat(ask(command)).isEqualTo(StatusReply.ack());
  }

  private void expectApplied(TopicRequest request) {
    assertThat(answer(request).getValue().as(Applied.class)).isNotEmpty();
  }

  private static void expectReason(StatusReply<?> reply, Reason reason) {
    assertThat(((BrokerException) reply.getError()).reason()).isEqualTo(reason);
  }

  private StatusReply<PartitionResults> answer(TopicRequest request) {
    return ask(replyTo -> new TopicsProtocol.Ask(ORDERS, request, replyTo));
  }

  private <T> StatusReply<T> ask(
      Function<ActorRef<StatusReply<T>>, TopicsProtocol.Command> command) {
    TestProbe<StatusReply<T>> probe = kit.createTestProbe();
    topics.tell(command.apply(probe.ref()));
    return probe.receiveMessage(TIMEOUT);
  }
}
