package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.history.Limits;
import java.time.Duration;

/** One node's clock runs ahead of the others and then jumps back and forth. */
record ClocksApart(ClusterShape shape) implements Fault {
  private static final int APART_SECONDS = 40;
  private static final int JUMPS = 4;

  @Override
  public String name() {
    return "15 clocks apart";
  }

  @Override
  public Limits limits() {
    Limits usual = Limits.DEFAULT;
    return new Limits(
        usual.settle(),
        usual.late(),
        usual.recovery(),
        usual.duplicateShare(),
        usual.residentBytes(),
        Duration.ofSeconds(2 * APART_SECONDS));
  }

  @Override
  public void strike(Stage stage) throws Exception {
    ClusterNode node = stage.cluster().anyOwner(stage.random());
    stage.during(
        "clock of " + node,
        () -> {
          set(stage, node, APART_SECONDS);
          stage.go(4000, 8000);
          for (int jumps = 0; jumps < JUMPS; jumps++) {
            set(stage, node, stage.millis(-APART_SECONDS, APART_SECONDS));
            stage.go(500, 4000);
          }
          ClusterNode other = stage.cluster().any(stage.random());
          other.kill9(); // so that partitions move between the clocks
          stage.cluster().recover();
          set(stage, node, 0);
        });
    stage.go(1500, 3500);
  }

  private static void set(Stage stage, ClusterNode node, int seconds) throws Exception {
    stage.history().note("clock of " + node + ": " + seconds + " s ahead");
    node.clock().set(Duration.ofSeconds(seconds));
  }
}
