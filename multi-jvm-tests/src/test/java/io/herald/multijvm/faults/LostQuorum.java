package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import java.util.List;

/**
 * Kills two of three replicas and restarts only one. The survivor must reject publishes while it is
 * alone, and the two nodes must then serve all topics without the third.
 */
record LostQuorum(ClusterShape shape) implements Fault {
  @Override
  public String name() {
    return "32 kill -9 of two, restart of one";
  }

  @Override
  public void strike(Stage stage) throws Exception {
    Availability availability = new Availability(stage);
    ClusterNode survivor = stage.cluster().any(stage.random());
    List<ClusterNode> killed = stage.cluster().others(survivor);
    stage.during(
        "kill -9 of " + killed,
        () -> {
          for (ClusterNode node : killed) {
            node.kill9();
            stage.go(0, 2000);
          }
          availability.expectRefusal(survivor);
          PowerFault.any(killed, stage).start();
          availability.expectThrough(stage.cluster().running(), "after the restart of one");
          stage.cluster().recover();
        });
    stage.go(1500, 3500);
  }
}
