package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.common.file.FileStatus;
import io.herald.persistence.backup.PointSink.Progress;
import io.herald.persistence.backup.Restore;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The messages of a missing segment wait until it is put back, or an operator skips them. */
@Tag("long")
class MissingSegmentTest {
  /** Four fill a segment, and the fourth is in its second file. */
  private static final int BODY_BYTES = 300_000;

  @TempDir Path root;
  private NodeUnderTest node;

  /** Stores two sealed segments with messages 0 to 7, and an open one with 8 and 9. */
  @BeforeEach
  void publish() throws Exception {
    node = new NodeUnderTest(root.resolve("data"), "--segment-bytes=1MiB");
    node.post("/topic/create?topic=t");
    node.post("/channel/create?topic=t&channel=c");
    for (int n = 0; n < 10; n++) {
      node.publish("t", n + " ".repeat(BODY_BYTES));
    }
  }

  @AfterEach
  void stop() throws Exception {
    node.stop();
  }

  private Path segment(int number) throws IOException {
    return FileStatus.list(root.resolve("data/journal")).stream()
        .filter(each -> each.getFileName().toString().matches("segment.*\\|" + number))
        .findFirst()
        .orElseThrow();
  }

  private Path logFile(int segment, int firstEvent) throws IOException {
    return segment(segment).resolve("%019d.log".formatted(firstEvent));
  }

  /** Without the marker of a clean shutdown, the node knows no more than after a crash. */
  private void restartWithout(Path... files) throws Exception {
    node.stop();
    Files.delete(root.resolve("data/clean"));
    for (int n = 0; n < files.length; n++) {
      Files.move(files[n], root.resolve("away" + n));
    }
    var unused = node.startAgain();
  }

  private List<ReceivedMessage> finish(NsqConnection consumer, int count) throws IOException {
    List<ReceivedMessage> all = new ArrayList<>();
    while (all.size() < count) {
      all.add(NodeUnderTest.next(consumer));
      consumer.fin(all.get(all.size() - 1).id());
    }
    return all;
  }

  private static List<Integer> numbers(List<ReceivedMessage> messages) {
    return messages.stream().map(each -> Integer.valueOf(each.text().strip())).toList();
  }

  /** The query fails if it meets the channels' restart after a segment has been put back. */
  private JsonNode missing() throws Exception {
    String report =
        Await.until(
            "a report",
            () -> node.text("/verify?topic=t"),
            text -> text.contains("\"consistent\""));
    return new ObjectMapper().readTree(report).findPath("missing");
  }

