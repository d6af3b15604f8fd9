package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;
import static java.nio.file.StandardOpenOption.WRITE;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.testkit.CapturedLog;
import io.herald.tools.pipe.Feed;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.pipe.TopicPattern;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** What happens to real files, a scan and a read at a time. */
class FollowedFilesTest {
  private static final int OPEN_MAX = 10;
  private static final Duration LAST_LINE_WAIT = Duration.ofHours(1);

  @TempDir private Path directory;
  @TempDir private Path elsewhere;

  private final List<IOException> losses = new ArrayList<>();
  private Duration idle = Duration.ZERO;
  private Duration skipped = Duration.ZERO; // added to the clock

  private final List<Item> items = new ArrayList<>();
  private Instant lastScan = Instant.now();

  /** The file-related options of {@code from files}. */
  @Command
  private static final class Options {
    @Mixin private LineOptions lines;
    @Mixin private RecordOptions records;

    @Option(names = "--headers")
    private boolean withHeaders;

    @Option(names = "--exclude")
    private final List<String> excludes = new ArrayList<>();
  }

  private FollowedFiles follow(String pattern, boolean startsAtEnd, String... more)
      throws IOException {
    Options options = new Options();
    PartOptions.commandLine(options).parseArgs(more);
    FollowedFile.Target target =
        new FollowedFile.Target(
            options.lines.window(),
            new Rejects(options.lines.rejectsFile(), rejects(), (byte) '\n', losses::add),
            new Feed(),
            true,
            options.lines,
            options.records,
            LAST_LINE_WAIT,
            options.withHeaders);
    return new FollowedFiles(
        new FilePatterns(
            List.of(directory.resolve(pattern).toString()), options.excludes, List.of()),
        target,
        new TopicPattern("{name}"),
        startsAtEnd,
        idle,
        OPEN_MAX);
  }

  private Path rejects() {
    return elsewhere.resolve("rejects");
  }

  /** Simulates a new process that resumes from the saved positions. */
  private FollowedFiles restart(FollowedFiles before, String pattern, String... more)
      throws IOException {
    before.close();
    FollowedFiles after = follow(pattern, false, more);
    after.restore(before.positions(), lastScan);
    return after;
  }

  /** Everything that can be read now, until nothing changes; all of it is stored. */
  private List<String> lines(FollowedFiles files) throws IOException {
    items.clear();
    for (int round = 0; round < 4; round++) {
      lastScan = Instant.now().plus(skipped);
      files.scan(lastScan);
      for (FollowedFile file : files.open()) {
        while (files.read(file, new byte[64], items)) {}
      }
      items.forEach(item -> item.receipt().stored());
    }
    return items.stream().map(Item::text).toList();
  }

  private Path write(String name, String text) throws IOException {
    return Files.writeString(directory.resolve(name), text, CREATE, APPEND);
  }

  private void rename(String from, String to) throws IOException {
    Files.move(directory.resolve(from), directory.resolve(to));
  }

  private void compress(String from, String to) throws IOException {
    try (OutputStream out = new GZIPOutputStream(Files.newOutputStream(directory.resolve(to)))) {
      Files.copy(directory.resolve(from), out);
    }
    Files.delete(directory.resolve(from));
  }

  /** The field {@code later} stands for one that a later release has added before a rollback. */
  @Test
  void thePositionsFileOfTheFirstReleaseIsRead() throws IOException {
    Path log = write("app.log", "one\ntwo\nthree\n");
    String line =
        """
        {"path":"%1$s","key":"%2$s","id":"367b9817733a3e28","offset":8,"headBytes":8,\
        "headCrc":314182630,"complete":false,"born":0,"seen":1798765200000,"log":"%1$s","size":8,\
        "tail":{"end":8,"bytes":8,"crc":314182630},"gzipTrailer":0,"joined":{},"later":1}
        """
            .formatted(log, Files.getAttribute(log, "fileKey"));
    FollowedFiles files = follow("*.log", false);
    try (var positions = new FilesInput.Positions(write("positions", line))) {
      files.restore(positions.read(), lastScan);
    }
    assertThat(lines(files)).containsExactly("three");
  }

  @Test
  void linesComeOnceAndTheUnfinishedLastLineWaits() throws IOException {
    FollowedFiles files = follow("*.log", false);
    write("app.log", "one\ntwo\nthr");
    assertThat(lines(files)).containsExactly("one", "two");
    assertThat(items).extracting(Item::topic).containsOnly("app");

    write("app.log", "ee\n");
    write("new.log", "first\n");
    assertThat(lines(files)).containsExactlyInAnyOrder("three", "first");
    assertThat(lines(files)).isEmpty();
  }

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

  @Test
  void asManyLinesAsYouLikeMayWaitToBeStored() throws IOException {
    FollowedFiles files = follow("*.log", false, "--max-in-flight=" + Integer.MAX_VALUE);
    write("app.log", "one\n");
    assertThat(lines(files)).containsExactly("one");
  }

  /** Many programs begin each log with the same text. */
  @Test
  void anOlderShorterLogIsNotACopyOfATruncatedOne() throws IOException {
    String banner = "=".repeat(Fingerprint.HEAD_BYTES) + "\n";
    FollowedFiles files = follow("app.log", false);
    write("app.log.1", banner + "old\n");
    write("app.log", banner + "a longer line\n");
    assertThat(lines(files)).endsWith("a longer line");

    Files.writeString(directory.resolve("app.log"), "new\n", TRUNCATE_EXISTING);
    assertThat(lines(files)).containsExactly("new");
  }

  private static String rows(String day, int count) {
    return IntStream.range(0, count).mapToObj(i -> day + i + "\n").collect(joining());
  }

