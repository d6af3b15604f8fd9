package io.herald.broker.partition;

import static io.herald.broker.partition.PartitionWorld.TIMEOUT;
import static io.herald.broker.stats.ArchiveStats.Operation.DELETE;
import static io.herald.broker.stats.ArchiveStats.Operation.READ;
import static io.herald.broker.stats.ArchiveStats.Operation.UPLOAD;
import static org.assertj.core.api.Assertions.assertThat;

import akka.Done;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.stream.Materializer;
import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.api.PartitionProtocol;
import io.herald.broker.archive.NodeArchive;
import io.herald.broker.archive.Tombstones;
import io.herald.broker.inspect.CheckConsistency;
import io.herald.broker.inspect.CheckConsistency.PartitionMessageCounts;
import io.herald.broker.inspect.DescribePartition;
import io.herald.broker.inspect.ReadHistory;
import io.herald.broker.inspect.SkipLost;
import io.herald.broker.inspect.SkipLost.ChannelLoss;
import io.herald.broker.inspect.SkipLost.LostMessages;
import io.herald.broker.partition.PartitionWorld.Limits;
import io.herald.broker.partition.TestConsumer.Received;
import io.herald.broker.redrive.ReadDeadLetters;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.request.PartitionReply;
import io.herald.broker.seek.FindPosition;
import io.herald.broker.seek.SeekTarget;
import io.herald.broker.stats.ArchiveStats;
import io.herald.broker.stats.Count;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.Timeouts;
import io.herald.config.ChannelSettings;
import io.herald.config.Endpoint;
import io.herald.config.Settings;
import io.herald.config.TopicSettings;
import io.herald.persistence.archive.ArchiveException;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.replicated.status.PeerArchives;
import io.herald.persistence.topic.SettingValues;
import io.herald.persistence.topic.TopicConfig;
import io.herald.protocol.name.ChannelName;
import io.herald.testkit.Await;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** One partition with the embedded store, and an archive in a directory. */
class TieringTest {
  private static final long LONG = 600_000;
  private static final String BODY = "x".repeat(200);
  private static final int SEGMENT_MESSAGES = 20;
  private static final int SEALED = 4;
  private static final int MESSAGES = SEALED * SEGMENT_MESSAGES + 10;
  private static final Map<String, String> AT_ONCE = Map.of("local-retention-age", "0");
  private static final Limits SMALL = new Limits(4_000, 1, Duration.ofDays(1), 0);

  @TempDir private Path data;
  @TempDir private Path bucket; // a test may switch to another one
  private Limits limits = SMALL;
  private PartitionWorld world;
  private FaultyArchive archive;
  private ArchiveStats stats;
  private PeerArchives peers = PeerArchives.NONE;

  @BeforeEach
  void start() {
    open(1);
    world.start(false, "c");
  }

  private void open(long owner) {
    world = PartitionWorld.embedded(data, "orders", limits);
    var settings = Settings.ofFlags("--archive=" + bucket).archive();
    archive = new FaultyArchive(FaultyArchive.open(world.kit.system(), settings));
    stats = new ArchiveStats();
    Materializer streams = Materializer.matFromSystem(world.kit.system());
    world.archiveIn(new NodeArchive(archive, () -> owner, peers, streams, stats));
  }

  private void restartAs(long owner) {
    world.close();
    open(owner);
    world.start(false, "c");
  }

  @AfterEach
  void close() {
    world.close();
  }

  private void configure(Map<String, String> values) {
    world.configure(new TopicConfig(SettingValues.of(values), Map.of()));
  }

  private static List<String> bodies(int from, int to) {
    return IntStream.range(from, to).mapToObj(n -> n + BODY).toList();
  }

  private void publish() {
    for (int n = 0; n < MESSAGES; n += 10) {
      world.expectAppended(world.append(0, bodies(n, n + 10)));
    }
  }

  private void publishAndEvict() throws Exception {
    configure(AT_ONCE);
    publish();
    awaitLocal(0);
  }

  private long first() {
    return FirstOffset.of(world.id.incarnation());
  }

