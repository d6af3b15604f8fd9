package io.herald.apps;

import static io.herald.testkit.NsqdFixtures.bodies;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.broker.imports.ImportBatch;
import io.herald.node.nsqd.ImportConflict;
import io.herald.node.nsqd.StartupImport;
import io.herald.persistence.backup.Restore;
import io.herald.persistence.journal.DataDirectory;
import io.herald.persistence.journal.PrivateDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.CapturedLog;
import io.herald.testkit.FreePort;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.NsqdFixtures;
import io.herald.testkit.ReceivedMessage;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** The files of a stopped nsqd, imported by a starting node and by the command. */
class NsqdImportTest {
  private static final String END = "end";
  private static final String AS_IN_NSQD =
      "{logs=7, orders=0, orders:audit=30 paused, orders:billing=15, orders:idle=0,"
          + " orders:mail=12, payments=6 paused, payments:bank=3, unused=0}";

  @TempDir Path data;
  private NodeUnderTest node;

  @AfterEach
  void stop() throws Exception {
    if (node != null) {
      node.stop();
    }
  }

  @Test
  @Tag("long")
  void everyChannelGetsExactlyItsMessages() throws Exception {
    NsqdFixtures.install("first", data);
    Map<String, String> files = NsqdFixtures.contents(data);
    try (CapturedLog log = CapturedLog.of(StartupImport.class)) {
      node = new NodeUnderTest(data);
      assertThat(log.lines())
          .contains(
              "channel billing of topic orders: imported 15 messages",
              "topic payments: imported 6 messages that no channel had received");
    }
    assertThat(depths()).hasToString(AS_IN_NSQD);
    node.restart();
    assertThat(depths()).hasToString(AS_IN_NSQD);
    assertThat(node.counts("orders", "mail")).isNotNull();

    node.post("/channel/unpause?topic=orders&channel=audit");
    node.post("/topic/unpause?topic=payments");
    assertReceives("orders", "audit", bodies("orders", 1, 30));
    assertReceives("orders", "billing", bodies("orders", 19, 30, 3, 9, 17));
    assertReceives("orders", "mail", bodies("orders", 19, 30));
    assertReceives("orders", "idle", List.of());
    assertReceives("payments", "bank", bodies("payments", 1, 9));
    ReceivedMessage first = assertReceives("logs", "late", bodies("logs", 1, 7)).get(0);
    byte[] queue = Files.readAllBytes(data.resolve("logs.diskqueue.000000.dat"));
    assertThat(first.timestamp()).isEqualTo(ByteBuffer.wrap(queue).getLong(Integer.BYTES));
    assertThat(NsqdFixtures.contents(data)).isEqualTo(files);
  }

  @Test
  @Tag("long")
  void aSecondSwitchIsRefusedAndEachChoiceWorks() throws Exception {
    NsqdFixtures.install("first", data);
    node = new NodeUnderTest(data);
    node.post("/topic/delete?topic=payments");
    node.stop();
    NsqdFixtures.install("first", data); // copying them changes nothing
    var unused = node.startAgain();
    assertThat(depths()).containsKey("logs").doesNotContainKey("payments");
    node.stop();

    NsqdFixtures.install("second", data);
    shell(choices("have changed since they were imported").get(6));
    unused = node.startAgain();
    assertThat(depths()).as("nsqd's state").containsKey("payments");
    node.post("/topic/delete?topic=payments");
    node.stop();

    Files.delete(data.resolve("herald-import"));
    List<String> choices = choices("already has topics");
    shell(choices.get(2));
    unused = node.startAgain();
    assertThat(depths()).as("Herald's state").containsKey("logs").doesNotContainKey("payments");
    node.herald(choices.get(4).strip().replaceFirst("herald ", "").split(" ", -1));
    assertThat(depths()).as("both").containsKey("payments");
  }

  @Test
  @Tag("long")
  void anEmptiedOrRestoredStoreDoesNotImportAgain(@TempDir Path other) throws Exception {
    NsqdFixtures.install("first", data);
    node = new NodeUnderTest(data);
    node.herald("backup", other.resolve("backup").toString());
    node.stop();
    emptyStore();
    assertThat(choices("imported into another store")).anyMatch(line -> line.contains("rm -f"));
    emptyStore();
    try (InputStream backup = Files.newInputStream(other.resolve("backup"))) {
      Restore.run(backup, other.resolve("restored"), Set.of(), (bytes, total) -> {});
    }
    shell("mv %s/restored/* %s".formatted(other, data));
    assertThat(choices("imported into another store")).anyMatch(line -> line.contains("mv "));
  }

