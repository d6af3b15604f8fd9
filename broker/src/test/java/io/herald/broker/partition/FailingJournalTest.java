package io.herald.broker.partition;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.persistence.query.PersistenceQuery;
import akka.persistence.testkit.PersistenceTestKitPlugin;
import akka.persistence.testkit.PersistenceTestKitSnapshotPlugin;
import akka.persistence.testkit.ProcessingSuccess;
import akka.persistence.testkit.StorageFailure;
import akka.persistence.testkit.WriteEvents;
import akka.persistence.testkit.javadsl.PersistenceTestKit;
import akka.persistence.testkit.query.javadsl.PersistenceTestKitReadJournal;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.herald.broker.api.ConnectionMessage.AppendReply;
import io.herald.broker.keeper.EventKeeper;
import io.herald.broker.keeper.EventKeeper.Persist;
import io.herald.broker.keeper.EventKeeper.PersistFailed;
import io.herald.broker.keeper.EventKeeper.Persisted;
import io.herald.broker.keeper.EventKeeper.Recovered;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.request.Reconfiguration.CreateChannel;
import io.herald.broker.request.Reconfiguration.DeleteChannel;
import io.herald.broker.request.Reconfiguration.PauseChannel;
import io.herald.broker.request.Reconfiguration.PauseTopic;
import io.herald.broker.stats.Count;
import io.herald.persistence.PersistencePlugins;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.topic.TopicEvent;
import io.herald.persistence.topic.TopicEvent.TopicCreated;
import io.herald.persistence.topic.TopicEvent.TopicPaused;
import io.herald.persistence.topic.TopicSpec;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import io.herald.testkit.LiveFiles;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiFunction;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import scala.jdk.javaapi.CollectionConverters;

/** Tests failed writes by injecting failures into the Akka in-memory journal. */
class FailingJournalTest {
  private static final Config CONFIG =
      ConfigFactory.parseString("akka.loglevel = OFF, akka.log-dead-letters = off")
          .withFallback(PersistenceTestKitPlugin.getInstance().config())
          .withFallback(PersistenceTestKitSnapshotPlugin.config())
          .withFallback(ConfigFactory.load());

  private final ActorTestKit kit = ActorTestKit.create("failing", CONFIG);
  private final PersistenceTestKit journal = PersistenceTestKit.create(kit.system());

  @AfterEach
  void shutdown() {
    kit.shutdownTestKit();
  }

  private PartitionWorld world(Limits limits, String... flags) {
    return world(PersistencePlugins.DEFAULTS, limits, flags);
  }

  private PartitionWorld world(PersistencePlugins plugins, Limits limits, String... flags) {
    PersistenceTestKitReadJournal history =
        PersistenceQuery.get(kit.system())
            .getReadJournalFor(
                PersistenceTestKitReadJournal.class, PersistenceTestKitReadJournal.Identifier());
    return new PartitionWorld(
        kit,
        plugins,
        Optional.empty(),
        persistenceId -> {
          journal.clearByPersistenceId(persistenceId);
          return CompletableFuture.completedFuture(Done.getInstance());
        },
        history,
        "orders",
        limits,
        flags);
  }

  @Test
  void anAppendThatIsNotStoredIsRejectedAndTheNextSucceeds() {
    PartitionWorld world = world(Limits.WIDE);
    rejectsOneAppend(world, () -> journal.failNextPersisted(world.id.segmentPersistenceId(1)));
  }

  @Test
  void aPartitionAndEachChannelCostOneWrite() {
    List<String> writes = new CopyOnWriteArrayList<>();
    journal.withPolicy(
        (id, operation) -> {
          if (operation instanceof WriteEvents) {
            writes.add(operation.toString());
          }
          return ProcessingSuccess.getInstance();
        });
    PartitionWorld world = world(Limits.WIDE);
    world.start(false);
    world.open("c");
    world.open("d");
    world.subscribe("d", 60_000);
    world.drain();
    assertThat(writes).hasSize(3);
  }

