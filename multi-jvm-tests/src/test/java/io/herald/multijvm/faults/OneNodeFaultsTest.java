package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.harness.HeraldOnly;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;

/** Bad clients, crashes and power cuts on one node with the embedded store. */
@Tag("long")
@HeraldOnly("keeps messages in memory and loses them")
class OneNodeFaultsTest {
  @AutoClose private final Rounds rounds = new Rounds(TestCluster::start);

  @TestFactory
  Stream<DynamicTest> nothingIsLostWhateverBreaks() {
    return rounds.tests(FaultCatalog.ONE_NODE);
  }
}
