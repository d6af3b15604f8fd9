package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import java.util.ArrayList;
import java.util.List;

/**
 * Temporarily isolates independent nodes from each other. Each keeps serving, and they reconnect
 * without a restart.
 */
record CutAndHeal(ClusterShape shape) implements Fault {
  private static final int SHORTEST_MILLIS = 10_000;
  private static final int LONGEST_MILLIS = 20_000;

  @Override
  public String name() {
    return "21 cut and heal";
  }

  @Override
  public void strike(Stage stage) throws Exception {
    List<ClusterNode> nodes = stage.cluster().nodes();
    List<SteadyPublisher> publishers = new ArrayList<>();
    stage.during(
        "all cut off from each other",
        () -> {
          for (ClusterNode node : nodes) {
            publishers.add(SteadyPublisher.start(node));
          }
          for (int from = 0; from < nodes.size(); from++) {
            for (int to = 0; to < nodes.size(); to++) {
              if (from != to) {
                stage.cluster().network().block(from, to);
              }
            }
          }
          stage.go(SHORTEST_MILLIS, LONGEST_MILLIS);
          stage.cluster().network().heal();
          stage.cluster().recover();
          for (SteadyPublisher publisher : publishers) {
            publisher.check(stage);
          }
        });
    stage.go(1500, 3500);
  }
}