  @Test
  void noMessageIsAcknowledgedBeforeItsHoldIsStored() {
    PartitionWorld world = world(Limits.WIDE);
    world.start(false, "c");
    journal.withPolicy(
        (id, operation) ->
            id.startsWith("manifest|") ? StorageFailure.create() : ProcessingSuccess.getInstance());
    world.apply(new PauseTopic(true));
    world.append(0, List.of("a crash would release it"));
    world.publisher.expectMessageClass(AppendReply.Rejected.class, TIMEOUT);
  }

  @Test
  void afterTheLastChannelsDeletionNoMessageIsAcknowledgedBeforeItsHoldIsStored() {
    PartitionWorld world = world(Limits.WIDE);
    world.start(false, "c");
    journal.withPolicy(
        (id, operation) ->
            operation instanceof WriteEvents && operation.toString().contains("MessagesHeld")
                ? StorageFailure.create()
                : ProcessingSuccess.getInstance());
    world.apply(new DeleteChannel(new ChannelName("c")));
    world.append(0, List.of("after a crash, the next channel would skip it"));
    world.publisher.expectMessageClass(AppendReply.Rejected.class, TIMEOUT);
  }

  @Test
  void aPauseWhileTheFirstChannelIsBeingStoredSurvivesARestart() {
    PartitionWorld world = world(Limits.WIDE);
    world.start(false);
    world.publish("one");
    CompletableFuture<Done> allowed = new CompletableFuture<>();
    journal.withPolicy(
        (id, operation) -> {
          allowed.join();
          return ProcessingSuccess.getInstance();
        });
    world.send(new CreateChannel(new ChannelName("c"), List.of()));
    world.send(new PauseTopic(true));
    allowed.complete(Done.getInstance());
    world.publish("two");
    world.stop();
    world.start(true, "c");
    world.subscribe("c", 60_000);
    assertThat(world.shared.stats().topic(world.id.topic()).value(Count.DEPTH)).isEqualTo(2);
  }

  @Test
  void statisticsWaitForAChannelThatIsLoadingItsCursor() throws Exception {
    PartitionWorld world = world(Limits.WIDE);
    world.start(false);
    world.publish("held");
    CompletableFuture<Done> started = new CompletableFuture<>();
    CompletableFuture<Done> allowed = new CompletableFuture<>();
    journal.withPolicy(
        (id, operation) -> {
          if (id.startsWith("cursor|")) {
            started.complete(Done.getInstance());
            allowed.join();
          }
          return ProcessingSuccess.getInstance();
        });
    CompletableFuture<Long> depth;
    try {
      world.send(new CreateChannel(new ChannelName("c"), List.of()));
      started.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
      depth =
          world
              .shared
              .stats()
              .channelsLoaded()
              .thenApply(loaded -> world.stats("c").value(Count.DEPTH));
    } finally {
      allowed.complete(Done.getInstance());
    }
    assertThat(depth).succeedsWithin(TIMEOUT).isEqualTo(1L);
  }

  @Test
  void statisticsDoNotWaitForACursorThatCannotBeRead() {
    PartitionWorld world = world(Limits.WIDE);
    journal.withPolicy(
        (id, operation) ->
            id.startsWith("cursor|") ? StorageFailure.create() : ProcessingSuccess.getInstance());
    world.start(false, "c");
    assertThat(world.ask(new PauseChannel(new ChannelName("c"), true)))
        .isInstanceOf(PartitionReply.Rejected.class);
    assertThat(world.shared.stats().channelsLoaded()).isDone();
  }

  @Test
  void anAppendThatIsTooLargeForTheStoreIsDefinitelyRejected() {
    PartitionWorld world = world(PersistencePlugins.DEFAULTS.limitedTo(2 << 20), Limits.WIDE);
    world.start(false, "c");
    world.append(0, List.of("x".repeat(2 << 20)));
    assertThat(world.publisher.expectMessageClass(AppendReply.Rejected.class, TIMEOUT).reason())
        .endsWith("but the store accepts at most 2097152 in one write");
    world.publish("x".repeat((2 << 20) - 5_000));
  }

  @Test
  void aDirectlyWrittenAppendIsRejectedIfItIsNotStored(@TempDir Path directory) {
    try (PartitionWorld world = PartitionWorld.embedded(directory, "orders", Limits.WIDE)) {
      rejectsOneAppend(world, world::failNextWrite);
    }
  }