  @ParameterizedTest
  @CsvSource({
    "data-20261219.csv, data-20261220.csv",
    "data-20261219.csv, data-20261219.csv",
    "data.csv, data.csv",
    "data.csv, data.csv.1",
    "monday.csv, tuesday.csv"
  })
  void aFileWithTheSameHeaderIsAnotherFile(String first, String second) throws IOException {
    String header = "h".repeat(1_100) + "\n";
    FollowedFiles files = follow("*", false);
    write(first, header + rows("a", 50));
    assertThat(lines(files)).hasSize(51);
    Files.writeString(directory.resolve(first), header + rows("b", 80));
    rename(first, second); // as if it had got the inode
    assertThat(lines(files)).hasSize(81);

    files.close();
    Files.delete(directory.resolve(second));
    write(first, header + rows("c", 90));
    assertThat(lines(restart(files, "*"))).hasSize(91);
  }

  @Test
  void aFileFromAnotherDayIsNotACopyEvenWithTheSameText() throws IOException {
    FollowedFiles files = follow("*.csv", false);
    write("data-20261219.csv", "1\n");
    lines(files);
    write("data-20261220.csv", "1\n2\n");
    Files.delete(directory.resolve("data-20261219.csv"));
    assertThat(lines(files)).containsExactly("1", "2");
  }

  @Test
  void aCompressedFileBesideOneWithTheSameHeaderIsReadUnlessItIsACopy() throws IOException {
    String header = "h".repeat(1_100) + "\n";
    for (String name : List.of("copied", "other")) {
      write(name, header + name + " old\n");
      compress(name, name + ".gz");
      Files.setLastModifiedTime(directory.resolve(name + ".gz"), FileTime.fromMillis(0));
    }
    write("copied", header + "copied old\n");
    write("other", header + "other new\n");
    assertThat(lines(follow("*", false)))
        .filteredOn(line -> !line.startsWith("h"))
        .containsExactlyInAnyOrder("copied old", "other old", "other new");
  }

  @Test
  void whatIsAppendedToACompressedFileIsRead() throws IOException {
    FollowedFiles files = follow("*.gz", false);
    for (String line : List.of("1", "2")) {
      Path file = directory.resolve("app.log.gz");
      try (OutputStream out = new GZIPOutputStream(Files.newOutputStream(file, CREATE, APPEND))) {
        out.write((line + "\n").getBytes(UTF_8));
      }
      assertThat(lines(files)).containsExactly(line);
    }
  }

  /** They are written between the copying and the truncation. */
  @ParameterizedTest
  @ValueSource(ints = {1, 10_000})
  void aCopyThatLacksTheLastLinesIsNotReadAgain(int count) throws IOException {
    FollowedFiles files = follow("app.log", false, "--max-in-flight=100000");
    write("app.log", rows("a", count) + "late\nunfinished");
    assertThat(lines(files)).hasSize(count + 1);
    write("app.log.1", rows("a", count));
    Files.writeString(directory.resolve("app.log"), "new\n");
    assertThat(lines(files)).containsExactly("new");
    assertThat(lines(restart(files, "app.log"))).isEmpty();
  }

