package io.herald.multijvm.model;

import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.StartsCluster;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;

/** The reference model against three nodes with the replicated store. */
@Tag("long")
@Tag("turn-3")
@StartsCluster
class ModelOnReplicatedTest extends ModelSuite {

  ModelOnReplicatedTest() {
    super(Store.REPLICATED, LaunchOptions::defaults, Duration.ofMinutes(20), List.of());
  }
}
