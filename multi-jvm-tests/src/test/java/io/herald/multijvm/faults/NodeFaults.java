package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.CpuHogs;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.faults.history.Send;
import io.herald.multijvm.faults.load.Composer.Command;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.NsqConnection;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Nodes that crash, stop, pause or are lost. */
final class NodeFaults {
  private static final int LATE_PUBLISHES = 20;
  private static final Duration ANSWER_LIMIT = Duration.ofSeconds(40);

  /** The largest offset of a clock from the machine's. */
  static final int APART_SECONDS = 40;

  private NodeFaults() {}

  /** Kills one node and restarts it. */
  static void killOne(Stage stage) throws Exception {
    ClusterNode node = stage.anyLeader();
    stage.during(
        "kill -9 of " + node,
        () -> {
          kill(stage, node);
          stage.cluster().recover();
        });
  }

  /** Kills a replica, and replaces it with one that has the same address and an empty disk. */
  static void loseOne(Stage stage) throws Exception {
    ClusterNode node = stage.anyLeader();
    stage.during(
        "permanent loss of " + node,
        () -> {
          kill(stage, node);
          WorkDirectory.delete(node.dataPath());
          stage.cluster().recover();
        });
  }

  private static void kill(Stage stage, ClusterNode node) throws Exception {
    node.kill9();
    new Availability(stage).expectThrough(stage.cluster().running(), "after kill -9 of " + node);
    stage.linger(0, 5000);
  }

  static void killAll(Stage stage) throws Exception {
    stage.during(
        "kill -9 of all",
        () -> {
          stage.cluster().killAll();
          stage.cluster().recover();
        });
  }

  /**
   * Kills the nodes one by one, while the remaining ones must serve. The first of them then starts
   * alone, and the others follow. Not for the replicated store.
   */
  static void killOneByOne(Stage stage) throws Exception {
    TestCluster cluster = stage.cluster();
    ClusterNode first = stage.anyLeader();
    stage.during(
        "kill -9 of one after the other",
        () -> {
          kill(stage, first);
          while (cluster.running().size() > 1) {
            kill(stage, stage.anyLeader());
          }
          long alone = System.currentTimeMillis();
          cluster.awaitUp();
          stage.linger(5000, 10_000);
          if (!cluster.shape().isShared()) {
            new Availability(stage).expectSteadySince(alone);
          }
          cluster.killAll();
          first.start();
          cluster.recover();
        });
  }

  /**
   * Kills two of three replicas and restarts only one. The survivor must reject publishes while it
   * is alone, and the two nodes must then serve all topics without the third.
   */
  static void loseQuorum(Stage stage) throws Exception {
    Availability availability = new Availability(stage);
    ClusterNode survivor = stage.cluster().any(stage.random());
    List<ClusterNode> killed = stage.cluster().others(survivor);
    stage.during(
        "kill -9 of " + killed,
        () -> {
          for (ClusterNode node : killed) {
            node.kill9();
            stage.go(0, 2000);
          }
          availability.expectRejection(survivor);
          stage.any(killed).start();
          availability.expectThrough(stage.cluster().running(), "after the restart of one");
          stage.cluster().recover();
        });
  }

  /** Restarts one node gracefully. Its publishers fail once and switch to another node. */
  static void restartOne(Stage stage) throws Exception {
    restart(stage, stage.anyLeader());
  }

  static void restartEach(Stage stage) throws Exception {
    for (ClusterNode node : stage.cluster().nodes()) {
      restart(stage, node);
      stage.go(300, 1500);
    }
  }

  private static void restart(Stage stage, ClusterNode node) throws Exception {
    boolean isJoined = stage.cluster().shape().isJoined();
    long begin = System.currentTimeMillis();
    stage.during(
        "restart of " + node,
        () -> {
          if (stage.variant(isJoined, !isJoined)) {
            node.drain();
          } else {
            node.stop();
          }
          if (isJoined) {
            stage.cluster().awaitUp();
          }
          stage.cluster().recover();
        });
    if (isJoined) {
      new Availability(stage).expectSteadySince(begin);
    }
  }

  /** Restarts the other nodes one at a time while one is dead. No restart may wait for that one. */
  static void restartEachWithoutOne(Stage stage) throws Exception {
    ClusterNode dead = stage.anyLeader();
    List<ClusterNode> others = stage.cluster().others(dead);
    stage.during(
        "rolling restart without " + dead,
        () -> {
          kill(stage, dead);
          for (ClusterNode node : others) {
            node.stop();
            node.start();
            new Availability(stage).expectThrough(others, "after the restart of " + node);
          }
          stage.cluster().recover();
        });
  }

  /** Pauses a node like a long garbage collection, which may or may not cause a failover. */
  static void pauseBriefly(Stage stage) throws Exception {
    ClusterNode node = stage.anyLeader();
    stage.during(
        "pause of " + node,
        () -> {
          node.pause();
          stage.go(1000, 8000);
          node.resume();
          stage.cluster().recover();
        });
  }

  /**
   * Pauses a leader until the other nodes have replaced it. It resumes unaware, and first reads
   * publishes that arrived during the pause. It may reject them or forward them to the new leaders,
   * but must not store them as a leader.
   */
  static void pauseUntilReplaced(Stage stage) throws Exception {
    ClusterNode node = stage.anyLeader();
    try (NsqConnection connection = NsqConnection.open(node.tcp())) {
      connection.readTimeout(ANSWER_LIMIT);
      stage.during(
          "long pause of " + node,
          () -> {
            node.pause();
            new Availability(stage).expectThrough(stage.cluster().running(), "after SIGSTOP");
            stage.cluster().awaitUp();
            stage.linger(5000, 9000);
            List<Send> sends = new ArrayList<>();
            for (int i = 0; i < LATE_PUBLISHES; i++) {
              Command command =
                  stage.workload().composer(stage.workload().anyTopic()).pub(node.index());
              connection.send(command.bytes());
              sends.add(command.send());
            }
            node.resume();
            stage.recordAnswers(connection, sends);
            stage.cluster().recover();
          });
    }
  }

  /** One node's clock runs ahead of the others and then jumps back and forth. */
  static void skewClock(Stage stage) throws Exception {
    ClusterNode node = stage.anyLeader();
    stage.during(
        "clock of " + node,
        () -> {
          setClock(stage, node, APART_SECONDS);
          stage.go(4000, 8000);
          for (int jump = 0; jump < 4; jump++) {
            setClock(stage, node, stage.millis(-APART_SECONDS, APART_SECONDS));
            stage.go(500, 4000);
          }
          stage.cluster().any(stage.random()).kill9(); // so that partitions move between the clocks
          stage.cluster().recover();
          setClock(stage, node, 0);
        });
  }

  private static void setClock(Stage stage, ClusterNode node, int seconds) throws IOException {
    stage.history().note("clock of " + node + ": " + seconds + " s ahead");
    node.clock().set(Duration.ofSeconds(seconds));
  }

  /**
   * Other processes take almost all CPU time. The nodes may be slow, but must keep serving, and
   * every group must keep its leader.
   */
  static void starve(Stage stage) throws Exception {
    Map<String, Long> before = new Availability(stage).electionsOnceBalanced();
    stage.during(
        "CPU starvation",
        () -> {
          CpuHogs hogs = CpuHogs.start();
          try (hogs) {
            for (int check = 0; check < 3; check++) {
              stage.go(5000, 10_000);
              new Availability(stage).expectThrough(stage.cluster().nodes(), "while starved");
            }
          }
          new Availability(stage).expectNoElection(before, "CPU starvation");
          stage.cluster().awaitUp();
        });
  }
}