  /** The objects in the order of their offsets. */
  private List<Path> objects() throws IOException {
    while (true) {
      try (Stream<Path> files = Files.walk(bucket)) {
        return files
            .filter(file -> file.getFileName().toString().matches("\\d+-[0-9a-f]{16}"))
            .sorted()
            .toList();
      } catch (UncheckedIOException deletedMeanwhile) {
        assertThat(bucket).exists();
      }
    }
  }

  private void awaitObjects(int count) throws IOException {
    Await.until(count + " objects", TIMEOUT, this::objects, all -> all.size() == count);
  }

  /** Waits for the number of sealed segments on the disk. */
  private void awaitLocal(int count) throws Exception {
    Await.until(
        count + " sealed segments are local",
        TIMEOUT,
        () -> world.storedLogs().stream().filter(id -> id.startsWith("segment|")).toList(),
        logs -> logs.size() == count + 1);
  }

  private void awaitRecorded() {
    Await.until("all are recorded", () -> stats.successes(UPLOAD) >= SEALED);
    Await.until("all are recorded", () -> stats.pendingBytes() == 0);
  }

  private void assertDeliversAll() {
    assertThat(world.subscribe("c", LONG).ready(7).consume(MESSAGES))
        .isEqualTo(bodies(0, MESSAGES));
  }

  private PartitionReply read() {
    return world.ask(new ReadHistory(0, SeekTarget.BEGINNING, false));
  }

  @Test
  void anUnconsumedBacklogLeavesTheDiskAndIsDeliveredAfterARestart() throws Exception {
    publishAndEvict();
    restartAs(1);
    assertDeliversAll();
    assertThat(objects()).hasSize(SEALED);
    configure(Map.of("retention-age", "1ms"));
    awaitObjects(0);
  }

  private static void corrupt(Path object) throws IOException {
    byte[] content = Files.readAllBytes(object);
    content[content.length / 2] ^= 1;
    Files.write(object, content);
  }

  @Test
  void anObjectThatIsMissingOrCorruptIsUploadedAgainBeforeTheEviction() throws Exception {
    publish();
    awaitRecorded();
    Files.delete(objects().get(0));
    corrupt(objects().get(1));
    configure(AT_ONCE);
    awaitLocal(0);
    assertThat(stats.successes(UPLOAD)).isEqualTo(SEALED + 2);
    restartAs(1);
    assertDeliversAll();
  }

  @Test
  void localRetentionKeepsTheNewestSegments() throws Exception {
    configure(Map.of("archive", "false", "local-retention-age", "0"));
    publish();
    world.housekeep();
    assertThat(stats.pendingBytes()).isZero();
    assertThat(objects()).isEmpty();
    configure(Map.of("local-retention-bytes", "12000"));
    awaitRecorded();
    awaitLocal(2);
  }

  @Test
  void aCrashBeforeAnUploadIsRecordedLeavesAnOrphanThatASweepDeletes() throws Exception {
    archive.uploadsEnd = new CompletableFuture<>();
    publish();
    Await.until("both uploads are stored", () -> archive.uploads.get() == 2);
    List<Path> orphans = objects();
    assertThat(orphans).hasSize(2);
    restartAs(1);
    awaitRecorded();
    Await.until("the sweep", () -> orphans.stream().noneMatch(Files::exists));
    configure(AT_ONCE);
    awaitLocal(0);
    assertDeliversAll();
  }

  /** As if the manifest had lost the records of an upload and an eviction. */
  @Test
  void aSweepSparesAnOrphanWhoseSegmentIsNotOnTheDisk() throws Exception {
    archive.uploadsEnd = new CompletableFuture<>();
    publish();
    Await.until("both uploads are stored", () -> archive.uploads.get() == 2);
    List<Path> orphans = objects();
    world.shared.purge().purge(world.id.segmentPersistenceId(1)).toCompletableFuture().join();
    world.close();
    open(1);
    archive.uploadsStart = new CompletableFuture<>(); // a failed upload would protect it too
    world.start(false, "c");
    Await.until("the sweep", () -> Files.notExists(orphans.get(1)));
    assertThat(orphans.get(0)).exists();
  }

