package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.faults.load.Workload;

/**
 * A node stays down until its replicas have been rebuilt, after which the cluster must survive a
 * second failure. Both nodes then return.
 */
record Repair(ClusterShape shape) implements Fault {
  @Override
  public String name() {
    return "36 automatic repair";
  }

  @Override
  public void strike(Stage stage) throws Exception {
    TestCluster cluster = stage.cluster();
    ClusterNode first = cluster.anyOwner(stage.random());
    ClusterNode second = PowerFault.any(cluster.others(first), stage);
    stage.during(
        first + " is replaced, and " + second + " is killed",
        () -> {
          first.kill9();
          cluster.awaitSettled();
          second.kill9();
          new Availability(stage).expectThrough(cluster.running(), "after a repair and kill -9");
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
