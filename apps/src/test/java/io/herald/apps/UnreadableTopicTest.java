package io.herald.apps;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** One topic's files cannot be read, for example because they belong to another user. */
@Tag("long")
class UnreadableTopicTest {
  @TempDir Path data;

  /** A file that not even root can read: it is replaced by a link to itself. */
  private record Hidden(Path file, Path real) {
    static Hidden of(Path file) throws IOException {
      Path real = file.resolveSibling("hidden");
      Files.move(file, real);
      Files.createSymbolicLink(file, file);
      return new Hidden(file, real);
    }

    void show() throws IOException {
      Files.move(real, file, StandardCopyOption.ATOMIC_MOVE); // or the topic seems to be new
    }
  }

  private List<Hidden> hide(String persistenceId) throws IOException {
    List<Hidden> hidden = new ArrayList<>();
    try (Stream<Path> files = Files.walk(data.resolve("journal"))) {
      for (Path file : files.filter(each -> isLogOf(each, persistenceId)).toList()) {
        hidden.add(Hidden.of(file));
      }
    }
    assertThat(hidden).hasSize(1);
    return hidden;
  }

  private static boolean isLogOf(Path file, String persistenceId) {
    return file.toString().endsWith(".log")
        && file.getParent().getFileName().toString().startsWith(persistenceId);
  }

  @Test
  void onlyItsPublishersAreRejectedWithTheReason() throws Exception {
    for (String file : List.of("topic|orders", "segment|orders")) {
      NodeUnderTest node = new NodeUnderTest(data);
      node.publish("orders", "one");
      node.publish("payments", "one");
      node.stop();
      List<Hidden> hidden = hide(file);
      node.startAgain();
      for (int n = 0; n < 2; n++) { // at first it waits for the topic, then the reason is known
        JsonNode rejection = node.publish(503, "orders", "rejected " + n);
        assertThat(rejection.path("message").asText())
            .startsWith("topic orders cannot be read: ")
            .contains(file);
      }
      assertThat(node.get("/stats?format=json").path("topics").findValuesAsText("topic_name"))
          .contains("payments");
      assertThat(node.get("/metrics")).isNull();
      assertThat(node.get(503, "/verify").path("message").asText()).contains(file);

      for (Hidden each : hidden) {
        each.show();
      }
      Await.until("the topic is back", () -> !isRejected(node));
      node.stop();
    }
  }

  /** Gives the events in the first matching file an unknown manifest, with correct checksums. */
  private void makeUndecodable(String persistenceId) throws IOException {
    Path file;
    try (Stream<Path> files = Files.walk(data.resolve("journal"))) {
      file = files.filter(each -> isLogOf(each, persistenceId)).sorted().findFirst().orElseThrow();
    }
    byte[] bytes = Files.readAllBytes(file);
    ByteBuffer fields = ByteBuffer.wrap(bytes);
    String text = new String(bytes, ISO_8859_1);
    for (int header = text.indexOf("HREC"), next; header >= 0; header = next) {
      next = text.indexOf("HREC", header + 1);
      int body = header + 52;
      int before = crc(bytes, header, 48);
      bytes[body] = 'X';
      fields.putInt(header + 44, crc(bytes, body, (next < 0 ? bytes.length : next) - body));
      // A CRC is linear, so the file's salt cancels out.
      fields.putInt(header + 48, fields.getInt(header + 48) ^ before ^ crc(bytes, header, 48));
    }
    Files.write(file, bytes);
  }

  private static int crc(byte[] bytes, int from, int length) {
    CRC32C crc = new CRC32C();
    crc.update(bytes, from, length);
    return (int) crc.getValue();
  }

  @Test
  void anUndecodableEventIsNamedWithItsTopicBeforeAnyClientUsesIt() throws Exception {
    List<String> kinds = List.of("topic", "manifest", "segment", "cursor");
    NodeUnderTest node = new NodeUnderTest(data, "--segment-bytes=1MiB");
    for (String kind : kinds) {
      node.publish("bad-" + kind, "one");
      try (NsqConnection consumer = node.consumer("bad-" + kind, "c", 1)) {
        consumer.fin(NodeUnderTest.next(consumer).id());
      }
    }
    node.post("/topic/create?topic=unread");
    node.post("/channel/create?topic=unread&channel=c");
    node.post("/topic/config?topic=unread&compression=none");
    for (int n = 0; n < 4; n++) {
      node.publish("unread", "x".repeat(600_000));
    }
    node.publish("good", "one");
    node.stop();
    makeUndecodable("segment|unread"); // a partition starts without reading its sealed segments
    for (String kind : kinds) {
      makeUndecodable(kind + "|bad-" + kind);
    }
    String offline = verifyFiles();
    node.startAgain();
    String status = node.herald(List.of(3), "status", "--interval=0").replaceAll("\\s+", " ");
    for (String kind : kinds) {
      assertThat(offline).contains("unreadable: " + kind + "|bad-" + kind);
      assertThat(status).contains("topic bad-" + kind + " cannot be read: ");
    }
    Await.until(
        "the backlog is found to be unreadable",
        () -> node.herald(List.of(3), "status", "--interval=0").contains("c of topic unread"));
    assertThat(node.herald(List.of(1), "channel", "peek", "unread", "c"))
        .contains("cannot read from the store: ");
    assertThat(node.herald(List.of(3), "topic", "list")).contains("good", "bad-cursor cannot be");
    assertThat(node.get("/stats?format=json&topic=good").has("unreadable")).isFalse();
    assertThat(node.text("/metrics")).contains("\nherald_topics_incomplete 1");
    node.stop();
  }

  private String verifyFiles() {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    PrintStream print = new PrintStream(out, true, ISO_8859_1);
    String[] command = {"verify", "--data-path=" + data};
    assertThat(HeraldCommand.run((settings, serving) -> null, print, print, command)).isOne();
    return out.toString(ISO_8859_1);
  }

  private static boolean isRejected(NodeUnderTest node) {
    try {
      node.publish("orders", "two");
      return false;
    } catch (AssertionError rejected) {
      return true;
    } catch (Exception failure) {
      throw new AssertionError(failure);
    }
  }

  @Test
  @Timeout(300) // half of the drain timeout
  void anUnreadableChannelRespondsToQueriesAndDoesNotDelayShutdown() throws Exception {
    NodeUnderTest node = new NodeUnderTest(data, "--drain-timeout=10m");
    node.publish("orders", "one");
    try (NsqConnection consumer = node.consumer("orders", "c", 1)) {
      consumer.fin(NodeUnderTest.next(consumer).id());
    }
    node.stop();
    List<Hidden> hidden = hide("cursor|orders");
    node.startAgain();
    node.publish("orders", "two");
    assertThat(node.get(503, "/verify?topic=orders").path("message").asText())
        .startsWith("channel c cannot be read: ");
    assertThat(node.get("/stats?format=json").path("incomplete").asText())
        .contains("channels that cannot be read");
    node.stop();

    hidden.get(0).show();
    node.startAgain();
    try (NsqConnection consumer = node.consumer("orders", "c", 1)) {
      assertThat(NodeUnderTest.next(consumer).text()).isEqualTo("two");
    }
    node.stop();
  }
}
