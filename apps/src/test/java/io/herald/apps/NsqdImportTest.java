package io.herald.apps;

import static io.herald.apps.nsqd.NsqdFixtures.bodies;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.apps.nsqd.NsqdFixtures;
import io.herald.apps.nsqd.NsqdImport;
import io.herald.persistence.journal.Restore;
import io.herald.testkit.CapturedLog;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A node on the data path of an nsqd that has stopped. */
class NsqdImportTest {
  private static final String END = "end";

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
    try (CapturedLog log = CapturedLog.of(NsqdImport.class)) {
      node = new NodeUnderTest(data);
      assertThat(log.lines())
          .contains(
              "channel billing of topic orders: imported 15 messages from nsqd",
              "topic payments: imported 6 messages that no channel had received from nsqd, where it was paused");
    }
    String asInNsqd =
        "{logs=7, orders=0, orders:audit=30 paused, orders:billing=15, orders:idle=0,"
            + " orders:mail=12, payments=6 paused, payments:bank=3, unused=0}";
    assertThat(depths()).hasToString(asInNsqd);
    node.restart();
    assertThat(depths()).hasToString(asInNsqd);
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
  void laterStartsImportOnlyWhatNsqdHasAdded() throws Exception {
    NsqdFixtures.install("first", data);
    node = new NodeUnderTest(data);
    node.post("/topic/delete?topic=payments");
    node.post("/topic/delete?topic=unused");
    node.post("/topic/empty?topic=logs");
    node.post("/topic/empty?topic=orders");
    node.post("/channel/unpause?topic=orders&channel=audit");
    node.stop();
    NsqdFixtures.install("second", data);
    var unused = node.startAgain();
    assertThat(depths().keySet()).noneMatch(name -> name.matches("payments.*|unused"));
    for (String channel : List.of("audit", "billing", "idle", "mail")) {
      assertReceives("orders", channel, bodies("orders", 31, 33));
    }
    assertReceives("logs", "late", bodies("logs", 11, 19));
  }

  @Test
  @Tag("long")
  void aRestoredNodeDoesNotImportWhatItsBackupAlreadyHas(@TempDir Path other) throws Exception {
    NsqdFixtures.install("first", data);
    node = new NodeUnderTest(data);
    node.post("/topic/delete?topic=payments");
    node.herald("backup", other.resolve("backup").toString());
    node.stop();
    Path restored = other.resolve("restored");
    try (InputStream backup = Files.newInputStream(other.resolve("backup"))) {
      Restore.run(backup, restored, (bytes, total) -> {});
    }
    NsqdFixtures.install("first", restored);

    node = new NodeUnderTest(restored);

    assertThat(depths()).containsKey("orders:mail").doesNotContainKey("payments");
  }

  /** The state after a kill: the store has the last batch, but its line in the log is torn. */
  @Test
  void anInterruptedImportResumesWithoutDuplicates() throws Exception {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    DataOutputStream queue = new DataOutputStream(bytes);
    List<String> bodies = new ArrayList<>();
    for (int n = 0; n < 40; n++) {
      bodies.add(n + " ".repeat(n == 36 ? 300_000 : 100_000));
      queue.writeInt(26 + bodies.get(n).length());
      queue.writeLong(1 + n);
      queue.writeShort(0);
      queue.write(("%016x".formatted(n) + bodies.get(n)).getBytes(UTF_8));
    }
    Files.write(data.resolve("large:a.diskqueue.000000.dat"), bytes.toByteArray());
    Files.write(data.resolve("large:b.diskqueue.000000.dat"), bytes.toByteArray());
    assertThatThrownBy(() -> new NodeUnderTest(data, "--max-msg-size=200000"))
        .hasMessageContaining("has a message of 300002 bytes; raise --max-msg-size");
    Path log = data.resolve("nsqd-import");
    assertThat(Files.readAllLines(log)).hasSize(3);
    Files.writeString(log, Files.readString(log).strip());

    node = new NodeUnderTest(data, "--dedup-keys-max=1");
    assertThat(depths()).hasToString("{large=0, large:a=40, large:b=40}");
    assertReceives("large", "a", bodies);
    assertReceives("large", "b", bodies);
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
