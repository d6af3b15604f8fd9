package io.herald.multijvm.storage;

import static org.assertj.core.api.Assertions.assertThat;

import com.datastax.oss.driver.api.core.CqlIdentifier;
import com.datastax.oss.driver.api.core.CqlSession;
import com.datastax.oss.driver.api.core.cql.PreparedStatement;
import io.herald.multijvm.faults.harness.ClusterProbe;
import io.herald.multijvm.faults.harness.NodeAddresses;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HeraldTool;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.SharedCassandra;
import io.herald.multijvm.harness.StartsCluster;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.persistence.cassandra.CassandraContact;
import io.herald.persistence.cassandra.CassandraSchema;
import io.herald.testkit.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Reads what each release has stored with {@link EveryFeature}. The archives of a release never
 * change. The {@code write} methods add those of a new one with {@code -Dherald.data=VERSION}; they
 * are tagged as campaigns so that CI does not select them.
 */
@HeraldOnly("has other files")
@StartsCluster
@Tag("long")
class OldDataTest {
  private static final String WRITES = "herald.data";
  private static final Duration LIMIT = Duration.ofMinutes(3);
  private static final Pattern READY = Pattern.compile("(?m)^READY");
  private static final int NODES = 3;

  /** The data directories contain the cluster addresses. These are outside FreePort's range. */
  private static final int FIRST_PORT = 18_570;

  /** The statements that created the tables. The archive also has their rows as JSON. */
  private static final String TABLES = "tables.cql";

  private static final String OLD_KEYSPACE = "old_keyspace";

  /**
   * These take a loss of data or hundreds of flushes to write, are erased right away, or are newer
   * than the archives.
   */
  private static final Set<String> ONLY_IN_GOLDEN_FILES =
      Set.of(
          "CursorRewound",
          "MessagesLost",
          "PartitionRestored",
          "SegmentUnarchived",
          "Timeline",
          "TopicDeleted",
          "TopicRecovered",
          "ChannelsConfirmed");

  @RegisterExtension static final SharedCassandra CASSANDRA = new SharedCassandra();

  private final List<NodeAddresses> addresses =
      IntStream.rangeClosed(0, NODES)
          .mapToObj(node -> NodeAddresses.onLoopback(FIRST_PORT + 2 * node))
          .toList();
  private final HttpProbe http = new HttpProbe(addresses.get(0).http());
  private final EveryFeature features = new EveryFeature(addresses.get(0).tcp(), http);
  private final List<ChildProcess> processes = new ArrayList<>();
  @TempDir private Path directory;

  @AfterEach
  void killAll() {
    processes.forEach(ChildProcess::kill9);
    processes.clear();
  }

  static List<Path> releases() throws IOException {
    return list(StoredData.RESOURCES, "data-");
  }

  @Test
  void theArchivesContainEveryKindOfRecordAndFile() throws IOException {
    Set<String> missing = new TreeSet<>(Set.of("MessagesPacked", "HERALDZS", "HERALDOB"));
    try (Stream<Path> files = Files.walk(Path.of("../persistence").resolve(StoredData.RESOURCES))) {
      files
          .map(file -> file.getFileName().toString())
          .filter(name -> name.endsWith(".hex"))
          .forEach(name -> missing.add(name.replace(".hex", "")));
    }
    missing.removeAll(ONLY_IN_GOLDEN_FILES);
    for (Path release : releases()) {
      for (Path archive : list(release, "")) {
        missing.removeAll(StoredData.find(archive, missing));
      }
    }
    assertThat(missing).as("add a step to EveryFeature, or list the type here").isEmpty();
  }

  @ParameterizedTest
  @MethodSource("releases")
  void anEmbeddedStoreIsReadAfterACrash(Path release) throws Exception {
    verify(unpack(release, "crashed").atItsTime(embedded()));
    assertThat(hasMetricsHistory()).isTrue();
  }

  @ParameterizedTest
  @MethodSource("releases")
  void anEmbeddedStoreIsReadAfterAShutdown(Path release) throws Exception {
    StoredData data = unpack(release, "embedded");
    HeraldTool.run("verify", "--data-path=" + dataPath(0));
    verifyAndRestart(data.atItsTime(embedded()));
  }

