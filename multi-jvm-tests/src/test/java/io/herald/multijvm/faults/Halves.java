package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.TestCluster;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;

/**
 * Partitions two nodes from each other while clients and Cassandra can reach both. Both keep
 * running, and each topic stays available through its leader. They form one cluster again after
 * healing, even if the first seed has restarted while it was cut off.
 */
record Halves(ClusterShape shape) implements Fault {
  /** Longer than a node waits for other seeds before it starts a cluster. */
  private static final int APART_MILLIS = 12_000;

  @Override
  public String name() {
    return "22 cut in half";
  }

  @Override
  public void strike(Stage stage) throws Exception {
    TestCluster cluster = stage.cluster();
    stage.during(
        "cut in half",
        () -> {
          cut(cluster);
          stage.go(APART_MILLIS, APART_MILLIS + 2000);
          new Availability(stage).expectThroughAny(cluster.nodes(), "while cut in half");
          cluster.network().heal();
          new Availability(stage).expectHealed();
          cluster.awaitUp();
        });
    stage.go(1500, 3500);
    ClusterNode firstSeed = cluster.nodes().get(0);
    stage.during(
        "kill -9 of the first seed, which comes back cut off",
        () -> {
          firstSeed.kill9();
          cut(cluster);
          startCutOff(firstSeed, stage);
        });
    stage.go(1500, 3500);
  }

  private static void cut(TestCluster cluster) throws IOException {
    cluster.network().block(0, 1);
    cluster.network().block(1, 0);
  }

  /** Restarts a node immediately, as a supervisor would, and heals the network later. */
  private static void startCutOff(ClusterNode other, Stage stage) throws Exception {
    TestCluster cluster = stage.cluster();
    CompletableFuture<Void> joined = new CompletableFuture<>();
    Thread start =
        new Thread(
            () -> {
              try {
                other.start();
                joined.complete(null);
              } catch (Exception | AssertionError failure) {
                joined.completeExceptionally(failure);
              }
            },
            "start-" + other);
    start.start();
    stage.go(APART_MILLIS, APART_MILLIS + 2000);
    new Availability(stage).expectThroughAny(cluster.nodes(), "while the first seed is cut off");
    cluster.network().heal();
    joined.join();
    cluster.awaitUp();
  }
}
