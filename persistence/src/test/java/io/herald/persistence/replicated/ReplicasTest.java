package io.herald.persistence.replicated;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.Done;
import io.herald.cluster.leadership.LeaderEpoch;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.Leadership.Leader;
import io.herald.cluster.membership.ReplicaSummary;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.journal.RepairReport;
import io.herald.persistence.replicated.disk.Detachment;
import io.herald.persistence.replicated.membership.DiskIdentity;
import io.herald.persistence.replicated.membership.KeySpace;
import io.herald.persistence.replicated.ratis.RatisDivisions;
import io.herald.persistence.replicated.ratis.RatisLogFiles;
import io.herald.persistence.replicated.status.PeerDisks;
import io.herald.testkit.Await;
import io.herald.testkit.CapturedLog;
import io.herald.testkit.LiveFiles;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.raftlog.RaftLogBase;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Data stored on one machine reaches all of them and survives the failure of any one. */
@Order(1)
@Tag("long")
class ReplicasTest extends ThreeMachines {

  /** Two machines are permanently lost, and a power failure has destroyed the third one's store. */
  @Test
  void aDetachedMachineRecoversEverythingInTheRaftLog() throws Exception {
    store(1, "one");
    store(2, "two");
    awaitEvents(machines[1], "one", "two");
    Path old = directory.resolve("node1/raft");
    Path raft = directory.resolve("alone/raft");
    stop(1);
    DataDirectory.open(raft.getParent()).close(); // writes the format file
    try (Stream<Path> files = Files.walk(old)) {
      for (Path file : files.filter(file -> !file.endsWith("applied")).toList()) {
        Path copy = raft.resolve(old.relativize(file).toString());
        Files.createDirectories(copy.getParent());
        Files.copy(file, copy);
      }
    }
    Path group = DiskIdentity.read(raft).directories(raft).get(new KeySpace(4, 4).groupOf(ID));
    Path open =
        LiveFiles.below(group)
            .filter(file -> file.toString().contains("inprogress"))
            .findAny()
            .orElseThrow();
    String intact = Files.readString(open, ISO_8859_1);
    try (Machine alone = Machine.alone(raft.getParent())) {
      Files.writeString(open, intact.replace("one", "bad"), ISO_8859_1);
      assertThatThrownBy(() -> Detachment.run(alone.store(), new RatisLogFiles(), raft, false))
          .hasMessageContainingAll("cannot be read", "--accept-damage");
      Files.writeString(open, intact, ISO_8859_1);
      assertThat(Detachment.run(alone.store(), new RatisLogFiles(), raft, false).changes())
          .isGreaterThanOrEqualTo(2);
      Detachment.complete(alone.store(), raft, false);
      assertThat(alone.read(ID)).containsExactly("one", "two");
      assertThat(raft).doesNotExist();
    }
  }

  /** As after a crash, the recorded durable state predates the deletion. */
  @Test
  void aLogThatWasDeletedIsNotReportedAsLostButOneThatHasDisappearedIs() throws Exception {
    String deleted = "segment|orders|1|0|77";
    String lost = "segment|orders|1|0|78";
    store(deleted, 1, "one");
    store(lost, 1, "two");
    Await.until("it has both", () -> machines[1].read(lost).size() == 1);
    stop(1);
    copy("node1/raft", "before");
    start(1);
    purge(deleted);
    Await.until("it has deleted one", () -> machines[1].store().ids().equals(List.of(lost)));
    stop(1);
    Path before = directory.resolve("before");
    for (Path mark : LiveFiles.below(before).filter(file -> file.endsWith("applied")).toList()) {
      Files.write(
          directory.resolve("node1/raft").resolve(before.relativize(mark)),
          Files.readAllBytes(mark));
    }
    delete(log(1).getParent().toString());

    try (var log = CapturedLog.of(EmbeddedStore.class.getPackageName())) {
      start(1);
      Await.until(
          "the loss is logged", () -> log.lines().stream().anyMatch(it -> it.contains(lost)));
      Await.until("all is repaired", () -> machines[1].store().damaged().isEmpty());
      assertThat(log.lines()).noneMatch(line -> line.contains(deleted));
    }
    assertThat(machines[1].store().repairReports())
        .extracting(RepairReport::persistenceId)
        .containsExactly(lost);
  }

