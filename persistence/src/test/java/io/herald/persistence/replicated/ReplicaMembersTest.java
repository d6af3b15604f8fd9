package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.herald.config.Endpoint;
import io.herald.persistence.journal.PrivateDirectory;
import io.herald.persistence.journal.RestoreMark;
import io.herald.persistence.replicated.membership.DiskIdentity;
import io.herald.persistence.replicated.replica.AppliedState;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Adding and removing machines and disks. */
@Tag("long")
class ReplicaMembersTest extends ThreeMachines {
  private static final int POINT_LOGS = 20;

  /** The leader no longer knows the term of that snapshot, so Ratis sends no entries after it. */
  @Test
  void aFollowerCatchesUpFromTheSnapshotAfterWhichTheLeadersLogStarts() throws Exception {
    lead(0);
    stop(1);
    List<String> expected = new ArrayList<>();
    while (expected.size() < 10) {
      expected.add(expected.size() + noise(500_000));
      store(expected.size(), expected.get(expected.size() - 1));
      machines[0].replicas().makeDurable(); // also purges the Raft log
    }
    awaitEvents(machines[2], expected.toArray(String[]::new));
    machines[2].replicas().makeDurable();
    stop(2);

    start(1);
    expected.add("last");
    storeOn(1, ID, expected.size(), "last");
    machines[1].replicas().makeDurable();
    start(2);
    awaitEvents(machines[2], expected.toArray(String[]::new));
  }

  @Test
  void aRestoredStoreLosesOnlyItsCorruptRecord() throws Exception {
    storeOn(0, ID, 1, "one");
    store(2, "corrupt");
    store(3, "three");
    awaitEvents(machines[0], "one", "corrupt", "three");
    stopAll();
    for (String path : List.of("node1", "node2", "node0/raft", "node0/clean")) {
      delete(path);
    }
    byte[] bytes = Files.readAllBytes(log(0));
    bytes[new String(bytes, StandardCharsets.ISO_8859_1).indexOf("corrupt")] ^= 1;
    Files.write(log(0), bytes);
    RestoreMark.write(directory.resolve("node0"));

    start(1);
    start(2);
    start(0);
    awaitAll();
    store(4, "four");
    for (Machine machine : machines) {
      awaitEvents(machine, "one", "three", "four");
    }
  }

  @Test
  void fiveDisksWithTheSamePointBootstrapTogether() throws Exception {
    Optional<String> original = machines[0].replicas().clusterId();
    createPoint();
    while (members.size() < 5) {
      members.add(new Endpoint("127.0.0.1", FreePort.pairOnLoopback().getPort()));
    }
    machines = new Machine[5];
    restoreAndWait(0);
    assertAlone(0, "one"); // a node that has not joined can still become standalone
    assertThat(directory.resolve("node0").resolve(RestoreMark.FILE)).isEmptyFile();
    restoreAndWait(0);
    for (int i = 1; i < 5; i++) {
      restore(i, "p");
    }

    for (int i = 4; i >= 0; i--) {
      start(i);
    }
    awaitAll();
    assertThat(machines[0].replicas().clusterId()).isPresent().isNotEqualTo(original);
    Await.until(
        "three machines keep each log",
        LIMIT,
        () -> IntStream.range(0, 5).map(this::logCount).sum(),
        count -> count == 3 * POINT_LOGS);
    for (int i = 0; i < 5; i++) {
      assertThat(directory.resolve("node" + i).resolve(RestoreMark.FILE)).doesNotExist();
      for (Path group : groups(i)) {
        assertThat(AppliedState.read(group).catchUpIndex()).as("nothing is copied").isNegative();
      }
    }
    store(2, "two");
    replaceWithRestoredDisks((home(ID) + 1) % 5, home(ID));
  }

  /** A disk with the cluster's point may come later, but not one with another point. */
  private void replaceWithRestoredDisks(int other, int replica) throws Exception {
    long restoredMillis = machines[other].replicas().restoredMillis();
    stop(replica);
    restore(replica, "q");
    start(replica);
    assertThatThrownBy(this::awaitAll).hasMessageContainingAll("point q", "started from p");
    assertThat(logCount(replica)).isEqualTo(POINT_LOGS);

    stop(replica);
    restore(replica, "p");
    start(replica);
    awaitAll();
    storeOn(replica, ID, 3, "three");
    awaitEvents(machines[replica], "one", "two", "three");
    assertThat(machines).allMatch(each -> each.replicas().restoredMillis() == restoredMillis);
  }

