package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.membership.ReplicaReport;
import io.herald.config.Endpoint;
import io.herald.persistence.journal.PrivateDirectory;
import io.herald.persistence.replicated.disk.Detachment;
import io.herald.persistence.replicated.membership.DiskIdentity;
import io.herald.persistence.replicated.membership.KeySpace;
import io.herald.persistence.replicated.ratis.RatisLogFiles;
import io.herald.persistence.replicated.replica.AppliedState;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.LiveFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** The stores of three machines without brokers, re-created for each test. */
@Execution(ExecutionMode.CONCURRENT)
abstract class ThreeMachines {
  static final String ID = "segment|orders|1|0|1";

  static final int LIMIT_SECONDS = 60;
  static final Duration LIMIT = Duration.ofSeconds(LIMIT_SECONDS);

  /** A real disk may pause, and its node cannot lead in the meantime. */
  static final Duration UNTIL_FIT = LIMIT.multipliedBy(3);

  @TempDir Path directory;
  final List<Endpoint> members = new ArrayList<>();
  Machine[] machines = new Machine[3];

  @BeforeEach
  void startAll() throws Exception {
    while (members.size() < machines.length) {
      members.add(new Endpoint("127.0.0.1", FreePort.pairOnLoopback().getPort()));
    }
    for (int i = 0; i < machines.length; i++) {
      start(i);
    }
    awaitAll();
  }

  void awaitAll() throws Exception {
    for (Machine machine : machines) {
      machine.replicas().whenComplete().toCompletableFuture().get(60, TimeUnit.SECONDS);
    }
  }

  void start(int i) throws IOException {
    start(i, options -> {});
  }

  void start(int i, Consumer<Machine.Options> changes) throws IOException {
    machines[i] = Machine.start(directory.resolve("node" + i), members.get(i), members, changes);
  }

  /**
   * Starts a machine whose disk stalls during its catch-up, and returns when that has begun. It
   * must not stall earlier, because the leader first resends the entries of its last failed
   * request.
   */
  void startAndStall(int i) throws IOException {
    // A leader without a snapshot would send its whole log instead.
    Stream.of(machines).filter(Objects::nonNull).forEach(other -> other.replicas().makeDurable());
    start(i, options -> options.stalls = () -> isCatchingUp(i));
    Await.until(() -> "it catches up", LIMIT, () -> isCatchingUp(i));
  }

  void stop(int i) throws Exception {
    machines[i].close();
    machines[i] = null;
  }

  @AfterEach
  void stopAll() throws Exception {
    for (int i = 0; i < machines.length; i++) {
      if (machines[i] != null) {
        stop(i);
      }
    }
  }

  /** Stores events, and keeps the Raft logs of some machines short. */
  void fill(String id, int from, int to, int... purging) {
    for (int n = from; n <= to; n++) {
      store(id, n, noise(1000));
      if (n % 20 == 0) {
        IntStream.of(purging).forEach(machine -> machines[machine].replicas().makeDurable());
      }
    }
  }

  /** Text that keeps its size in a Raft log. It is the same each time. */
  static String noise(int length) {
    var text = new StringBuilder();
    new Random(1).ints(length, '!', '~').forEach(text::appendCodePoint);
    return text.toString();
  }

  static void awaitEvents(Machine machine, String... expected) {
    List<String> all = List.of(expected);
    var unused = Await.until("all events are there", () -> machine.read(ID), all::equals);
  }

  /** The only file with the events. */
  Path log(int machine) {
    return LiveFiles.below(directory.resolve("node" + machine).resolve("journal"))
        .filter(file -> file.toString().endsWith(".log"))
        .findFirst()
        .orElseThrow();
  }

  static void awaitAllOrNothing(Machine machine, String... expected) {
    Await.until(
        "the replica is repaired",
        () -> {
          try {
            assertThat(machine.read(ID)).containsExactly(expected);
            return true;
          } catch (CompletionException damaged) {
            return false;
          }
        });
  }

  void lead(int leader) {
    lead(leader, ID);
  }

  void lead(int leader, String id) {
    Await.until(
        () -> "machine " + leader + " leads",
        UNTIL_FIT,
        () -> {
          int current = currentLeader(id);
          if (current >= 0 && current != leader) {
            Machine from = machines[current];
            var unused =
                succeeds(from.leadership().transfer(from.shardOf(id), members.get(leader)));
          }
          return current == leader;
        });
  }

  private static boolean succeeds(CompletionStage<?> stage) {
    return stage.handle((done, failure) -> failure == null).toCompletableFuture().join();
  }

  /** The running machine that has been elected for a persistence ID; −1 if there is none. */
  private int currentLeader(String id) {
    return IntStream.range(0, machines.length)
        .filter(i -> machines[i] != null && machines[i].leaderEpoch(id).isPresent())
        .findFirst()
        .orElse(-1);
  }

