package io.herald.tools.source;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.tools.pipe.Item;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The logs that Docker and CRI runtimes write for containers. */
class ContainerFilesTest extends FollowedFilesFixture {
  /** Two programs in turn: one writes to both streams, and its runtime divides a long line. */
  private static final String CRI =
      """
      2026-12-22T12:00:00.000000001Z stdout F order 6 stored
      2026-12-22T12:00:00.000000002Z stdout P order 7
      2026-12-22T12:00:00.000000003Z stderr F E: failed
      2026-12-22T12:00:00.000000004Z stdout F  stored
      2026-12-22T12:00:00.000000005Z stdout F\s
      2026-12-22T12:00:00.000000006Z stderr F \tat shop.Stock
      """;

  private static final String DOCKER =
      """
      {"log":"order 6 stored\\n","stream":"stdout","time":"2026-12-22T12:00:00.000000001Z"}
      {"log":"order 7","stream":"stdout","time":"2026-12-22T12:00:00.000000002Z"}
      {"log":"E: failed\\n","stream":"stderr","time":"2026-12-22T12:00:00.000000003Z"}
      {"log":" stored\\n","stream":"stdout","time":"2026-12-22T12:00:00.000000004Z"}
      {"log":"\\n","stream":"stdout","time":"2026-12-22T12:00:00.000000005Z"}
      {"log":"\\tat shop.Stock\\n","stream":"stderr","time":"2026-12-22T12:00:00.000000006Z"}
      """;

  @ParameterizedTest
  @ValueSource(strings = {CRI, DOCKER})
  void containerOutputIsReconstructed(String log) throws IOException {
    FollowedFiles files = follow("*.log", false);
    write("app.log", log);
    assertThat(lines(files))
        .containsExactly("order 6 stored", "E: failed", "order 7 stored", "\tat shop.Stock");
    assertThat(items.get(2).headers())
        .containsExactlyInAnyOrderEntriesOf(
            Map.of("stream", "stdout", "time", "2026-12-22T12:00:00.000000002Z"));
    write("joined.log", log);
    FollowedFiles joined = follow("joined.log", false, "--multiline", "--multiline-wait=0s");
    assertThat(lines(joined))
        .containsExactlyInAnyOrder(
            "order 6 stored", "order 7 stored", "E: failed\n\tat shop.Stock");
  }

  @Test
  void aRestartBetweenThePiecesOfALineLosesNone() throws IOException {
    List<String> lines = CRI.lines().toList();
    FollowedFiles files = follow("*.log", false, "--multiline-wait=1h");
    write("app.log", String.join("\n", lines.subList(0, 3)) + "\n");
    assertThat(lines(files)).containsExactly("order 6 stored", "E: failed");
    String id = items.get(1).id();
    files = restart(files, "*.log");
    write("app.log", lines.get(3) + "\n");
    assertThat(lines(files)).containsExactly("E: failed", "order 7 stored");
    assertThat(items.get(0).id()).as("so its repeat is recognized").isEqualTo(id);
  }

  /** Otherwise a stream's last stack trace would be delivered days later, when the file ends. */
  @Test
  void aBusyStreamOfAContainerDoesNotKeepTheOtherWaiting() throws IOException {
    FollowedFiles files = follow("*.log", false, "--multiline");
    write("app.log", CRI + "2026-12-22T12:00:02.9Z stdout F order 8 stored\n");
    assertThat(lines(files)).containsExactly("order 6 stored", "order 7 stored");
    write("app.log", "2026-12-22T12:00:03Z stdout F order 9 stored\n");
    assertThat(lines(files)).containsExactly("E: failed\n\tat shop.Stock", "order 8 stored");
  }

  @ParameterizedTest
  @ValueSource(strings = {CRI, DOCKER})
  void whatARuntimeAddsToALineDoesNotMakeItTooLong(String log) throws IOException {
    FollowedFiles files = follow("*.log", false, "--max-line=9", "--long-lines=truncate");
    write("app.log", log + "something else\n");
    assertThat(lines(files))
        .containsExactly("order 6 s", "E: failed", "order 7 s", "\tat shop.", "something");
  }

  @ParameterizedTest
  @CsvSource({"app.log.1, true", "app.log.1, false", "app.log.1.gz, true", "app.log.1.gz, false"})
  void aContainersLineThatRotationSplitsIsOneMessage(String rotated, boolean isDocker)
      throws IOException {
    List<String> log = (isDocker ? DOCKER : CRI).lines().map(line -> line + "\n").toList();
    FollowedFiles files = follow("app.log", false, "--multiline-wait=1h");
    write("app.log", log.get(0) + log.get(1));
    assertThat(lines(files)).containsExactly("order 6 stored");
    rotate(rotated);
    write("app.log", log.get(2) + log.get(3) + log.get(5));
    String[] rest = {"order 7 stored", "E: failed", "\tat shop.Stock"};

    // A crash before the joined line is stored, and after all others are.
    items.clear();
    for (int round = 0; round < 4; round++) {
      files.scan(Instant.now());
      for (FollowedFile file : files.open()) {
        while (files.read(file, new byte[64], items)) {}
      }
    }
    assertThat(items).extracting(Item::text).containsExactly(rest);
    items.stream().skip(1).forEach(item -> item.receipt().stored());
    String id = items.get(0).id();
    files = restart(files, "app.log");
    assertThat(lines(files)).containsExactly(rest[0]);
    assertThat(items.get(0).id()).isEqualTo(id);
    assertThat(lines(restart(files, "app.log"))).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(strings = {CRI, DOCKER})
  void aContainersLongLineIsSavedWholeAndItsCrlfEndsALine(String log) throws IOException {
    write("app.log", log.replace("failed", log.equals(CRI) ? "failed\r" : "failed\\r"));
    assertThat(lines(follow("*.log", false, "--max-line=9"))).containsExactly("E: failed");
    assertThat(rejects()).content().isEqualTo("order 6 stored\norder 7 stored\n\tat shop.Stock\n");
  }

  @Test
  void theFirstPiecesOfAContainersLineWaitForItsRest() throws IOException {
    FollowedFiles files = follow("app.log", false, "--multiline-wait=0s");
    write("app.log", "2026-12-22T12:00:00Z stdout P order 7\n");
    assertThat(lines(files)).isEmpty();
    write("app.log", "2026-12-22T12:00:30Z stdout F  stored\n2026-12-22T12:00:31Z stdout P end\n");
    assertThat(lines(files)).containsExactly("order 7 stored");
    skipped = LAST_LINE_WAIT;
    assertThat(lines(files)).containsExactly("end");
  }
}
