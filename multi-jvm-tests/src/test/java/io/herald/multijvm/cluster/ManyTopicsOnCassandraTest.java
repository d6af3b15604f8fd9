package io.herald.multijvm.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.SharedCassandra;
import io.herald.multijvm.harness.StartsCluster;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Many topics on the Cassandra store. */
@Tag("long")
@Tag("campaign")
@HeraldOnly("has no such store")
@Timeout(900)
@StartsCluster
class ManyTopicsOnCassandraTest extends ManyTopicsFailoverScenario {
  @RegisterExtension static final SharedCassandra CASSANDRA = new SharedCassandra();

  @Override
  TestCluster start() throws Exception {
    var shape =
        new ClusterShape(
            "three nodes on Cassandra", 3, true, false, true, false, false, false, FLAGS);
    return TestCluster.start(shape.with(List.of("--rebalance-interval=1h")), CASSANDRA);
  }

  @Override
  void expectOnlyPlannedTransfers(String log) {
    assertThat(log).doesNotContain("to better connected nodes");
  }
}