  @Test
  void aRecoveredPartitionKeepsItsObjectsAndThoseOfTheMessagesThatItHasLost() throws Exception {
    publishAndEvict();
    world.close();
    Path any = objects().get(0);
    Path orphan = Files.createFile(any.resolveSibling("1-0123456789abcdef"));
    Path lost =
        Files.createFile(any.resolveSibling((first() + MESSAGES + 10) + "-0123456789abcdef"));
    open(1);
    world.ledIn(new RevocableEpoch(0, world.id.incarnation() + 100)).start(false, "c");
    Await.until("the sweep", () -> Files.notExists(orphan));
    assertDeliversAll();
    assertThat(lost).exists();
  }

  @Test
  void aLostMajorityThatReturnsSparesTheObjectsOfTheRecoveredPartition() throws Exception {
    publishAndEvict();
    world.close();
    Path any = objects().get(0);
    Path orphan = Files.createFile(any.resolveSibling("1-0123456789abcdef"));
    Path newer =
        Files.createFile(any.resolveSibling((first() + MESSAGES + 10) + "-0123456789abcdef"));
    open(1);
    world.start(false, "c");
    Await.until("the sweep", () -> Files.notExists(orphan));
    assertDeliversAll();
    assertThat(newer).exists();
  }

  @Test
  void aSweepSparesUploadsThatAreAboutToBeRecorded() throws Exception {
    archive.uploadsEnd = new CompletableFuture<>();
    archive.listsStart = new CompletableFuture<>();
    publish();
    Await.until("both uploads are stored", () -> archive.uploads.get() == 2);
    Path orphan = Files.createFile(objects().get(0).resolveSibling("1-0123456789abcdef"));
    archive.listsStart.complete(Done.getInstance());
    Await.until("the sweep", () -> Files.notExists(orphan));
    archive.uploadsEnd.complete(Done.getInstance());
    configure(AT_ONCE);
    awaitLocal(0);
    assertDeliversAll();
  }

  @Test
  @Tag("long")
  void aCrashBeforeOrAfterThePurgeIsCompletedAfterTheRestart() throws Exception {
    publish();
    awaitRecorded();
    world.shared.purge().purge(world.id.segmentPersistenceId(2)).toCompletableFuture().join();
    restartAs(1);
    assertDeliversAll();
    assertThat(stats.successes(READ)).isPositive();
    assertThat(stats.successes(UPLOAD)).isZero();
    configure(AT_ONCE);
    awaitLocal(0);
  }

  @Test
  void aLocalCopyThatEndsEarlyOrHasAGapIsContinuedFromTheArchive() throws Exception {
    publish();
    awaitRecorded();
    world.isLost = offset -> offset == first() + 10 || offset == first() + 20;
    assertDeliversAll();
  }

  @Test
  void duringAnOutageReadersWaitAndPublishingContinues() throws Exception {
    publishAndEvict();
    archive.isDown = true;
    TestConsumer consumer = world.subscribe("c", LONG).ready(7);
    publish();
    Await.until("failures", () -> stats.failures(READ) > 1 && stats.failures(UPLOAD) > 0);
    BrokerException rejection = ((PartitionReply.Rejected) read()).reason();
    assertThat(rejection.reason()).isEqualTo(BrokerException.Reason.NOT_AVAILABLE);
    assertThat(rejection).hasMessage("partition 0 cannot read from the archive: access denied");
    assertThat(world.ask(new DescribePartition())).isInstanceOf(PartitionReply.Answered.class);
    assertThat(world.ask(new FindPosition(SeekTarget.END, 0)))
        .isInstanceOf(PartitionReply.Answered.class);
    assertThat(stats.pendingBytes()).isPositive();
    consumer.expectNothing();

    archive.isDown = false;
    assertThat(consumer.consume(MESSAGES)).isEqualTo(bodies(0, MESSAGES));
    assertThat(consumer.consume(MESSAGES)).isEqualTo(bodies(0, MESSAGES));
    assertThat(read()).isInstanceOf(PartitionReply.Answered.class);
    Await.until("the uploads catch up", () -> stats.pendingBytes() == 0);
  }

  @Test
  @Tag("long")
  void describingAndSeekingToTheEndDoNotWaitForAnArchiveThatHangs() throws Exception {
    publishAndEvict();
    restartAs(1); // empties the cache
    archive.readsStart = new CompletableFuture<>();
    try {
      assertThat(world.ask(new DescribePartition())).isInstanceOf(PartitionReply.Answered.class);
      assertThat(world.ask(new FindPosition(SeekTarget.END, 0)))
          .isInstanceOf(PartitionReply.Answered.class);
    } finally {
      archive.readsStart.complete(Done.getInstance());
    }
    assertDeliversAll();
  }

