package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.CpuHogs;
import io.herald.multijvm.faults.load.Workload;

/**
 * Other processes take almost all CPU time. The nodes may be slow, but must keep serving. This also
 * starves any other test, so the short profile has it only in {@link StarvedClusterTest}.
 */
record CpuStarvation(ClusterShape shape) implements Fault {
  private static final int CHECKS = 3;

  @Override
  public String name() {
    return "34 CPU starvation";
  }

  @Override
  public void strike(Stage stage) throws Exception {
    stage.during(
        "CPU starvation",
        () -> {
          CpuHogs hogs = CpuHogs.start();
          try (hogs) {
            for (int check = 0; check < CHECKS; check++) {
              stage.go(5000, 10_000);
              new Availability(stage).expectThrough(stage.cluster().nodes(), "while starved");
            }
          }
          stage.cluster().awaitUp();
        });
    stage.go(1500, 3500);
  }

  @Override
  public Workload.Plan plan() {
    return Workload.Plan.LIGHT;
  }
}
