package io.herald.multijvm.model;

import io.herald.multijvm.LaunchOptions;
import java.time.Duration;
import org.junit.jupiter.api.Tag;

/** The reference model against three nodes with the replicated store. */
@Tag("long")
class ModelOnReplicatedTest extends ModelSuite {
  ModelOnReplicatedTest() {
    super(Store.REPLICATED, LaunchOptions::defaults, Duration.ofMinutes(1), Duration.ofMinutes(20));
  }
}