  /** As Log4j's MemoryMappedFileAppender does. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void preallocatedSpaceIsReadWhenItIsFilled(boolean startsAtEnd) throws IOException {
    FollowedFiles files = follow("app.log", startsAtEnd);
    write("app.log", "1\n" + "\0".repeat(10_000));
    assertThat(lines(files)).hasSize(startsAtEnd ? 0 : 1);
    try (FileChannel log = FileChannel.open(directory.resolve("app.log"), WRITE).position(2)) {
      log.write(ByteBuffer.wrap("2\nthr".getBytes(UTF_8)));
      assertThat(lines(files)).containsExactly("2");
      log.write(ByteBuffer.wrap("ee\n".getBytes(UTF_8)));
      log.truncate(log.position());
      assertThat(lines(files)).containsExactly("three");
    }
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
  @ValueSource(strings = {"--headers", "--multiline", "--encoding=UTF-8", "--max-line=5"})
  void noLineStopsTheReader(String option) throws IOException {
    String docker = "{\"log\":\"x\\n\",\"stream\":\"stdout\",\"time\":";
    write(
        "app.log",
        String.join(
            "\n",
            docker + "1e9999999999}",
            docker + "\"+999999999-12-31T23:59:59-18:00\"}",
            docker + "[".repeat(10_000),
            "{\"log\":\"\\ud800",
            "9999-99-99T99:99:99.9Z stderr F bad time",
            "\uFEFF\r",
            "a.".repeat(30_000) + "Exception",
            "2026-12-22T12:00:00.000000001Z stdout F end",
            "2026-12-22T12:00:00.000000001Z stdout F next\n"));
    assertThat(lines(follow("app.log", false, option))).contains("end");
  }

  @Test
  void excludedFilesAreNotReadEvenIfTheyWereBefore() throws IOException {
    FollowedFiles files = follow("*.log", false);
    write("debug.log", "1\n");
    assertThat(lines(files)).containsExactly("1");
    write("debug.log", "2\n");
    write("app.log", "3\n");
    files = restart(files, "*.log", "--exclude=debug*", "--exclude=*.gz", "--headers");
    assertThat(lines(files)).containsExactly("3");
    assertThat(items.get(0).headers()).isEqualTo(Map.of("path", directory + "/app.log"));

    write("app.log", "4\n");
    rotate("app.log.1.gz");
    assertThat(lines(files)).as("a file is followed under any name").containsExactly("4");
  }

  @Test
  void startsWithWhatIsWrittenFromNowOn() throws IOException {
    FollowedFiles files = follow("*.log", true);
    write("app.log", "old\nold, unfinished ");
    assertThat(lines(files)).isEmpty();
    write("app.log", "rest\nnew\n");
    write("later.log", "all of it\n");
    assertThat(lines(files)).containsExactlyInAnyOrder("old, unfinished rest", "new", "all of it");
  }

  @Test
  void aRenamedFileIsReadToItsEnd() throws IOException {
    FollowedFiles files = follow("app.log", false);
    write("app.log", "1\n");
    assertThat(lines(files)).containsExactly("1");

    write("app.log", "2\n");
    rename("app.log", "app.log.1");
    write("app.log.1", "3\n");
    write("app.log", "4\n");
    assertThat(lines(files)).containsExactlyInAnyOrder("2", "3", "4");
  }

  @Test
  void aFileRotatedWhileThePipeWasStoppedIsReadToItsEnd() throws IOException {
    FollowedFiles before = follow("app.log", false);
    write("app.log", "1\n");
    lines(before);
    write("app.log", "2\n");
    rename("app.log", "app.log.1");
    write("app.log", "3\n");

    FollowedFiles after = restart(before, "app.log");
    assertThat(lines(after)).containsExactlyInAnyOrder("2", "3");
  }

  private void rotate(String to) throws IOException {
    if (to.endsWith(".gz")) {
      compress("app.log", to);
    } else {
      rename("app.log", to);
    }
  }

  /** The middle file never had the matching name during a scan. */
  @ParameterizedTest
  @CsvSource({
    "app.log.2, app.log.1, true",
    "app.log.2, app.log.1, false",
    "app.log-20261219, app.log-20261220, true",
    "app.log.2026-12-19, app.log.2026-12-20, false",
    "app.log.2.gz, app.log.1.gz, true",
    "app.log.2.gz, app.log.1, false",
    "app.2026-12-19.9.log, app.2026-12-19.10.log, true",
    "app-2026-12-19T13-04-05.000.log.gz, app-2026-12-19T13-04-06.000.log.gz, false"
  })
  void aLogThatWasRotatedTwiceIsReadInItsOrder(String older, String newer, boolean isStopped)
      throws IOException {
    write("app.log.9", "history\n");
    FollowedFiles files = follow("app.log", false);
    write("app.log", "1\n");
    assertThat(lines(files)).containsExactly("1");

    write("app.log", "2\n");
    rotate(older);
    write("app.log", "3\n4\n");
    rotate(newer);
    FileTime tick = FileTime.from(Instant.now()); // some file systems have coarse timestamps
    Files.setLastModifiedTime(directory.resolve(older), tick);
    Files.setLastModifiedTime(directory.resolve(newer), tick);
    write("app.log", "5\n");
    files = isStopped ? restart(files, "app.log") : files;
    assertThat(lines(files)).containsExactly("2", "3", "4", "5");
    assertThat(items).extracting(Item::topic).containsOnly("app");
    assertThat(lines(restart(files, "app.log"))).isEmpty();
  }

  /** As in Kubernetes. */
  @Test
  void aLogIsFollowedThroughALink() throws IOException {
    Files.createDirectories(directory.resolve("pods/a"));
    Files.createDirectory(directory.resolve("containers"));
    write("pods/a/0.log", "1\n");
    Path link = directory.resolve("containers/web.log");
    Files.createSymbolicLink(link, directory.resolve("pods/a/0.log"));
    FollowedFiles files = follow("containers/*.log", false);
    assertThat(lines(files)).containsExactly("1");

    write("pods/a/0.log", "2\n");
    rename("pods/a/0.log", "pods/a/0.log.20261222-030000");
    write("pods/a/0.log", "3\n");
    rename("pods/a/0.log", "pods/a/0.log.20261222-040000");
    write("pods/a/0.log", "4\n");
    files = restart(files, "containers/*.log");
    assertThat(lines(files)).containsExactly("2", "3", "4");
    assertThat(items).extracting(Item::topic).containsOnly("web");

    write("pods/a/0.log", "5\n");
    Files.delete(link);
    files = restart(files, "containers/*.log");
    assertThat(lines(files)).containsExactly("5");
    assertThat(items).extracting(Item::topic).containsOnly("web");
  }

  /** Some file systems get a new device number at each boot. */
  @Test
  void aDeviceWithAnotherNumberHasTheSameFiles() throws IOException {
    FollowedFiles before = follow("app.log*", false);
    write("app.log.1", "old\n");
    write("app.log", "1\n");
    assertThat(lines(before)).containsExactly("old", "1");
    write("app.log", "2\n");
    FollowedFiles after = follow("app.log*", false);
    after.restore(
        positions(before, position -> position.put("key", "(dev=99" + ino(position))),
        Instant.now());
    assertThat(lines(after)).containsExactly("2");
  }

  private static String ino(ObjectNode position) {
    return position.get("key").asText().replaceFirst("[^,]*", "");
  }

  /** As they were written, with a change. */
  private static List<FilePosition> positions(FollowedFiles files, Consumer<ObjectNode> change)
      throws IOException {
    ObjectMapper json = new ObjectMapper();
    List<FilePosition> positions = new ArrayList<>();
    for (FilePosition position : files.positions()) {
      ObjectNode object = json.valueToTree(position);
      change.accept(object);
      positions.add(json.treeToValue(object, FilePosition.class));
    }
    return positions;
  }

  @Test
  void anIncompletePositionIsRejected() throws IOException {
    FollowedFiles files = follow("app.log", false);
    write("app.log", "1\n");
    lines(files);
    for (String field : List.of("log", "tail", "joined")) {
      assertThatThrownBy(() -> positions(files, position -> position.remove(field)))
          .isInstanceOf(JsonProcessingException.class);
    }
  }

