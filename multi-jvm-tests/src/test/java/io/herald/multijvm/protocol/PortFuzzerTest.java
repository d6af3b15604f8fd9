package io.herald.multijvm.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.StartsCluster;
import io.herald.testkit.Await;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the {@link PortFuzzer} on an idle cluster. {@code MembershipTest} runs it under load. */
@Tag("long")
@HeraldOnly("has no cluster ports")
@StartsCluster
class PortFuzzerTest {
  @Test
  void aReplicatedNodeStillServesAfterMalformedInputOnEveryPort() throws Exception {
    try (TestCluster cluster = TestCluster.start(ClusterShape.THREE_REPLICATED)) {
      ClusterNode target = cluster.nodes().get(0);

      PortFuzzer.fuzz(target, Long.getLong("faults.seed", 1));

      cluster.awaitSettled();
      Await.until(
          "the node stores a message",
          () -> target.http().post("/pub?topic=afterward", "body").text(),
          "OK"::equals);
      for (ClusterNode node : cluster.nodes()) {
        assertThat(node.logOfAllLives()).doesNotContain("\tat ", "OutOfMemoryError");
      }
    }
  }
}