  @Test
  @Tag("long")
  void aSegmentThatLostItsMessagesDoesNotBlockLaterUploads() throws Exception {
    configure(Map.of("archive", "false"));
    publish();
    for (int number = 1; number <= 2; number++) {
      String lost = world.id.segmentPersistenceId(number);
      world.shared.purge().purge(lost).toCompletableFuture().join();
    }
    configure(AT_ONCE);
    awaitLocal(0);
    assertThat(objects()).hasSize(SEALED - 2);
  }

  @Test
  @Tag("long")
  void anOrderedChannelKeepsItsOrderThroughAnOutage() throws Exception {
    configure(AT_ONCE);
    List<String> keyed =
        bodies(0, MESSAGES).stream().map("{\"k\":1,\"v\":\"%s\"}"::formatted).toList();
    for (int n = 0; n < MESSAGES; n += 10) {
      world.expectAppended(world.append(0, keyed.subList(n, n + 10)));
    }
    awaitLocal(0);
    TestConsumer before = world.subscribe("c", LONG);
    var byKey = ChannelSettings.of(Map.of("order-by", "json:k"));
    before.channel().tell(new ChannelProtocol.Configured(TopicSettings.DEFAULTS, byKey, 1));
    before.ready(7).next();
    archive.isDown = true;
    before.leave(); // the channel drops its cached batches
    TestConsumer after = world.subscribe("c", LONG).ready(7);
    Await.until("failures", () -> stats.failures(READ) > 1);
    archive.isDown = false;
    assertThat(after.consume(MESSAGES)).isEqualTo(keyed);
  }

  @Test
  @Tag("long")
  void redeliveriesAndDeferredMessagesWaitForANodeWithoutItsArchive() throws Exception {
    configure(AT_ONCE);
    world.expectAppended(world.append(1, List.of("deferred")));
    publish();
    TestConsumer before = world.subscribe("c", LONG).ready(5);
    before.next();
    awaitLocal(0);
    world.drain();
    world.close();
    world = PartitionWorld.embedded(data, "orders", SMALL);
    world.start(false, "c");
    TestConsumer waiting = world.subscribe("c", LONG).ready(5);
    Await.until("failures", () -> world.shared.archive().stats().failures(READ) > 3);
    waiting.expectNothing();
    assertThat(((PartitionReply.Rejected) read()).reason()).hasMessageContaining("no --archive");
    world.drain();

    restartAs(1);
    assertThat(world.subscribe("c", LONG).ready(7).consume(MESSAGES + 1))
        .containsAll(bodies(0, MESSAGES))
        .contains("deferred");
  }

  private LostMessages skipLost(DiscardPolicy policy) {
    PartitionReply reply = world.ask(new SkipLost(policy, false));
    assertThat(reply).isInstanceOf(PartitionReply.Answered.class);
    return (LostMessages) ((PartitionReply.Answered) reply).answer();
  }

  private BrokerException.Reason skipLostRejection() {
    return ((PartitionReply.Rejected) world.ask(new SkipLost(DiscardPolicy.DRY_RUN, false)))
        .reason()
        .reason();
  }

  private PartitionMessageCounts verify() {
    return (PartitionMessageCounts)
        ((PartitionReply.Answered)
                world.ask(new CheckConsistency(Timeouts.ARCHIVE_WAIT.toMillis())))
            .answer();
  }

