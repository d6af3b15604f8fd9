package io.herald.multijvm.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.datastax.oss.driver.api.core.CqlSession;
import com.datastax.oss.driver.api.core.cql.Row;
import com.datastax.oss.protocol.internal.util.Bytes;
import com.fasterxml.jackson.databind.JsonNode;
import io.herald.broker.auth.BearerToken;
import io.herald.broker.auth.CallerLine;
import io.herald.multijvm.faults.harness.NodeAddresses;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.CassandraProcess;
import io.herald.multijvm.harness.FailedStart;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HeraldTool;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.SharedCassandra;
import io.herald.multijvm.harness.StartsCluster;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.persistence.RecordSerializer;
import io.herald.persistence.cassandra.CassandraConnection;
import io.herald.persistence.cassandra.CassandraContact;
import io.herald.persistence.cassandra.CassandraException;
import io.herald.persistence.cassandra.CassandraSchema;
import io.herald.persistence.timeline.TimelineAppended;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.tls.KeyKind;
import io.herald.testkit.tls.TestCertificates;
import java.io.IOException;
import java.net.http.HttpTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Tests two nodes that use certificates between them, require tokens, and share a Cassandra that
 * requires a password and acknowledges before the fsync. Nodes that do not fit must not join them.
 * The last test kills the first node.
 */
@Tag("long")
@HeraldOnly("knows no other nsqd")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@StartsCluster
class SharedStoreClusterTest {
  /** Contains quotes, a backslash and HOCON substitution syntax. */
  private static final String PASSWORD = "it's \"${no}\" p\\ssword";

  private static final String KEYSPACE = SharedCassandra.COMMON;
  private static final String MISFIT = "this node's settings differ from the cluster's: ";
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final int MESSAGES = 100;
  private static final int ATTEMPTS = 2;

  /** The keys of partitions 0 and 1. */
  private static final List<String> KEYS = List.of("b", "a");

  @RegisterExtension static final SharedCassandra OTHER = new SharedCassandra();

  private final TestCertificates ca = TestCertificates.create("cluster CA");
  private final String admin = BearerToken.random();
  private final String clerk = BearerToken.random();
  private final String seed = FreePort.address();
  private final List<BrokerProcess> nodes = new ArrayList<>();
  private CassandraProcess cassandra;
  private Path files;
  private LaunchOptions onOtherCassandra;

  /**
   * The first seed is missing, because a cluster must be able to restart after a power outage that
   * has destroyed it. One node reads the password from a file, and the other from a variable.
   */
  @BeforeAll
  void start() throws Exception {
    files = WorkDirectory.create();
    onOtherCassandra = OTHER.common();
    cassandra = CassandraProcess.startPeriodicWithUsers();
    Await.until("Cassandra has created its first user", LIMIT, this::applySchema, is -> is);
    try (CqlSession session = cassandra.session("cassandra", "cassandra")) {
      String quoted = PASSWORD.replace("'", "''");
      session.execute("CREATE ROLE herald WITH LOGIN = true AND PASSWORD = '" + quoted + "'");
    }
    String quoted = PASSWORD.replace("\\", "\\\\").replace("\"", "\\\"");
    Files.writeString(
        files.resolve("herald.conf"), "herald.cassandra-password = \"" + quoted + '"');
    Files.write(
        files.resolve("callers"),
        List.of(
            CallerLine.of("admin", BearerToken.hashText(admin), "admin", List.of()).toString(),
            CallerLine.of("clerk", BearerToken.hashText(clerk), "read", List.of("orders"))
                .toString()));
    nodes.add(
        BrokerProcess.start(
            member(withPassword().withHerald("--cluster-seed", "127.0.0.1:1"), "first")
                .withHerald("--cluster-address", seed)));
    List<String> variable = List.of("env", "HERALD_CASSANDRA_PASSWORD=" + PASSWORD);
    nodes.add(BrokerProcess.start(member(options().withWrapper(variable), "second")));
    expectUndisturbed();
    for (BrokerProcess node : nodes) {
      assertThat(node.logged(" ERROR: ")).as("of a normal start").isEmpty();
    }
  }