  /** The write that closes it arrives just before the next manifest write. */
  @Test
  void nothingIsWrittenToASegmentThatAFailedWriteMayStillClose() {
    PartitionWorld world =
        world(new Limits(1, 1 << 20, Duration.ofDays(1), 0), "--store=cassandra")
            .ledIn(new RevocableEpoch(7));
    world.start(false, "c");
    String manifest = world.id.manifestPersistenceId();
    List<List<Object>> failed = new CopyOnWriteArrayList<>();
    journal.withPolicy(
        (id, operation) -> {
          if (!id.equals(manifest)
              || !(operation instanceof WriteEvents write)
              || failed.size() == 2
              || (failed.isEmpty() && !write.toString().contains("SegmentSealed"))) {
            return ProcessingSuccess.getInstance();
          }
          failed.add(CollectionConverters.asJava(write.batch()));
          if (failed.size() == 2) {
            journal.persistForRecovery(manifest, failed.get(0));
          }
          return StorageFailure.create();
        });
    world.publish("fills the segment");
    Await.until(
        "the partition takes messages again",
        () -> {
          world.append(0, List.of("next"));
          return world.publisher.receiveMessage(TIMEOUT) instanceof AppendReply.Appended;
        });
    assertThat(journal.persistedInStorage(world.id.segmentPersistenceId(1))).hasSize(1);
    assertThat(journal.persistedInStorage(world.id.segmentPersistenceId(2))).hasSize(1);
    assertThat(failed).hasSize(2);
  }

  @Test
  void theFirstSegmentIsOpenedOnceHoweverOftenTheStoreFails() {
    PartitionWorld world = world(Limits.WIDE, "--store=cassandra").ledIn(new RevocableEpoch(7));
    AtomicInteger writes = new AtomicInteger();
    journal.withPolicy(
        (id, operation) ->
            operation instanceof WriteEvents && writes.incrementAndGet() <= 2
                ? StorageFailure.create()
                : ProcessingSuccess.getInstance());
    world.start(false, "c");
    assertThat(journal.persistedInStorage(world.id.manifestPersistenceId()))
        .filteredOn(ManifestEvent.SegmentOpened.class::isInstance)
        .hasSize(1);
  }

  /**
   * The topic is unpaused and paused again; the failed write for the unpause is retried after the
   * next write.
   */
  @Test
  void messagesStayHeldWhenAnEarlierReleaseIsRetried() {
    PartitionWorld world = world(Limits.WIDE);
    world.start(true, "c");
    world.open("other"); // stored after all the startup writes
    CompletableFuture<Done> isPausedAgain = new CompletableFuture<>();
    AtomicBoolean hasFailed = new AtomicBoolean();
    journal.withPolicy(
        (id, operation) -> {
          if (id.equals(world.id.manifestPersistenceId()) && !hasFailed.getAndSet(true)) {
            isPausedAgain.join();
            return StorageFailure.create();
          }
          return ProcessingSuccess.getInstance();
        });
    world.apply(new PauseTopic(false));
    world.apply(new PauseTopic(true));
    isPausedAgain.complete(Done.getInstance());
    world.open("third");
    world.open("fourth"); // after the retry
    world.publish("held");
    world.stop();
    world.start(true, "c");
    world.subscribe("c", 60_000).ready(1).expectNothing();
  }

  /** This is why a publisher is told that the outcome is unknown. */
  @Test
  void anAppendStoredDespiteAnErrorIsDeduplicatedByItsKey(@TempDir Path directory) {
    try (PartitionWorld world = PartitionWorld.embedded(directory, "orders", Limits.WIDE)) {
      world.start(false);
      world.open("c");
      PublishMetadata once = PublishMetadata.UNKNOWN.once(DedupKey.of("order-17"));
      world.loseNextAnswer();
      long token = world.append(0, List.of("pay"), once);
      world.publisher.expectMessage(
          TIMEOUT, new AppendReply.Unconfirmed(token, "the message log cannot be written"));
      long again = world.append(0, List.of("pay"), once);
      assertThat(world.expectAppended(again).isDuplicate()).isTrue();
      world.publish("next");
      assertThat(world.subscribe("c", 60_000).ready(9).consume(2)).containsExactly("pay", "next");
    }
  }

