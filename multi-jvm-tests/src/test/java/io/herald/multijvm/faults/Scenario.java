package io.herald.multijvm.faults;

import static io.herald.multijvm.faults.history.Invariant.I10_ORDERLY;
import static io.herald.multijvm.faults.history.Invariant.I1_KEPT;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.history.Limits;
import io.herald.multijvm.faults.load.Workload.Plan;
import io.herald.persistence.MissingSegments;
import io.herald.persistence.journal.StoreCheck;
import io.herald.testkit.Volume;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * Faults that follow each other under one workload. After each, all topics must deliver again.
 * Campaigns shuffle them.
 */
record Scenario(String name, ClusterShape shape, Plan plan, Limits limits, List<Step> steps)
    implements Fault {
  /** Injects a fault and repairs it. */
  interface Step {
    void strike(Stage stage) throws Exception;
  }

  @Override
  public void strike(Stage stage) throws Exception {
    List<Step> order = new ArrayList<>(steps);
    if (Volume.isLong()) {
      Collections.shuffle(order, stage.random());
    }
    if (shape.isJoined()) {
      new Availability(stage).expectThrough(stage.cluster().nodes(), "before the faults");
    }
    stage.awaitProgress();
    int durable = (int) limits.settle().plusSeconds(1).toMillis();
    stage.go(durable, durable + 500); // so that there are FINs that no fault may undo
    for (Step step : order) {
      step.strike(stage);
      stage.awaitProgress();
      stage.linger(0, 3000);
      for (ClusterNode node : stage.cluster().nodes()) { // before the next fault restarts it
        node.loggedFailures()
            .forEach(line -> stage.history().found(I10_ORDERLY, node + " logged " + line));
      }
    }
  }

  /** Stops a single node whose disk has failed, and reads all that it has stored. */
  @Override
  public void inspect(Stage stage) throws Exception {
    if (shape.nodeCount() == 1 && limits.equals(PowerFaults.LIMITS)) {
      ClusterNode node = stage.cluster().nodes().get(0);
      node.stop();
      StoreCheck.run(
          node.dataPath(),
          damage -> stage.history().found(I1_KEPT, "damage: " + damage),
          new MissingSegments());
    }
  }
}