  @AfterAll
  void stop() throws IOException {
    for (BrokerProcess node : nodes) {
      node.close();
    }
    cassandra.close();
    WorkDirectory.delete(files);
  }

  private boolean applySchema() {
    try (CassandraConnection connection = open("cassandra", "cassandra")) {
      new CassandraSchema(connection).apply(1);
      return true;
    } catch (CassandraException notYet) {
      System.err.println(notYet.getMessage());
      return false;
    }
  }

  private CassandraConnection open(String user, String password) throws CassandraException {
    return CassandraConnection.open(
        new CassandraContact(List.of(cassandra.address()), "datacenter1", KEYSPACE, user, password),
        LIMIT);
  }

  private LaunchOptions options() {
    return SharedCassandra.onKeyspace(cassandra, KEYSPACE)
        .withHerald("--durability", "process")
        .withHerald("--cassandra-username", "herald");
  }

  private LaunchOptions withPassword() {
    return options().withHerald("--config", files.resolve("herald.conf").toString());
  }

  /** Adds the seed and a certificate. */
  private LaunchOptions member(LaunchOptions options, String name) throws IOException {
    Path directory = Files.createDirectories(files.resolve(name));
    ca.writeCa(directory.resolve("ca.pem"));
    ca.issue(name, KeyKind.EC_P256).writeTo(directory);
    return options
        .withHerald("--cluster-seed", seed)
        .withHerald("--cluster-tls-path", directory.toString())
        .withHerald("--cluster-failure-after", "8s") // starting nodes starve the others
        .withHerald("--rebalance-interval", "1h") // moving a partition may cause redeliveries
        .withHerald("--auth", "token")
        .withHerald("--auth-file", files.resolve("callers").toString());
  }

  private void expectUndisturbed() throws Exception {
    for (BrokerProcess node : nodes) {
      Await.until(
          "both nodes are up, and no other is a member",
          LIMIT,
          () -> new HttpProbe(node.lookupHttp(), admin).get("/cluster").json().path("members"),
          members ->
              members.findValuesAsText("status").equals(List.of("up", "up"))
                  && !members.findValuesAsText("reachable").contains("false"));
      Await.until(
          "the node accepts a publish",
          LIMIT,
          () -> http(node).post("/pub?topic=undisturbed", "message").text(),
          "OK"::equals);
      assertThat(node.traced()).isEmpty();
    }
  }

  private HttpProbe http(BrokerProcess node) {
    return new HttpProbe(node.http(), admin);
  }

  @Test
  void thePasswordIsNeverShownAndTheRisksAre() {
    for (BrokerProcess node : nodes) {
      assertThat(node.logged("${no}", "p\\ssword")).isEmpty();
      assertThat(node.logged("warning"))
          .anyMatch(line -> line.contains("replication factor 1: losing one Cassandra node"));
    }
  }

  /** A follower must exit instead of retrying. */
  @Test
  void backupsAndFreezesAreLeftToCassandra() throws Exception {
    String token = "--token-file=" + Files.writeString(files.resolve("token"), admin);
    String server = "--server=" + NodeAddresses.text(nodes.get(0).http());
    Path backup = files.resolve("backup");
    for (HeraldTool.Result result :
        List.of(
            HeraldTool.result("backup", backup.toString(), server, token),
            HeraldTool.result("backup", backup + "s", "--follow", server, token),
            HeraldTool.result("cluster", "freeze", server, token))) {
      assertThat(result.output()).hasLineCount(1).contains("Cassandra", "data center");
      assertThat(result.exitCode()).isOne();
    }
    assertThat(backup).doesNotExist();
    expectUndisturbed();
  }

