package io.herald.multijvm.suite;

import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.StartsCluster;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The client suite against three nodes with the replicated store. */
@Tag("long")
@HeraldOnly("has no such store")
@StartsCluster
class ClientsOnReplicatedTest extends ClientSuite {
  @RegisterExtension static final SuiteBroker BROKER = SuiteBroker.replicated();

  @Nested
  class SharedTopics extends SharedTopicScenario {}
}
