package io.herald.multijvm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.datastax.oss.driver.api.core.CqlSession;
import io.herald.testkit.FreePort;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** If a node cannot or should not use its Cassandra, it prints one clear line and exits. */
@Tag("long")
@HeraldOnly("has no such store")
class CassandraStartTest {
  @RegisterExtension static final SharedCassandra CASSANDRA = new SharedCassandra();

  /** A shared keyspace whose schema versions each test sets, because creating tables is slow. */
  private static String keyspace;

  private static CqlSession session;

  @BeforeAll
  static void applySchema() throws Exception {
    keyspace = SharedCassandra.newKeyspace();
    SharedCassandra.applySchema(CASSANDRA.process(), keyspace);
    session = CASSANDRA.process().session();
  }

  @AfterAll
  static void close() {
    session.close();
  }

  @Test
  void withoutASchemaTheNodeExplainsHowToCreateIt() {
    FailedStart.expect(
        SharedCassandra.onKeyspace(CASSANDRA.process(), "nobodys"),
        "Cassandra has no keyspace nobodys; run: herald schema apply --cassandra "
            + CASSANDRA.process().address());
  }

  @Test
  void aNewerSchemaIsNotTouched() throws Exception {
    setVersion("herald", 2);
    FailedStart.expect(
        SharedCassandra.onKeyspace(CASSANDRA.process(), keyspace),
        "the schema in keyspace "
            + keyspace
            + " has version 2, but this release supports only 1: use a newer Herald");
    assertThatThrownBy(() -> SharedCassandra.applySchema(CASSANDRA.process(), keyspace))
        .hasMessageContaining("use a newer Herald");
  }

  @Test
  void eventsOfAnotherFormatAreNotRead() throws Exception {
    setVersion("herald", 1);
    session.execute("DELETE FROM " + keyspace + ".schema_version WHERE part = 'events'");
    String instead =
        ", but this release reads format 1: start with another --cassandra-keyspace, or with the"
            + " release that wrote it";
    String development = "keyspace " + keyspace + " has data from a development version" + instead;
    FailedStart.expect(SharedCassandra.onKeyspace(CASSANDRA.process(), keyspace), development);
    assertThatThrownBy(() -> SharedCassandra.applySchema(CASSANDRA.process(), keyspace))
        .hasMessage(development);

    setVersion("events", 2);
    FailedStart.expect(
        SharedCassandra.onKeyspace(CASSANDRA.process(), keyspace),
        "keyspace " + keyspace + " has data in format 2" + instead);
  }

  @Test
  void anUnreachableCassandraIsRetriedAndThenReported() {
    LaunchOptions options =
        LaunchOptions.defaults()
            .withHerald("--store", "cassandra")
            .withHerald("--cassandra", "127.0.0.1:1")
            .withHerald("--cluster-join-timeout", "6s");
    FailedStart.expect(options, "Cassandra at 127.0.0.1:1 is not responding: Connection refused")
        .contains("waiting for Cassandra at 127.0.0.1:1: Connection refused");
  }

  /** Otherwise, a cluster could not restart after a power outage that destroyed the first seed. */
  @Test
  void theNextSeedFormsTheClusterIfTheFirstIsMissing() throws Exception {
    String own = FreePort.address();
    LaunchOptions options =
        CASSANDRA
            .node()
            .withHerald("--cluster-address", own)
            .withHerald("--cluster-seed", "127.0.0.1:1")
            .withHerald("--cluster-seed", own);
    try (BrokerProcess node = BrokerProcess.start(options)) {
      HttpProbe http = new HttpProbe(node.http());
      assertThat(http.post("/pub?topic=orders", "one").status()).isEqualTo(200);
    }
  }

  @Test
  void anUnknownHostIsReported() {
    LaunchOptions options =
        LaunchOptions.defaults()
            .withHerald("--store", "cassandra")
            .withHerald("--cassandra", "missing.invalid:9042")
            .withHerald("--cluster-join-timeout", "1s");
    FailedStart.expect(
        options,
        "Cassandra at missing.invalid:9042 is not responding: unknown host missing.invalid");
  }

  @Test
  void anUnknownDatacenterIsReported() throws Exception {
    FailedStart.expect(
        SharedCassandra.onKeyspace(CASSANDRA.process(), keyspace)
            .withHerald("--cassandra-datacenter", "nowhere"),
        "Cassandra at "
            + CASSANDRA.process().address()
            + " has no data center nowhere (--cassandra-datacenter); it has datacenter1");
  }

  @Test
  void aMissingOrOutdatedSchemaIsReportedWithTheFix() throws Exception {
    String apply = "; run: herald schema apply --cassandra " + CASSANDRA.process().address();
    String empty = SharedCassandra.newKeyspace();
    createKeyspace(empty, 1);
    FailedStart.expect(
        SharedCassandra.onKeyspace(CASSANDRA.process(), empty),
        "keyspace " + empty + " has no schema" + apply + " --cassandra-keyspace " + empty);

    setVersion("herald", 0);
    FailedStart.expect(
        SharedCassandra.onKeyspace(CASSANDRA.process(), keyspace),
        "the schema in keyspace " + keyspace + " has version 0, but this release needs 1" + apply);
  }

  /** QUORUM needs two of three replicas, so no write could ever succeed. */
  @Test
  void moreReplicasThanNodesAreRejected() throws Exception {
    String triple = SharedCassandra.newKeyspace();
    HeraldTool.Result applied = applySchema(triple, "--replication-factor=3");
    assertThat(applied)
        .isEqualTo(
            new HeraldTool.Result(
                1,
                "herald: replication factor 3 needs 3 Cassandra nodes in datacenter1, but there is"
                    + " 1\n"));

    createKeyspace(triple, 3);
    String tooFew = "Not enough replicas available for query at consistency QUORUM (2 required but";
    assertThat(applySchema(triple))
        .matches(result -> result.exitCode() == 1)
        .extracting(HeraldTool.Result::output)
        .asString()
        .startsWith("herald: cannot apply the schema: " + tooFew)
        .hasLineCount(1);
    FailedStart.expect(
        SharedCassandra.onKeyspace(CASSANDRA.process(), triple),
        "cannot check Cassandra: " + tooFew);
  }

  private static HeraldTool.Result applySchema(String keyspace, String... flags) throws Exception {
    List<String> arguments = new ArrayList<>(List.of("schema", "apply"));
    arguments.addAll(List.of("--cassandra", CASSANDRA.process().address()));
    arguments.addAll(List.of("--cassandra-keyspace", keyspace));
    arguments.addAll(List.of(flags));
    return HeraldTool.result(arguments.toArray(String[]::new));
  }

  private static void createKeyspace(String keyspace, int replicationFactor) {
    session.execute(
        "CREATE KEYSPACE "
            + keyspace
            + " WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
            + replicationFactor
            + "}");
  }

  /**
   * @param part {@code herald} for the tables, {@code events} for what is in them
   */
  private static void setVersion(String part, int version) {
    session.execute(
        "UPDATE %s.schema_version SET version = %d WHERE part = '%s'"
            .formatted(keyspace, version, part));
  }
}
