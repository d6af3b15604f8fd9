package io.herald.multijvm;

import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The client suite against three nodes with the replicated store. */
@HeraldOnly("has no such store")
@Order(3) // takes long: see junit-platform.properties
class ClientsOnReplicatedTest extends ClientSuite {
  @RegisterExtension static final SuiteBroker BROKER = SuiteBroker.replicated();
}
