package io.herald.multijvm.model;

import io.herald.multijvm.harness.SharedCassandra;
import io.herald.multijvm.harness.StartsCluster;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The reference model against two nodes with the Cassandra store. */
@Tag("long")
@Tag("turn-1")
@StartsCluster
class ModelOnCassandraTest extends ModelSuite {
  @RegisterExtension static final SharedCassandra CASSANDRA = new SharedCassandra();

  /** The simulation does not cover this store. */
  private static final List<Long> SEEDS = List.of(624L, 597L);

  ModelOnCassandraTest() {
    super(Store.CASSANDRA, CASSANDRA::node, Duration.ofMinutes(20), SEEDS);
  }

  @Test
  void aKeyBlockAndATailedBacklogSurviveAFailover() throws Exception {
    assertPasses(
        """
        MPUB a count=3 once=true key=k1
        PUB a batches=1200 pipelined=true once=true key=k1
        SUB a
        wait millis=500
        crash
        republish a
        """);
  }
}