  private void emptyStore() throws IOException {
    for (String name : DataDirectory.NAMES) {
      PrivateDirectory.delete(data.resolve(name));
    }
  }

  private List<String> choices(String problem) {
    ImportConflict conflict = catchThrowableOfType(ImportConflict.class, node::startAgain);
    assertThat(conflict).hasMessageContaining(problem);
    return conflict.choices();
  }

  private static void shell(String command) throws IOException {
    Process shell = new ProcessBuilder("sh", "-c", command).start();
    assertThat(Await.exitCode(shell, NodeUnderTest.TIMEOUT)).as(command).isZero();
  }

  @Test
  void aFailedImportLeavesNothingAndAnInterruptedOneResumes() throws Exception {
    List<String> bodies = writeLargeQueues();
    assertThatThrownBy(() -> new NodeUnderTest(data, "--max-msg-size=200000"))
        .hasMessageContaining("has a message of 450002 bytes; raise --max-msg-size");
    assertThatThrownBy(() -> new NodeUnderTest(data, "--min-free-space=1048576GiB"))
        .hasMessageContainingAll("the import needs 17 MiB", "nothing was kept");
    assertThat(data.resolve("herald-import")).doesNotExist();
    assertThat(data.resolve("journal")).doesNotExist();

    node = new NodeUnderTest(data, "--dedup-keys-max=1");
    node.stop();
    // This is the state after a kill: the store has the last batch, but the record does not.
    Path record = data.resolve("herald-import");
    Files.writeString(
        record, Files.readString(record).replaceFirst("finished (0+)80", "running  $177"));
    var unused = node.startAgain();

    assertThat(Files.readString(record)).startsWith("finished");
    assertThat(depths()).hasToString("{large=0, large:a=40, large:b=40}");
    assertReceives("large", "a", bodies);
    assertReceives("large", "b", bodies);
  }

  /** The store has the second batch, but a kill has kept it out of the log. */
  @Test
  void theLogOfAnEarlierBuildIsCompletedAndReplaced(@TempDir Path other) throws Exception {
    node = new NodeUnderTest(data, "--dedup-window=1ms");
    node.post("/topic/create?topic=large");
    node.post("/channel/create?topic=large&channel=a");
    String key =
        "large:a Mark[file=0, offset=1100342, id=000000000000000b]"
            + "Mark[file=0, offset=2100662, id=0000000000000015]22";
    List<String> bodies = writeLargeQueues();
    importToA(bodies.subList(0, 11), "first");
    importToA(bodies.subList(11, 22), key);
    node.stop();
    Path log = data.resolve("nsqd-import");
    Files.writeString(log, "batch large:a 0 1000310 000000000000000a 0 11\nbatch lar");

    NodeUnderTest elsewhere = new NodeUnderTest(other);
    String rejection = elsewhere.herald(List.of(1), "import", data.toString());
    elsewhere.stop();
    assertThat(rejection).contains("by the node in " + data);

    var unused = node.startAgain();
    assertThat(log).doesNotExist();
    node.restart();
    assertThat(depths()).hasToString("{large=0, large:a=40, large:b=40}");
    assertReceives("large", "a", bodies);
  }

  private void importToA(List<String> bodies, String key) throws Exception {
    var messages = bodies.stream().map(it -> new ImportBatch.Message(1, it.getBytes(UTF_8)));
    URI uri =
        URI.create(
            "http://%s/import/messages?topic=large&channel=a&site_id=%s&once=%s"
                .formatted(
                    node.running().http(),
                    node.get("/import/store").path("site_id").asText(),
                    URLEncoder.encode(key, UTF_8)));
    var body = HttpRequest.BodyPublishers.ofByteArray(new ImportBatch(messages.toList()).encode());
    HttpRequest request = HttpRequest.newBuilder(uri).POST(body).build();
    var response = HttpClient.newHttpClient().send(request, BodyHandlers.ofString());
    assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
  }