  @Test
  void aMachineThatCannotWriteYieldsLeadershipUntilItHasCaughtUp() throws Exception {
    store(1, "one");
    lead(0);

    machines[0].disk().fullAfter(0);
    store(2, "two");
    store(3, "three");
    ReplicationService full = machines[0].replicas();
    Await.until("another machine leads", () -> home(ID) != 0);
    assertThat(trouble(full)).get().asString().contains("damaged");

    // Nothing is damaged in the other groups, but their topics could not store anything either.
    for (int group = 1; group <= machines.length; group++) {
      String id = idIn(group);
      Await.until("group " + group + " has left it", () -> home(id) != 0 && !isFit(0));
    }

    machines[0].disk().fullAfter(Long.MAX_VALUE);
    awaitAllOrNothing(machines[0], "one", "two", "three");
    Await.until("it has no trouble any more", full::unavailableReason, Optional::isEmpty);
    Await.until(() -> "it is fit again", UNTIL_FIT, () -> isFit(0));
  }

  @Test
  void aFullMachineFailsOverOnlyIfAllOthersHaveSpace() throws Exception {
    store(1, "one");
    lead(0);
    PeerDisks full = machines[0].replicas().peerDisks();
    Await.until("it knows of their room", () -> full.failOverIf(true, 1));
    Await.until("another machine leads", () -> home(ID) != 0 && !isFit(0));

    assertThat(full.failOverIf(true, 1L << 50)).as("it stays so").isTrue();
    assertThat(full.failOverIf(false, 1)).isFalse();
    assertThat(full.failOverIf(true, 1L << 50)).isFalse();
    Await.until(() -> "it is fit again", UNTIL_FIT, () -> isFit(0));

    stop(2);
    Await.until(
        "the last one is no majority",
        () -> !full.failOverIf(false, 1) && !full.failOverIf(true, 1));
  }

  @Test
  void aMachineThatLeavesGetsNoShardBackButKnowsTheLeaders() {
    store(1, "one");
    lead(0);
    Machine leaving = machines[0];
    int shard = leaving.shardOf(ID);
    assertThat(leaving.leadership().candidates(0)).as("the metadata group").isEmpty();
    Await.until(
        "all are candidates", () -> leaving.leadership().candidates(shard).containsAll(members));
    LeaderEpoch leaderEpoch = leaving.leaderEpoch(ID).orElseThrow();
    leaving.whenResigned(any -> new CompletableFuture<>()); // the deadline ends the flush
    assertThat(leaving.leadership().leave()).succeedsWithin(LIMIT);

    Await.until(() -> "another machine leads", UNTIL_FIT, () -> home(ID) != 0);
    Await.until("it can route", () -> leaving.announcedLeader(ID), this::isCurrentLeader);
    Leadership next = machines[home(ID)].leadership();
    assertThat(next.transfer(shard, members.get(0))).failsWithin(LIMIT);
    assertThat(leaving.leadership().acceptsShards()).isFalse();
    assertThat(leaderEpoch.isValid()).isFalse();
  }

  private boolean isCurrentLeader(Optional<Leader> known) {
    int home = home(ID);
    return known.isPresent()
        && known.equals(
            machines[home].leaderEpoch(ID).map(own -> new Leader(members.get(home), own.epoch())));
  }

