package io.herald.multijvm;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;

/** A node with the Cassandra store that was killed. */
@Tag("long")
@HeraldOnly("has no such store")
class RestartAfterKillOnCassandraTest extends RestartScenario {
  @RegisterExtension static final SharedCassandra CASSANDRA = new SharedCassandra();

  @Override
  LaunchOptions options() throws Exception {
    return CASSANDRA.node();
  }

  @Override
  void end(BrokerProcess first) throws Exception {
    new HttpProbe(first.http()).awaitStoredCursors();
    first.kill9();
  }
}