  /** Two channels with 40 messages each, in batches of 11, 11, 11, 4 and 3. */
  private List<String> writeLargeQueues() throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    DataOutputStream queue = new DataOutputStream(bytes);
    List<String> bodies = new ArrayList<>();
    for (int n = 0; n < 40; n++) {
      bodies.add(n + " ".repeat(n == 35 || n == 36 ? 450_000 : n > 36 ? 10 : 100_000));
      queue.writeInt(26 + bodies.get(n).length());
      queue.writeLong(1 + n);
      queue.writeShort(0);
      queue.write(("%016x".formatted(n) + bodies.get(n)).getBytes(UTF_8));
    }
    Files.write(data.resolve("large:a.diskqueue.000000.dat"), bytes.toByteArray());
    Files.write(data.resolve("large:b.diskqueue.000000.dat"), bytes.toByteArray());
    return bodies;
  }

  @Test
  void theCommandImportsOnceIntoARunningNode(@TempDir Path nsqd) throws Exception {
    NsqdFixtures.install("first", nsqd);
    node = new NodeUnderTest(data);
    assertThat(node.herald("import", nsqd.toString(), "--dry-run"))
        .containsPattern("orders +audit +30 +\\S+ KiB +yes")
        .contains("nsqd has 4 topics and 73 messages", "the import needs 2 MiB on the disk of");
    assertThat(depths()).isEmpty();
    assertThat(nsqd.resolve("herald-import")).doesNotExist();

    node.post("/topic/create?topic=orders");
    node.post("/channel/create?topic=orders&channel=audit");
    node.publish("orders", "live");
    node.post("/topic/config?topic=orders&limit-bytes=2KiB&when-full=drop-oldest");
    assertThat(node.herald(List.of(1), "import", nsqd.toString()))
        .contains("in topic orders, whose limit-bytes leaves");
    node.post("/topic/config?topic=orders&limit-bytes=");
    assertThat(node.herald("import", nsqd.toString()))
        .contains("channel audit of topic orders was paused in nsqd, but stays unpaused")
        .endsWith("imported 4 topics and 73 messages\n");
    assertThat(node.herald("import", nsqd.toString())).contains("already imported");
    assertThat(depths())
        .containsEntry("orders:audit", "31")
        .containsEntry("orders:idle", "1")
        .containsEntry("payments", "6 paused")
        .containsEntry("payments:bank", "3");

    NsqdFixtures.install("second", nsqd);
    assertThat(node.herald(List.of(1), "import", nsqd.toString())).contains("have changed since");
    assertThat(node.herald(List.of(1), "import", data.toString())).contains("neither nsqd.dat");
  }

  /** A pipe in place of the queue's metadata holds the import up until the test closes it. */
  @Test
  @EnabledOnOs(OS.LINUX)
  void aNodeIsAliveButNotReadyWhileItImports() throws Exception {
    NsqdFixtures.install("first", data);
    Path meta = data.resolve("unused.diskqueue.meta.dat");
    Files.delete(meta);
    shell("mkfifo " + meta);
    String address = FreePort.address();
    var starting = new FutureTask<>(() -> new NodeUnderTest(data, "--http-address=" + address));
    new Thread(starting).start();
    OutputStream blocking = Files.newOutputStream(meta);
    try (blocking) {
      assertThat(response(address, "/ping")).isEqualTo("200 OK");
      assertThat(response(address, "/ready")).startsWith("503").contains("is importing");
      assertThat(response(address, "/stats")).startsWith("503").contains("is importing");
    }
    node = starting.get();
    assertThat(depths()).hasToString(AS_IN_NSQD);
  }

  private static String response(String address, String path) throws Exception {
    HttpRequest request = HttpRequest.newBuilder(URI.create("http://" + address + path)).build();
    HttpResponse<String> response =
        HttpClient.newHttpClient().send(request, BodyHandlers.ofString());
    return response.statusCode() + " " + response.body();
  }

  private Map<String, String> depths() throws Exception {
    Map<String, String> all = new TreeMap<>();
    for (JsonNode topic : node.get("/stats?format=json").path("topics")) {
      String name = topic.path("topic_name").asText();
      all.put(name, depth(topic));
      topic
          .path("channels")
          .forEach(each -> all.put(name + ":" + each.path("channel_name").asText(), depth(each)));
    }
    return all;
  }

  private static String depth(JsonNode stats) {
    return stats.path("depth").asLong() + (stats.path("paused").asBoolean() ? " paused" : "");
  }

  /** Compares all that the channel delivers before a new message. */
  private List<ReceivedMessage> assertReceives(String topic, String channel, List<String> bodies)
      throws Exception {
    List<ReceivedMessage> all = new ArrayList<>();
    try (NsqConnection consumer = node.consumer(topic, channel, 100)) {
      node.publish(topic, END);
      for (ReceivedMessage next = NodeUnderTest.next(consumer);
          !next.text().equals(END);
          next = NodeUnderTest.next(consumer)) {
        all.add(next);
      }
    }
    assertThat(all).extracting(ReceivedMessage::text).containsExactlyInAnyOrderElementsOf(bodies);
    return all;
  }
}
