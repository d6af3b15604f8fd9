package io.herald.multijvm;

import org.junit.jupiter.api.extension.RegisterExtension;

/** The client suite against three nodes with the replicated store. */
@HeraldOnly("has no such store")
@StartsCluster
class ClientsOnReplicatedTest extends ClientSuite {
  @RegisterExtension static final SuiteBroker BROKER = SuiteBroker.replicated();
}