  @Test
  void byDefaultANodeRejectsACassandraThatAcknowledgesBeforeTheFsync() {
    FailedStart.expect(
            SharedCassandra.onKeyspace(cassandra, KEYSPACE)
                .withHerald("--cassandra-username", "herald")
                .withHerald("--config", files.resolve("herald.conf").toString()),
            "Cassandra acknowledges writes before the fsync on "
                + cassandra.address()
                + " (periodic)")
        .contains("set commitlog_sync to batch or group", "--durability=process")
        .doesNotContain("ssword");
    FailedStart.expect(
        withPassword().with("--require-durable-cassandra=true"),
        "Cassandra acknowledges writes before the fsync");
  }

  @Test
  void wrongOrMissingCredentialsAreNotRetried() {
    String rejection = "Cassandra at " + cassandra.address() + " rejected the credentials: ";
    assertThatThrownBy(() -> open("herald", "wrong"))
        .hasMessageStartingWith(rejection)
        .hasMessageContaining("Provided username herald and/or password are incorrect");
    assertThatThrownBy(() -> open("", ""))
        .hasMessageStartingWith(rejection)
        .hasMessageContaining("requires authentication");
  }

  /** 127.0.0.1:9042 is the default on every node, but refers to a different Cassandra on each. */
  @Test
  void aNodeWithAnotherCassandraOrStoreIsRejected() throws Exception {
    FailedStart.expect(member(onOtherCassandra, "other"), MISFIT + "cassandra-schema-id is ");
    assertThat(nodes.get(0).logged("because its settings differ: cassandra-schema-id is "))
        .isNotEmpty();
    FailedStart.expect(
        member(LaunchOptions.defaults(), "embedded"),
        MISFIT + "store is embedded here and cassandra there");
    expectUndisturbed();
  }

  /** It would form a second cluster, and the two would compete for the partitions. */
  @Test
  void aNodeWithoutSeedsOrACertificateStartsNoSecondCluster() throws Exception {
    String timeout = Await.shortTimeout().multipliedBy(4).toSeconds() + "s";
    String gaveUp = "could not join the cluster within " + timeout + ": ";
    LaunchOptions options = withPassword().withHerald("--cluster-join-timeout", timeout);
    FailedStart.expect(options, gaveUp + "other nodes use the same Cassandra keyspace: ")
        .contains(seed, ". To join them, use one of them as --cluster-seed");
    FailedStart.expect(
        options.withHerald("--cluster-seed", seed), gaveUp + "no response from " + seed);
    assertThat(nodes.get(0).logged("Rejected a connection to the cluster port")).isNotEmpty();
    expectUndisturbed();
  }

  /** Also for a caller with access to nothing else: each node is queried on the caller's behalf. */
  @Test
  void partitionsOnSeveralNodesAreOneTopicInTheConsole() throws Exception {
    createOnBothNodes("orders", "c");
    createOnBothNodes("secrets", "c");
    for (String key : KEYS) {
      assertThat(http(nodes.get(0)).post("/mpub?topic=orders&key=" + key, "1\n2\n3").status())
          .isEqualTo(200);
    }
    for (BrokerProcess node : nodes) {
      HttpProbe console = new HttpProbe(node.console(), clerk);
      JsonNode topics =
          Await.until(
              "all nodes answer, and all messages are shown",
              LIMIT,
              () -> console.get("/view/topics").json(),
              found ->
                  found.at("/rows/0/waiting").asInt() == 6
                      && found.at("/rows/0/nodes").size() == 2
                      && found.path("problems").isEmpty());
      assertThat(topics.path("total").asInt()).as("topics that the clerk may see").isOne();
      Await.until(
          "the graph is that of all nodes",
          LIMIT,
          () -> console.get("/view/topic?topic=orders").json().at("/history/series/0/unfinished"),
          values -> values.path(values.size() - 1).asInt() == 6);
      assertThat(get(node, "/verify").findValuesAsText("topic")).contains("orders");
    }
  }

