package io.herald.multijvm.model;

import io.herald.multijvm.LaunchOptions;
import java.time.Duration;
import org.junit.jupiter.api.Order;

/** The reference model against one node with the embedded store. */
@Order(4) // takes long: see junit-platform.properties
class ModelOnEmbeddedTest extends ModelSuite {
  ModelOnEmbeddedTest() {
    super(Store.EMBEDDED, LaunchOptions::defaults, Duration.ofSeconds(50), Duration.ofHours(1));
  }
}
