package io.herald.apps;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.testkit.Await;
import io.herald.testkit.LiveFiles;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A node with a backlog of real log lines, from the package log of a Debian machine. */
@Tag("long")
class CompressedSegmentsTest {
  /** Each copy of the log takes more than half a segment, so these leave the open one empty. */
  private static final int COPIES = 4;

  @TempDir Path directory;
  private final List<String> published = new ArrayList<>();

  private static List<String> lines() throws IOException {
    try (InputStream in =
        new GZIPInputStream(CompressedSegmentsTest.class.getResourceAsStream("/dpkg.log.gz"))) {
      return new String(in.readAllBytes(), ISO_8859_1).lines().toList();
    }
  }

  private void publish(NodeUnderTest node, String topic) throws Exception {
    node.post("/channel/create?channel=c&topic=" + topic);
    published.clear();
    try (NsqConnection publisher = node.connection().readTimeout(NodeUnderTest.TIMEOUT)) {
      for (int copy = 0; copy < COPIES; copy++) {
        List<String> lines = lines();
        publisher.mpub(topic, lines.stream().map(line -> line.getBytes(ISO_8859_1)).toList());
        published.addAll(lines);
      }
    }
  }

  private long publishedBytes() {
    return published.stream().mapToLong(String::length).sum();
  }

  private long diskBytes(String topic) {
    return LiveFiles.below(directory.resolve("data/journal"))
        .filter(file -> file.getParent().getFileName().toString().startsWith("segment|" + topic))
        .mapToLong(LiveFiles::bytes)
        .sum();
  }

  private void awaitAQuarter(String topic) {
    Await.until("a quarter", () -> diskBytes(topic), bytes -> bytes <= publishedBytes() / 4);
  }

  private List<ReceivedMessage> consumeAll(NodeUnderTest node) throws IOException {
    List<ReceivedMessage> all = new ArrayList<>();
    try (NsqConnection consumer = node.consumer("logs", "c", 2500)) {
      for (String line : published) {
        ReceivedMessage message = NodeUnderTest.next(consumer);
        assertThat(new String(message.body(), ISO_8859_1)).isEqualTo(line);
        consumer.fin(message.id());
        all.add(message);
      }
    }
    return all;
  }

  private static void offline(String... arguments) {
    var out = new ByteArrayOutputStream();
    var print = new PrintStream(out, true, UTF_8);
    int status = HeraldCommand.run(Main.NODE, print, print, arguments);
    assertThat(status).as(out.toString(UTF_8)).isZero();
  }

  @Test
  void aBacklogTakesAQuarterOfItsSizeAndCanBeReadInEveryWay() throws Exception {
    Path backup = directory.resolve("backup");
    var node =
        new NodeUnderTest(
            directory.resolve("data"), "--segment-bytes=1MiB", "--retention-check-interval=200ms");
    try {
      node.post("/topic/create?topic=plain");
      node.post("/topic/config?topic=plain&compression=none");
      publish(node, "plain");
      node.post("/topic/create?topic=logs");
      publish(node, "logs");
      awaitAQuarter("logs");
      assertThat(diskBytes("plain")).as("although it is older").isGreaterThan(publishedBytes());
      node.post("/topic/config?topic=plain&compression=zstd");
      awaitAQuarter("plain");
      node.herald("backup", backup.toString(), "--topic=logs");
    } finally {
      node.stop();
    }
    offline("verify", "--data-path=" + directory.resolve("data"));
    offline("restore", backup.toString(), "--data-path=" + directory.resolve("restored"));
    var restored = new NodeUnderTest(directory.resolve("restored")); // has nothing in memory
    try {
      readInEveryWay(restored);
      assertThat(restored.running().repairs()).isEmpty();
    } finally {
      restored.stop();
    }
  }

  private void readInEveryWay(NodeUnderTest node) throws Exception {
    ReceivedMessage late = consumeAll(node).get(published.size() * 2 / 5);
    String from = "topic=logs&from=id:" + late.id();
    assertThat(node.get("/message/trace?topic=logs&id=" + late.id()).path("body").asText())
        .isEqualTo(late.text());
    assertThat(node.text("/message/read?" + from)).contains(late.id() + late.text());
    JsonNode found = node.get("/message/search?contains=startup&limit=1000&topic=logs");
    assertThat(found.path("messages").size())
        .isPositive()
        .isEqualTo(published.stream().filter(line -> line.contains("startup")).count());
    JsonNode newest = node.get("/message/search?contains=STARTUP&limit=1&order=newest&topic=logs");
    assertThat(newest.path("messages"))
        .containsExactly(found.path("messages").get(found.path("messages").size() - 1));
    node.post("/channel/create?topic=logs&channel=replay");
    node.post("/channel/seek?topic=logs&channel=replay&confirm=true&to=id:" + late.id());
    try (NsqConnection consumer = node.consumer("logs", "replay", 1)) {
      assertThat(NodeUnderTest.next(consumer).id()).isEqualTo(late.id());
    }
  }
}
