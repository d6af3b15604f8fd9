package io.herald.multijvm.faults;

import io.herald.multijvm.WorkDirectory;
import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;

/**
 * Permanently loses one node and replaces it with one that has the same address and an empty disk.
 */
record LoseOneNode(ClusterShape shape) implements Fault {
  @Override
  public String name() {
    return "23 permanent node loss";
  }

  @Override
  public void strike(Stage stage) throws Exception {
    ClusterNode node = stage.cluster().anyOwner(stage.random());
    stage.during(
        node + " is lost permanently",
        () -> {
          node.kill9();
          WorkDirectory.delete(node.dataPath());
          stage.go(0, 8000);
          stage.cluster().recover();
        });
    stage.go(1500, 3500);
  }
}
