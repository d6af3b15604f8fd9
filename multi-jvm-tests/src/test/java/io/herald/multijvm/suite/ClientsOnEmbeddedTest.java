package io.herald.multijvm.suite;

import io.herald.multijvm.harness.HeraldOnly;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * The client suite against one node with the embedded store, and the scenarios that only decode
 * requests, which no store affects.
 */
class ClientsOnEmbeddedTest extends ClientSuite {
  @RegisterExtension static final SuiteBroker BROKER = SuiteBroker.embedded();

  @Nested
  class HttpPublish extends HttpPublishScenario {}

  @Nested
  @HeraldOnly("has no OTLP endpoint")
  class Otlp extends OtlpScenario {}
}
