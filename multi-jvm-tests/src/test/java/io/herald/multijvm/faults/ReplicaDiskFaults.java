package io.herald.multijvm.faults;

import static io.herald.multijvm.faults.history.Invariant.I10_ORDERLY;
import static io.herald.multijvm.faults.history.Invariant.I14_UNINTERRUPTED;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.testkit.Await;
import io.herald.testkit.Volume;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;

/**
 * Disk faults on three nodes with the replicated store. A node must recover from all of them
 * without a restart, unless it loses power.
 */
final class ReplicaDiskFaults {
  /** How soon a node must be in sync after its disk has recovered. */
  private static final Duration RECOVERY_LIMIT = Duration.ofSeconds(Volume.of(120, 60));

  /** A number of failures that lasts until the disk is healed. */
  private static final int LASTING = 1_000_000;

  private static final String STORE = "journal/segment";
  private static final String RAFT_LOG = "log_inprogress";
  private static final String RAFT_STATE = "sm/";
  private static final String ANY = "";

  /** An error by its name on the disk, and the text with which a node reports it. */
  private record DiskError(String name, String text) {
    static final DiskError EIO = new DiskError("eio", "Input/output error");
    static final DiskError ENOSPC = new DiskError("enospc", "No space left");
  }

  private ReplicaDiskFaults() {}

  /** A leader's fsyncs or writes are slow. */
  static void slowDown(Stage stage) throws Exception {
    delay(stage, stage.anyLeader(), stage.variant("fsyncms 500", "writems 500"));
  }

  /** A leader's disk stalls for almost half of the time, and is fast in between. */
  static void stutter(Stage stage) throws Exception {
    delay(stage, stage.anyLeader(), "stutter 1700 4000 " + stage.variant(ANY, "fsync", RAFT_LOG));
  }

  /** A leader that waits for a write to its store proposes nothing, so its Raft log looks fine. */
  static void hangLeader(Stage stage) throws Exception {
    hang(stage, stage.anyLeader(), "write " + STORE);
  }

  static void hangFollower(Stage stage) throws Exception {
    hang(stage, follower(stage), ANY);
  }

  private static void hang(Stage stage, ClusterNode node, String usual) throws Exception {
    String operations = stage.variant(ANY, "write", "fsync");
    String files = stage.variant(ANY, STORE, RAFT_LOG, RAFT_STATE);
    delay(stage, node, "hang " + (Volume.isLong() ? operations + " " + files : usual));
  }

  /** The other nodes must take over and not wait for the slow node, which must report its disk. */
  private static void delay(Stage stage, ClusterNode slow, String command) throws Exception {
    Availability availability = new Availability(stage);
    List<ClusterNode> others = stage.cluster().others(slow);
    stage.during(
        command.strip() + " on " + describe(slow),
        () -> {
          PowerFaults.order(stage, slow, command);
          availability.expectSlowDisk(slow);
          availability.expectLeaders(others, "with a slow disk");
          availability.expectThrough(others, "with a slow disk");
          stage.linger(0, 10_000);
          heal(stage, slow);
        });
  }

  /** All disks are equally slow, so no node would be a better leader. */
  static void slowDownAll(Stage stage) throws Exception {
    Availability availability = new Availability(stage);
    List<ClusterNode> nodes = stage.cluster().nodes();
    Map<String, Long> before = availability.electionsOnceBalanced();
    stage.during(
        "slow disks of all",
        () -> {
          for (ClusterNode node : nodes) {
            PowerFaults.order(stage, node, "fsyncms 200");
          }
          stage.go(25_000, 30_000); // longer than a leader with a slow disk keeps its groups
          availability.expectNoElection(before, "equally slow disks");
          for (ClusterNode node : nodes) {
            node.disk().heal();
          }
          stage.cluster().awaitUp();
        });
  }

  /**
   * A leader's fsyncs fail while a second node is paused, so nothing may be acknowledged. The
   * leader then recovers with a page cache that has data which its disk lacks.
   */
  static void failFsyncs(Stage stage) throws Exception {
    Availability availability = new Availability(stage);
    ClusterNode broken = stage.anyLeader();
    List<ClusterNode> others = stage.cluster().others(broken);
    stage.during(
        "failed fsyncs on " + describe(broken),
        () -> {
          others.get(0).pause();
          startFailing(stage, broken, DiskError.EIO, "eiofsync " + LASTING);
          availability.expectNoAcknowledgment("with one working disk");
          others.get(0).resume();
          availability.expectThrough(others, "after failed fsyncs");
          availability.expectNotReady(broken, DiskError.EIO.text());
          heal(stage, broken);
        });
  }

  static void failLeader(Stage stage) throws Exception {
    fail(stage, stage.anyLeader());
  }

  static void failFollower(Stage stage) throws Exception {
    fail(stage, follower(stage));
  }

