package io.herald.persistence.replicated;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.InstanceOfAssertFactories.STRING;

import io.herald.cluster.membership.ReplicaSummary;
import io.herald.persistence.replicated.disk.ReplicaRestarter;
import io.herald.persistence.replicated.membership.KeySpace;
import io.herald.persistence.replicated.membership.NodeHealth.Condition;
import io.herald.persistence.replicated.ratis.RatisDivisions;
import io.herald.testkit.Await;
import io.herald.testkit.CapturedLog;
import io.herald.testkit.LiveFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import org.apache.ratis.util.CodeInjectionForTesting;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** One machine's disk corrupts data, fails or stalls, and no operator helps. */
@Tag("long")
class SickDiskTest extends ThreeMachines {
  private static final int GROUP = new KeySpace(4, 4).groupOf(ID);

  /** The disk IDs of the machines that reject a leadership transfer. */
  private static final Set<String> UNWILLING = ConcurrentHashMap.newKeySet();

  /** By disk ID, the remaining starts of a replica that fail for a reason other than the disk. */
  private static final Map<String, Semaphore> FAILING_STARTS = new ConcurrentHashMap<>();

  static {
    CodeInjectionForTesting.put(
        "RaftServerImpl.startComplete",
        (starting, sender, arguments) -> {
          if (FAILING_STARTS.getOrDefault(starting.toString(), new Semaphore(0)).tryAcquire()) {
            throw new IllegalStateException("a bug on " + starting);
          }
          return true;
        });
    CodeInjectionForTesting.put(
        "RaftServerImpl.startLeaderElection",
        (receiver, leader, arguments) -> {
          if (UNWILLING.contains(receiver.toString())) {
            throw new IllegalStateException("rejected by the test");
          }
          return true;
        });
  }

  private Path files(int machine) throws IOException {
    return groups(machine).get(GROUP);
  }

  /** Returns the damaged file. */
  private Path flipBitIn(int machine, String event) throws IOException {
    for (Path file : LiveFiles.below(files(machine).resolve("current")).toList()) {
      byte[] bytes = Files.readAllBytes(file);
      int position = new String(bytes, ISO_8859_1).indexOf(event);
      if (position > 0) {
        bytes[position] ^= 1;
        Files.write(file, bytes);
        return file;
      }
    }
    throw new AssertionError("the Raft log does not contain " + event);
  }

  private void awaitEverywhere(String... events) {
    for (Machine machine : machines) {
      awaitEvents(machine, events);
    }
  }

  private void awaitCondition(int machine, Condition wanted) {
    var unused =
        Await.until(
            "it is " + wanted,
            UNTIL_FIT,
            () -> machines[machine].replicas().health().condition(),
            wanted::equals);
  }

  /** Only machines 0 and 1 store the second event, and then stop. Copies 1 as it was before. */
  private void storeWithoutTheThirdMachine() throws Exception {
    storeOn(0, ID, 1, "first");
    awaitEverywhere("first");
    stop(1);
    copy("node1", "before");
    start(1);
    stop(2);
    storeOn(0, ID, 2, "second");
    awaitEvents(machines[1], "first", "second");
    stopAll();
  }

  @ParameterizedTest(name = "after a power cut: {0}")
  @ValueSource(booleans = {false, true})
  void aReplicaWithACorruptLastEntryWaitsForTheIntactCopy(boolean isPowerCut) throws Exception {
    storeWithoutTheThirdMachine();
    Path before = directory.resolve("before/raft").resolve(files(1).getFileName());
    for (String stale : isPowerCut ? List.of("sm/applied", "sm/progress") : List.of("sm/applied")) {
      Files.write(files(1).resolve(stale), Files.readAllBytes(before.resolve(stale)));
    }
    var unused = flipBitIn(1, "second");
    start(1);
    stop(1); // the unreadable entry is gone now, but the replica must not forget it
    start(1);
    start(2);

    Optional<String> problem =
        Await.until(
            "the group has no quorum",
            LIMIT,
            () -> machines[2].leadership().unavailableReason(GROUP),
            Optional::isPresent);
    assertThat(problem.orElseThrow()).contains("Restart or reconnect " + members.get(0));
    assertThat(
            Await.isMetWithin(
                LIMIT.dividedBy(15), () -> machines[2].announcedLeader(ID).isPresent()))
        .isFalse();

    start(0);
    store(3, "third");
    awaitEverywhere("first", "second", "third");
    awaitAll();
    stop(0);
    storeOn(2, ID, 4, "fourth"); // needs the vote of machine 1
  }