  private void createOnBothNodes(String topic, String... channels) throws Exception {
    HttpProbe http = http(nodes.get(0));
    http.change("/topic/create?partition_num=2&topic=" + topic);
    for (String channel : channels) {
      http.change("/channel/create?topic=" + topic + "&channel=" + channel);
    }
    HttpProbe lookup = new HttpProbe(nodes.get(0).lookupHttp(), admin);
    Await.until(
        "each node has a partition",
        LIMIT,
        () -> HttpProbe.producersOf(topic, lookup.get("/nodes").json()),
        ports -> ports.size() == 2);
  }

  @Test
  @Order(Integer.MAX_VALUE)
  void timelinesAndDeadLettersSurviveTheLossOfANode() throws Exception {
    Map<String, JsonNode> traces = traceAMessageOfEachPartition();
    createOnBothNodes("failing", "c", "other");
    http(survivor()).change("/channel/config?topic=failing&channel=c&max-attempts=" + ATTEMPTS);
    Set<String> good = new HashSet<>();
    Set<String> bad = new HashSet<>();
    try (NsqConnection publisher = connect()) {
      for (int n = 0; n < MESSAGES; n++) {
        (n % 5 == 0 ? good : bad).add("order " + n);
        publisher.pub("failing key=" + KEYS.get(n % 2), "order " + n);
      }
    }
    try (PickyConsumer consumer = new PickyConsumer(connect(), "failing", "c", good::contains)) {
      Await.until(
          "messages are being dead-lettered",
          () -> {
            consumer.consume(10);
            return consumer.requeues().values().stream().filter(n -> n >= ATTEMPTS).count() > 20;
          });
      nodes.get(0).kill9();
      drain(consumer, "c");
      assertThat(consumer.requeues().keySet()).isEqualTo(bad);
      assertThat(consumer.requeues().values())
          .as("the failover uses up no attempts")
          .allMatch(count -> count >= ATTEMPTS);
      assertThat(Set.copyOf(consumer.finished().values())).isEqualTo(good);
    }
    expectDeadLettersThatCanBeRedriven(bad);
    assertThat(drain("other")).hasSize(MESSAGES).containsAll(good).containsAll(bad);
    for (Map.Entry<String, JsonNode> before : traces.entrySet()) {
      assertThat(get(survivor(), before.getKey())).isEqualTo(before.getValue());
    }
  }

  private NsqConnection connect() throws IOException {
    NsqConnection connection = NsqConnection.open(survivor().tcp());
    connection.auth(admin);
    return connection;
  }

  private BrokerProcess survivor() {
    return nodes.get(1);
  }

  /** Returns the responses of /message/trace by their paths, once all of that is stored. */
  private Map<String, JsonNode> traceAMessageOfEachPartition() throws Exception {
    createOnBothNodes("traced", "c");
    http(survivor()).change("/message/trace/enable?topic=traced&channel=c");
    Map<String, JsonNode> traces = new HashMap<>();
    try (NsqConnection client = connect().readTimeout(LIMIT)) {
      String address = "127.0.0.1:" + client.localAddress().getPort();
      client.identify("{\"client_id\":\"me\"}");
      client.sub("traced", "c");
      client.rdy(10);
      for (String key : KEYS) {
        client.pub("traced key=" + key, "order");
        String id = client.delivery().id();
        client.req(id, Duration.ZERO);
        client.fin(client.delivery().id());
        String path = "/message/trace?topic=traced&id=" + id;
        List<String> events = List.of("delivered", "requeued", "delivered", "finished");
        Await.until(
            "the timeline is complete",
            () -> get(nodes.get(0), path).findValuesAsText("event"),
            events::equals);
        JsonNode trace = get(survivor(), path);
        assertThat(trace.at("/channels/0/timeline").findValuesAsText("attempts"))
            .containsExactly("1", "1", "2", "2");
        assertThat(trace.path("published_by").asText()).isEqualTo(address);
        assertThat(trace.at("/channels/0/finished_by").asText()).isEqualTo("me at " + address);
        traces.put(path, trace);
      }
    }
    try (CqlSession session = cassandra.session("cassandra", "cassandra")) {
      Await.until("the timelines are stored", () -> storedTimelineEntries(session), n -> n >= 8);
    }
    http(nodes.get(0)).awaitStoredCursors();
    return traces;
  }

