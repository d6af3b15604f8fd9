package io.herald.multijvm.model;

import io.herald.multijvm.harness.LaunchOptions;
import java.time.Duration;
import java.util.List;

/** The reference model against one node with the embedded store. */
class ModelOnEmbeddedTest extends ModelSuite {

  ModelOnEmbeddedTest() {
    super(Store.EMBEDDED, LaunchOptions::defaults, Duration.ofHours(1), List.of());
  }
}