  /** Otherwise the next start would read the whole segment. */
  @Test
  void aPartitionThatWritesDirectlyTakesPeriodicSnapshots(@TempDir Path directory)
      throws Exception {
    try (PartitionWorld world = PartitionWorld.embedded(directory, "orders", Limits.WIDE)) {
      world.start(false);
      String mebibyte = "x".repeat(1 << 20);
      for (int n = 0; n < 9; n++) {
        world.publish(mebibyte);
      }
      Await.until("a snapshot of the segment is there", () -> snapshots(directory) > 0);
      world.stop();
      world.start(false);
      world.publish("after");
      world.open("c");
      assertThat(world.subscribe("c", 60_000).ready(20).consume(10)).last().isEqualTo("after");
    }
  }

  /** Publishers that wait for each OK write many small events. */
  @Test
  void withReplicationManySmallEventsAlsoTriggerASnapshot(@TempDir Path directory) {
    String[] flags = {
      "--store=replicated",
      "--cluster-seed=127.0.0.1:1",
      "--cluster-seed=127.0.0.1:3",
      "--cluster-seed=127.0.0.1:5",
      "--cluster-address=127.0.0.1:1"
    };
    try (PartitionWorld world = PartitionWorld.embedded(directory, "orders", Limits.WIDE, flags)) {
      world.start(false);
      for (int n = 0; n < 500; n++) {
        world.publish("small");
      }
      var count = new AtomicInteger(500);
      Await.until(
          "a snapshot of the segment is there",
          () -> {
            count.incrementAndGet();
            world.publish("small");
            return snapshots(directory) > 0;
          });
      world.stop();
      world.start(false);
      world.publish("after");
      world.open("c");
      int all = count.get() + 1;
      assertThat(world.subscribe("c", 60_000).ready(all).consume(all)).last().isEqualTo("after");
    }
  }

  /** In a cluster, the topic may never have been requested by a client of the partition's node. */
  @Test
  void theDiskKeeperFindsEveryRunningPartition(@TempDir Path directory) {
    try (PartitionWorld world = PartitionWorld.embedded(directory, "orders", Limits.WIDE)) {
      world.start(false);
      assertThat(world.shared.directory().localPartitions()).containsOnlyKeys(world.partition());
      world.stop();
      Await.until("it is gone", world.shared.directory()::localPartitions, Map::isEmpty);
    }
  }

  private static long snapshots(Path directory) {
    return LiveFiles.below(directory.resolve("snapshots"))
        .filter(file -> file.toString().contains("segment"))
        .count();
  }

  private static void rejectsOneAppend(PartitionWorld world, Runnable failNext) {
    world.start(false);
    world.open("c");
    TestConsumer c = world.subscribe("c", 60_000).ready(9);
    world.publish("one");
    failNext.run();
    long token = world.append(0, List.of("lost"));
    world.publisher.expectMessage(
        TIMEOUT, new AppendReply.Unconfirmed(token, "the message log cannot be written"));
    world.publish("two");
    TestConsumer.Received one = c.next();
    TestConsumer.Received two = c.next();
    assertThat(List.of(one.body(), two.body())).containsExactly("one", "two");
    assertThat(two.offset()).isEqualTo(one.offset() + 1);
    c.expectNothing();
  }

  @Test
  void aSegmentIsWrittenAgainAfterTheJournalHasRejectedAnEvent() {
    PartitionWorld world = world(Limits.WIDE);
    rejectsOneAppend(world, () -> journal.rejectNextPersisted(world.id.segmentPersistenceId(1)));
  }

  /** Otherwise they would hang for as long as Cassandra is unavailable. */
  @Test
  void publishesAreRejectedWhileTheStoreIsUnresponsive() {
    PartitionWorld world = world(Limits.WIDE);
    world.start(false);
    world.publish("before");
    String segment = world.id.segmentPersistenceId(1);
    journal.withPolicy(
        (id, operation) ->
            id.equals(segment) ? StorageFailure.create() : ProcessingSuccess.getInstance());
    long unwritten = world.append(0, List.of("lost"));
    world.publisher.expectMessage(
        TIMEOUT, new AppendReply.Unconfirmed(unwritten, "the message log cannot be written"));
    long waiting = world.append(0, List.of("lost, too"));
    world.publisher.expectMessage(
        TIMEOUT, new AppendReply.Rejected(waiting, PartitionLog.UNREADABLE));
    journal.resetPolicy();
    Await.until("it is stored again", () -> isStored(world, "after"));
  }

