package io.herald.multijvm;

import static org.assertj.core.api.Assertions.assertThat;

import com.datastax.oss.driver.api.core.CqlIdentifier;
import com.datastax.oss.driver.api.core.CqlSession;
import com.datastax.oss.driver.api.core.cql.PreparedStatement;
import com.fasterxml.jackson.databind.JsonNode;
import io.herald.persistence.cassandra.CassandraContact;
import io.herald.persistence.cassandra.CassandraSchema;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.NsqConnection;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Every later 1.x release must read data stored by 1.0.0, so these data directories never change.
 * Until 1.0.0 is released, {@code -Dherald.data=multi-jvm-tests/src/test/resources/data-1.0.0}
 * regenerates them.
 */
@HeraldOnly("has other files")
class OldDataTest {
  private static final String WRITES = "herald.data";
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final int MESSAGES = 20;
  private static final int FINISHED = 8;

  /** Enough events for a snapshot of a cursor. */
  private static final int PAUSES = 1100;

  /**
   * The file with the statements that created the tables. The archive also holds each table's rows
   * as JSON.
   */
  private static final String TABLES = "tables.cql";

  private static final String OLD_KEYSPACE = "old_keyspace";

  @RegisterExtension static final SharedCassandra CASSANDRA = new SharedCassandra();

  private Path directory;

  @BeforeEach
  void create() throws IOException {
    directory = WorkDirectory.create();
  }

  @AfterEach
  void delete() throws IOException {
    WorkDirectory.delete(directory);
  }

  private LaunchOptions options(Path data) {
    return LaunchOptions.defaults().withMaxHeapMebibytes(256).withDataPath(data);
  }

  @Test
  void anEmbeddedStoreIsRead() throws Exception {
    unpack("embedded");
    expectAll(options(directory));
  }

  @Test
  @Tag("long")
  void aKeyspaceIsRead() throws Exception {
    unpack("cassandra");
    String keyspace = SharedCassandra.newKeyspace();
    try (CqlSession session = CASSANDRA.process().session()) {
      String tables = Files.readString(directory.resolve(TABLES)).replaceAll("(?m)^--.*$", "");
      Pattern.compile(";\\s*")
          .splitAsStream(tables.replace(OLD_KEYSPACE, keyspace))
          .forEach(statement -> session.execute(statement));
      try (Stream<Path> files = Files.list(directory)) {
        for (Path table : files.filter(file -> !file.endsWith(TABLES)).toList()) {
          String insert = "INSERT INTO %s.%s JSON ?".formatted(keyspace, table.getFileName());
          PreparedStatement row = session.prepare(insert);
          Files.readAllLines(table).forEach(json -> session.execute(row.bind(json)));
          Files.delete(table);
        }
      }
    }
    SharedCassandra.applySchema(CASSANDRA.process(), keyspace); // as an upgrade does
    expectAll(onKeyspace(keyspace));
  }

  private LaunchOptions onKeyspace(String keyspace) {
    return SharedCassandra.onKeyspace(CASSANDRA.process(), keyspace)
        .withMaxHeapMebibytes(256)
        .withDataPath(directory);
  }

  /** Includes the Raft logs. */
  @Test
  void aReplicaIsRead() throws Exception {
    unpack("replicated");
    HeraldTool.Result detached =
        HeraldTool.result(
            "cluster", "recover", "--standalone", "--data-path", directory.toString());
    assertThat(detached.exitCode()).as(detached.output()).isZero();
    expectAll(options(directory));
  }

