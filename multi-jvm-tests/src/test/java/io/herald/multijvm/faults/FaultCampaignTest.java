package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.CpuHogs;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.harness.HeraldOnly;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.parallel.Isolated;

/** Runs the whole catalog with a new seed, {@code -Dfaults.passes} times. */
@Tag("long")
@Tag("campaign")
@HeraldOnly("keeps messages in memory and loses them")
@Isolated("starves all other tests")
class FaultCampaignTest {
  private static final int STRIKES = 2;

  @AutoClose private final Rounds rounds = new Rounds(FaultCampaignTest::start);

  @TestFactory
  Stream<DynamicTest> nothingIsLostWhateverBreaks() {
    long seed = Long.getLong("faults.seed", System.nanoTime());
    return IntStream.range(0, Integer.getInteger("faults.passes", 1))
        .boxed()
        .flatMap(pass -> rounds.tests(FaultCatalog.all(), seed + pass, STRIKES));
  }

  /** The cluster that is to be starved must also form without CPU time. */
  private static TestCluster start(ClusterShape shape) throws Exception {
    if (!shape.equals(FaultCatalog.STARVATION.shape())) {
      return TestCluster.start(shape);
    }
    CpuHogs hogs = CpuHogs.start();
    try (hogs) {
      return TestCluster.start(shape);
    }
  }
}
