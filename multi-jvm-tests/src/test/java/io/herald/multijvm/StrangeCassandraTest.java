package io.herald.multijvm;

import static org.assertj.core.api.Assertions.assertThat;

import com.datastax.oss.driver.api.core.CqlSession;
import com.fasterxml.jackson.databind.JsonNode;
import io.herald.persistence.cassandra.CassandraConnection;
import io.herald.persistence.cassandra.CassandraContact;
import io.herald.persistence.cassandra.CassandraException;
import io.herald.persistence.cassandra.CassandraSchema;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Tests a Cassandra that is configured differently from {@code herald cassandra}: it requires a
 * password, acknowledges before the fsync, and is not the one that the other nodes use. Those nodes
 * must not join the node that uses it.
 */
@Tag("long")
@HeraldOnly("has no such store")
@StartsCluster
class StrangeCassandraTest {
  /** Contains quotes, a backslash and HOCON substitution syntax. */
  private static final String PASSWORD = "it's \"${no}\" p\\ssword";

  private static final String KEYSPACE = SharedCassandra.COMMON;
  private static final String MISFIT = "this node's settings differ from the cluster's: ";
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  @RegisterExtension static final SharedCassandra OTHER = new SharedCassandra();

  private static CassandraProcess cassandra;
  private static Path files;

  /** Reads the password from a file. */
  private static BrokerProcess node;

  @BeforeAll
  static void start() throws Exception {
    cassandra = CassandraProcess.startPeriodicWithUsers();
    files = WorkDirectory.create();
    try (CassandraConnection connection = openAsFirstUser()) {
      new CassandraSchema(connection).apply(1);
    }
    createUser();
    node =
        BrokerProcess.start(
            options().withHerald("--config", config("herald", PASSWORD).toString()));
  }

  @AfterAll
  static void stop() throws IOException {
    node.close();
    cassandra.close();
    WorkDirectory.delete(files);
  }

  @Test
  void thePasswordIsReadFromAFileAndNeverShown() throws Exception {
    try (NsqConnection client = NsqConnection.open(node.tcp())) {
      client.sub("topic", "channel");
      client.rdy(1);
      client.pub("topic", "kept by one who may");
      assertThat(client.delivery().text()).isEqualTo("kept by one who may");
      assertThat(node.logged("ssword")).isEmpty();
      assertThat(node.logged("warning"))
          .anyMatch(line -> line.contains("commitlog_sync is periodic: Cassandra acknowledges"))
          .anyMatch(line -> line.contains("replication factor 1: losing one Cassandra node"));
    }
  }

  @Test
  void thePasswordCanBeSetInAVariable() throws Exception {
    LaunchOptions options =
        options()
            .withWrapper(List.of("env", "HERALD_CASSANDRA_PASSWORD=" + PASSWORD))
            .withHerald("--cassandra-username", "herald")
            .with("--require-durable-cassandra=true");
    FailedStart.expect(
            options,
            "commitlog_sync is periodic: Cassandra acknowledges before fsync, so a power failure on its"
                + " nodes loses acknowledged messages; set it to batch or group"
                + " (--require-durable-cassandra)")
        .doesNotContain("ssword");
  }

  @Test
  void anAuthenticationFailureIsReportedImmediately() throws Exception {
    String where = cassandra.address();
    String refusal = "Cassandra at " + where + " rejected the credentials: ";
    String wrong =
        refusal
            + "Authentication error on node /"
            + where
            + ": server replied with 'Provided username herald and/or password are incorrect'"
            + " to AuthResponse request";
    FailedStart.expect(
            options().withHerald("--config", config("herald", "wrong").toString()), wrong)
        .doesNotContain("waiting for Cassandra");
    FailedStart.expect(
        options(),
        refusal
            + "Authentication error on node /"
            + where
            + ": Node /"
            + where
            + " requires authentication");
    assertThat(
            HeraldTool.result(
                "schema",
                "apply",
                "--cassandra",
                where,
                "--cassandra-username=herald",
                "--cassandra-password=wrong"))
        .isEqualTo(new HeraldTool.Result(1, "herald: " + wrong + "\n"));
  }