  /** Writes or fsyncs fail once, a few times, or until the disk is healed. */
  private static void fail(Stage stage, ClusterNode broken) throws Exception {
    Availability availability = new Availability(stage);
    DiskError error = stage.variant(DiskError.ENOSPC, DiskError.EIO);
    int count = stage.variant(1, 3, LASTING);
    String command =
        stage.variant("eiowrite ", "eiofsync ")
            + count
            + " "
            + stage.variant(RAFT_LOG, STORE, RAFT_STATE, ANY);
    stage.during(
        command.strip() + " with " + error.name() + " on " + describe(broken),
        () -> {
          startFailing(stage, broken, error, command);
          if (count == LASTING) {
            availability.expectNotReady(broken, error.text());
          }
          availability.expectThrough(stage.cluster().others(broken), "after a disk error");
          stage.go(2000, Volume.of(2000, 10_000)); // so that its status is from after the error
          heal(stage, broken);
        });
  }

  /** Returns after the first operation has failed. */
  private static void startFailing(Stage stage, ClusterNode node, DiskError error, String command)
      throws IOException {
    long before = node.disk().failedCount();
    String effect = stage.variant("lost", "evicted", "torn");
    PowerFaults.order(stage, node, "failed " + effect, "error " + error.name(), command);
    Await.until(
        "an operation of " + node + " has failed", () -> node.disk().failedCount() > before);
  }

  /**
   * Some fsyncs of a leader fail. Afterward, either that machine loses power, or another node stops
   * and the cluster depends on this one's page cache until all nodes lose power.
   */
  static void failSomeFsyncs(Stage stage) throws Exception {
    ClusterNode broken = stage.anyLeader();
    String files = stage.variant(ANY, "raft", RAFT_LOG, "current/raft-meta", RAFT_STATE, "journal");
    stage.during(
        "some failed fsyncs on " + broken,
        () -> {
          PowerFaults.order(
              stage,
              broken,
              "failed " + stage.variant("lost", "evicted", "torn"),
              "eiofsync " + stage.variant(1, 3, LASTING) + " " + files);
          stage.go(1000, 7000);
          expectOrderly(stage, broken);
          if (stage.random().nextBoolean()) {
            PowerFaults.cutAndRestart(stage, List.of(broken));
            return;
          }
          stage.any(stage.cluster().others(broken)).kill9();
          stage.go(0, 3000);
          if (stage.random().nextBoolean()) {
            broken.kill9(); // the next process must not trust the page cache either
          }
          broken.disk().heal();
          stage.cluster().recover();
          stage.go(0, 2000);
          expectOrderly(stage, broken);
          PowerFaults.cutAndRestart(stage, stage.cluster().nodes());
        });
  }

  /** Call this before a power cut, which would excuse an exit and start a new log. */
  private static void expectOrderly(Stage stage, ClusterNode node) {
    if (!node.isRunning()) {
      stage.history().found(I14_UNINTERRUPTED, node + " exited: " + node.logTail());
    }
    node.loggedFailures()
        .forEach(line -> stage.history().found(I10_ORDERLY, node + " logged " + line));
  }

  /** Repairs the disk, and waits until the same process has caught up with the other nodes. */
  private static void heal(Stage stage, ClusterNode node) throws Exception {
    node.disk().heal();
    Await.until(
        () -> node + " is in sync without a restart: " + node.logTail(),
        RECOVERY_LIMIT,
        () ->
            node.isReady()
                && node.metric("herald_disk_slow").equals(List.of(0.0))
                && node.metric("herald_raft_replica_in_sync").stream().allMatch(is -> is == 1));
    new Availability(stage).expectThrough(List.of(node), "after its disk has recovered");
    stage.cluster().awaitUp();
  }

  /** The node that leads the fewest groups. Just after a fault of its disk, it leads none. */
  private static ClusterNode follower(Stage stage) throws Exception {
    List<ClusterNode> nodes = stage.cluster().nodes();
    List<String> leaders = nodes.get(0).admin().leaders();
    return Collections.min(
        nodes, Comparator.comparing(node -> Collections.frequency(leaders, node.clusterAddress())));
  }

  private static String describe(ClusterNode node) throws Exception {
    int groups = Collections.frequency(node.admin().leaders(), node.clusterAddress());
    return node + ", which leads " + groups + " groups";
  }

  /**
   * All nodes lose power and everything that is not fsynced. Slow fsyncs widen the window in which
   * a premature OK loses a message.
   */
  static void cutAll(Stage stage) throws Exception {
    List<ClusterNode> nodes = stage.cluster().nodes();
    stage.during(
        "power cut of all",
        () -> {
          for (ClusterNode node : nodes) {
            PowerFaults.order(stage, node, "fsyncms 500");
          }
          stage.go(2000, 3000);
          for (ClusterNode node : nodes) {
            PowerFaults.order(stage, node, "cut drop 1");
          }
          PowerFaults.restart(stage, nodes);
        });
  }

  /** Cuts the power at a random change, sometimes during an election, whose votes must survive. */
  static void cutAllAtAnyChange(Stage stage) throws Exception {
    stage.during(
        "power cut of all at any change",
        () -> {
          if (stage.random().nextBoolean()) {
            stage.anyLeader().kill9();
            stage.go(0, 4000);
          }
          ClusterNode first = stage.any(stage.cluster().running());
          PowerFaults.armCut(stage, first, 60);
          PowerFaults.awaitCut(first);
          PowerFaults.cutAndRestart(stage, stage.cluster().nodes());
        });
  }
}
