package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.persistence.journal.PrivateDirectory;
import io.herald.persistence.journal.StoreCopy;
import io.herald.persistence.journal.StoreCopy.Position;
import io.herald.persistence.replicated.disk.Detachment;
import io.herald.persistence.replicated.disk.DiskMonitor;
import io.herald.persistence.replicated.membership.KeySpace;
import io.herald.persistence.replicated.ratis.RatisLogFiles;
import io.herald.persistence.replicated.replica.AppliedState;
import io.herald.persistence.replicated.replica.RemoteReplica.BehindException;
import io.herald.persistence.replicated.replica.ReplicaQueries;
import io.herald.testkit.Await;
import io.herald.testkit.LiveFiles;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A group recovers as long as a majority of its members have intact data. */
@Tag("long")
class ReplicaRecoveryTest extends ThreeMachines {
  private static final String MISSED = "segment|orders|1|0|2";
  private static final int MISSED_EVENTS = 400;

  private void awaitCount(int machine, String id, long count) {
    Await.until(
        "machine " + machine + " has all of " + id,
        LIMIT,
        () -> machines[machine].store().highestSequenceNrs().getOrDefault(id, 0L),
        highest -> highest == count);
  }

  /**
   * Stops a machine whose disk has stalled, and restores its files to their state before the stall.
   */
  private void crash(int machine) throws Exception {
    Path live = directory.resolve("node" + machine);
    Await.until(
        "no file has changed during the copy", // the other groups still run
        () -> {
          Map<Path, Long> before = versions(live);
          PrivateDirectory.delete(directory.resolve("crashed"));
          copy("node" + machine, "crashed");
          return versions(live).equals(before);
        });
    stop(machine);
    delete("node" + machine);
    Files.move(directory.resolve("crashed"), directory.resolve("node" + machine));
  }

  private static Map<Path, Long> versions(Path directory) {
    return LiveFiles.below(directory)
        .collect(
            Collectors.toMap(
                file -> file, file -> file.toFile().lastModified() + file.toFile().length()));
  }

  @Test
  void aCatchUpKeepsExistingDataAndSurvivesARestartAndTheLossOfTheLeader() throws Exception {
    store(1, "one");
    awaitEvents(machines[2], "one");
    stop(2);
    Path kept = log(2);
    // An earlier catch-up may have left the snapshots of a log that has since been deleted.
    Path orphan = Files.createDirectory(directory.resolve("node2/snapshots/cursor|orders|1|0|old"));
    lead(0);
    fill(MISSED, 1, MISSED_EVENTS, 0, 1);
    awaitCount(1, MISSED, MISSED_EVENTS);

    startAndStall(2);
    stop(0);
    crash(2);
    Path original = Files.createLink(directory.resolve("original"), kept);
    stop(1);
    start(1);
    start(2);

    storeOn(2, MISSED, MISSED_EVENTS + 1, "last");
    assertThat(machines[2].read(MISSED)).hasSize(MISSED_EVENTS + 1);
    assertThat(machines[2].read(ID)).containsExactly("one");
    assertThat(orphan).doesNotExist();
    assertThat(Files.isSameFile(kept, original)).as("the log was not replaced").isTrue();
  }

  @Test
  void aJoiningReplicaThatIsLostDoesNotBlockTheNextOneWhileTheGroupIsBusy() throws Exception {
    store(1, "one");
    stop(2);
    delete("node2");
    startAndStall(2);
    stop(2);
    delete("node2");

    start(2);
    var written = new AtomicInteger(1);
    Await.until(
        () -> "the next disk is a member",
        LIMIT,
        () -> {
          store(written.incrementAndGet(), "more");
          return machines[2].replicas().whenComplete().toCompletableFuture().isDone();
        });
  }

  /** After a power cut, a replica lacks the ends of its logs until it has applied its Raft log. */
  @Test
  void aReplicaServesNoPageBeforeItHasAppliedWhatItsSnapshotPromised() throws Exception {
    storeOn(0, ID, 1, "one");
    ReplicaQueries source =
        ((DiskMonitor) machines[0].replicas().peerDisks())
            .machines()
            .get(machines[0].shardOf(ID))
            .queries();
    long index = source.snapshot().index();
    List<Position> all = List.of(Position.empty(ID));
    assertThat(source.page(all, index, true, StoreCopy.PAGE_BYTES).changes()).hasSize(1);
    assertThatThrownBy(() -> source.page(all, index + 1000, true, StoreCopy.PAGE_BYTES))
        .isInstanceOf(BehindException.class);
  }

