package io.herald.multijvm.model;

import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.StartsCluster;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The reference model against a replicated cluster that adds, loses and removes nodes. */
@Tag("long")
@Tag("campaign")
@StartsCluster
class ModelOnElasticTest extends ModelSuite {
  ModelOnElasticTest() {
    super(Store.ELASTIC, LaunchOptions::defaults, Duration.ofMinutes(20), List.of());
  }

  @Test
  void allStateSurvivesGrowthRepairAndRecovery() throws Exception {
    assertPasses(
        """
        /topic/partition/expand a partition_num=4
        /channel/create a/c
        /channel/config a/c max-attempts=2
        /channel/create b/c
        /channel/config b/c order-by=key
        /topic/config b local-retention-age=0s
        MPUB b batches=3 count=8 size=65000 key=k1
        MPUB b count=3 once=true key=k2
        MPUB a batches=8 count=5 poison=true
        SUB a/c poison=REQ stay=true
        DPUB a defer=20000 & grow
        MPUB a batches=40 count=2 poison=true node=3
        /channel/create a/d from=beginning
        republish b
        MPUB b count=9 key=k1 & repair node=1
        /channel/redrive a/c
        inspect a/d
        /cluster/remove node=2
        DPUB b defer=20000 key=k2
        MPUB a batches=40 count=2 & /cluster/recover node=2
        republish b
        MPUB b count=9 key=k1
        /channel/seek a/c to=id message=10
        inspect b/c
        """);
  }
}