  /**
   * Replication to one follower is then paused most of the time, so it lacks the newest entries.
   */
  @Test
  void leadersChangeAndAllReplicasConvergeUnderContinuousWrites() throws Exception {
    var isWriting = new AtomicBoolean(true);
    store(1, "first");
    CompletableFuture<Long> written =
        CompletableFuture.supplyAsync(
            () -> {
              long last = 1;
              while (isWriting.get()) {
                store(++last, "next");
              }
              return last;
            },
            task -> new Thread(task).start());
    try {
      IntStream.of(0, 1, 0).forEach(this::lead);
    } finally {
      isWriting.set(false);
    }
    int count = written.get(LIMIT_SECONDS, TimeUnit.SECONDS).intValue();
    for (Machine machine : machines) {
      Await.until("it has all", () -> machine.read(ID).size(), size -> size == count);
    }
  }

  private boolean isFit(int machine) {
    return machines[machine].replicas().health().condition().isFit();
  }

  /** Its problem, ignoring elections, which a busy machine can trigger at any time. */
  private static Optional<String> trouble(ReplicationService replicas) {
    return Await.until(
        "all groups have leaders",
        replicas::unavailableReason,
        trouble -> !trouble.orElse("").matches(".*(has no Raft leader|is starting).*"));
  }

  @Test
  void aMachineThatStoppedReplicatingStillKnowsTheLeaders() throws Exception {
    store(1, "one");
    lead(0);
    ReplicationService broken = machines[0].replicas();
    broken.onConflict("of a test");
    assertThat(broken.unavailableReason())
        .get()
        .asString()
        .contains("stopped replicating because of a test");

    Await.until(() -> "another machine leads", LIMIT, () -> home(ID) != 0);
    store(2, "two");
    for (int next = 1; next <= 2; next++) {
      lead(next);
      Await.until("it can route", () -> machines[0].announcedLeader(ID), this::isCurrentLeader);
    }
  }

  /** On a full disk, Ratis leaves the vote file empty. */
  @Test
  void machinesVoteAgainOnceTheirDisksHaveSpace() throws Exception {
    store(1, "one");
    lead(0);
    for (Path vote :
        LiveFiles.below(directory).filter(file -> file.endsWith("raft-meta")).toList()) {
      Files.write(vote, new byte[0]);
    }
    stop(0);
    store(2, "two");
    start(0);
    awaitEvents(machines[0], "one", "two");
  }

  @Test
  void aComparisonReportsAndRepairsMissingData() throws Exception {
    store(1, "one");
    store(2, "two");
    for (Machine machine : machines) {
      awaitEvents(machine, "one", "two");
    }
    assertThat(differences()).isEmpty();

    for (int lacking = 0; lacking < 2; lacking++) { // the one that compares, and another one
      lead(0);
      machines[lacking].store().purgeHere(ID).join();
      String copy = members.get(lacking) + " " + ID;
      assertThat(differences()) // the next leader may report the same replica again
          .contains(copy + " 1 to 2: missing")
          .allMatch(any -> any.startsWith(copy));
      awaitAllOrNothing(machines[lacking], "one", "two");
    }
  }

  @Test
  void aMalformedChangeOrAWriteThatAllMachinesRejectIsNotDamage() throws Exception {
    List<byte[]> malformed =
        List.of(
            new byte[0],
            new byte[] {0, 0, 1, 'a'}, // no event
            new byte[] {3, 0, 9, 'a'}, // half of a name
            new byte[] {-1, 0, 1, 'a'}); // a map that is not JSON
    for (byte[] change : malformed) {
      assertThat(machines[home(ID)].replicas().replicate(ID, ByteBuffer.wrap(change)))
          .failsWithin(60, TimeUnit.SECONDS);
    }
    store(1, "one");
    assertThat(machines[home(ID)].write(ID, 1, "another one")).failsWithin(LIMIT);
    store(2, "two");
    for (Machine machine : machines) {
      awaitEvents(machine, "one", "two");
      assertThat(trouble(machine.replicas())).isEmpty();
    }
  }