  /** 127.0.0.1:9042 is the default on every node, but refers to a different Cassandra on each. */
  @Test
  void nodesWithDifferentCassandrasDoNotFormACluster() throws Exception {
    FailedStart.expect(joining(OTHER.common()), MISFIT + "cassandra-schema-id is ");
    assertThat(
            node.logged(
                "Rejected a node that tried to join the cluster because its settings differ:"
                    + " cassandra-schema-id is "))
        .hasSize(1);
    expectUndisturbed();
  }

  @Test
  void aNodeWithAnEmbeddedStoreIsRejected() throws Exception {
    FailedStart.expect(
        joining(LaunchOptions.defaults()), MISFIT + "store is embedded here and cassandra there");
    expectUndisturbed();
  }

  @Test
  void aNodeWithAnotherKeyspaceIsRejected() throws Exception {
    LaunchOptions other = OTHER.node();
    List<String> flags = other.heraldFlags();
    String keyspace = flags.get(flags.indexOf("--cassandra-keyspace") + 1);
    FailedStart.expect(
        joining(other), MISFIT + "cassandra-keyspace is " + keyspace + " here and common there");
    expectUndisturbed();
  }

  /** It would form a second cluster, and the two would compete for the partitions. */
  @Test
  void aNodeWithoutSeedsStartsNoSecondClusterInTheSameKeyspace() throws Exception {
    LaunchOptions options =
        options()
            .withHerald("--config", config("herald", PASSWORD).toString())
            .withHerald("--cluster-join-timeout", "18s");
    FailedStart.expect(
        options,
        "could not join the cluster within 18s: other nodes use the same Cassandra keyspace: "
            + cluster().get("self").asText()
            + ". To join them, use one of them as --cluster-seed");
    expectUndisturbed();
  }

  private static LaunchOptions joining(LaunchOptions options) throws Exception {
    return options.withHerald("--cluster-seed", cluster().get("self").asText());
  }

  private static void expectUndisturbed() throws Exception {
    assertThat(cluster().get("members")).hasSize(1);
    assertThat(node.loggedFailures()).isEmpty();
    try (NsqConnection client = NsqConnection.open(node.tcp())) {
      client.pub("undisturbed", "message");
    }
  }

  private static JsonNode cluster() throws Exception {
    return new HttpProbe(node.lookupHttp()).get("/cluster").json();
  }

  private static LaunchOptions options() {
    return SharedCassandra.onKeyspace(cassandra, KEYSPACE);
  }

  private static Path config(String user, String password) throws IOException {
    String quoted = password.replace("\\", "\\\\").replace("\"", "\\\"");
    return Files.writeString(
        Files.createTempFile(files, "herald", ".conf"),
        "herald { cassandra-username = " + user + ", cassandra-password = \"" + quoted + "\" }\n");
  }

  /** The server creates its default user shortly after it starts responding. */
  private static CassandraConnection openAsFirstUser() throws Exception {
    CassandraContact contact =
        new CassandraContact(
            List.of(cassandra.address()), "datacenter1", KEYSPACE, "cassandra", "cassandra");
    return Await.until(
            "the first user can log in",
            TIMEOUT,
            () -> openIfPossible(contact),
            Optional::isPresent)
        .orElseThrow();
  }

  private static Optional<CassandraConnection> openIfPossible(CassandraContact contact) {
    try {
      return Optional.of(CassandraConnection.open(contact, TIMEOUT));
    } catch (CassandraException notYet) {
      return Optional.empty();
    }
  }

  private static void createUser() {
    try (CqlSession session = cassandra.session("cassandra", "cassandra")) {
      session.execute(
          "CREATE ROLE herald WITH LOGIN = true AND PASSWORD = '"
              + PASSWORD.replace("'", "''")
              + "'");
    }
  }
}