  @Test
  void skippingLostMessagesFinishesThemInEveryStateAndKeepsTheRest() throws Exception {
    world.open("idle");
    publishAndEvict();
    TestConsumer consumer = world.subscribe("c", LONG).ready(25);
    List<Received> held = IntStream.range(0, 25).mapToObj(n -> consumer.next()).toList();
    consumer.ready(0);
    consumer.finish(held.get(20));
    consumer.requeue(held.get(21), LONG);
    consumer.requeue(held.get(22), 0);
    Files.delete(objects().get(1));
    corrupt(objects().get(2)); // the last one
    assertThat(verify().archive().differences()).hasSize(2);
    assertThat(stats.error().orElseThrow())
        .contains("Check --archive", "herald topic skip-lost orders");

    LostMessages preview = skipLost(DiscardPolicy.DRY_RUN);
    assertThat(preview.messages()).isEqualTo(40);
    assertThat(preview.channels()).map(ChannelLoss::discarded).containsExactly(39L, 40L);
    assertThat(skipLost(DiscardPolicy.CONFIRMED)).isEqualTo(preview);

    assertThat(skipLost(DiscardPolicy.CONFIRMED).messages()).isZero();
    assertThat(world.stats("idle").total(Count.DEPTH)).isEqualTo(MESSAGES - 40);
    var scan = world.ask(new ReadDeadLetters(0, new ChannelName("idle"), 0, 250, true));
    var scanned = (ReadDeadLetters.DeadLettersRead) ((PartitionReply.Answered) scan).answer();
    assertThat(scanned.lost()).as("a scan passes over them").isEmpty();
    assertThat(scanned.messages()).as("beyond the first lost segment").hasSizeGreaterThan(20);
    assertThat(world.stats("c").total(Count.IN_FLIGHT)).isEqualTo(20);
    assertThat(world.stats("c").total(Count.DEFERRED)).isZero();
    assertThat(verify().archive().differences()).isEmpty();
    assertThat(verify().channels()).allMatch(each -> each.differences().isEmpty());
    world.close(); // before the cursors are stored
    open(1);
    world.start(false, "c", "idle");
    List<String> kept =
        Stream.of(bodies(0, 20), bodies(40, 60), bodies(80, MESSAGES))
            .flatMap(List::stream)
            .toList();
    assertThat(world.subscribe("idle", LONG).ready(7).consume(kept.size())).isEqualTo(kept);
    assertThat(world.subscribe("c", LONG).ready(7).consume(kept.size()))
        .containsExactlyInAnyOrderElementsOf(kept);
    configure(Map.of("retention-age", "1ms"));
    awaitObjects(0);
  }

  @Test
  void skippingLostMessagesReleasesTheirKey() throws Exception {
    configure(AT_ONCE);
    List<String> keyed =
        bodies(0, MESSAGES).stream().map("{\"k\":1,\"v\":\"%s\"}"::formatted).toList();
    for (int n = 0; n < MESSAGES; n += 10) {
      world.expectAppended(world.append(0, keyed.subList(n, n + 10)));
    }
    awaitLocal(0);
    TestConsumer consumer = world.subscribe("c", LONG);
    var byKey = ChannelSettings.of(Map.of("order-by", "json:k"));
    consumer.channel().tell(new ChannelProtocol.Configured(TopicSettings.DEFAULTS, byKey, 1));
    consumer.ready(7).next();
    Await.until(
        "the others wait", () -> world.stats("c").total(Count.WAITING_FOR_KEY) == MESSAGES - 1);
    Files.delete(objects().get(0));

    assertThat(skipLost(DiscardPolicy.CONFIRMED).discarded()).isEqualTo(SEGMENT_MESSAGES);

    assertThat(consumer.consume(MESSAGES - SEGMENT_MESSAGES))
        .isEqualTo(keyed.subList(SEGMENT_MESSAGES, MESSAGES));
  }

  @Test
  void nothingIsEvictedUntilEveryReplicaHasProvedThatItReadsThisArchive() throws Exception {
    Endpoint replica = Endpoint.parse("replica:4550");
    AtomicReference<String> proof = new AtomicReference<>("probes/private 1");
    peers =
        new PeerArchives() {
          @Override
          public Map<Endpoint, String> exchange(String ownProof, int archiveId) {
            return Map.of(replica, proof.get());
          }

          @Override
          public Collection<Endpoint> replicasOf(String persistenceId) {
            return List.of(replica);
          }
        };
    restartAs(1);
    configure(AT_ONCE);
    publish();
    awaitRecorded();
    Await.until(
        "the report",
        () -> stats.error().orElse("").contains("replica:4550 uses a different archive"));
    assertThat(world.shared.archive().canEvict(world.id)).isFalse();
    awaitLocal(SEALED);

    proof.set(archive.probe().toCompletableFuture().join().proof());
    awaitLocal(0);
  }