  @Test
  void aRotatedFileWithTheInodeOfAnotherLogIsReadOnce() throws IOException {
    FollowedFiles files = follow("*.log", false);
    write("app.log", "1\n");
    write("other.log", "all of it\n");
    lines(files);
    files.close();
    Path reused = Files.move(directory.resolve("other.log"), directory.resolve("app.log.1"));
    Files.writeString(reused, "2\n");
    Files.move(directory.resolve("app.log"), directory.resolve("app.log.2"));
    write("app.log", "3\n");
    assertThat(lines(restart(files, "*.log"))).containsExactly("2", "3");
  }

  @Test
  void lostDataIsReportedOnce() throws IOException {
    try (CapturedLog log = CapturedLog.of(FollowedLog.class)) {
      FollowedFiles files = follow("*.log", false);
      write("app.log", "1\n2\n");
      write("read.log", "all of it\n");
      lines(files);
      Files.delete(directory.resolve("read.log"));
      assertThat(lines(files)).isEmpty();
      assertThat(ownLines(log)).isEmpty();

      files.close();
      Files.delete(directory.resolve("app.log"));
      write("app.log.1.xz", "packed");
      write("app.log", "3\n");
      files = restart(files, "*.log");
      assertThat(lines(files)).containsExactly("3");
      lines(restart(files, "*.log"));
      assertThat(ownLines(log))
          // If the new file has the inode of the old one, this is said as well.
          .filteredOn(
              text -> !text.endsWith("truncated or replaced; reading it from its beginning"))
          .satisfiesExactly(
              text -> assertThat(text).contains("app.log.1.xz: .gz is the only supported"),
              text -> assertThat(text).contains("app.log was deleted").contains("to byte 4,"));
    }
  }

  /** Leaves out what other tests log at the same time. */
  private List<String> ownLines(CapturedLog log) {
    return log.lines().stream().filter(line -> line.contains(directory.toString())).toList();
  }

  @ParameterizedTest
  @ValueSource(strings = {"UTF-16", "UTF-16LE", "UTF-16BE", "UTF-32", "windows-1252", "UTF-8"})
  void linesOfOtherEncodingsBecomeUtf8(String encoding) throws IOException {
    boolean isMarked = encoding.startsWith("UTF");
    byte[] text =
        ((isMarked ? "\uFEFF" : "") + "gr\u00fcn\r\n\r\n\u00df\nend\n")
            .getBytes(Charset.forName(encoding.length() == 6 ? encoding + "LE" : encoding));
    FollowedFiles files = follow("app.log", false, "--encoding=" + encoding);
    List<String> found = new ArrayList<>();
    for (byte each : text) { // the program may write half a character
      Files.write(directory.resolve("app.log"), new byte[] {each}, CREATE, APPEND);
      found.addAll(lines(files));
      files = restart(files, "app.log", "--encoding=" + encoding);
    }
    assertThat(found).containsExactly("gr\u00fcn", "\u00df", "end");
  }

  @Test
  void utf16IsLittleEndianUnlessItsMarkSaysOtherwise() throws IOException {
    Files.write(directory.resolve("a.log"), "one\ntwo\n".getBytes(UTF_16LE));
    Files.write(directory.resolve("b.log"), "\uFEFFthree\n".getBytes(UTF_16BE));
    assertThat(lines(follow("*.log", false, "--encoding=UTF-16")))
        .containsExactlyInAnyOrder("one", "two", "three");
  }

  @Test
  void linesThatBelongTogetherAreAMessageAndAreRememberedWithIt() throws IOException {
    String[] options = {"--multiline", "--multiline-wait=1h"};
    FollowedFiles files = follow("app.log", false, options);
    write("app.log", "ERROR failed\njava.io.IOException: a\n\tat b.C(C.java:1)\n");
    assertThat(lines(files)).isEmpty();
    assertThat(files.positions()).extracting(FilePosition::offset).containsExactly(0L);

    files = restart(files, "app.log", options);
    write("app.log", "\n\t... 2 more\nnext\n");
    assertThat(lines(files))
        .containsExactly(
            "ERROR failed\njava.io.IOException: a\n\tat b.C(C.java:1)\n\n\t... 2 more");
    files = restart(files, "app.log", "--multiline", "--multiline-wait=0s");
    assertThat(lines(files)).containsExactly("next");
  }

  @Test
  void aCompressedFileIsNotReadTwiceButToItsEnd() throws IOException {
    FollowedFiles before = follow("app.log*", false);
    write("app.log", "1\n");
    lines(before);
    rename("app.log", "app.log.1");
    compress("app.log.1", "app.log.1.gz");
    write("app.log", "2\n");
    assertThat(lines(before)).containsExactly("2");

    write("app.log", "3\n");
    rename("app.log.1.gz", "app.log.2.gz");
    rename("app.log", "app.log.1");
    compress("app.log.1", "app.log.1.gz");
    write("app.log", "4\n");
    FollowedFiles after = restart(before, "app.log*");
    assertThat(lines(after)).containsExactlyInAnyOrder("3", "4");
    assertThat(lines(after)).isEmpty();
  }

  /** It takes a while to compress a large file, and only then is it deleted. */
  @Test
  void aFileIsNotReadTwiceWhileItIsCompressed() throws IOException {
    FollowedFiles files = follow("app.log*", false);
    write("app.log", "1\n");
    assertThat(lines(files)).containsExactly("1");
    rename("app.log", "app.log.1");
    write("app.log.1", "2\n");
    Files.copy(directory.resolve("app.log.1"), directory.resolve("kept"));
    compress("kept", "app.log.1.gz");
    assertThat(lines(files)).containsExactly("2");
    Files.delete(directory.resolve("app.log.1"));
    assertThat(lines(files)).isEmpty();
  }