  @Test
  void aChannelWaitsForASealedSegmentAndContinuesWhenItIsPutBack() throws Exception {
    Path second = segment(2);
    restartWithout(second);

    try (NsqConnection consumer = node.consumer("t", "c", 10)) {
      assertThat(numbers(finish(consumer, 4))).containsExactly(0, 1, 2, 3);
      assertThat(missing().path("messages").asInt()).isEqualTo(4);
      assertThat(node.text("/metrics")).contains("herald_recent_incident{kind=\"disk_damage\"} 1");

      Files.move(root.resolve("away0"), second);

      assertThat(numbers(finish(consumer, 6))).containsExactly(4, 5, 6, 7, 8, 9);
    }
    assertThat(missing().isMissingNode()).isTrue();
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 3})
  void aBackupReportsAMissingSegmentAndARestoredNodeWaitsForIt(int number) throws Exception {
    restartWithout(segment(number));
    Path backup = root.resolve("backup");
    assertThat(node.herald(List.of(1), "backup", backup.toString())).contains("is missing");
    node.stop();
    try (InputStream in = Files.newInputStream(backup)) {
      assertThat(Restore.run(in, root.resolve("restored"), Set.of(), Progress.NONE).damage())
          .hasSize(1);
    }

    node = new NodeUnderTest(root.resolve("restored"), "--segment-bytes=1MiB");

    try (NsqConnection consumer = node.consumer("t", "c", 10)) {
      assertThat(numbers(finish(consumer, 4))).containsExactly(0, 1, 2, 3);
      assertThat(node.post(409, "/topic/skip-lost?topic=t").path("message").asText())
          .contains(number == 3 ? "an unknown number" : "discard 4 unfinished");
    }
  }

  @Test
  void skipLostSkipsExactlyTheMessagesOfMissingFiles() throws Exception {
    restartWithout(logFile(1, 4), logFile(2, 1));

    assertThat(node.post(409, "/topic/skip-lost?topic=t").path("message").asText())
        .startsWith("this would discard 4 unfinished messages;");
    assertThat(node.herald("topic", "skip-lost", "t", "--yes"))
        .contains("skipped 4 lost messages in topic t");
    node.restart();

    try (NsqConnection consumer = node.consumer("t", "c", 10)) {
      assertThat(numbers(finish(consumer, 6))).containsExactly(0, 1, 2, 7, 8, 9);
    }
    assertThat(missing().isMissingNode()).isTrue();
  }

  @Test
  void skipLostKeepsASegmentThatWasPutBackAndHasNotBeenReadSince() throws Exception {
    Path second = segment(2);
    restartWithout(second);
    assertThat(missing().path("messages").asInt()).isEqualTo(4);
    Files.move(root.resolve("away0"), second);

    assertThat(node.herald("topic", "skip-lost", "t", "--yes")).doesNotContain("skipped 4");

    try (NsqConnection consumer = node.consumer("t", "c", 10)) {
      assertThat(numbers(finish(consumer, 10))).containsExactly(0, 1, 2, 3, 4, 5, 6, 7, 8, 9);
    }
  }

  @Test
  void aMissingOpenSegmentIsNotWrittenAgainAndRewindsNoChannel() throws Exception {
    try (NsqConnection consumer = node.consumer("t", "c", 1)) {
      var unused = finish(consumer, 9);
      NodeUnderTest.next(consumer);
    }
    Path open = segment(3);
    restartWithout(open);

    assertThat(node.publish(503, "t", "10").toString()).contains("skip-lost");
    Files.move(root.resolve("away0"), open);
    Await.until("the log is open again", this::missing, JsonNode::isMissingNode);

    try (NsqConnection consumer = node.consumer("t", "c", 10)) {
      assertThat(numbers(finish(consumer, 1))).containsExactly(9);
      node.publish("t", "10");
      assertThat(numbers(finish(consumer, 1))).containsExactly(10);
    }
  }

  @Test
  void anOpenSegmentWithoutItsLastFileIsNotTakenForComplete() throws Exception {
    node.publish("t", "10" + " ".repeat(BODY_BYTES));
    node.publish("t", "11" + " ".repeat(148_400)); // fills the file, but not the segment
    Path last = logFile(3, 4);
    restartWithout(last);

    node.publish(503, "t", "12");
    assertThat(node.herald("topic", "skip-lost", "t", "--yes")).contains("skipped at least 0");

    try (NsqConnection consumer = node.consumer("t", "c", 10)) {
      assertThat(numbers(finish(consumer, 11))).endsWith(8, 9, 10);
    }
  }

  @Test
  void skippingTheOpenSegmentNeedsAConfirmationAndReusesNoMessageId() throws Exception {
    List<ReceivedMessage> before;
    try (NsqConnection consumer = node.consumer("t", "other", 10)) {
      node.publish("t", "10");
      before = finish(consumer, 1);
    }
    node.post("/channel/delete?topic=t&channel=other");
    restartWithout(segment(3));

    assertThat(node.post(409, "/topic/skip-lost?topic=t").path("message").asText())
        .contains("an unknown number");
    assertThat(node.herald("topic", "skip-lost", "t", "--yes")).contains("skipped at least 0");
    Await.until("the log is open again", this::missing, JsonNode::isMissingNode);
    node.publish("t", "11");

    try (NsqConnection consumer = node.consumer("t", "c", 10)) {
      List<ReceivedMessage> after = finish(consumer, 9);
      assertThat(numbers(after))
          .isEqualTo(IntStream.of(0, 1, 2, 3, 4, 5, 6, 7, 11).boxed().toList());
      assertThat(after.get(8).id()).isGreaterThan(before.get(0).id());
    }
  }
}