  /** A node that was offline can simply copy the store. */
  @Test
  void aStoreThatHasBecomeSmallNeedsNoLongLog() throws Exception {
    String consumed = "segment|orders|1|0|2";
    stop(1);
    start(1, options -> options.logBytes = 1 << 30);
    for (int i = 1; i <= 50; i++) {
      store(consumed, i, noise(900_000));
    }
    purge(consumed);
    Await.until(
        "most of the Raft log is gone",
        LIMIT,
        () -> {
          for (int i = 0; i < 60; i++) { // the store's size is measured only periodically
            machines[1].replicas().makeDurable();
          }
          return LiveFiles.below(directory.resolve("node1/raft")).mapToLong(LiveFiles::bytes).sum();
        },
        bytes -> bytes < 25_000_000);
  }

  /** The leader's replica turns out to be damaged; the next leader sends its Raft log instead. */
  @Test
  void aMachineLacksNothingAfterItHasCopiedHalfOfTheStore() throws Exception {
    String rest = "segment|orders|1|0|2";
    stop(1);
    start(1, options -> options.logBytes = 1 << 30);
    store(1, "one");
    for (Machine machine : machines) {
      awaitEvents(machine, "one");
    }
    lead(0);
    stop(2);
    Path damaged = log(0);
    fill(rest, 1, 400, 0);
    try (FileChannel file = FileChannel.open(damaged, StandardOpenOption.WRITE)) {
      file.write(ByteBuffer.allocate(10), file.size() - 10);
    }

    start(2);
    Await.until(
        "the rest is there",
        LIMIT,
        () -> machines[2].store().highestSequenceNrs().getOrDefault(rest, 0L),
        highest -> highest == 400);
    awaitAllOrNothing(machines[2], "one");
    Await.until(
        "its files say that the catch-up is complete",
        () -> {
          machines[2].replicas().makeDurable();
          return !isCatchingUp(2);
        });

    awaitAllOrNothing(machines[0], "one");
    stop(0);
    assertAlone(0, "one"); // although the start of the Raft log has been purged
  }

  @Test
  void onlyTheLeaderStoresChanges() {
    long epoch = 0;
    for (int leader : new int[] {0, 1, 0}) {
      LeaderEpoch leaderEpoch =
          Await.until(
                  "it is elected",
                  () -> {
                    lead(leader);
                    return machines[leader].leaderEpoch(ID);
                  },
                  Optional::isPresent)
              .orElseThrow();
      assertThat(leaderEpoch.epoch()).isGreaterThan(epoch);
      epoch = leaderEpoch.epoch();
      long next = machines[leader].read(ID).size() + 1L;
      assertThat(machines[1 - leader].write(ID, next, "late"))
          .failsWithin(LIMIT)
          .withThrowableThat()
          .withMessageContaining("this node is not the leader");
      store(next, "event " + next);
      assertThat(leaderEpoch.awaitWrites()).succeedsWithin(LIMIT);
    }
    for (Machine machine : machines) {
      awaitEvents(machine, "event 1", "event 2", "event 3");
    }
  }

  @Test
  void aReplicaIsNotConsideredCompleteWithoutALeader() throws Exception {
    store(1, "one");
    Await.until("all is there", () -> isInSync(2));
    stop(0);
    stop(1);
    Await.until("the others may have more", () -> !isInSync(2));
    Await.until(
        "it names the missing nodes",
        () -> machines[2].replicas().unavailableReason().orElse(""),
        reason -> reason.endsWith("No response from " + members.get(0) + " and " + members.get(1)));
    assertThat(machines[2].leaderEpoch(ID)).isEmpty();
    assertThat(machines[2].announcedLeader(ID)).isEmpty();
  }

