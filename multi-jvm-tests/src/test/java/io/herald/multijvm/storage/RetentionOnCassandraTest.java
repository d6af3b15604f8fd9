package io.herald.multijvm.storage;

import com.datastax.oss.driver.api.core.CqlSession;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.SharedCassandra;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Per-topic retention with the Cassandra store: rows are deleted. */
@Tag("long")
@HeraldOnly("has no such store")
class RetentionOnCassandraTest extends RetentionScenario {
  @RegisterExtension static final SharedCassandra CASSANDRA = new SharedCassandra();

  private String keyspace;

  @Override
  LaunchOptions store() throws Exception {
    LaunchOptions node = CASSANDRA.node();
    keyspace = node.heraldFlags().get(node.heraldFlags().indexOf("--cassandra-keyspace") + 1);
    return node;
  }

  /** The number of segment rows, including messages. */
  @Override
  long size(Path dataPath) {
    try (CqlSession session = CASSANDRA.process().session()) {
      return session.execute("SELECT persistence_id FROM " + keyspace + ".messages").all().stream()
          .filter(row -> row.getString("persistence_id").startsWith("segment"))
          .count();
    }
  }
}