  @Test
  void aCompressedFileThatIsNewIsReadOnce() throws IOException {
    write("old.log", "1\n2\nunfinished");
    compress("old.log", "old.log.gz");
    FollowedFiles files = follow("*", false);
    assertThat(lines(files)).containsExactly("1", "2", "unfinished");
    assertThat(lines(files)).isEmpty();
    FollowedFiles after = restart(files, "*");
    assertThat(lines(after)).isEmpty();
  }

  /** As logrotate does with copytruncate, whether the pattern matches the copy or not. */
  @ParameterizedTest
  @ValueSource(strings = {"app.log", "app.log*"})
  void aTruncatedFileIsReadFromTheStartAndItsCopyToItsEnd(String pattern) throws IOException {
    FollowedFiles files = follow(pattern, false);
    write("app.log", "first 1\nsecond 2\n");
    lines(files);
    List<String> ids = items.stream().map(Item::id).toList();

    Files.copy(directory.resolve("app.log"), directory.resolve("app.log.1"));
    assertThat(lines(files)).isEmpty();
    write("app.log", "third 3\n");
    write("app.log.1", "third 3\n");
    Files.writeString(directory.resolve("app.log"), "fourth\n", TRUNCATE_EXISTING);
    assertThat(lines(files)).containsExactlyInAnyOrder("third 3", "fourth");
    assertThat(items).extracting(Item::id).doesNotContainAnyElementsOf(ids);
  }

  @Test
  void aFileThatTookAnInodeIsAnotherFile() throws IOException {
    FollowedFiles before = follow("*.log", false);
    write("a.log", "something\n");
    lines(before);
    Files.writeString(directory.resolve("a.log"), "another text, longer\n", TRUNCATE_EXISTING);

    FollowedFiles after = restart(before, "*.log");
    assertThat(lines(after)).containsExactly("another text, longer");
  }

  @Test
  void unstoredLinesAreRedeliveredWithTheSameId() throws IOException {
    FollowedFiles before = follow("app.log", false);
    write("app.log", "1\n2\n3\n4\n");
    before.scan(Instant.now());
    List<Item> first = new ArrayList<>();
    before.read(before.open().get(0), new byte[64], first);
    first.get(0).receipt().stored();
    first.get(2).receipt().stored(); // 2 is still in flight

    FollowedFiles after = restart(before, "app.log");
    assertThat(lines(after)).containsExactly("2", "3", "4");
    assertThat(items)
        .extracting(Item::id)
        .isEqualTo(first.subList(1, 4).stream().map(Item::id).toList());
  }

  @Test
  void aDeletedFileIsReadToItsEndWithItsUnfinishedLine() throws IOException {
    FollowedFiles files = follow("app.log", false);
    write("app.log", "1\n2\n3");
    files.scan(Instant.now());
    Files.delete(directory.resolve("app.log"));
    assertThat(lines(files)).containsExactly("1", "2", "3");
    assertThat(files.open()).isEmpty();
  }

  /** As a program does that was started with {@code > app.log}, and not with {@code >>}. */
  @Test
  @Tag("long")
  void aProgramThatDoesNotAppendLeavesAHoleAfterTruncation() throws IOException {
    FollowedFiles files = follow("app.log", false);
    try (FileChannel log = FileChannel.open(directory.resolve("app.log"), CREATE, WRITE)) {
      log.write(ByteBuffer.wrap("before\n".getBytes(UTF_8)));
      assertThat(lines(files)).containsExactly("before");
      try (FileChannel logrotate = FileChannel.open(directory.resolve("app.log"), WRITE)) {
        logrotate.truncate(0);
      }
      log.position(2 << 20); // longer than a line may be
      log.write(ByteBuffer.wrap("after\n".getBytes(UTF_8)));
      assertThat(lines(files)).containsExactly("after");
      log.write(ByteBuffer.wrap("next\n".getBytes(UTF_8)));
      assertThat(lines(files)).containsExactly("next");
    }
  }

