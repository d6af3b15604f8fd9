package io.herald.multijvm;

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
