package io.herald.multijvm.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.StartsCluster;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;

/** Many topics on the replicated store. */
@Tag("long")
@Tag("campaign")
@HeraldOnly("has no such store")
@Timeout(900)
@StartsCluster
class ManyTopicsOnReplicatedTest extends ManyTopicsFailoverScenario {
  private static final Pattern TRANSFER = Pattern.compile("Transferred leadership of Raft group");

  @Override
  TestCluster start() throws Exception {
    return TestCluster.start(
        ClusterShape.THREE_REPLICATED.with(FLAGS).with(List.of("--drain-timeout=30s")));
  }

  /**
   * The stopping node does not log its transfer. It gets a group back, and the other two may still
   * be moving.
   */
  @Override
  void expectOnlyPlannedTransfers(String log) {
    assertThat(TRANSFER.matcher(log).results().count()).as(log).isLessThanOrEqualTo(3);
  }
}
