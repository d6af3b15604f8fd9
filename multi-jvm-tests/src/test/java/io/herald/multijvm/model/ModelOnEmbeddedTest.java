package io.herald.multijvm.model;

import io.herald.multijvm.harness.LaunchOptions;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;

/** The reference model against one node with the embedded store. */
@Tag("long")
class ModelOnEmbeddedTest extends ModelSuite {

  ModelOnEmbeddedTest() {
    super(Store.EMBEDDED, LaunchOptions::defaults, Duration.ofHours(1), List.of());
  }
}
