package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.faults.history.Invariant;
import io.herald.multijvm.faults.load.Workload;
import java.util.List;

/**
 * Permanently loses two of three nodes, recovers from the third, and adds two new ones. The nodes
 * fail one after the other, so the survivor has every acknowledged message and none may be lost.
 */
record LostMajority(ClusterShape shape) implements Fault {
  @Override
  public String name() {
    return "37 recovery from a lost majority";
  }

  @Override
  public void strike(Stage stage) throws Exception {
    TestCluster cluster = stage.cluster();
    ClusterNode survivor = cluster.any(stage.random());
    List<ClusterNode> lost = cluster.others(survivor);
    stage.during(
        lost + " are lost permanently",
        () -> {
          cluster.awaitSettled();
          cluster.discard(lost.get(0));
          survivor.admin().commitInEveryGroup();
          cluster.discard(lost.get(1));

          survivor.admin().recover(ClusterNode.clusterAddresses(lost));
          if (survivor.http().post("/pub?topic=alone", "x").status() == 200) {
            stage.history().found(Invariant.I1_KEPT, "a single replica acknowledged a message");
          }
          cluster.add(survivor);
          cluster.add(survivor);
          cluster.recover();
          cluster.awaitSettled();
        });
    stage.go(1500, 3500);
  }

  @Override
  public Workload.Plan plan() {
    return Workload.Plan.EVERY_GROUP;
  }
}
