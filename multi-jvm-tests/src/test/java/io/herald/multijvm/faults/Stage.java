package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.faults.history.FaultWindow;
import io.herald.multijvm.faults.history.History;
import io.herald.multijvm.faults.load.Workload;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.Random;

/**
 * The environment that a fault acts on.
 *
 * @param random the source of all random choices
 */
record Stage(TestCluster cluster, Workload workload, History history, Random random) {
  /** Injects a fault and repairs it. */
  interface Deed {
    void run() throws Exception;
  }

  /** Runs an action during which a few duplicates and delays are tolerated. */
  void during(String name, Deed deed) throws Exception {
    FaultWindow window = history.fault(name);
    deed.run();
    window.close();
  }

  /** Lets the load run for a while. */
  void go(int shortestMillis, int longestMillis) {
    Await.pass(Duration.ofMillis(millis(shortestMillis, longestMillis)));
  }

  int millis(int shortest, int longest) {
    return shortest + random.nextInt(longest - shortest + 1);
  }
}
