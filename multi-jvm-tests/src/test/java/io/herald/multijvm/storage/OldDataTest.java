package io.herald.multijvm.storage;

import static io.herald.multijvm.storage.StoredJobs.BATCH_LINES;
import static org.assertj.core.api.Assertions.assertThat;

import com.datastax.oss.driver.api.core.CqlIdentifier;
import com.datastax.oss.driver.api.core.CqlSession;
import com.datastax.oss.driver.api.core.cql.PreparedStatement;
import io.herald.multijvm.faults.harness.ClusterProbe;
import io.herald.multijvm.faults.harness.NodeAddresses;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.ClusterConsumer;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HeraldTool;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.PreviousBuild;
import io.herald.multijvm.harness.SharedCassandra;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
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
 * change. With {@code -Dherald.data=VERSION}, the {@code write} methods have the {@link
 * PreviousBuild} write those of a new one; they are tagged as campaigns so that CI does not select
 * them.
 */
@HeraldOnly("has other files")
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

  /** This build had no continuous backups, and its callers files need an upgrade step. */
  private static final String BEFORE_1_0 = "data-2b79d8423";

  /** A development build wrote this set, which has only what the format adds to a cluster. */
  private static final String FORMAT_9 = "data-format-9";

  /** A time after a point of the continuous backup that has a topic which the next one lacks. */
  private static final String BEFORE_DELETION = "before-deletion";

  /**
   * These take a loss of data or hundreds of flushes to write, are erased right away, or are newer
   * than the archives.
   */
  private static final Set<String> ONLY_IN_GOLDEN_FILES =
      Set.of(
          "ManifestWithMarks",
          "MessagesWithMarks",
          "TopicWithSchedules",
          "CursorLeased",
          "CursorRewound",
          "MessagesLost",
          "MessagesWithOrigins",
          "PartitionRestored",
          "SegmentUnarchived",
          "TopicDeleted",
          "TopicRecovered");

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

  /**
   * The archives of a kind in all sets. In {@code data-1.0.0}, the release itself wrote {@code
   * KIND-2.zip}, and an earlier build with fewer components in its events wrote {@code KIND.zip}.
   */
  private static List<Path> archives(String kind) throws IOException {
    List<Path> archives = new ArrayList<>();
    for (Path release : list(StoredData.RESOURCES, "data-")) {
      archives.addAll(list(release, kind));
    }
    return archives;
  }

  static List<Path> crashed() throws IOException {
    return archives("crashed");
  }

  static List<Path> stopped() throws IOException {
    return archives("embedded");
  }

  static List<Path> backup() throws IOException {
    return archives("backup");
  }

  static List<Path> continuous() throws IOException {
    return archives("continuous");
  }

  static List<Path> replicated() throws IOException {
    return archives("replicated.zip");
  }

  /** A cluster is slow to start, so it reads only one archive of each set. */
  static List<Path> clusters() throws IOException {
    List<Path> archives = archives("replicated");
    archives.removeIf(archive -> archive.endsWith("data-1.0.0/replicated.zip"));
    return archives;
  }

  static List<Path> cassandra() throws IOException {
    return archives("cassandra");
  }

  static List<Path> delays() throws IOException {
    return archives("delays");
  }

  static List<Path> imported() throws IOException {
    return archives("imported");
  }

  static List<Path> batches() throws IOException {
    return archives("batches");
  }

  @Test
  void everyReleaseHasEachKindOfArchive() throws IOException {
    List<Path> releases = new ArrayList<>(list(StoredData.RESOURCES, "data-"));
    releases.removeIf(set -> set.endsWith(FORMAT_9));
    for (Path release : releases) {
      for (String kind :
          List.of("crashed", "embedded", "backup", "replicated", "cassandra", "imported")) {
        assertThat(release.resolve(kind + ".zip")).exists();
      }
      if (!release.endsWith(BEFORE_1_0)) {
        assertThat(release.resolve("continuous.zip")).exists();
      }
    }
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
    for (Path archive : archives("")) {
      missing.removeAll(StoredData.find(archive, missing));
    }
    assertThat(missing).as("add a step to EveryFeature, or list the type here").isEmpty();
  }

  /** Only the leader of a replicated store compresses batches. */
  @Test
  void aSampleOfAReleaseHasCompressedBatches() throws IOException {
    Path archive = StoredData.RESOURCES.resolve("data-1.1.0/replicated.zip");
    assertThat(StoredData.find(archive, List.of("MessagesAppended+zstd"))).isNotEmpty();
  }

  @ParameterizedTest
  @MethodSource("crashed")
  void anEmbeddedStoreIsReadAfterACrash(Path archive) throws Exception {
    verify(unpack(archive).atItsTime(embedded()));
    assertThat(hasMetricsHistory()).isTrue();
  }

  @ParameterizedTest
  @Tag("long")
  @Tag("turn-2")
  @MethodSource("stopped")
  void anEmbeddedStoreIsReadAfterAShutdown(Path archive) throws Exception {
    StoredData data = unpack(archive);
    HeraldTool.run("verify", "--data-path=" + dataPath(0));
    verifyAndRestart(data, embedded());
  }

  @ParameterizedTest
  @Tag("long")
  @Tag("turn-0")
  @MethodSource("backup")
  void aBackupIsRestored(Path archive) throws Exception {
    StoredData data = unpack(archive);
    HeraldTool.run("restore", directory.resolve("backup").toString(), "--data-path=" + dataPath(0));
    verify(data.atItsTime(embedded()));
  }

  @ParameterizedTest
  @Tag("long")
  @Tag("turn-0")
  @MethodSource("continuous")
  void theNewestAndAnEarlierPointOfAContinuousBackupAreRestored(Path archive) throws Exception {
    StoredData data = unpack(archive);
    String destination = directory.resolve("destination").toString();
    HeraldTool.run("restore", destination, "--data-path=" + dataPath(0));
    verify(data.atItsTime(embedded()));
    assertThat(http.get("/topic/describe?topic=undone").status()).isEqualTo(404);
    String time = Files.readString(directory.resolve(BEFORE_DELETION));
    HeraldTool.run("restore", destination, "--topic=undone", "--at=" + time, server());
    assertThat(http.get("/channel/peek?topic=undone&channel=c").json().findValuesAsText("body"))
        .containsExactly("undone");
  }

  @ParameterizedTest
  @Tag("long")
  @Tag("turn-2")
  @MethodSource("delays")
  void deferredMessagesOutliveTheirSegmentsAndArriveWhenDue(Path archive) throws Exception {
    StoredData data = unpack(archive);
    start(data.atItsTime(withLargeSegments()));
    features.verifyDelaysAndOpenSnapshot(directory);
    stopLast();
    Files.delete(dataPath(0).resolve("clock")); // a long downtime would suspend expiry
    start(data.after(EveryFeature.LONG_DELAY).atItsTime(withLargeSegments()));
    features.verifyDueMessages();
    assertThat(processes).flatMap(ChildProcess::traced).isEmpty();
  }

  @ParameterizedTest
  @Tag("long")
  @Tag("turn-1")
  @MethodSource("imported")
  void anImportItsCallersAndThePositionsOfAPipeAreKept(Path archive) throws Exception {
    StoredData data = unpack(archive);
    OperatorFiles files = new OperatorFiles(directory, dataPath(0), addresses.get(0));
    LaunchOptions node = data.atItsTime(files.withCallers(embedded()));
    if (archive.getParent().endsWith(BEFORE_1_0)) {
      files.upgradeCallers(node);
    }
    start(node);
    files.verify();
    stopLast();
    start(node); // on what this build has made of the import's record
    files.verifyBacklogs();
    assertThat(processes).flatMap(ChildProcess::traced).isEmpty();
  }

  @ParameterizedTest
  @Tag("long")
  @Tag("turn-2")
  @MethodSource("replicated")
  void aReplicaIsReadByItself(Path archive) throws Exception {
    StoredData data = unpack(archive);
    HeraldTool.run("cluster", "recover", "--standalone", "--data-path=" + dataPath(0));
    verify(data.atItsTime(embedded()));
  }

  @ParameterizedTest
  @Tag("long")
  @Tag("turn-2")
  @MethodSource("batches")
  void compressedBatchesAreReadFromAReplicaItsArchiveAndABackup(Path archive) throws Exception {
    StoredData data = unpack(archive);
    String dataPath = "--data-path=" + dataPath(0);
    HeraldTool.run("cluster", "recover", "--standalone", dataPath);
    HeraldTool.run("verify", dataPath);
    consumeBatches(data);
    WorkDirectory.delete(dataPath(0));
    HeraldTool.run("restore", directory.resolve("backup").toString(), dataPath);
    consumeBatches(data);
  }

  private void consumeBatches(StoredData data) throws Exception {
    start(data.atItsTime(embedded()));
    Set<String> lines = Set.copyOf(BATCH_LINES);
    try (var consumer = new ClusterConsumer(addresses.get(0).tcp(), "batches", "c", 500)) {
      assertThat(consumer.finishUntil(lines, message -> message.text()).equals(lines)).isTrue();
    }
    assertThat(processes).flatMap(ChildProcess::traced).isEmpty();
    killAll();
  }

  @ParameterizedTest
  @Tag("long")
  @Tag("turn-1")
  @MethodSource("clusters")
  void aClusterIsRead(Path archive) throws Exception {
    StoredData data = unpack(archive);
    verify(data.atItsTime(replica(0)), data.atItsTime(replica(1)), data.atItsTime(replica(2)));
    awaitSplitGroups(NODES);
    features.verifyChanges();
  }

  @ParameterizedTest
  @Tag("long")
  @Tag("turn-0")
  @MethodSource("cassandra")
  void aKeyspaceIsRead(Path archive) throws Exception {
    StoredData data = unpack(archive);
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
    verifyAndRestart(data, onKeyspace(keyspace));
  }

  private void verify(LaunchOptions... nodes) throws Exception {
    start(nodes);
    features.verify(directory);
    assertThat(processes).flatMap(ChildProcess::traced).isEmpty();
  }

  private void verifyAndRestart(StoredData data, LaunchOptions node) throws Exception {
    verify(data.atItsTime(node));
    stopLast();
    start(data.after(StoredJobs.UNTIL_ALL_ARE_DUE).atItsTime(node));
    features.verifyChanges();
    features.verifyLateReminders();
  }

  @Test
  @Tag("long")
  @Tag("campaign")
  @EnabledIfSystemProperty(named = WRITES, matches = ".+")
  void writeEmbedded() throws Exception {
    startWriters(embedded());
    features.write(true);
    features.writeCursorSnapshot();
    Await.until(() -> "there is a metrics history", LIMIT, this::hasMetricsHistory);
    features.record(directory);
    byte[] backup = http.get("/backup").response().body();
    killAll(); // the newest events are only in the commit log
    pack("crashed");
    startWriters(embedded());
    http.awaitStoredCursors(); // opens every log
    stopLast();
    pack("embedded");
    WorkDirectory.delete(dataPath(0));
    Files.write(directory.resolve("backup"), backup);
    pack("backup");
  }

  @Test
  @Tag("long")
  @Tag("campaign")
  @EnabledIfSystemProperty(named = WRITES, matches = ".+")
  void writeContinuousBackup() throws Exception {
    String destination = Files.createDirectory(directory.resolve("destination")).toString();
    startWriters(embedded());
    http.change("/topic/create?topic=undone");
    http.change("/channel/create?topic=undone&channel=c");
    runWriter("backup", destination, server());
    assertThat(http.post("/pub?topic=undone", "undone").status()).isEqualTo(200);
    features.write(true);
    runWriter("backup", destination, server());
    Files.writeString(directory.resolve(BEFORE_DELETION), Instant.now().toString());
    http.change("/topic/delete?topic=undone");
    features.writeSegmentSnapshot();
    features.record(directory);
    runWriter("backup", destination, server());
    stopLast();
    WorkDirectory.delete(dataPath(0));
    WorkDirectory.delete(directory.resolve("objects"));
    pack("continuous");
  }

  @Test
  @Tag("long")
  @Tag("campaign")
  @EnabledIfSystemProperty(named = WRITES, matches = ".+")
  void writeDelays() throws Exception {
    startWriters(withLargeSegments());
    features.writeDelays(28);
    features.writeOpenSnapshot();
    features.record(directory);
    stopLast();
    pack("delays");
  }

  @Test
  @Tag("long")
  @Tag("campaign")
  @EnabledIfSystemProperty(named = WRITES, matches = ".+")
  void writeImport() throws Exception {
    OperatorFiles files = new OperatorFiles(directory, dataPath(0), addresses.get(0));
    files.prepare(PreviousBuild.command());
    startWriters(files.withCallers(embedded()));
    files.write(PreviousBuild.command());
    stopLast();
    pack("imported");
  }

  /** A fourth node makes the groups split, and is then removed. */
  @Test
  @Tag("long")
  @Tag("campaign")
  @EnabledIfSystemProperty(named = WRITES, matches = ".+")
  void writeCluster() throws Exception {
    startWriters(replica(0), replica(1), replica(2));
    awaitWritersFormat();
    features.write(true);
    features.writeSegmentSnapshot();
    startWriters(replica(NODES));
    awaitSplitGroups(NODES + 1).remove(NodeAddresses.text(addresses.get(NODES).cluster()));
    processes.remove(NODES).kill9();
    WorkDirectory.delete(dataPath(NODES));
    awaitSplitGroups(NODES);
    stopLast(); // it must catch up, and both of the others have everything
    features.record(directory);
    killAll(); // the stores may lag behind the Raft logs
    pack("replicated");
  }

  /** An evicted and an open segment, of which only the first replica is kept, and a backup. */
  @Test
  @Tag("long")
  @Tag("campaign")
  @EnabledIfSystemProperty(named = WRITES, matches = ".+")
  void writeBatches() throws Exception {
    startWriters(replica(0), replica(1), replica(2));
    awaitWritersFormat();
    http.change("/topic/create?topic=batches");
    http.change("/topic/config?topic=batches&local-retention-age=0s");
    http.change("/channel/create?topic=batches&channel=c");
    for (int first = 0; first < BATCH_LINES.size(); first += 100) {
      String batch = String.join("\n", BATCH_LINES.subList(first, first + 100));
      assertThat(http.post("/mpub?topic=batches", batch).status()).isEqualTo(200);
    }
    ArchiveScenario.awaitEvicted(dataPath(0));
    assertThat(http.get("/verify?topic=batches").json().path("consistent").asBoolean()).isTrue();
    Files.write(directory.resolve("backup"), http.get("/backup").response().body());
    killAll();
    WorkDirectory.delete(dataPath(1));
    WorkDirectory.delete(dataPath(2));
    pack("batches");
  }

  @Test
  @Tag("long")
  @Tag("campaign")
  @EnabledIfSystemProperty(named = WRITES, matches = ".+")
  void writeKeyspace() throws Exception {
    String keyspace = "--cassandra-keyspace=" + OLD_KEYSPACE;
    runWriter("schema", "apply", keyspace, "--cassandra=" + CASSANDRA.process().address());
    startWriters(onKeyspace(OLD_KEYSPACE));
    features.write(false);
    features.record(directory);
    stopLast();
    Files.writeString(
        directory.resolve(TABLES), runWriter("schema", "show", keyspace, "--replication-factor=1"));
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

  private void awaitWritersFormat() throws Exception {
    HttpProbe lookup = new HttpProbe(addresses.get(0).lookupHttp());
    Await.until(
        "the writer's newest format is on",
        LIMIT,
        () -> lookup.get("/cluster").json().at("/format/in_use").asInt(),
        format -> format == PreviousBuild.FORMAT.number());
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
    return options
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
    return single(EveryFeature.configure(withArchive()));
  }

  private LaunchOptions withLargeSegments() {
    return single(EveryFeature.configureLargeSegments(LaunchOptions.defaults()));
  }

  private String server() {
    return "--server=" + NodeAddresses.text(addresses.get(0).http());
  }

  private LaunchOptions onKeyspace(String keyspace) {
    return single(
        EveryFeature.configure(SharedCassandra.onKeyspace(CASSANDRA.process(), keyspace)));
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

  private void startWriters(LaunchOptions... nodes) throws Exception {
    List<String> writer = PreviousBuild.command();
    start(Stream.of(nodes).map(node -> node.withCommand(writer)).toArray(LaunchOptions[]::new));
  }

  private static String runWriter(String... arguments) throws Exception {
    return HeraldTool.runWith(PreviousBuild.command(), arguments);
  }

  private void stopLast() {
    ChildProcess last = processes.remove(processes.size() - 1);
    last.signalTerminate();
    assertThat(last.awaitEnd(LIMIT)).as(last::logTail).isZero();
  }

  private StoredData unpack(Path archive) throws IOException {
    return StoredData.unpack(archive, directory);
  }

  private void pack(String name) throws IOException {
    Path release = StoredData.RESOURCES.resolve("data-" + System.getProperty(WRITES));
    StoredData.pack(directory, release.resolve(name + ".zip"));
  }

  private static List<Path> list(Path parent, String prefix) throws IOException {
    try (Stream<Path> files = Files.list(parent)) {
      return files
          .filter(file -> file.getFileName().toString().startsWith(prefix))
          .sorted()
          .toList();
    }
  }
}
