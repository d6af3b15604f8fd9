package io.herald.multijvm;

import org.junit.jupiter.api.extension.RegisterExtension;

/** The client suite against one node with the embedded store. */
class ClientsOnEmbeddedTest extends ClientSuite {
  @RegisterExtension static final SuiteBroker BROKER = SuiteBroker.embedded();
}