  @ParameterizedTest
  @MethodSource("releases")
  void aBackupIsRestored(Path release) throws Exception {
    StoredData data = unpack(release, "backup");
    HeraldTool.run("restore", directory.resolve("backup").toString(), "--data-path=" + dataPath(0));
    verify(data.atItsTime(embedded()));
  }

  @ParameterizedTest
  @MethodSource("releases")
  void aReplicaIsReadByItself(Path release) throws Exception {
    StoredData data = unpack(release, "replicated");
    HeraldTool.run("cluster", "recover", "--standalone", "--data-path=" + dataPath(0));
    verify(data.atItsTime(embedded()));
  }

  @ParameterizedTest
  @MethodSource("releases")
  void aClusterIsRead(Path release) throws Exception {
    StoredData data = unpack(release, "replicated");
    verify(data.atItsTime(replica(0)), data.atItsTime(replica(1)), data.atItsTime(replica(2)));
    awaitSplitGroups(NODES);
    features.verifyChanges();
  }

  @ParameterizedTest
  @MethodSource("releases")
  void aKeyspaceIsRead(Path release) throws Exception {
    StoredData data = unpack(release, "cassandra");
    String keyspace = SharedCassandra.newKeyspace();
    try (CqlSession session = CASSANDRA.process().session()) {
      String tables = Files.readString(directory.resolve(TABLES)).replaceAll("(?m)^--.*$", "");
      Pattern.compile(";\\s*")
          .splitAsStream(tables.replace(OLD_KEYSPACE, keyspace))
          .forEach(statement -> session.execute(statement));
      for (Path table : list(directory.resolve("rows"), "")) {
        // The rows must be older than the node's clock.
        String insert =
            "INSERT INTO %s.%s JSON ? USING TIMESTAMP 1".formatted(keyspace, table.getFileName());
        PreparedStatement row = session.prepare(insert);
        Files.readAllLines(table).forEach(json -> session.execute(row.bind(json)));
      }
    }
    SharedCassandra.applySchema(CASSANDRA.process(), keyspace); // as an upgrade does
    verifyAndRestart(data.atItsTime(onKeyspace(keyspace)));
  }

  private void verify(LaunchOptions... nodes) throws Exception {
    start(nodes);
    features.verify(directory);
    assertThat(processes).flatMap(ChildProcess::traced).isEmpty();
  }

  private void verifyAndRestart(LaunchOptions node) throws Exception {
    verify(node);
    stopLast();
    start(node);
    features.verifyChanges();
  }

  @Test
  @Tag("campaign")
  @EnabledIfSystemProperty(named = WRITES, matches = ".+")
  void writeEmbedded() throws Exception {
    start(embedded());
    features.write(true);
    features.writeCursorSnapshot();
    Await.until(() -> "there is a metrics history", LIMIT, this::hasMetricsHistory);
    features.record(directory);
    byte[] backup = http.get("/backup").response().body();
    killAll(); // the newest events are only in the commit log
    pack("crashed");
    start(embedded());
    http.awaitStoredCursors(); // opens every log
    stopLast();
    pack("embedded");
    WorkDirectory.delete(dataPath(0));
    Files.write(directory.resolve("backup"), backup);
    pack("backup");
  }

  /** A fourth node makes the groups split, and is then removed. */
  @Test
  @Tag("campaign")
  @EnabledIfSystemProperty(named = WRITES, matches = ".+")
  void writeCluster() throws Exception {
    start(replica(0), replica(1), replica(2));
    features.write(true);
    features.writeSegmentSnapshot();
    start(replica(NODES));
    awaitSplitGroups(NODES + 1).remove(NodeAddresses.text(addresses.get(NODES).cluster()));
    processes.remove(NODES).kill9();
    WorkDirectory.delete(dataPath(NODES));
    awaitSplitGroups(NODES);
    stopLast(); // it must catch up, and both of the others have everything
    features.record(directory);
    killAll(); // the stores may lag behind the Raft logs
    pack("replicated");
  }