  private void restore(int machine, String point) throws IOException {
    PrivateDirectory.delete(directory.resolve("node" + machine));
    copy("point", "node" + machine);
    RestoreMark.write(directory.resolve("node" + machine), point);
  }

  private void restoreAndWait(int machine) throws Exception {
    restore(machine, "p");
    start(machine);
    stop(machine);
  }

  private void createPoint() throws Exception {
    for (int i = 0; i < POINT_LOGS; i++) {
      store("segment|orders|1|%d|1".formatted(i), 1, "one");
    }
    Await.until(() -> "it has all logs", LIMIT, () -> logCount(0) == POINT_LOGS);
    stopAll();
    assertAlone(0, "one");
    Files.move(directory.resolve("node0"), directory.resolve("point"));
  }

  private int logCount(int machine) {
    return directory.resolve("node" + machine).resolve("journal").toFile().list().length;
  }

  @Test
  void aMachineWithAnotherAddressTakesTheLastPlace() throws Exception {
    store(1, "one");
    stop(2);
    Endpoint gone = members.get(2);
    removeUntil(1, gone, ".*only 2 would be running.*");
    List<Endpoint> before = List.copyOf(members);
    Path old = Files.move(directory.resolve("node2"), directory.resolve("old"));
    members.set(2, new Endpoint("127.0.0.1", FreePort.pairOnLoopback().getPort()));
    start(2);
    awaitAll();
    remove(1, gone);
    awaitEvents(machines[2], "one");
    Await.until(
        "it has left", LIMIT, machines[0].replicas()::layout, all -> all.nodes().size() == 3);

    assertThatThrownBy(() -> Machine.start(old, gone, before, options -> {}).close())
        .hasMessageContaining("(" + gone + ") has been removed");

    stop(0); // the new machine counts now, although the others do not have its address
    store(2, "two");
    start(0);
    awaitAll();
    awaitEvents(machines[0], "one", "two");

    Await.Probe<Optional<Machine>, IOException> rejoin =
        () -> {
          try {
            return Optional.of(Machine.start(old, gone, before, options -> options.rejoins = true));
          } catch (IllegalStateException tooFewResponses) {
            return Optional.empty();
          }
        };
    try (Machine returned =
        Await.until("it starts", LIMIT, rejoin, Optional::isPresent).orElseThrow()) {
      assertThat(returned.replicas().restartReason()).isEmpty();
      assertThat(returned.replicas().whenComplete()).succeedsWithin(Await.scaled(LIMIT));
      remove(1, members.get(2));
      awaitEvents(returned, "one", "two");
    }
  }

  @Test
  void aLeaderHandsOverForItsArchiveAndWhileItsGroupCopiesAReplica() throws Exception {
    storeOn(2, ID, 1, "one");
    for (int i = 0; i < 2; i++) {
      var unused = machines[i].replicas().peerArchives().exchange("proof", 7);
    }
    Await.until(() -> "a machine that can read the archive leads", LIMIT, () -> home(ID) != 2);

    stop(2);
    delete("node2");
    startAndStall(2);
    Await.until(
        "the group is adding the new disk",
        LIMIT,
        () -> machines[home(ID)].replicas().layout().groups().get(machines[0].shardOf(ID)),
        group -> group.replicas().stream().anyMatch(each -> each.copiedPercent() < 100));
    int leader = home(ID);
    assertThat(machines[leader].leadership().leave()).succeedsWithin(LIMIT);
    Await.until(() -> "the other member leads", LIMIT, () -> home(ID) == 1 - leader);
    store(2, "two");
    machines[2].disk().resume();
    awaitEvents(machines[2], "one", "two");
  }

  @Test
  void allNodesAndNewDisksLearnThatOneWasCopied() throws Exception {
    machines[0].replicas().markCopied();
    long copied = machines[0].replicas().copiedMillis();
    assertThat(copied).isPositive();
    Path raft = directory.resolve("node1/raft");
    Await.until(
        () -> "it is stored", LIMIT, () -> DiskIdentity.read(raft).copiedMillis() == copied);

    addMachine();
    awaitAll();
    assertThat(machines).allMatch(machine -> machine.replicas().copiedMillis() == copied);
  }