  @Test
  void aQuarantinedReplicaIsDetachedOnlyIfTheOperatorAcceptsDamage() throws Exception {
    storeOn(0, ID, 1, "one");
    stopAll();
    Files.write(groups(0).get(new KeySpace(4, 4).groupOf(ID)).resolve("sm/applied"), new byte[100]);
    start(0);
    stop(0);
    Path data = directory.resolve("node0");
    try (Machine alone = Machine.alone(data)) {
      assertThatThrownBy(
              () -> Detachment.run(alone.store(), new RatisLogFiles(), data.resolve("raft"), false))
          .hasMessageContaining("--accept-damage");
      assertThat(data.resolve("raft")).isDirectory();
      Detachment.run(alone.store(), new RatisLogFiles(), data.resolve("raft"), true);
      Detachment.complete(alone.store(), data.resolve("raft"), true);
      assertThat(data.resolve("raft")).doesNotExist();
      assertThat(alone.read(ID)).containsExactly("one");
    }
  }

  /** The leader cannot apply the deletion again before the other replica has caught up. */
  @Test
  void aLeaderThatCrashedAfterADeletionLetsItsOnlyFollowerCatchUp() throws Exception {
    store(1, "one");
    stop(2);
    lead(0);
    fill(MISSED, 1, MISSED_EVENTS, 0, 1);
    awaitCount(1, MISSED, MISSED_EVENTS);
    Path group = groups(1).get(machines[1].shardOf(ID));
    AppliedState before =
        Await.until(
            "the log is durable",
            () -> AppliedState.read(group),
            applied -> applied.lengths().containsKey(ID));
    purge(ID);
    Await.until("it is deleted", () -> !machines[1].store().ids().contains(ID));
    stop(0);
    stop(1);
    before.write(group);

    start(1);
    start(2);
    storeOn(2, MISSED, MISSED_EVENTS + 1, "last");
    assertThat(machines[2].store().ids()).containsExactly(MISSED);
  }

  @Test
  void damageInDifferentGroupsOfTwoMachinesStopsNoGroup() throws Exception {
    for (int group = 1; group <= 3; group++) {
      store(idIn(group), 1, "one");
      for (int machine = 0; machine < 3; machine++) {
        awaitCount(machine, idIn(group), 1);
      }
    }
    stopAll();
    for (int machine = 0; machine < 2; machine++) {
      Files.write(groups(machine).get(1 + machine).resolve("sm/applied"), new byte[100]);
    }
    startAll();

    stop(2);
    for (int group = 1; group <= 3; group++) {
      storeOn(0, idIn(group), 2, "two");
      assertThat(machines[0].read(idIn(group))).containsExactly("one", "two");
    }
  }

  @Test
  void aFirstLeaderThatNeverSentItsFirstEntryFollowsTheNextOne() throws Exception {
    stopAll();
    for (int i = 0; i < 3; i++) {
      delete("node" + i);
    }
    List<String> disks = new CopyOnWriteArrayList<>();
    var first = new AtomicReference<String>();
    try (var lost =
        new LostEntries(
            disks,
            (receiver, request) -> {
              String leader = request.getServerRequest().getRequestorId().toStringUtf8();
              first.compareAndSet(null, leader);
              return List.of(leader, receiver).contains(first.get());
            })) {
      for (int i = 0; i < 3; i++) {
        start(i);
        disks.add(disk(i));
      }
      Await.until(() -> "a leader has sent an entry", LIMIT, lost::hasLostAny);
      stop(disks.indexOf(first.get()));
    }
    int deposed = disks.indexOf(first.get());
    IntStream.rangeClosed(1, 3).forEach(group -> store(idIn(group), 1, "one"));

    start(deposed);
    IntStream.rangeClosed(1, 3).forEach(group -> awaitCount(deposed, idIn(group), 1));
  }

  @Test
  void aSecondNodeVotesWithoutKnowingThatItIsAMember() throws Exception {
    storeOn(0, ID, 1, "one");
    stopAll();
    delete("node1");
    delete("node2");
    delete("node0/raft");
    start(1);
    start(2); // only so that every seed responds; it receives no entry
    String second = disk(1);
    var isChanged = new AtomicBoolean();
    try (var lost =
        new LostEntries(
            List.of(second, disk(2)),
            (receiver, request) -> {
              if (receiver.equals(second) && !request.getInitializing()) {
                isChanged.set(true);
              }
              return !receiver.equals(second) || !request.getInitializing();
            })) {
      start(0);
      stop(2);
      Await.until(
          () -> "the configuration has changed", LIMIT, () -> isChanged.get() && lost.hasLostAny());
      stopAll();
    }

    start(0);
    start(1);
    IntStream.rangeClosed(1, 3).forEach(group -> store(idIn(group) + "0", 1, "two"));
    awaitEvents(machines[1], "one");
  }
}