  @Test
  void aClusterStartsAfterAPowerCutHasReorderedTheLastWriteOnAllMachines() throws Exception {
    store(1, "first");
    awaitEverywhere("first");
    stopAll();
    for (Path log :
        LiveFiles.below(directory)
            .filter(file -> file.toString().contains("inprogress"))
            .toList()) {
      Files.write(log, new byte[] {0, 0, 0, 0, 1, 2, 3, 4}, StandardOpenOption.APPEND);
    }
    for (int i = 0; i < machines.length; i++) {
      start(i);
    }
    store(2, "second");
    awaitEverywhere("first", "second");
  }

  /** Nothing shows that machine 1 has lost data, because its whole disk is rolled back. */
  @ParameterizedTest(name = "the leader has purged its log: {0}")
  @ValueSource(booleans = {false, true})
  void aReplicaStopsInsteadOfFollowingALeaderThatLacksWhatItHasApplied(boolean isPurged)
      throws Exception {
    storeWithoutTheThirdMachine();
    delete("node1");
    copy("before", "node1");
    start(1);
    start(2);
    store(2, "other");
    if (isPurged) {
      purgeRaftLogs();
    }

    start(0);
    awaitCondition(0, Condition.STOPPED);
    assertThat(machines[0].replicas().unavailableReason())
        .get()
        .asString()
        .contains("which this node has already applied");
    stop(0);
    assertAlone(0, "first", "second");
  }

  /** Also changes the leader, because the former one keeps resending its first request. */
  private void purgeRaftLogs() {
    for (int i = 3; i < 12; i++) {
      store(i, noise(Machine.LOG_BYTES));
      machines[1].replicas().makeDurable();
      machines[2].replicas().makeDurable();
    }
    lead(3 - home(ID));
  }

  @Test
  void aFollowerCatchesUpAlthoughTheLeaderCannotReadItsOldEntries() throws Exception {
    storeOn(0, ID, 1, "first");
    stop(2);
    String[] all = {"first", "second", "third", "fourth", "fifth"};
    for (int i = 1; i < all.length; i++) {
      storeOn(i % 2, ID, i + 1, all[i]); // each term has its own segment
    }
    stop(0);
    start(0); // with only the last segments in memory
    assertThat(machines[0].replicas().whenComplete()).succeedsWithin(LIMIT);
    lead(0);
    Path damaged = flipBitIn(0, "second");
    start(2);
    awaitEvents(machines[2], all);
    Await.until(
        "it is purged, unless an election came first",
        () -> Files.notExists(damaged) || home(ID) != 0);
  }

  /** A directory in place of a temporary file makes each write of that file fail. */
  @ParameterizedTest
  @ValueSource(strings = {"vote.tmp", "raft-meta.tmp"})
  void aReplicaRestartsFromItsFilesOnceItsDiskWorksAgain(String temporary) throws Exception {
    storeOn(0, ID, 1, "first");
    Path obstacle = files(1).resolve("current").resolve(temporary);
    Files.createDirectories(obstacle.resolve("not-empty"));
    Await.until(
        () -> "its election has failed",
        UNTIL_FIT,
        () -> {
          for (Machine machine : machines) {
            var unused = machine.leadership().transfer(GROUP, members.get(1));
          }
          return machines[1].replicas().health().condition() == Condition.DISK_FAILING;
        });
    assertThat(machines[1].replicas().health().detail()).startsWith("its disk is failing (");
    store(2, "second");

    delete(obstacle.toString());
    awaitEvents(machines[1], "first", "second");
    storeOn(1, ID, 3, "third");
  }