  @Test
  void positionsChangeOnlyWithTheirFiles() throws IOException {
    FollowedFiles files = follow("*.log", false);
    write("app.log", "1\n");
    lines(files);
    Instant noon = Instant.parse("2026-12-20T12:00:00Z");
    files.scan(noon);
    List<FilePosition> before = files.positions();
    files.scan(noon.plusSeconds(60));
    assertThat(files.positions()).isEqualTo(before);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Tag("long")
  void moreFilesThanMayBeOpenAreReadOneAfterTheOther(boolean startsAtEnd) throws IOException {
    FollowedFiles files = follow("*.log", startsAtEnd);
    int count = 3 * OPEN_MAX;
    for (int i = 0; i < count; i++) {
      write(i + ".log", "old " + i + "\n");
    }
    List<String> first = lines(files);
    assertThat(files.open()).hasSizeLessThanOrEqualTo(OPEN_MAX);
    assertThat(first).hasSize(startsAtEnd ? 0 : count).doesNotHaveDuplicates();
    for (int i = 0; i < count; i++) {
      write(i + ".log", "new " + i + "\n");
    }
    assertThat(lines(files)).hasSize(count).allMatch(line -> line.startsWith("new "));
  }

  @Test
  void aRejectedLineThatCannotBeSavedIsRereadAfterARestart() throws IOException {
    assumeTrue(Files.exists(Path.of("/dev/full")));
    FollowedFiles files = follow("app.log", false, "--rejects=/dev/full");
    write("app.log", "good\nbad\n");
    files.scan(Instant.now());
    files.read(files.open().get(0), new byte[64], items);
    items.get(0).receipt().stored();
    items.get(1).receipt().rejected("no JSON");
    assertThat(losses).singleElement().asString().contains("cannot save it to /dev/full");
    FollowedFiles after = restart(files, "app.log");
    assertThat(lines(after)).containsExactly("bad");
  }

  @Test
  void aLineThatIsNeverStoredBlocksTheFileBeforeItFillsTheMemory() throws IOException {
    FollowedFiles files = follow("app.log", false, "--max-in-flight=10");
    write("app.log", "1234567\n".repeat(1_000));
    files.scan(Instant.now());
    FollowedFile file = files.open().get(0);
    List<Item> read = new ArrayList<>();
    while (files.read(file, new byte[64], read)) {
      read.stream().skip(1).forEach(item -> item.receipt().stored());
    }
    assertThat(read).hasSizeBetween(100, 120);
    read.get(0).receipt().stored();
    while (files.read(file, new byte[64], read)) {
      read.forEach(item -> item.receipt().stored());
    }
    assertThat(read).hasSize(1_000);
  }

  /** Such as other logs in the same directory, which are rotated meanwhile. */
  @Test
  @Tag("long")
  void filesThatVanishDuringAScanAreHarmless() throws Exception {
    FollowedFiles files = follow("app.log", false);
    write("app.log", "1\n");
    files.scan(Instant.now());
    Files.delete(directory.resolve("app.log")); // is looked for among the others
    AtomicBoolean isOver = new AtomicBoolean();
    Thread rotating =
        new Thread(
            () -> {
              while (!isOver.get()) {
                for (int i = 0; i < 50; i++) {
                  Path other = directory.resolve("app.log." + i);
                  try {
                    Files.createFile(other);
                    Files.delete(other);
                  } catch (IOException e) {
                    throw new UncheckedIOException(e);
                  }
                }
              }
            });
    rotating.start();
    try {
      for (int i = 0; i < 2_000; i++) {
        files.scan(Instant.now());
      }
    } finally {
      isOver.set(true);
      rotating.join();
    }
    assertThat(lines(files)).containsExactly("1");
  }

  /** That line often explains why the program exited. */
  @Test
  void anUnfinishedLastLineIsNotLostWithAFileThatIsDeletedMuchLater() throws IOException {
    FollowedFiles files = follow("app.log", false);
    write("app.log", "1\n2");
    assertThat(lines(files)).containsExactly("1");
    Files.delete(directory.resolve("app.log"));
    assertThat(lines(files)).containsExactly("2");
  }

  @Test
  void patternsReachIntoDirectories() throws IOException {
    Files.createDirectories(directory.resolve("a/b"));
    write("a/b/deep.log", "deep\n");
    write("top.log", "top\n");
    write("packed.zst", "packed\n");
    assertThat(lines(follow("**", false))).containsExactlyInAnyOrder("deep", "top");
    assertThat(lines(follow("*/*/*.log", false))).containsExactly("deep");
    assertThat(lines(follow("top.log", false))).containsExactly("top");
    assertThat(lines(follow("missing/*.log", false))).isEmpty();
  }

  private void replace(String name, String text) throws IOException {
    Files.move(write(".tmp", text), directory.resolve(name), REPLACE_EXISTING);
  }

  /** As rsync does. The unfinished line keeps the previous file open. */
  @ParameterizedTest
  @CsvSource({"web.log, false", "web.log, true", "web-2026-03-04.log, false"})
  void aLogThatIsReplacedByALongerCopyIsReadOn(String name, boolean isStopped) throws IOException {
    FollowedFiles files = follow("*.log", false);
    write(name, "1\n2\nthr");
    assertThat(lines(files)).containsExactly("1", "2");
    replace(name, "1\n2\nthree\n");
    files = isStopped ? restart(files, "*.log") : files;
    assertThat(lines(files)).containsExactly("three");
    replace(name, "1\n2\nthree\n4\n");
    assertThat(lines(files)).containsExactly("4");
    replace(name, "1\nanother text\n");
    assertThat(lines(files)).containsExactly("1", "another text");
  }

  @Test
  void aLogThatIsWrittenAgainLongAfterItsDeletionIsNew() throws IOException {
    FollowedFiles files = follow("*.log", false);
    write("job.log", "done\n");
    lines(files);
    Files.move(directory.resolve("job.log"), elsewhere.resolve("keeps its inode"));
    assertThat(lines(files)).isEmpty();
    write("job.log", "done\n");
    assertThat(lines(files)).containsExactly("done");
  }

  /** As Log4j, Logback and winston do; each rotation increases all numbers. */
  private void rotateNumbered(String format) throws IOException {
    for (int i = 8; i > 0; i--) {
      if (Files.exists(directory.resolve(format.formatted(i)))) {
        rename(format.formatted(i), format.formatted(i + 1));
      }
    }
    rotate(format.formatted(1));
  }

  @ParameterizedTest
  @CsvSource({
    "app-%d.log, app.log",
    "app-%d.log, *.log",
    "app.%d.log, *",
    "app%d.log, app.log",
    "app-%d.log.gz, *.log",
    "app-%d.log.gz, *"
  })
  void aNumberBeforeTheExtensionIsRotationOnceTheLogIsFoundThere(String format, String pattern)
      throws IOException {
    FollowedFiles files = follow(pattern, false);
    write("app.log", "1\n");
    assertThat(lines(files)).containsExactly("1");
    for (int round = 1; round <= 3; round++) {
      write("app.log", round + "a\n");
      rotateNumbered(format);
      write("app.log", round + "b\n");
      rotateNumbered(format);
      write("app.log", round + "c\n");
      files = round == 2 ? restart(files, pattern) : files;
      assertThat(lines(files)).containsExactly(round + "a", round + "b", round + "c");
      assertThat(items).extracting(Item::topic).containsOnly("app");
    }
  }

  @Test
  void numberedFilesFromBeforeTheFirstStartAreReadOnce() throws IOException {
    write("app-1.log", "old\n");
    write("app.log", "1\n");
    FollowedFiles files = follow("*.log", false);
    assertThat(lines(files)).containsExactlyInAnyOrder("old", "1");
    write("app.log", "2\n");
    rotateNumbered("app-%d.log");
    write("app.log", "3\n");
    assertThat(lines(files)).containsExactly("2", "3");
    assertThat(lines(restart(files, "*.log"))).isEmpty();
  }

  @Test
  void aNumberedLogBesideAnotherStaysSeparate() throws IOException {
    FollowedFiles files = follow("*.log", false);
    write("worker.log", "a\n");
    lines(files);
    write("worker-1.log", "b\n");
    rename("worker.log", "worker.log.1");
    assertThat(lines(files)).containsExactly("b");
    assertThat(items).extracting(Item::topic).containsOnly("worker-1");
  }

  @ParameterizedTest
  @CsvSource({"1, false, false", "2, false, true", "1, true, true"})
  void aSharedStartBannerIsNoRotation(int workers, boolean areKnown, boolean isRecreated)
      throws IOException {
    FollowedFiles files = follow("*.log", false);
    write("worker.log", "banner\n");
    List<String> found = new ArrayList<>(lines(files));
    for (int i = 1; i <= workers; i++) {
      write("worker-" + i + ".log", "banner\nfirst\n");
    }
    found.addAll(areKnown ? lines(files) : List.of());
    Files.move(directory.resolve("worker.log"), elsewhere.resolve("keeps its inode"));
    if (isRecreated) {
      write("worker.log", "");
    }
    found.addAll(lines(files));
    assertThat(found).filteredOn("banner"::equals).hasSize(1 + workers);
    write("worker-1.log", "second\n");
    write("worker-3.log", "third\n");
    lines(files);
    assertThat(items).extracting(Item::topic).containsExactlyInAnyOrder("worker-1", "worker-3");
  }

  @Test
  void aNumberedCopyOfATruncatedLogIsRotation() throws IOException {
    FollowedFiles files = follow("app.log", false);
    write("app.log", "1\n");
    lines(files);
    Files.copy(write("app.log", "2\n"), directory.resolve("app-1.log"));
    Files.writeString(directory.resolve("app.log"), "3\n");
    assertThat(lines(files)).containsExactly("2", "3");
  }

  /** As winston's daily files do at their size limit. */
  @Test
  void aDatedLogContinuesInItsNumberedFile() throws IOException {
    FollowedFiles files = follow("*.log", false);
    write("shop-2026-03-04.log", "1\n");
    assertThat(lines(files)).containsExactly("1");
    write("shop-2026-03-04.log", "2\n");
    write("shop-2026-03-04.log.1", "3\n");
    write("shop-2026-03-05.log", "4\n");
    assertThat(lines(files)).containsExactly("2", "3", "4");
    assertThat(items).extracting(Item::topic).containsOnly("shop");
  }

  @ParameterizedTest
  @ValueSource(strings = {"app1.log", "app_001.log", "app.log.1"})
  void aFileThatMayContinueALogIsReportedOnce(String name) throws IOException {
    try (CapturedLog log = CapturedLog.of(FollowedFiles.class)) {
      Files.setLastModifiedTime(write("app9.log", "history\n"), FileTime.fromMillis(0));
      write("app.log", "1\n");
      FollowedFiles files = follow("app.log", false);
      lines(files);
      FileTime later = FileTime.from(Instant.now().plusSeconds(10));
      Files.setLastModifiedTime(write(name, "2\n"), later);
      for (int minutes = 1; minutes <= 2; minutes++) {
        skipped = Duration.ofMinutes(minutes);
        assertThat(lines(files)).isEmpty();
      }
      assertThat(ownLines(log))
          .filteredOn(line -> line.contains("no pattern matches"))
          .singleElement()
          .asString()
          .contains(name + " may continue the log app.log");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"UTF-8", "UTF-16LE"})
  void aLastLineWithoutANewlineIsDeliveredOnceItsFileIsQuiet(String name) throws IOException {
    Charset charset = Charset.forName(name);
    Path log = Files.writeString(directory.resolve("app.log"), "\uFEFFstarted\nfai", charset);
    FollowedFiles files = follow("app.log", false);
    assertThat(lines(files)).containsExactly("started");
    skipped = skipped.plus(LAST_LINE_WAIT);
    assertThat(lines(files)).containsExactly("fai");
    files = restart(files, "app.log");
    assertThat(lines(files)).isEmpty();

    Files.writeString(log, "led", charset, APPEND);
    assertThat(lines(files)).isEmpty();
    skipped = skipped.plus(LAST_LINE_WAIT);
    assertThat(lines(files)).as("its rest is not a separate line").containsExactly("failed");
    Files.writeString(log, "\r\nnext\n", charset, APPEND);
    assertThat(lines(files)).containsExactly("next");
  }

  @ParameterizedTest
  @ValueSource(strings = {"renamed", "compressed", "truncated", "deleted"})
  void aLastLineWithoutANewlineComesBeforeTheNextFile(String how) throws IOException {
    idle = LAST_LINE_WAIT;
    FollowedFiles files = follow("app.log", false);
    Path log = write("app.log", "one\ntwo");
    assertThat(lines(files)).containsExactly("one");
    switch (how) {
      case "renamed" -> rotate("app.log.1");
      case "compressed" -> rotate("app.log.1.gz");
      case "truncated" -> Files.copy(log, directory.resolve("app.log.1"));
      default -> Files.delete(log);
    }
    Files.writeString(log, "three\n");
    List<String> found = new ArrayList<>(lines(files));
    skipped = ExistingFile.TICK;
    found.addAll(lines(files));
    assertThat(found).containsExactly("two", "three");
    assertThat(lines(restart(files, "app.log"))).isEmpty();
  }

  @Test
  void aLineIsNotCutWhileAProgramStillWritesToTheRenamedFile() throws IOException {
    FollowedFiles files = follow("app.log", false);
    write("app.log", "one\ntw");
    lines(files);
    rotate("app.log.1");
    write("app.log", "");
    skipped = Duration.ofMinutes(1);
    assertThat(lines(files)).isEmpty();
    write("app.log.1", "o\n");
    write("app.log", "three\n");
    assertThat(lines(files)).containsExactly("two", "three");

    write("app.log.1", "fi");
    write("app.log", "four\n");
    assertThat(lines(files)).containsExactly("four");
    skipped = Duration.ofMinutes(2);
    assertThat(lines(files)).isEmpty();
    write("app.log.1", "ve\n");
    assertThat(lines(files)).containsExactly("five");
  }

  @Test
  void lastLinesAreDeliveredEvenIfTheirFilesHadToBeClosed() throws IOException {
    FollowedFiles files = follow("*.log", false);
    for (int i = 0; i < 2 * OPEN_MAX; i++) {
      write(i + ".log", "last " + i);
    }
    assertThat(lines(files)).isEmpty();
    skipped = LAST_LINE_WAIT;
    assertThat(lines(files)).hasSize(2 * OPEN_MAX).doesNotHaveDuplicates();
  }

  @ParameterizedTest
  @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE"})
  void aByteOrderMarkSelectsTheEncodingAndCrlfEndsALine(String name) throws IOException {
    FollowedFiles files = follow("app.log", false);
    List<String> found = new ArrayList<>();
    for (byte each : "\uFEFFK\u00f6ln\r\n\r\n\uFEFFpaid\r\n".getBytes(Charset.forName(name))) {
      Files.write(directory.resolve("app.log"), new byte[] {each}, CREATE, APPEND);
      found.addAll(lines(files));
    }
    assertThat(found).containsExactly("K\u00f6ln", "paid");
  }

  @Test
  void bytesAreKeptUnlessAnEncodingExplainsThem() throws IOException {
    byte[] line = {'K', (byte) 0xf6, 'l', 'n'};
    Files.write(directory.resolve("app.log"), line);
    write("app.log", "\nlast\n");
    lines(follow("app.log", false));
    assertThat(items.get(0).body()).isEqualTo(line);
    assertThat(lines(follow("app.log", false, "--encoding=US-ASCII"))).containsExactly("last");
    assertThat(rejects()).content(ISO_8859_1).isEqualTo("K\u00f6ln\n");
  }

  @ParameterizedTest
  @ValueSource(strings = {CRI, DOCKER})
  void aContainersLongLineIsSavedWholeAndItsCrlfEndsALine(String log) throws IOException {
    write("app.log", log.replace("failed", log.equals(CRI) ? "failed\r" : "failed\\r"));
    assertThat(lines(follow("*.log", false, "--max-line=9"))).containsExactly("E: failed");
    assertThat(rejects()).content().isEqualTo("order 6 stored\norder 7 stored\n\tat shop.Stock\n");
  }

  @ParameterizedTest
  @CsvSource({"UTF-8, 10", "UTF-8, 100", "UTF-16LE, 1", "UTF-16LE, 100"})
  void aLongLineIsSavedWhole(String name, int extra) throws IOException {
    String line = "\u00f6" + "x".repeat(8 + extra);
    String text = "\uFEFFfirst\r\n" + line + "\r\n0123456789\r\n";
    Files.writeString(directory.resolve("app.log"), text, Charset.forName(name));
    FollowedFiles files = follow("app.log", false, "--max-line=10");
    assertThat(lines(files)).containsExactly("first", "0123456789");
    assertThat(rejects()).content(UTF_8).isEqualTo(line + "\n");
    assertThat(lines(restart(files, "app.log"))).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "failed\n\tat a\n\tat b\n\tat c\n\tat d\n",
        "failed\n\tat a line that is too long by itself\n\tat b\n",
        "a first line that is too long by itself\n\tat a\n"
      })
  void noPartOfALongStackTraceIsDelivered(String trace) throws IOException {
    write("app.log", "before\n" + trace + "after\n");
    assertThat(lines(follow("*.log", false, "--max-line=20", "--multiline", "--multiline-wait=0s")))
        .containsExactly("before", "after");
    assertThat(rejects()).content().isEqualTo(trace);
  }

  @Test
  void aLongLineThatCannotBeSavedIsRereadAfterARestart() throws IOException {
    assumeTrue(Files.exists(Path.of("/dev/full")));
    FollowedFiles files = follow("app.log", false, "--rejects=/dev/full", "--max-line=4");
    write("app.log", "good\ntoo long\n");
    assertThat(lines(files)).containsExactly("good");
    assertThat(losses).hasSize(1);
    assertThat(lines(restart(files, "app.log"))).containsExactly("too long");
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

  @Test
  void aFileWhoseLinesAreProbablyMisreadIsReported() throws IOException {
    try (CapturedLog log = CapturedLog.of(LineReader.class)) {
      write("mac.log", "one\rtwo\r\n");
      Files.writeString(directory.resolve("wide.log"), "one\ntwo\n", UTF_16LE);
      write("windows.log", "one\r\ntwo\r\n");
      lines(follow("*.log", false));
      assertThat(ownLines(log))
          .satisfiesExactlyInAnyOrder(
              line -> assertThat(line).contains("mac.log has carriage returns"),
              line -> assertThat(line).contains("wide.log has zero bytes", "--encoding"));
    }
  }
}
