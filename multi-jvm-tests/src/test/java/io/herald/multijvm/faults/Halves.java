package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.faults.history.Invariant;
import io.herald.testkit.Await;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * Partitions two nodes from each other while clients and Cassandra can reach both. One keeps
 * running; the other exits and rejoins when it can. This also holds for the first seed, which may
 * form a cluster, if it restarts while cut off.
 */
record Halves(ClusterShape shape) implements Fault {
  private static final Duration DECISION_LIMIT = Duration.ofMinutes(1);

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
          Await.until(
              "one has ended", DECISION_LIMIT, () -> cluster.running().size(), count -> count < 2);
          stage.go(3000, 5000);
          if (cluster.running().isEmpty()) {
            stage.history().found(Invariant.I9_RECOVERED, "both halves have ended");
            cluster.network().heal();
            cluster.recover();
          } else {
            joinWhenItCan(cluster.running().get(0), stage);
          }
        });
    stage.go(1500, 3500);
    ClusterNode firstSeed = cluster.nodes().get(0);
    stage.during(
        "kill -9 of the first seed, which comes back cut off",
        () -> {
          firstSeed.kill9();
          cluster.awaitRemoved();
          cut(cluster);
          joinWhenItCan(cluster.nodes().get(1), stage);
        });
    stage.go(1500, 3500);
  }

  private static void cut(TestCluster cluster) throws IOException {
    cluster.network().block(0, 1);
    cluster.network().block(1, 0);
  }

  /** Restarts the other node immediately, as a supervisor would, and heals the network later. */
  private static void joinWhenItCan(ClusterNode serving, Stage stage) throws Exception {
    TestCluster cluster = stage.cluster();
    ClusterNode other = cluster.nodes().get(1 - serving.index());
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
    try (SteadyPublisher publisher = SteadyPublisher.start(serving)) {
      stage.go(APART_MILLIS, APART_MILLIS + 2000);
      publisher.check(stage);
    }
    if (joined.isDone()) {
      stage.history().found(Invariant.I9_RECOVERED, other + " serves beside the cluster");
    }
    cluster.network().heal();
    joined.join();
    cluster.awaitUp();
  }
}