  @Test
  void aReplicaThatFailsWithoutAnIoErrorRestartsAndDoesNotBlameTheDisk() throws Exception {
    storeOn(0, ID, 1, "first");
    var failures = new Semaphore(2);
    FAILING_STARTS.put(disk(1), failures);
    try (var log = CapturedLog.of(ReplicaRestarter.class)) {
      RatisDivisions.any(machines[1].raft()).close();
      Await.until(
          "it has failed twice",
          () -> {
            assertThat(machines[1].replicas().health().condition())
                .isNotEqualTo(Condition.DISK_FAILING);
            return failures.availablePermits() == 0;
          });
      String bug = "a bug on " + disk(1);
      assertThat(log.lines())
          .filteredOn(line -> line.contains(bug))
          .singleElement(STRING)
          .contains("restarting it from its files")
          .doesNotContain("disk");
    }
    Await.until(
        "all of its replicas run",
        () -> machines[1].replicas().replicaStatuses().stream().allMatch(ReplicaSummary::inSync));
    storeOn(1, ID, 2, "second");
  }

  @Test
  void replicasReplayAFailedWriteIfNoOtherNodeCanSupplyIt() throws Exception {
    storeOn(0, ID, 1, "first");
    awaitEverywhere("first");
    stop(2);
    List<Machine> both = List.of(machines[0], machines[1]);
    both.forEach(machine -> machine.disk().fullAfter(0));

    var unusedWrite = machines[home(ID)].write(ID, 2, "second");
    Await.until(
        "both have failed",
        () -> both.stream().allMatch(machine -> machine.store().damaged().containsKey(ID)));
    both.forEach(machine -> machine.disk().fullAfter(Long.MAX_VALUE));

    Await.until(
        () -> "both are repaired",
        UNTIL_FIT,
        () -> both.stream().allMatch(machine -> machine.store().damaged().isEmpty()));
    both.forEach(machine -> awaitEvents(machine, "first", "second"));
    store(3, "third");
  }

  @Test
  void aLeaderWhoseStoreStallsStepsDownIfItCannotTransfer() throws Exception {
    storeOn(0, ID, 1, "first");
    UNWILLING.addAll(List.of(disk(1), disk(2)));
    machines[0].disk().stall();
    var unusedWrite = machines[0].write(ID, 2, "second");

    Await.until(
        () -> "another machine leads",
        UNTIL_FIT,
        () -> machines[1].leaderEpoch(ID).or(() -> machines[2].leaderEpoch(ID)).isPresent());
    Await.until(
        "it names its disk",
        () -> machines[0].replicas().healthProblem().orElse("").contains("its disk is"));
    Await.until(
        "the others name it",
        () ->
            machines[1]
                .replicas()
                .layout()
                .warnings()
                .toString()
                .contains(members.get(0) + " cannot lead"));
    assertThat(machines[0].replicas().isDiskSlow()).isTrue();

    machines[0].disk().resume();
    awaitCondition(0, Condition.HEALTHY);
    assertThat(differences()).isEmpty();
  }

  @Test
  void aRestartedMachineLeadsOnlyIfNoOtherCan() throws Exception {
    storeOn(0, ID, 1, "first");
    stop(1);
    start(1, options -> options.cooldown = Duration.ofDays(1));
    awaitCondition(1, Condition.COOLING_DOWN);
    lead(0);
    assertThat(machines[0].leadership().transfer(GROUP, members.get(1))).failsWithin(LIMIT);

    assertThat(machines[2].leadership().leave()).succeedsWithin(LIMIT);
    assertThat(machines[0].leadership().leave()).succeedsWithin(LIMIT);
    Await.until(() -> "it leads", UNTIL_FIT, () -> home(ID) == 1);
  }
}
