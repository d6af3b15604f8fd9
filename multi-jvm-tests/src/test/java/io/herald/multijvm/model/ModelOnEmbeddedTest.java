package io.herald.multijvm.model;

import io.herald.multijvm.LaunchOptions;
import java.time.Duration;

/** The reference model against one node with the embedded store. */
class ModelOnEmbeddedTest extends ModelSuite {
  ModelOnEmbeddedTest() {
    super(Store.EMBEDDED, LaunchOptions::defaults, Duration.ofSeconds(50), Duration.ofHours(1));
  }
}