  @Test
  void aReplicaThatMakesNoProgressIsReportedUntilItHasCaughtUp() {
    store(1, "one");
    int leader = home(ID);
    int follower = (leader + 1) % machines.length;
    ReplicationService replicas = machines[follower].replicas();
    Await.until("it is in sync", () -> isInSync(follower) && replicas.lagReason().isEmpty());

    awaitEvents(
        machines[follower], "one"); // otherwise the next write would be queued instead of blocking
    machines[follower].disk().stall();
    store(2, "two");
    Await.until("it lags", LIMIT, replicas::lagReason, Optional::isPresent);
    ReplicaSummary stalled =
        Await.until(
            "it is stalled",
            LIMIT,
            () -> replicas.replicaStatuses().get(machines[follower].shardOf(ID)),
            status -> status.stalledSeconds() > 0);
    assertThat(stalled.inSync()).isFalse();
    assertThat(stalled.lag()).isPositive();
    assertThat(stalled.term()).isPositive();
    assertThat(stalled.elections()).isPositive();

    machines[follower].disk().resume();
    Await.until("it is in sync", () -> isInSync(follower) && replicas.lagReason().isEmpty());
  }

  private boolean isInSync(int machine) {
    List<ReplicaSummary> replicas = machines[machine].replicas().replicaStatuses();
    return !replicas.isEmpty() && replicas.stream().allMatch(ReplicaSummary::inSync);
  }

  /** That thread needs the log's lock, so it must not be joined while holding the lock. */
  @Test
  void evictionStopsBeforeTheRaftLogIsLockedForClosing() throws Exception {
    stopAll();
    start(0); // alone, so nothing else wants the lock
    RaftServer.Division group = RatisDivisions.any(machines[0].raft());
    Thread eviction =
        Thread.getAllStackTraces().keySet().stream()
            .filter(thread -> thread.getName().startsWith(group.getMemberId() + "-cacheEviction"))
            .findFirst()
            .orElseThrow();
    var closing =
        new FutureTask<>(
            () -> {
              stop(0);
              return Done.getInstance();
            });
    var lock = ((RaftLogBase) group.getRaftLog()).readLock();
    try (lock) {
      new Thread(closing).start();
      Await.until("the eviction has ended", () -> !eviction.isAlive());
    }
    assertThat(closing).succeedsWithin(LIMIT);
  }

  /** Ratis would fail to read them and truncate the log. */
  @Test
  void largeEventsSurviveARestartWithALowerLimit() throws Exception {
    for (int limit : new int[] {12 << 20, 1 << 20}) {
      stopAll();
      for (int i = 0; i < machines.length; i++) {
        start(i, options -> options.changeBytesMax = limit);
      }
      awaitAll();
      if (limit > 1 << 20) {
        store(1, noise(11 << 20));
      }
    }
    store(2, "two");
    for (Machine machine : machines) {
      Await.until("both events are there", () -> machine.read(ID).size() == 2);
    }
  }

  /**
   * The follower still responds to heartbeats, so the leader stays in place and Raft would wait
   * forever.
   */
  @Test
  void changesFailIfTheOnlyFollowerAcceptsNoEntries() throws Exception {
    store(1, "a");
    awaitEvents(machines[2], "a");
    stop(1);
    lead(0);
    var turns =
        (Map<?, ?>) field(field(field(machines[2].raft(), "transport"), "incoming"), "turns");
    List<Semaphore> locks = Stream.of(turns.values().toArray()).map(Semaphore.class::cast).toList();
    locks.forEach(Semaphore::acquireUninterruptibly); // like a stalled disk
    CompletableFuture<?> sameNumber;
    try {
      var sent = machines[0].write(ID, 2, "b");
      assertThat(sent).failsWithin(LIMIT).withThrowableThat().withMessageContaining("a majority");
      assertThat(machines[0].leaderEpoch(ID).orElseThrow().awaitWrites()).isNotDone();
      sameNumber = machines[0].write(ID, 2, "other");
    } finally {
      locks.forEach(Semaphore::release);
    }
    awaitEvents(machines[2], "a", "b"); // the outcome was unknown
    assertThat(sameNumber).failsWithin(LIMIT).withThrowableOfType(ExecutionException.class);
    store(3, "c");
    awaitEvents(machines[2], "a", "b", "c");
  }

  private static Object field(Object of, String name) throws ReflectiveOperationException {
    var field = of.getClass().getDeclaredField(name);
    field.setAccessible(true);
    return field.get(of);
  }
}