  private static boolean isStored(PartitionWorld world, String body) {
    world.append(0, List.of(body));
    return world.publisher.expectMessageClass(AppendReply.class, TIMEOUT)
        instanceof AppendReply.Appended;
  }

  @Test
  void aChannelThatIsNotStoredIsNotConfirmedAndOpensLater() {
    PartitionWorld world = world(Limits.WIDE);
    world.start(false);
    world.publish("held");
    journal.failNextNPersisted(world.id.manifestPersistenceId(), 1000);
    assertThat(world.ask(new CreateChannel(new ChannelName("c"), List.of())))
        .isInstanceOf(PartitionReply.Rejected.class);
    journal.resetPolicy();
    Await.until(
        "it opens without another request",
        () -> !world.shared.stats().topic(world.id.topic()).channels().isEmpty());
    assertThat(world.subscribe("c", 60_000).ready(9).consume(1)).containsExactly("held");
  }

  @Test
  void appendsWaitingForTheNextSegmentAreStoredEvenIfItCannotBeOpened() {
    PartitionWorld world = world(new Limits(200, 1 << 20, Duration.ofDays(1), 0));
    world.start(false);
    world.open("c");
    TestConsumer c = world.subscribe("c", 60_000).ready(99);
    journal.failNextPersisted(world.id.manifestPersistenceId());
    for (int n = 0; n < 10; n++) {
      world.publish("message " + n + " ".repeat(100));
    }
    assertThat(c.consume(10)).first().asString().startsWith("message 0");
    world.drain();
    world.stop();
    world.start(false, "c");
    world.publish("after");
    assertThat(world.subscribe("c", 60_000).ready(9).consume(1)).containsExactly("after");
  }

  @Test
  void aKeeperReportsWhichWritesSucceeded() {
    TestProbe<EventKeeper.Reply<TopicState>> parent = kit.createTestProbe();
    TopicState created = TopicState.NONE.apply(new TopicCreated(7, TopicSpec.of(1)));
    ActorRef<EventKeeper.Command<TopicEvent>> keeper = keeper(parent);
    parent.expectMessage(TIMEOUT, new Recovered<>(TopicState.NONE));
    keeper.tell(new Persist<>(List.of(new TopicCreated(7, TopicSpec.of(1)))));
    parent.expectMessage(TIMEOUT, new Persisted<>(created));
    journal.failNextPersisted("keeper");
    keeper.tell(new Persist<>(List.of(new TopicPaused(true))));
    parent.expectMessage(TIMEOUT, new PersistFailed<>());
    parent.expectMessage(TIMEOUT, new Recovered<>(created));
    keeper.tell(new EventKeeper.Stop<>());
    parent.expectTerminated(keeper, TIMEOUT);
    keeper(parent);
    parent.expectMessage(TIMEOUT, new Recovered<>(created));
  }

  /** The journal's replies to the failed attempt must not hold up the write. */
  @Test
  void aWriteFollowsARecoveryThatFailedHalfway() {
    TestProbe<EventKeeper.Reply<TopicState>> parent = kit.createTestProbe();
    journal.persistForRecovery("keeper", List.of(new TopicCreated(7, TopicSpec.of(1))));
    journal.persistForRecovery("keeper", Collections.nCopies(20, new TopicPaused(false)));
    AtomicBoolean hasFailed = new AtomicBoolean();
    ActorRef<EventKeeper.Command<TopicEvent>> keeper =
        keeper(
            parent,
            (state, event) -> {
              if (!hasFailed.getAndSet(true)) {
                throw new IllegalStateException("the first replay fails");
              }
              return state.apply(event);
            });
    assertThat(parent.receiveMessage(TIMEOUT)).isInstanceOf(EventKeeper.Unreadable.class);
    keeper.tell(new Persist<>(List.of(new TopicPaused(true))));
    assertThat(parent.receiveMessage(TIMEOUT)).isInstanceOf(Recovered.class);
    assertThat(parent.receiveMessage(TIMEOUT)).isInstanceOf(Persisted.class);
  }

