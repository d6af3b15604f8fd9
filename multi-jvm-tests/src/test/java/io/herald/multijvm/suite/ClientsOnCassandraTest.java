package io.herald.multijvm.suite;

import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.SharedCassandra;
import io.herald.multijvm.harness.StartsCluster;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The client suite against two nodes with the Cassandra store. */
@Tag("long")
@HeraldOnly("has no such store")
@StartsCluster
class ClientsOnCassandraTest extends ClientSuite {
  @Order(1)
  @RegisterExtension
  static final SharedCassandra CASSANDRA = new SharedCassandra();

  @Order(2)
  @RegisterExtension
  static final SuiteBroker BROKER = SuiteBroker.on(CASSANDRA);

  @Nested
  class SharedTopics extends SharedTopicScenario {}
}
