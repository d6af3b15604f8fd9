package io.herald.multijvm.model;

import io.herald.multijvm.LaunchOptions;
import java.time.Duration;
import java.util.List;

/** The reference model against one node with the embedded store. */
class ModelOnEmbeddedTest extends ModelSuite {
  static final List<Long> SEEDS = List.of(83L, 36L, 488L);

  ModelOnEmbeddedTest() {
    super(Store.EMBEDDED, LaunchOptions::defaults, Duration.ofHours(1), SEEDS);
  }
}
