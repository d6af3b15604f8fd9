package io.herald.multijvm.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.datastax.oss.driver.api.core.CqlSession;
import io.herald.common.format.DataFormat;
import io.herald.config.Durability;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.FailedStart;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HeraldTool;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.SharedCassandra;
import io.herald.persistence.cassandra.CassandraChecks;
import io.herald.persistence.cassandra.CassandraConnection;
import io.herald.persistence.cassandra.CassandraContact;
import io.herald.persistence.cassandra.CassandraDurability;
import io.herald.persistence.cassandra.CassandraException;
import io.herald.persistence.cassandra.CassandraSchema;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** If a node cannot or should not use its Cassandra, it prints one clear line and exits. */
@Tag("long")
@HeraldOnly("has no such store")
class CassandraStartTest {
  private static final Duration LIMIT = Duration.ofMinutes(1);

  @RegisterExtension static final SharedCassandra CASSANDRA = new SharedCassandra();

  private final String keyspace = SharedCassandra.newKeyspace();

  @Test
  void withoutAKeyspaceTheNodeExplainsHowToCreateIt() {
    FailedStart.expect(
        SharedCassandra.onKeyspace(CASSANDRA.process(), keyspace),
        "Cassandra has no keyspace " + keyspace + "; " + fix());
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

  @Test
  void anUnknownHostOrDatacenterIsReported() {
    assertThatThrownBy(() -> open("missing.invalid:9042", "datacenter1", Duration.ZERO))
        .hasMessageStartingWith(
            "Cassandra at missing.invalid:9042 is not responding: unknown host missing.invalid");
    assertThatThrownBy(() -> open(address(), "nowhere", LIMIT))
        .hasMessageEndingWith(
            " has no data center nowhere (--cassandra-datacenter); it has datacenter1");
  }

  @Test
  void onlyTheSchemaAndEventFormatOfThisReleaseAreUsed() throws Exception {
    try (CassandraConnection connection = open(address(), "datacenter1", LIMIT);
        CqlSession session = CASSANDRA.process().session()) {
      CassandraChecks checks = checks(connection);
      CassandraSchema schema = new CassandraSchema(connection);
      createKeyspace(session, 1);
      assertThatThrownBy(checks::run).hasMessageEndingWith(" has no schema; " + fix());
      schema.apply(1);
      assertThat(checks.run()).singleElement().asString().startsWith("replication factor 1");
      assertThat(checks.writeBytesMax())
          .as("half a commit log segment")
          .isBetween(7 << 20, 8 << 20);

      session.execute("ALTER KEYSPACE " + keyspace + " WITH durable_writes = false");
      assertThatThrownBy(checks::run).hasMessageEndingWith(" WITH durable_writes = true");
      session.execute("ALTER KEYSPACE " + keyspace + " WITH durable_writes = true");

      setVersion(session, "herald", 0);
      assertThatThrownBy(checks::run)
          .hasMessageEndingWith(" has version 0, but this release needs 1; " + fix());
      setVersion(session, "herald", 2);
      String newer = " has version 2, but this release supports only 1: use a newer Herald";
      assertThatThrownBy(checks::run).hasMessageEndingWith(newer);
      assertThatThrownBy(() -> schema.apply(1)).hasMessageEndingWith(newer);

      setVersion(session, "herald", 1);
      for (int format : new int[] {1, 3}) {
        setVersion(session, "events", format);
        String other = " has data in format " + format + ", but this release reads format 2: start";
        assertThatThrownBy(() -> schema.apply(1)).hasMessageContaining(other);
        assertThatThrownBy(checks::run).hasMessageContaining(other);
      }
      setVersion(session, "events", DataFormat.NEWEST.number() + 1);
      assertThatThrownBy(() -> schema.apply(1)).hasMessageContaining("later release");
      assertThatThrownBy(checks::run).hasMessageContaining("later release");
      session.execute("DELETE FROM " + keyspace + ".schema_version WHERE part = 'events'");
      String unnumbered = " has data without a format number, but this release reads format 2";
      assertThatThrownBy(checks::run).hasMessageContaining(unnumbered);
      assertThatThrownBy(() -> schema.apply(1)).hasMessageContaining(unnumbered);

      schema.allow(DataFormat.V9);
      schema.apply(1);
      assertThat(schema.format()).as("applying the schema lowers nothing").isEqualTo(DataFormat.V9);
    }
  }

  @Test
  void aRunningNodeAcknowledgesNothingWhileCassandraIsNotDurable() throws Exception {
    SharedCassandra.applySchema(CASSANDRA.process(), keyspace);
    LaunchOptions options =
        SharedCassandra.onKeyspace(CASSANDRA.process(), keyspace)
            .withHerald("--lease-duration", "4s");
    try (BrokerProcess node = BrokerProcess.start(options);
        CqlSession session = CASSANDRA.process().session()) {
      var http = new HttpProbe(node.http());
      Callable<String> publish = () -> http.post("/pub?topic=orders", "order").text();
      Await.until("a publish is accepted", LIMIT, publish::call, "OK"::equals);

      session.execute("ALTER KEYSPACE " + keyspace + " WITH durable_writes = false");
      Await.until(
          "a publish is rejected", LIMIT, publish::call, text -> text.contains("durable_writes"));

      session.execute("ALTER KEYSPACE " + keyspace + " WITH durable_writes = true");
      Await.until("a publish is accepted again", LIMIT, publish::call, "OK"::equals);
    }
  }

  /** QUORUM needs two of three replicas, so no write could ever succeed. */
  @Test
  void moreReplicasThanNodesAreRejected() throws Exception {
    assertThat(
            HeraldTool.result(
                "schema",
                "apply",
                "--cassandra=" + address(),
                "--cassandra-keyspace=" + keyspace,
                "--replication-factor=3"))
        .isEqualTo(
            new HeraldTool.Result(
                1,
                "herald: replication factor 3 needs 3 Cassandra nodes in datacenter1, but there is"
                    + " 1\n"));
    try (CassandraConnection connection = open(address(), "datacenter1", LIMIT);
        CqlSession session = CASSANDRA.process().session()) {
      createKeyspace(session, 3);
      String tooFew = "Not enough replicas available for query at consistency QUORUM (2 required";
      assertThatThrownBy(() -> new CassandraSchema(connection).apply(0))
          .hasMessageStartingWith("cannot apply the schema: " + tooFew);
      assertThatThrownBy(checks(connection)::run)
          .hasMessageStartingWith("cannot check Cassandra: " + tooFew);
    }
  }

  private static CassandraChecks checks(CassandraConnection connection) {
    return new CassandraChecks(connection, new CassandraDurability(connection, Durability.POWER));
  }

  private static String address() {
    return CASSANDRA.process().address();
  }

  private String fix() {
    return "run: herald schema apply --cassandra "
        + address()
        + " --cassandra-keyspace "
        + keyspace;
  }

  private CassandraConnection open(String address, String datacenter, Duration timeout)
      throws CassandraException {
    return CassandraConnection.open(
        new CassandraContact(List.of(address), datacenter, keyspace, "", ""), timeout);
  }

  private void createKeyspace(CqlSession session, int replicationFactor) {
    session.execute(
        "CREATE KEYSPACE "
            + keyspace
            + " WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
            + replicationFactor
            + "}");
  }

  /** The part is {@code herald} for the tables, and {@code events} for what is in them. */
  private void setVersion(CqlSession session, String part, int version) {
    session.execute(
        "UPDATE %s.schema_version SET version = %d WHERE part = '%s'"
            .formatted(keyspace, version, part));
  }
}
