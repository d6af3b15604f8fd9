package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.SharedCassandra;
import io.herald.multijvm.harness.StartsCluster;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The failures of docs/guarantees.md, on one cluster for each store. */
@Tag("long")
@HeraldOnly("keeps messages in memory and loses them")
@StartsCluster
class FaultsTest {
  @RegisterExtension static final SharedCassandra CASSANDRA = new SharedCassandra();

  @AutoClose
  private final Rounds rounds =
      new Rounds(
          shape ->
              shape.hasCassandra()
                  ? TestCluster.start(shape, CASSANDRA)
                  : TestCluster.start(shape));

  @TestFactory
  Stream<DynamicTest> independentNodesSurviveNetworkFaults() {
    return rounds.tests(List.of(FaultCatalog.INDEPENDENT_NODES));
  }

  @TestFactory
  @Tag("turn-0")
  Stream<DynamicTest> replicasSurviveDiskFaults() {
    return rounds.tests(List.of(FaultCatalog.REPLICA_DISKS));
  }

  @TestFactory
  @Tag("turn-1")
  Stream<DynamicTest> replicasSurviveNodeAndNetworkFaults() {
    return rounds.tests(List.of(FaultCatalog.REPLICA_NODES));
  }

  @TestFactory
  @Tag("turn-2")
  Stream<DynamicTest> nodesOnCassandraSurviveFaults() {
    return rounds.tests(List.of(FaultCatalog.CASSANDRA));
  }
}
