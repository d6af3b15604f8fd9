package io.herald.multijvm.faults;

import static io.herald.multijvm.faults.history.Invariant.I9_RECOVERED;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.LoggedDisruptions;
import io.herald.multijvm.faults.load.Workload;
import java.util.List;

/**
 * Gracefully restarts all nodes one at a time. A publisher whose node stops fails once and switches
 * to another node.
 */
record RollingStop(ClusterShape shape) implements Fault {
  @Override
  public String name() {
    return "18 rolling restart";
  }

  @Override
  public void strike(Stage stage) throws Exception {
    for (ClusterNode node : stage.cluster().nodes()) {
      stage.during(
          "restart of " + node,
          () -> {
            end(stage, node);
            stage.cluster().recover();
          });
      stage.go(300, 1500);
    }
    List<Long> failures = shape.nodeCount() > 1 ? stage.workload().failedRetries() : List.of();
    for (long at : failures) {
      if (!LoggedDisruptions.wasCassandraAway(stage.cluster(), at)) {
        stage.history().found(I9_RECOVERED, "a publisher failed again at " + at);
      }
    }
  }

  /** Nodes that share a store start slowly, especially if the load competes for the CPU. */
  @Override
  public Workload.Plan plan() {
    return shape.isShared() ? Workload.Plan.LIGHT : Workload.Plan.DEFAULT;
  }

  /** Stops a node with SIGTERM or an operator request. */
  private static void end(Stage stage, ClusterNode node) throws Exception {
    if (stage.random().nextBoolean()) {
      node.stop();
    } else {
      node.drain();
    }
  }
}