  /** Each machine compares the groups that it leads. */
  List<String> differences() {
    List<String> all = new ArrayList<>();
    for (Machine machine : machines) {
      var unused = machine.replicas().compareReplicas(true);
      ReplicaReport found =
          Await.until(
              "all is compared",
              () -> machine.replicas().compareReplicas(false),
              ReplicaReport::isComplete);
      assertThat(found.unreachable()).isEmpty();
      for (ReplicaReport.Difference each : found.differences()) {
        all.add(
            "%s %s %d to %d: %s"
                .formatted(each.node(), each.log(), each.fromEvent(), each.toEvent(), each.what()));
      }
    }
    return all;
  }

  /** Whether a machine's files show an incomplete catch-up. */
  boolean isCatchingUp(int machine) {
    try {
      for (Path group : groups(machine)) {
        if (AppliedState.read(group).isCatchingUp()) {
          return true;
        }
      }
      return false;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** The directories of all Raft groups on a machine, in group order. */
  List<Path> groups(int machine) throws IOException {
    Path raft = directory.resolve("node" + machine).resolve("raft");
    return DiskIdentity.read(raft).directories(raft);
  }

  /** A machine's Raft member ID. */
  String disk(int machine) throws IOException {
    return DiskIdentity.read(directory.resolve("node" + machine).resolve("raft")).self().disk();
  }

  /** Adds a machine with an empty disk and all other machines as seeds. */
  void addMachine() throws IOException {
    members.add(new Endpoint("127.0.0.1", FreePort.pairOnLoopback().getPort()));
    machines = Arrays.copyOf(machines, members.size());
    start(members.size() - 1);
  }

  /** A persistence ID in one of the Raft groups 1 to 6. It stays there until there are more. */
  String idIn(int group) {
    return IntStream.range(0, 10)
        .mapToObj("segment|orders|1|%d|1"::formatted)
        .filter(id -> new KeySpace(4, 7).groupOf(id) == group)
        .findFirst()
        .orElseThrow();
  }

  /** Asks a machine to remove a node until no group needs that node. */
  void remove(int asked, Endpoint node) {
    removeUntil(asked, node, "0");
  }

  /** Repeats a removal, which fails during elections, until its result or error matches a regex. */
  void removeUntil(int asked, Endpoint node, String outcome) {
    Await.until(
        "the removal of " + node + " returns " + outcome,
        UNTIL_FIT,
        () ->
            machines[asked]
                .replicas()
                .remove(node)
                .toCompletableFuture()
                .handle(
                    (left, failure) ->
                        failure == null ? "" + left.remainingReplicas() : failure.toString())
                .join(),
        text -> text.matches(outcome));
  }

  /** Runs one machine standalone and checks that it has all expected events. */
  void assertAlone(int machine, String... expected) throws IOException {
    Path data = directory.resolve("node" + machine);
    try (Machine alone = Machine.alone(data)) {
      assertThat(
              Detachment.run(alone.store(), new RatisLogFiles(), data.resolve("raft"), false)
                  .absentGroups())
          .isEmpty();
      Detachment.complete(alone.store(), data.resolve("raft"), false);
      assertThat(data.resolve("raft")).doesNotExist();
      assertThat(alone.read(ID)).containsExactly(expected);
    }
  }

  void delete(String path) throws IOException {
    PrivateDirectory.delete(directory.resolve(path));
  }

  void store(long sequenceNr, String event) {
    store(ID, sequenceNr, event);
  }

  /** An attempt that failed during an election may have been committed nevertheless. */
  void store(String id, long sequenceNr, Object event) {
    onLeader(
        id,
        leader ->
            leader
                .write(id, sequenceNr, event)
                .exceptionallyCompose(
                    failure ->
                        failure.toString().contains("has already been written")
                            ? CompletableFuture.completedFuture(null)
                            : CompletableFuture.failedFuture(failure)));
  }

  /** Moves the group to a machine first, which proves that its replica is complete. */
  void storeOn(int machine, String id, long sequenceNr, String event) {
    lead(machine, id);
    store(id, sequenceNr, event);
  }

  void purge(String id) {
    onLeader(id, leader -> leader.store().purge(id));
  }

  /** Makes a change on the leader, and retries until it succeeds. */
  void onLeader(String id, Function<Machine, CompletionStage<?>> change) {
    Await.until(() -> "it is stored", LIMIT, () -> succeeds(change.apply(machines[home(id)])));
  }

  void copy(String from, String to) throws IOException {
    Path source = directory.resolve(from);
    for (Path file : LiveFiles.below(source).toList()) {
      Path target = directory.resolve(to).resolve(source.relativize(file).toString());
      try {
        Files.copy(file, Files.createDirectories(target.getParent()).resolve(target.getFileName()));
      } catch (NoSuchFileException temporary) {
        continue; // the machine is running
      }
    }
  }

  /** The machine that leads the group of a persistence ID; only three of five have a replica. */
  int home(String id) {
    return Await.until("a machine leads", LIMIT, () -> currentLeader(id), home -> home >= 0);
  }
}
