package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.NsqConnection;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Deleted message files are detected. */
class LostFilesTest {
  @TempDir Path data;

  /** What the check of the data directory prints. */
  private String verify(int status) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    PrintStream print = new PrintStream(out, true, UTF_8);
    String[] command = {"verify", "--data-path=" + data};
    assertThat(
            HeraldCommand.run(
                (settings, serving) -> {
                  throw new AssertionError("starts nothing");
                },
                print,
                print,
                command))
        .as(out.toString(UTF_8))
        .isEqualTo(status);
    return out.toString(UTF_8);
  }

  private void deleteSegment() throws IOException {
    try (Stream<Path> logs = Files.list(data.resolve("journal"))) {
      Path segment =
          logs.filter(log -> log.getFileName().toString().startsWith("segment"))
              .findFirst()
              .orElseThrow();
      try (Stream<Path> files = Files.walk(segment)) {
        for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
          Files.delete(file);
        }
      }
    }
  }

  @Test
  void aSegmentThatIsGoneIsReportedByVerifyAndByTheNextStart() throws Exception {
    NodeUnderTest node = new NodeUnderTest(data);
    for (int n = 0; n < 5; n++) {
      node.publish("orders", "message " + n);
    }
    try (NsqConnection consumer = node.consumer("orders", "c", 1)) {
      NodeUnderTest.next(consumer);
    }
    node.stop();
    assertThat(verify(0)).contains("nothing is damaged");
    deleteSegment();
    assertThat(verify(1)).contains("MISSING_FILE", "segment|orders", "from 1 to 5 are missing");

    Path clean = data.resolve("clean");
    byte[] mark = Files.readAllBytes(clean);
    Files.delete(clean); // as after a crash
    assertThat(verify(1)).contains("MISSING_FILE", "segment|orders", "from 1 on are missing");

    Files.write(clean, mark);
    List<String> repairs = node.startAgain();
    assertThat(repairs).hasSize(1);
    assertThat(repairs.get(0)).contains("segment|orders", "from 1 to 5 are missing");
    node.stop();
  }
}