  private void expectAll(LaunchOptions options) throws Exception {
    try (BrokerProcess node = BrokerProcess.start(options)) {
      HttpProbe http = new HttpProbe(node.http());
      JsonNode orders = http.topicStats("orders");
      Map<String, JsonNode> channels =
          Map.of(
              orders.at("/channels/0/channel_name").asText(), orders.at("/channels/0"),
              orders.at("/channels/1/channel_name").asText(), orders.at("/channels/1"));
      assertThat(channels.get("archive").path("depth").asInt()).isEqualTo(MESSAGES);
      assertThat(channels.get("archive").path("paused").asBoolean()).isTrue();
      assertThat(channels.get("billing").path("depth").asInt()).isEqualTo(MESSAGES - FINISHED - 1);
      String config = http.get("/channel/config?topic=orders&channel=billing").text();
      assertThat(config).contains("{\"name\":\"max-attempts\",\"value\":\"1\"");
      String letter = http.get("/channel/peek?topic=orders&channel=billing&state=dead").text();
      assertThat(letter).contains("\"headers\":{\"tenant\":\"shop\"}", "\"reason\":\"requeued\"");
      assertThat(http.get("/verify").json().path("consistent").asBoolean()).isTrue();
      assertThat(http.post("/channel/unpause?topic=orders&channel=archive").status())
          .isEqualTo(200);
      assertThat(consume(node, "archive", MESSAGES, true)).containsExactlyElementsOf(bodies());
      String id =
          http.get("/channel/peek?topic=orders&channel=billing")
              .json()
              .at("/messages/0/id")
              .asText();
      assertThat(http.get("/message/trace?topic=orders&id=" + id).text())
          .contains("\"published_by\":\"127.0.0.1:", "\"channel\":\"billing\",\"state\":\"");
      node.signalTerminate();
      assertThat(node.awaitEnd(LIMIT)).isZero();
    }
    try (BrokerProcess again = BrokerProcess.start(options)) {
      JsonNode orders = new HttpProbe(again.http()).topicStats("orders");
      assertThat(orders.findValuesAsText("paused"))
          .as("what was stored since")
          .doesNotContain("true");
      assertThat(orders.path("channels").findValuesAsText("depth"))
          .containsExactlyInAnyOrder("0", String.valueOf(MESSAGES - FINISHED - 1));
    }
  }

  private static Set<String> bodies() {
    Set<String> bodies = new TreeSet<>();
    IntStream.range(0, MESSAGES).forEach(n -> bodies.add("order " + n));
    return bodies;
  }

  /** Receives messages, and requeues the last one unless {@code finishesAll} is set. */
  private static Set<String> consume(
      BrokerProcess node, String channel, int count, boolean finishesAll) throws Exception {
    Set<String> bodies = new TreeSet<>();
    try (NsqConnection consumer = NsqConnection.open(node.tcp())) {
      consumer.readTimeout(LIMIT);
      consumer.sub("orders", channel);
      for (int n = 1; n <= count; n++) {
        consumer.rdy(1);
        var delivery = consumer.delivery();
        consumer.rdy(0);
        bodies.add(delivery.text());
        if (n < count || finishesAll) {
          consumer.fin(delivery.id());
        } else {
          consumer.req(delivery.id(), Duration.ZERO);
        }
      }
      consumer.cls(); // its response confirms all earlier commands
    }
    return bodies;
  }

  private void unpack(String name) throws IOException {
    unpack("/data-1.0.0/" + name + ".zip", directory);
  }

