package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.List;

/** Disk faults on three nodes with the replicated store. */
final class ReplicaDiskFaults {
  private static final Duration MOVE_LIMIT = Duration.ofMinutes(2);

  private ReplicaDiskFaults() {}

  /** A leader's fsyncs are slow or hang. The other nodes must take over and not wait for it. */
  static void slowDown(Stage stage) throws Exception {
    ClusterNode slow = stage.anyLeader();
    stage.during(
        "slow disk of " + slow,
        () -> {
          PowerFaults.order(stage, slow, "fsyncms " + stage.variant(500, 30_000));
          Await.until("its partitions have left", MOVE_LIMIT, slow::partitions, left -> left == 0);
          new Availability(stage).expectThrough(stage.cluster().others(slow), "with a slow disk");
          slow.disk().heal();
          stage.cluster().recover();
        });
  }

  /**
   * A leader's fsyncs fail while a second node is paused, so nothing may be acknowledged. The
   * leader then restarts with a page cache that has data which its disk lacks.
   */
  static void failFsyncs(Stage stage) throws Exception {
    Availability availability = new Availability(stage);
    ClusterNode broken = stage.anyLeader();
    List<ClusterNode> others = stage.cluster().others(broken);
    stage.during(
        "failed fsyncs on " + broken,
        () -> {
          others.get(0).pause();
          String effect = stage.variant("lost", "evicted", "torn");
          PowerFaults.order(stage, broken, "failed " + effect, "eiofsync 1000000");
          availability.expectNoAcknowledgment("with one working disk");
          others.get(0).resume();
          availability.expectThrough(others, "after failed fsyncs");
          if (broken.disk().report().contains("fsyncs to fail 1000000")) {
            throw new AssertionError("no fsync of " + broken + " has failed");
          }
          PowerFaults.restart(stage, List.of(broken));
        });
  }

  /**
   * Some fsyncs of a leader fail. Afterward, either that machine loses power, or another node stops
   * and the cluster depends on this one's page cache until all nodes lose power.
   */
  static void failSomeFsyncs(Stage stage) throws Exception {
    ClusterNode broken = stage.anyLeader();
    String files = stage.variant("", "raft", "current/log", "current/raft-meta", "sm/", "journal");
    stage.during(
        "some failed fsyncs on " + broken,
        () -> {
          PowerFaults.order(
              stage,
              broken,
              "failed " + stage.variant("lost", "evicted", "torn"),
              "eiofsync " + stage.variant(1, 3, 1_000_000) + " " + files);
          stage.go(1000, 7000);
          if (stage.random().nextBoolean()) {
            PowerFaults.cutAndRestart(stage, List.of(broken));
            return;
          }
          stage.any(stage.cluster().others(broken)).kill9();
          stage.go(0, 3000);
          PowerFaults.restart(stage, List.of(broken));
          stage.go(0, 2000);
          PowerFaults.cutAndRestart(stage, stage.cluster().nodes());
        });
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
