package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * Kills nodes one by one until a single node is left. It must keep serving, after the failover if
 * Cassandra is used. With independent nodes, all are then killed, a different one starts alone, and
 * the rest follow.
 */
record KillAllButOne(ClusterShape shape) implements Fault {
  private static final int ALONE_MILLIS = 9_000;

  @Override
  public String name() {
    return "20 kill -9 of all but one";
  }

  @Override
  public void strike(Stage stage) throws Exception {
    List<ClusterNode> order = new ArrayList<>(stage.cluster().nodes());
    Collections.shuffle(order, stage.random());
    ClusterNode survivor = order.remove(0);
    stage.during(
        "kill -9 of all but " + survivor,
        () -> {
          if (shape.hasCassandra()) {
            kill(order, stage);
            new Availability(stage).expectThrough(List.of(survivor), "after kill -9 of the others");
            stage.go(ALONE_MILLIS, ALONE_MILLIS + 1000); // until it has taken all shards
          }
          try (SteadyPublisher publisher = SteadyPublisher.start(survivor)) {
            if (!shape.hasCassandra()) {
              kill(order, stage);
            }
            stage.go(ALONE_MILLIS, ALONE_MILLIS + 1000);
            publisher.check(stage);
          }
          if (!shape.hasCassandra()) {
            stage.cluster().killAll();
            order.get(0).start(); // its seeds do not respond
          }
          stage.cluster().recover();
        });
    stage.go(1500, 3500);
  }

  private static void kill(List<ClusterNode> nodes, Stage stage) {
    for (ClusterNode node : nodes) {
      node.kill9();
      stage.go(500, 2000);
    }
  }
}
