package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.history.Limits;
import io.herald.multijvm.faults.load.Workload;

/** A failure that is injected and then repaired. */
interface Fault {
  /** What it does, such as {@code kill -9 of all}. */
  String name();

  /** The nodes it needs. */
  ClusterShape shape();

  /**
   * Injects and repairs the fault within {@link Stage#during} windows. Called repeatedly while the
   * load runs.
   */
  void strike(Stage stage) throws Exception;

  /** The workload to run during the fault. */
  default Workload.Plan plan() {
    return Workload.Plan.DEFAULT;
  }

  /** The tolerances for the checker. */
  default Limits limits() {
    return Limits.DEFAULT;
  }

  /** Inspects the remaining state after everything has been consumed. */
  default void inspect(Stage stage) throws Exception {}
}