  private Path switchTo(Path directory) {
    Path before = bucket;
    bucket = directory;
    restartAs(1);
    return before;
  }

  @Test
  void nothingCountsAsLostWhileTheArchiveIsDownOrADifferentOne(@TempDir Path other)
      throws Exception {
    publishAndEvict();
    archive.isDown = true;
    assertThat(skipLostRejection()).isEqualTo(BrokerException.Reason.NOT_AVAILABLE);
    assertThat(verify().archive().error()).contains("access denied");

    switchTo(other);
    Await.until("the report", () -> stats.error().orElse("").contains("a different archive"));
    assertThat(skipLostRejection()).isEqualTo(BrokerException.Reason.DIFFERENT_ARCHIVE);
    assertThat(verify().archive().differences().toString())
        .contains("it was uploaded to a different archive")
        .doesNotContain("no other copy");
    assertThat(world.ask(new SkipLost(DiscardPolicy.CONFIRMED, true)))
        .isInstanceOf(PartitionReply.Answered.class);
    assertThat(world.subscribe("c", LONG).ready(7).consume(10)).isEqualTo(bodies(80, MESSAGES));
  }

  @Test
  void aCheckDoesNotReportTheResultOfAnAuditThatBeganBeforeIt() throws Exception {
    publishAndEvict();
    verify(); // waits for a running sweep
    CompletableFuture<Done> earlier = new CompletableFuture<>();
    archive.listsStart = earlier;
    world.send(new CheckConsistency(Timeouts.ARCHIVE_WAIT.toMillis()));
    Await.until("the listing waits", () -> earlier.getNumberOfDependents() > 0);
    archive.listsStart = CompletableFuture.completedFuture(Done.getInstance());
    TestProbe<PartitionReply> later =
        world.send(new CheckConsistency(Timeouts.ARCHIVE_WAIT.toMillis()));
    read(); // the partition has received the request
    earlier.completeExceptionally(
        new ArchiveException(ArchiveException.Kind.UNAVAILABLE, "no listing"));

    var answer = later.expectMessageClass(PartitionReply.Answered.class, TIMEOUT).answer();
    assertThat(((PartitionMessageCounts) answer).archive().error()).isEmpty();
  }

  @Test
  void aPartlyLostSegmentWithParkedMessagesIsCompacted() throws Exception {
    int deferred = 2_100; // more than a channel keeps in memory
    int others = 22; // of 50 kB; the last one is in the next segment
    limits = new Limits(1 << 20, 1, Duration.ofDays(1), 0);
    restartAs(1);
    configure(AT_ONCE);
    long due = NodeClock.millis() + 86_400_000;
    world.expectAppended(world.append(due, Stream.generate(() -> "d").limit(deferred).toList()));
    TestConsumer consumer = world.subscribe("c", LONG).ready(1);
    byte[] body = new byte[25_000];
    for (int n = 0; n < others; n++) {
      new Random(n).nextBytes(body);
      world.publish(HexFormat.of().formatHex(body));
      consumer.finish(consumer.next());
    }
    awaitLocal(0);
    Path damaged = objects().get(0);
    corrupt(damaged);
    assertThat(skipLost(DiscardPolicy.DRY_RUN).messages()).isBetween(1L, (long) others);
    skipLost(DiscardPolicy.CONFIRMED);

    configure(Map.of("retention-age", "1ms"));
    Await.until("the segment is replaced", TIMEOUT, () -> Files.notExists(damaged), gone -> gone);
    assertThat(world.stats("c").total(Count.DEFERRED)).isEqualTo(deferred);
  }

  @Test
  void theErrorOfAFailedListingEndsWithTheNextOneThatSucceeds() {
    NodeArchive shared = world.shared.archive();
    archive.listsStart =
        CompletableFuture.failedFuture(
            new ArchiveException(ArchiveException.Kind.UNAVAILABLE, "no listing"));
    assertThat(shared.list(world.id, Set.of(1L))).failsWithin(TIMEOUT);
    Await.until("the report", () -> stats.error().orElse("").contains("no listing"));

    archive.listsStart = CompletableFuture.completedFuture(Done.getInstance());
    assertThat(shared.list(world.id, Set.of(1L))).succeedsWithin(TIMEOUT);
    assertThat(stats.error()).isEmpty();
  }

