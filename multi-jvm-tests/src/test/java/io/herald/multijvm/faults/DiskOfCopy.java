package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.history.Limits;
import io.herald.testkit.Await;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/** Something happens to the disks of nodes that keep copies. */
record DiskOfCopy(String name, Harm harm) implements Fault {
  /** Breaks something, and makes sure that all disks work and no node has given up in the end. */
  interface Harm {
    void strike(Stage stage) throws Exception;
  }

  static final DiskOfCopy CUT_ALL = new DiskOfCopy("24 power cut of all", DiskOfCopy::cutAll);

  static final DiskOfCopy FAIL_FSYNCS =
      new DiskOfCopy("25 failed fsyncs on one", DiskOfCopy::failFsyncs);

  static final DiskOfCopy SLOW =
      new DiskOfCopy("14 slow disk of one", stage -> slowDown(stage, 500));

  static final DiskOfCopy HANGING =
      new DiskOfCopy("14 hanging disk of one", stage -> slowDown(stage, 30_000));

  /** Whose fsyncs fail; all for an empty one. */
  private static final List<String> FILES =
      List.of("", "", "raft", "raft", "current/log", "current/raft-meta", "sm/", "journal");

  @Override
  public ClusterShape shape() {
    return ClusterShape.THREE_COPIES_POWERED;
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

  /** Also in the middle of an election: then votes are lost if nobody has seen to them. */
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
   * Then that machine loses its power; or another one ends and this one has to do, with what is in
   * its page cache, until all lose their power.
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

  /** Each fsync takes so long, and the others must not wait for that. */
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
