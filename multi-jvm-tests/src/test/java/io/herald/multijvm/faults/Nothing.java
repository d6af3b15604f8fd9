package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterShape;

/** No fault: any violation reported here is a bug in the checker. */
record Nothing(ClusterShape shape) implements Fault {
  @Override
  public String name() {
    return "1 none";
  }

  @Override
  public void strike(Stage stage) {
    stage.go(500, 1500);
  }
}