  static void unpack(String resource, Path directory) throws IOException {
    try (InputStream in = OldDataTest.class.getResourceAsStream(resource);
        ZipInputStream zip = new ZipInputStream(in)) {
      for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
        Path file = directory.resolve(entry.getName());
        if (entry.isDirectory()) {
          Files.createDirectories(file);
        } else {
          Files.copy(zip, file);
        }
      }
    }
  }

  @Test
  @EnabledIfSystemProperty(named = WRITES, matches = ".+")
  void writeStore() throws Exception {
    try (BrokerProcess node = BrokerProcess.start(options(directory))) {
      fill(node);
      node.signalTerminate();
      assertThat(node.awaitEnd(LIMIT)).isZero();
    }
    pack(directory, "embedded");
  }

  @Test
  @EnabledIfSystemProperty(named = WRITES, matches = ".+")
  void writeKeyspace() throws Exception {
    SharedCassandra.applySchema(CASSANDRA.process(), OLD_KEYSPACE);
    try (BrokerProcess node = BrokerProcess.start(onKeyspace(OLD_KEYSPACE))) {
      fill(node);
      node.signalTerminate();
      assertThat(node.awaitEnd(LIMIT)).isZero();
    }
    Path rows = Files.createDirectory(directory.resolve("rows"));
    CassandraContact contact =
        new CassandraContact(
            List.of(CASSANDRA.process().address()), "datacenter1", OLD_KEYSPACE, "", "");
    Files.writeString(rows.resolve(TABLES), CassandraSchema.text(contact, 1));
    try (CqlSession session = CASSANDRA.process().session()) {
      for (CqlIdentifier table :
          session.getMetadata().getKeyspace(OLD_KEYSPACE).orElseThrow().getTables().keySet()) {
        List<String> json = new ArrayList<>();
        session
            .execute("SELECT JSON * FROM %s.%s".formatted(OLD_KEYSPACE, table))
            .forEach(row -> json.add(row.getString(0)));
        Files.write(rows.resolve(table.toString()), json);
      }
    }
    pack(rows, "cassandra");
  }

  @Test
  @EnabledIfSystemProperty(named = WRITES, matches = ".+")
  void writeCopy() throws Exception {
    List<String> seeds =
        Stream.generate(() -> "127.0.0.1:" + FreePort.pairOnLoopback().getPort()).limit(3).toList();
    List<CompletableFuture<BrokerProcess>> nodes = new ArrayList<>();
    for (String seed : seeds) {
      LaunchOptions options =
          options(directory.resolve("node" + nodes.size()))
              .withHerald("--store", "replicated")
              .withHerald("--cluster-address", seed);
      for (String each : seeds) {
        options = options.withHerald("--cluster-seed", each);
      }
      LaunchOptions all = options;
      nodes.add(
          CompletableFuture.supplyAsync(
              () -> {
                try {
                  return BrokerProcess.start(all);
                } catch (Exception failure) {
                  throw new AssertionError(failure);
                }
              }));
    }
    fill(nodes.get(0).join());
    for (CompletableFuture<BrokerProcess> node : nodes) {
      node.join().kill9(); // the store may lag behind the Raft log
    }
    pack(directory.resolve("node0"), "replicated");
  }

  /** Stores one example of every kind of data. */
  private static void fill(BrokerProcess node) throws Exception {
    HttpProbe http = new HttpProbe(node.http());
    for (String path :
        List.of(
            "/topic/create?topic=orders&partition_num=2",
            "/channel/create?topic=orders&channel=billing",
            "/channel/create?topic=orders&channel=archive",
            "/channel/config?topic=orders&channel=billing&max-attempts=1&trace-one-in=1",
            "/channel/pause?topic=orders&channel=archive")) {
      assertThat(http.post(path).status()).as(path).isEqualTo(200);
    }
    for (String body : bodies()) {
      String path = "/pub?topic=orders&ext=%7B%22tenant%22:%22shop%22%7D";
      assertThat(http.post(path, body).status()).isEqualTo(200);
    }
    consume(node, "billing", FINISHED + 1, false);
    Await.until(
        "there is a dead letter",
        LIMIT,
        () -> http.get("/channel/peek?topic=orders&channel=billing&state=dead").text(),
        letters -> letters.contains("\"reason\":\"requeued\""));
    for (int n = 0; n < PAUSES; n++) {
      String path = n % 2 == 0 ? "unpause" : "pause";
      http.post("/channel/" + path + "?topic=orders&channel=archive");
    }
  }

  private static void pack(Path store, String name) throws IOException {
    pack(store, Path.of(System.getProperty(WRITES)).toAbsolutePath().resolve(name + ".zip"));
  }

  static void pack(Path store, Path archive) throws IOException {
    Files.deleteIfExists(archive);
    try (FileSystem zip = FileSystems.newFileSystem(archive, Map.of("create", "true"));
        Stream<Path> files = Files.walk(store)) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        Path copy = zip.getPath(store.relativize(file).toString());
        if (copy.getParent() != null) {
          Files.createDirectories(copy.getParent());
        }
        Files.copy(file, copy);
      }
    }
  }
}