  @Test
  void localSegmentsAreUploadedToAnotherArchiveAndFoundAgainInTheOldOne(@TempDir Path other)
      throws Exception {
    publish();
    awaitRecorded();
    Path original = switchTo(other);
    awaitObjects(SEALED);
    configure(AT_ONCE);
    awaitLocal(0);

    switchTo(original); // its objects are orphans now, and the only copies here
    assertDeliversAll();
  }

  @Test
  void aSweepNoticesAnIncompleteListing() throws Exception {
    publishAndEvict();
    archive.unlisted = 1;
    assertThat(verify().archive().error()).contains("is incomplete");
    assertThat(verify().archive().differences()).isEmpty();
    assertThat(stats.error().orElseThrow()).contains("is incomplete");
  }

  @Test
  @Tag("long")
  void aReadThatHangsNamesTheArchive() throws Exception {
    publishAndEvict();
    restartAs(1); // empties the cache
    archive.readsStart = new CompletableFuture<>();
    try {
      assertThat(((PartitionReply.Rejected) read()).reason())
          .hasMessageContaining("cannot read from the archive: it has not responded");
    } finally {
      archive.readsStart.complete(Done.getInstance());
    }
  }

  @Test
  @Tag("long")
  void compactionReadsFromTheArchiveAndReplacesTheObjects() throws Exception {
    publishAndEvict();
    List<Path> originals = objects();
    TestConsumer consumer = world.subscribe("c", LONG).ready(7);
    Received unfinished = consumer.next();
    consumer.consume(MESSAGES - 1);
    configure(Map.of("local-retention-age", "0", "retention-age", "1ms"));
    Await.until("the compaction", () -> originals.stream().noneMatch(Files::exists));
    awaitObjects(1);
    Await.until(
        "the compacted segment is evicted",
        () -> world.storedLogs().stream().noneMatch(id -> id.contains("|-")));
    consumer.requeue(unfinished, 0);
    assertThat(consumer.consume(1)).containsExactly(unfinished.body());
    awaitObjects(0);
  }

  @Test
  @Tag("long")
  void objectsThatWereDroppedDuringAnOutageAreDeletedAfterIt() throws Exception {
    publishAndEvict();
    archive.isDown = true;
    configure(Map.of("limit-bytes", "10000", "when-full", "drop-oldest"));
    Await.until("failures", () -> stats.failures(DELETE) > 0);
    assertThat(objects()).hasSize(SEALED);
    archive.isDown = false;
    awaitObjects(1);
  }

  @Test
  void aPartitionIsDeletedDuringAnOutageAndItsObjectsAfterIt() throws Exception {
    publishAndEvict();
    archive.isDown = true;
    TestProbe<Done> deleted = world.kit.createTestProbe();
    world.tell(new PartitionProtocol.Delete(deleted.ref()));
    deleted.expectMessage(TIMEOUT, Done.getInstance());
    Await.until("the first attempt", () -> stats.failures(DELETE) > 0);
    assertThat(objects()).hasSize(SEALED);
    assertThat(world.storedLogs()).singleElement().matches(PartitionId::isTombstone);

    archive.isDown = false;
    Tombstones tombstones = new Tombstones(world.shared.archive(), world.shared.purge());
    tombstones.sweep(world.storedLogs()).toCompletableFuture().join();
    assertThat(objects()).isEmpty();
    assertThat(world.storedLogs()).hasSize(1);
    tombstones.sweep(world.storedLogs()).toCompletableFuture().join();
    assertThat(world.storedLogs()).isEmpty();
  }

  @Test
  void aRestoredPartitionCopiesTheObjectsOfTheOriginalAndNeverDeletesThem() throws Exception {
    configure(Map.of("local-retention-bytes", "12000"));
    publish();
    awaitRecorded();
    awaitLocal(2);
    List<Path> originals = objects();
    restartAs(2);
    awaitRecorded();
    Files.delete(originals.get(0)); // as the original's retention would
    assertDeliversAll();
    configure(Map.of("retention-age", "1ms"));
    Await.until(
        "only the originals remain", TIMEOUT, this::objects, originals.subList(1, SEALED)::equals);
  }
}