  @Test
  @Tag("campaign")
  @EnabledIfSystemProperty(named = WRITES, matches = ".+")
  void writeKeyspace() throws Exception {
    SharedCassandra.applySchema(CASSANDRA.process(), OLD_KEYSPACE);
    start(onKeyspace(OLD_KEYSPACE));
    features.write(false);
    features.record(directory);
    stopLast();
    CassandraContact contact =
        new CassandraContact(
            List.of(CASSANDRA.process().address()), "datacenter1", OLD_KEYSPACE, "", "");
    Files.writeString(directory.resolve(TABLES), CassandraSchema.text(contact, 1));
    Path rows = Files.createDirectory(directory.resolve("rows"));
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
    pack("cassandra");
  }

  /** Only the writer publishes to this topic. */
  private boolean hasMetricsHistory() throws Exception {
    return http.get("/stats/history?topic=snapshots")
        .json()
        .at("/series/0/published")
        .valueStream()
        .anyMatch(rate -> rate.asDouble() > 0);
  }

  private ClusterProbe awaitSplitGroups(int nodes) throws Exception {
    ClusterProbe admin = new ClusterProbe(http, new HttpProbe(addresses.get(0).lookupHttp()));
    admin.awaitDataGroups(2 * NODES);
    admin.awaitSettled(clusterAddresses(nodes));
    return admin;
  }

  private List<String> clusterAddresses(int nodes) {
    return addresses.stream().limit(nodes).map(each -> NodeAddresses.text(each.cluster())).toList();
  }

  private Path dataPath(int node) {
    return directory.resolve("node" + node);
  }

  private LaunchOptions single(LaunchOptions options) {
    return EveryFeature.configure(options)
        .withDataPath(dataPath(0))
        .with("--busy-poll=false")
        .with("--tcp-address", NodeAddresses.text(addresses.get(0).tcp()))
        .with("--http-address", NodeAddresses.text(addresses.get(0).http()));
  }

  private LaunchOptions withArchive() throws IOException {
    return LaunchOptions.defaults()
        .withHerald("--archive", Files.createDirectories(directory.resolve("objects")).toString());
  }

  private LaunchOptions embedded() throws IOException {
    return single(withArchive());
  }

  private LaunchOptions onKeyspace(String keyspace) {
    return single(SharedCassandra.onKeyspace(CASSANDRA.process(), keyspace));
  }

  private LaunchOptions replica(int node) throws IOException {
    LaunchOptions options =
        EveryFeature.configure(addresses.get(node).in(withArchive()))
            .withDataPath(dataPath(node))
            .with("--busy-poll=false")
            .withHerald("--store", "replicated")
            .withHerald("--node-name", "node" + node)
            .withHerald("--cluster-failure-after", "8s");
    for (String seed : clusterAddresses(NODES)) {
      options = options.withHerald("--cluster-seed", seed);
    }
    return options;
  }

  private void start(LaunchOptions... nodes) throws Exception {
    for (LaunchOptions node : nodes) {
      processes.add(BrokerProcess.spawn(node));
    }
    for (ChildProcess process : processes) {
      process.awaitLine(READY, LIMIT);
    }
  }

  private void stopLast() {
    ChildProcess last = processes.remove(processes.size() - 1);
    last.signalTerminate();
    assertThat(last.awaitEnd(LIMIT)).as(last::logTail).isZero();
  }

  private StoredData unpack(Path release, String name) throws IOException {
    return StoredData.unpack(release.resolve(name + ".zip"), directory);
  }

  private void pack(String name) throws IOException {
    Path release = StoredData.RESOURCES.resolve("data-" + System.getProperty(WRITES));
    StoredData.pack(directory, release.resolve(name + ".zip"));
  }

  private static List<Path> list(Path parent, String prefix) throws IOException {
    try (Stream<Path> files = Files.list(parent)) {
      return files.filter(file -> file.getFileName().toString().startsWith(prefix)).toList();
    }
  }
}
