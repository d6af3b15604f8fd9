package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.history.Limits;
import io.herald.testkit.Await;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/** Disk faults on nodes with the replicated store. */
record ReplicaDiskFault(String name, Harm harm) implements Fault {
  /** Injects a fault, and ensures that all disks and nodes work again afterward. */
  interface Harm {
    void strike(Stage stage) throws Exception;
  }

  static final ReplicaDiskFault CUT_ALL =
      new ReplicaDiskFault("24 power cut of all", ReplicaDiskFault::cutAll);

  static final ReplicaDiskFault FAIL_FSYNCS =
      new ReplicaDiskFault("25 failed fsyncs on one", ReplicaDiskFault::failFsyncs);

  static final ReplicaDiskFault SLOW =
      new ReplicaDiskFault("14 slow disk of one", stage -> slowDown(stage, 500));

  static final ReplicaDiskFault HANGING =
      new ReplicaDiskFault("14 hanging disk of one", stage -> slowDown(stage, 30_000));

  /** The paths whose fsyncs fail; an empty string matches all. */
  private static final List<String> FILES =
      List.of("", "", "raft", "raft", "current/log", "current/raft-meta", "sm/", "journal");

  @Override
  public ClusterShape shape() {
    return ClusterShape.THREE_REPLICATED_POWERED;
  }

  @Override
  public Limits limits() {
    return PowerFault.LIMITS;
  }

  @Override
  public void strike(Stage stage) throws Exception {
    stage.during(name, () -> harm.strike(stage));
    stage.go(1500, 3500);
  }

  /** Also cuts power during an election, which loses any vote that was not synced. */
  private static void cutAll(Stage stage) throws Exception {
    if (stage.random().nextBoolean()) {
      stage.cluster().anyOwner(stage.random()).kill9();
      stage.go(0, 4000);
    }
    ClusterNode first = PowerFault.any(stage.cluster().running(), stage);
    PowerFault.armCut(stage, first, 60);
    PowerFault.awaitCut(first);
    restartWithoutPower(stage, stage.cluster().nodes());
  }

  private static void restartWithoutPower(Stage stage, List<ClusterNode> nodes) throws Exception {
    for (ClusterNode node : nodes) {
      if (node.disk().isOn()) {
        PowerFault.order(stage, node, "cut " + PowerFault.cutMode(stage));
      }
    }
    restart(stage, nodes);
  }

  private static void restart(Stage stage, List<ClusterNode> nodes) throws Exception {
    for (ClusterNode node : nodes) {
      if (node.isRunning()) {
        node.kill9();
      }
      stage.history().note(node + ": " + node.disk().report());
      node.disk().heal();
    }
    stage.cluster().recover();
  }

  /**
   * Afterward, either that machine loses power, or another node stops and the cluster depends on
   * this one's page cache until all nodes lose power.
   */
  private static void failFsyncs(Stage stage) throws Exception {
    ClusterNode broken = stage.cluster().anyOwner(stage.random());
    int count = PowerFault.any(List.of(1, 3, 1_000_000), stage);
    PowerFault.order(
        stage,
        broken,
        "failed " + PowerFault.any(List.of("lost", "evicted", "torn"), stage),
        "eiofsync " + count + " " + PowerFault.any(FILES, stage));
    stage.go(1000, 7000);
    if (stage.random().nextBoolean()) {
      restartWithoutPower(stage, List.of(broken));
      return;
    }
    ClusterNode other = stage.cluster().nodes().get((broken.index() + 1) % 3);
    other.kill9();
    stage.go(0, 3000);
    restart(stage, List.of(broken));
    stage.go(0, 2000);
    restartWithoutPower(stage, stage.cluster().nodes());
  }

  /** Delays each fsync by {@code millis}. The other nodes must not wait for it. */
  private static void slowDown(Stage stage, int millis) throws Exception {
    ClusterNode slow = stage.cluster().anyOwner(stage.random());
    noteSpeed(stage, "before");
    PowerFault.order(stage, slow, "fsyncms " + millis);
    Await.until(
        "its partitions have left", Duration.ofSeconds(40), slow::partitions, left -> left == 0);
    noteSpeed(stage, "without it");
    slow.disk().heal();
    stage.cluster().recover();
  }

  private static void noteSpeed(Stage stage, String when) throws IOException {
    long before = stage.history().acknowledgedCount();
    stage.go(5000, 5000);
    stage
        .history()
        .note(
            when + ": " + (stage.history().acknowledgedCount() - before) + " acknowledged in 5 s");
  }
}