  @Test
  void seedsWithEmptyDisksJoinTheClusterThatContactsThem() throws Exception {
    addMachine();
    awaitAll();
    Optional<String> cluster = machines[3].replicas().clusterId();
    for (int i = 0; i < 3; i++) {
      stop(i);
      delete("node" + i);
    }
    for (int i = 0; i < 3; i++) {
      Path disk = directory.resolve("node" + i);
      machines[i] = Machine.start(disk, members.get(i), members.subList(0, 3), options -> {});
    }
    Await.until(
        "a recovery through a seed finds the cluster",
        LIMIT,
        () ->
            machines[0]
                .replicas()
                .recover(Set.of(), false)
                .toCompletableFuture()
                .handle((report, failure) -> failure)
                .join(),
        Objects::isNull);
    awaitAll();
    assertThat(machines).allMatch(machine -> machine.replicas().clusterId().equals(cluster));
  }

  @Test
  @Tag("campaign")
  void fiveMachinesRestartInAnyOrderAfterAllHaveStopped() throws Exception {
    for (int i = 0; i < machines.length; i++) {
      stop(i);
      delete("node" + i);
    }
    machines = new Machine[5];
    startAll();
    List<String> ids =
        IntStream.range(0, 6)
            .mapToObj("segment|orders|1|%d|1"::formatted)
            .toList(); // in all groups
    for (String id : ids) {
      store(id, 1, "one");
    }
    stopAll();

    for (int i : new int[] {3, 1, 4}) {
      start(i);
    }
    for (int i :
        new int[] {3, 1, 4}) { // although two of the three replicas of some data are offline
      machines[i].replicas().whenComplete().toCompletableFuture().get(90, TimeUnit.SECONDS);
    }
    start(0);
    start(2);
    awaitAll();
    for (String id : ids) {
      store(id, 2, "two");
      assertThat(machines[home(id)].read(id)).containsExactly("one", "two");
    }
    assertThat(differences()).isEmpty();
  }

  /** The first one has everything, the second one lags, and the third one has copied half. */
  @Test
  void aDiskWithAnIncompleteCopyDoesNotVote() throws Exception {
    store(1, "one");
    awaitEvents(machines[1], "one");
    stop(1);
    store(2, "two");
    awaitEvents(machines[2], "one", "two");
    stop(2);
    copy("node2", "half");
    start(2);
    store(3, "three");
    stop(2);
    stop(0);

    delete("node2");
    copy("half", "node2");
    Path identity = directory.resolve("node2/raft/membership.json"); // it is a different disk
    Files.writeString(identity, Files.readString(identity).replaceFirst("\"self\":\"\\w+", "$0a"));
    start(1);
    start(2);
    assertThat(
            Await.isMetWithin(
                Duration.ofSeconds(6),
                () ->
                    machines[1].leaderEpoch(ID).isPresent()
                        || machines[2].leaderEpoch(ID).isPresent()))
        .as("a leader is elected")
        .isFalse();
    start(0);
    awaitAll();
    for (Machine machine : machines) {
      awaitEvents(machine, "one", "two", "three");
    }
  }

  @Test
  void twoEmptyDisksDoNotBootstrapAClusterWithoutTheThird() throws Exception {
    store(1, "one");
    awaitEvents(machines[2], "one");
    stopAll();
    delete("node0");
    delete("node1");

    start(0);
    start(1);
    CompletableFuture<?> begun = machines[0].replicas().whenComplete().toCompletableFuture();
    start(2);
    Await.until(
        "the third one's cluster is found",
        () -> machines[0].replicas().obstacle(),
        obstacle -> obstacle.contains("the cluster that " + members.get(2) + " belongs to"));
    assertThat(begun).isNotDone();
    stop(2);
    assertAlone(2, "one");
  }

  /** Two of three nodes are up, so an operator might delete the third node's directory. */
  @Test
  void aNewDiskAndAnOldOneReportThatTheyNeedTheThird() throws Exception {
    store(1, "one");
    stopAll();
    delete("node0");
    start(0);
    start(1);
    String awaited = "Waiting for " + members.get(2) + ", which may have data";
    for (Machine machine : List.of(machines[0], machines[1])) {
      Await.until(
          "it names the third one", machine.replicas()::obstacle, said -> said.contains(awaited));
    }
  }