  @Test
  void aWriteFollowsOneThatTheJournalRejected() {
    TestProbe<EventKeeper.Reply<TopicState>> parent = kit.createTestProbe();
    TopicCreated event = new TopicCreated(7, TopicSpec.of(1));
    ActorRef<EventKeeper.Command<TopicEvent>> keeper = keeper(parent);
    parent.expectMessage(TIMEOUT, new Recovered<>(TopicState.NONE));
    journal.rejectNextPersisted("keeper");
    keeper.tell(new Persist<>(List.of(event)));
    parent.expectMessage(TIMEOUT, new PersistFailed<>());
    keeper.tell(new Persist<>(List.of(event)));
    parent.expectMessage(TIMEOUT, new Recovered<>(TopicState.NONE));
    parent.expectMessage(TIMEOUT, new Persisted<>(TopicState.NONE.apply(event)));
  }

  /** A parent that is slow to react sends its next write just as the replay ends. */
  @Test
  void aLateWriteThatFailsTooIsFollowedByTheNext() {
    TestProbe<EventKeeper.Reply<TopicState>> parent = kit.createTestProbe();
    journal.persistForRecovery("keeper", List.of(new TopicCreated(7, TopicSpec.of(1))));
    Persist<TopicEvent> write = new Persist<>(Collections.nCopies(8, new TopicPaused(true)));
    var keeper = new CompletableFuture<ActorRef<EventKeeper.Command<TopicEvent>>>();
    AtomicInteger replays = new AtomicInteger();
    keeper.complete(
        keeper(
            parent,
            (state, event) -> {
              if (event instanceof TopicCreated && replays.incrementAndGet() == 2) {
                keeper.join().tell(write);
              }
              return state.apply(event);
            }));
    assertThat(parent.receiveMessage(TIMEOUT)).isInstanceOf(Recovered.class);
    journal.failNextNPersisted("keeper", 2);
    keeper.join().tell(write);
    parent.expectMessage(TIMEOUT, new PersistFailed<>());
    assertThat(parent.receiveMessage(TIMEOUT)).isInstanceOf(Recovered.class);
    parent.expectMessage(TIMEOUT, new PersistFailed<>());
    keeper.join().tell(write);
    assertThat(parent.receiveMessage(TIMEOUT)).isInstanceOf(Recovered.class);
    assertThat(parent.receiveMessage(TIMEOUT)).isInstanceOf(Persisted.class);
  }

  private ActorRef<EventKeeper.Command<TopicEvent>> keeper(
      TestProbe<EventKeeper.Reply<TopicState>> parent) {
    return keeper(parent, TopicState::apply);
  }

  private ActorRef<EventKeeper.Command<TopicEvent>> keeper(
      TestProbe<EventKeeper.Reply<TopicState>> parent,
      BiFunction<TopicState, TopicEvent, TopicState> apply) {
    return kit.spawn(
        EventKeeper.durable(
            "keeper", PersistencePlugins.DEFAULTS, TopicState.NONE, apply, parent.ref()::tell));
  }

  @Test
  void anEphemeralKeeperRepliesTheSameWayButStoresNothing() {
    TestProbe<EventKeeper.Reply<TopicState>> parent = kit.createTestProbe();
    TopicState created = TopicState.NONE.apply(new TopicCreated(7, TopicSpec.of(1)));
    ActorRef<EventKeeper.Command<TopicEvent>> keeper =
        kit.spawn(EventKeeper.ephemeral(TopicState.NONE, TopicState::apply, parent.ref()::tell));
    parent.expectMessage(TIMEOUT, new Recovered<>(TopicState.NONE));
    keeper.tell(new Persist<>(List.of(new TopicCreated(7, TopicSpec.of(1)))));
    parent.expectMessage(TIMEOUT, new Persisted<>(created));
    keeper.tell(new Persist<>(List.of(new TopicPaused(true))));
    parent.expectMessage(TIMEOUT, new Persisted<>(created.apply(new TopicPaused(true))));
    keeper.tell(new EventKeeper.Stop<>());
    parent.expectTerminated(keeper, TIMEOUT);
  }
}