  /** An entry may be buffered briefly before it is stored, and a kill may lose it. */
  private static int storedTimelineEntries(CqlSession session) throws IOException {
    int count = 0;
    for (Row row : session.execute("SELECT * FROM " + KEYSPACE + ".messages")) {
      String manifest = "" + row.getString("ser_manifest");
      if (RecordSerializer.manifests(TimelineAppended.class).contains(manifest)
          && row.getString("persistence_id").contains("traced")) {
        byte[] bytes = Bytes.getArray(row.getByteBuffer("event"));
        count +=
            ((TimelineAppended) new RecordSerializer().fromBinary(bytes, manifest))
                .entries()
                .size();
      }
    }
    return count;
  }

  /** The kill may have caused a message to be dead-lettered twice. */
  private void expectDeadLettersThatCanBeRedriven(Set<String> bad) throws Exception {
    JsonNode dead = get(survivor(), "/channel/peek?topic=failing&channel=c&state=dead&limit=1000");
    assertThat(Set.copyOf(dead.path("messages").findValuesAsText("body"))).isEqualTo(bad);
    int count = left("failing.c.dead", "redrive");
    for (String dryRun : List.of("true", "false")) {
      String path = "/channel/redrive?topic=failing&channel=c&limit=10000&dry_run=" + dryRun;
      JsonNode redriven = http(survivor()).post(path).json();
      assertThat(redriven.path("redriven").asInt()).as("%s", redriven).isEqualTo(count);
    }
    assertThat(drain("c")).hasSize(count).hasSameElementsAs(bad);
    assertThat(left("failing.c.dead", "redrive")).isZero();
  }

  /** Finishes all of a channel's messages and returns their bodies. */
  private Collection<String> drain(String channel) throws Exception {
    try (PickyConsumer consumer = new PickyConsumer(connect(), "failing", channel, body -> true)) {
      drain(consumer, channel);
      return consumer.finished().values();
    }
  }

  private void drain(PickyConsumer consumer, String channel) throws Exception {
    Await.until(
        "nothing is left in " + channel,
        LIMIT,
        () -> {
          consumer.consume(Integer.MAX_VALUE);
          return ask(survivor(), "/verify?topic=failing").map(counts -> left(counts, channel));
        },
        Optional.of(0)::equals);
  }

  private int left(String topic, String channel) throws Exception {
    return left(get(survivor(), "/verify?topic=" + topic), channel);
  }

  /** The unfinished messages in a response of /verify; -1 if it has no partitions. */
  private static int left(JsonNode counts, String channel) {
    assertThat(counts.path("consistent").asBoolean()).as("%s", counts).isTrue();
    JsonNode partitions = counts.at("/topics/0/partitions");
    int left = partitions.isEmpty() ? -1 : 0;
    for (JsonNode each : partitions.findParents("channel")) {
      if (each.path("channel").asText().equals(channel)) {
        for (String state : List.of("ready", "in_flight", "deferred", "dead_lettering", "held")) {
          left += each.path(state).asInt();
        }
      }
    }
    return left;
  }

  /** Returns the response to a query once all partitions are available. */
  private JsonNode get(BrokerProcess node, String path) throws Exception {
    return Await.until(path + " is served", LIMIT, () -> ask(node, path), Optional::isPresent)
        .orElseThrow();
  }

  /** Empty while a partition is moving, which causes a 503 or a timeout. */
  private Optional<JsonNode> ask(BrokerProcess node, String path) throws Exception {
    try {
      HttpProbe.Response answer = http(node).get(path);
      assertThat(answer.status()).as(answer.text()).isIn(200, 503);
      return answer.status() == 200 ? Optional.of(answer.json()) : Optional.empty();
    } catch (HttpTimeoutException isMoving) {
      return Optional.empty();
    }
  }
}