  private String identity(int machine) throws IOException {
    return Files.readString(directory.resolve("node" + machine + "/raft/membership.json"));
  }

  /** Ratis would keep the partial files left by a full disk and fail repeatedly. */
  @Test
  void aGroupThatCouldNotStartIsRetried() throws Exception {
    store(1, "one");
    stopAll();
    delete("node1");
    start(1);
    try (Stream<Path> groups = Files.list(directory.resolve("node0/raft"))) {
      for (Path group : groups.filter(Files::isDirectory).toList()) {
        Path left = directory.resolve("node1/raft").resolve(group.getFileName());
        Files.createFile(Files.createDirectories(left.resolve("current")).resolve("raft-meta"));
      }
    }

    start(0);
    start(2);
    awaitAll();
    awaitEvents(machines[1], "one");
  }

  /** Otherwise it would have to copy the store again, endlessly under heavy publishing. */
  @Test
  void aMachineThatCopiesSlowlyFindsTheRestInTheRaftLog() throws Exception {
    stop(1);
    lead(0);
    fill(ID, 1, 400, 0);
    startAndStall(1);
    Path log = groups(0).get(machines[0].shardOf(ID)).resolve("current");
    List<Path> before = segments(log);
    lead(0);
    fill(ID, 401, 600, 0);
    List<Path> after = segments(log);
    machines[1].disk().resume();
    assertThat(after).startsWith(before.get(0));
    Await.until("all is there", LIMIT, () -> machines[1].read(ID).size(), all -> all == 600);
  }

  /** Ratis would reject everything that the next leader sends. */
  @Test
  void aMachineFollowsTheCurrentLeaderAfterACatchUp() throws Exception {
    stop(1);
    stop(2); // its log is longer, so it never requests a snapshot
    start(2, options -> options.logBytes = 1 << 30);
    lead(0);
    fill(ID, 1, 400, 0);
    startAndStall(1);
    lead(2);
    machines[1].disk().resume();
    Await.until("all is there", LIMIT, () -> machines[1].read(ID).size(), all -> all == 400);
    stop(0);
    store(401, "last");
  }

  /** An operator added the data while the node was waiting for the others. */
  @Test
  void dataThatANodeBringsIntoItsFirstClusterIsRetained() throws Exception {
    storeOn(0, ID, 1, "one");
    stopAll();
    Files.move(directory.resolve("node0/journal"), directory.resolve("journal"));
    for (int i = 0; i < machines.length; i++) {
      delete("node" + i);
    }
    start(0);
    stop(0);
    delete("node0/journal");
    Files.move(directory.resolve("journal"), directory.resolve("node0/journal"));
    startAll();
    for (Machine machine : machines) {
      awaitEvents(machine, "one");
    }
  }

  private static List<Path> segments(Path log) throws IOException {
    try (Stream<Path> files = Files.list(log)) {
      return files
          .filter(file -> file.getFileName().toString().startsWith("log_"))
          .sorted(
              Comparator.comparing(
                  file ->
                      Long.parseLong(
                          file.toString().replaceAll(".*log_(inprogress_)?(\\d+).*", "$2"))))
          .toList();
    }
  }

  /** Until then, it is unknown which node may have a better replica. */
  @Test
  void aDamagedReplicaIsNotAcceptedBeforeTheOthersAreKnown() throws Exception {
    store(1, "one");
    awaitEvents(machines[1], "one");
    stopAll();
    Path identity = directory.resolve("node1/raft/membership.json"); // it is no longer a member
    Files.writeString(identity, identity(1).replaceFirst("\"self\":\"\\w+", "$0a"));
    start(1);
    machines[1].store().markIncomplete(ID, 2);
    machines[1].replicas().checkDisks();

    assertThat(machines[1].replicas().remove(members.get(0)))
        .failsWithin(LIMIT)
        .withThrowableThat()
        .withMessageContaining("this node is starting");
    assertThatThrownBy(() -> machines[1].replicas().allIds(() -> List.of(ID)))
        .hasMessageContaining("no replica of one of the Raft groups is responding");
    assertThat(machines[1].store().damaged()).containsKey(ID);
  }
}
