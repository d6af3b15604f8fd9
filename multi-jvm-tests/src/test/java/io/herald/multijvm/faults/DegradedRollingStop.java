package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.load.Workload;
import java.util.List;

/** Restarts the other nodes one at a time while one is dead. No restart may wait for that node. */
record DegradedRollingStop(ClusterShape shape) implements Fault {
  @Override
  public String name() {
    return "33 rolling restart with a dead node";
  }

  @Override
  public void strike(Stage stage) throws Exception {
    Availability availability = new Availability(stage);
    ClusterNode dead = stage.cluster().anyOwner(stage.random());
    List<ClusterNode> others = stage.cluster().others(dead);
    stage.during(
        "rolling restart without " + dead,
        () -> {
          dead.kill9();
          availability.expectThrough(others, "after kill -9");
          for (ClusterNode node : others) {
            node.stop();
            node.start();
            availability.expectThrough(others, "after the restart of " + node);
          }
          stage.cluster().recover();
        });
    stage.go(1500, 3500);
  }

  @Override
  public Workload.Plan plan() {
    return Workload.Plan.LIGHT;
  }
}
