package io.herald.multijvm.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.HeraldOnly;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.CpuHogs;
import io.herald.multijvm.faults.harness.TestCluster;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.parallel.Isolated;

/** A replicated cluster with default settings on a machine that has almost no CPU time left. */
@Tag("long")
@Tag("campaign")
@HeraldOnly("has no replication")
@EnabledIf(value = "io.herald.testkit.Volume#isLong", disabledReason = "takes up to ten minutes")
@Isolated("starves all other tests")
class StarvedClusterTest {
  private static final ClusterShape SHAPE = ClusterShape.THREE_REPLICATED;

  @Test
  void aStarvedClusterFormsAndKeepsServing() throws Exception {
    long seed = Long.getLong("faults.seed", System.nanoTime());
    try (TestCluster cluster = startStarved()) {
      RoundResult result = new Round(new CpuStarvation(SHAPE), seed, cluster).play(1, 1000);
      System.out.println(result.row());
      assertThat(result.report().violations())
          .as("-Dfaults.seed=%d, %s", seed, result.history())
          .isEmpty();
    }
  }

  private static TestCluster startStarved() throws Exception {
    CpuHogs hogs = CpuHogs.start();
    try (hogs) {
      return TestCluster.start(SHAPE);
    }
  }
}
