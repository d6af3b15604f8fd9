package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;
import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.TRUNCATE_EXISTING;
import static java.nio.file.StandardOpenOption.WRITE;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.testkit.CapturedLog;
import io.herald.tools.pipe.Item;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Which files are the same after a rename, a copy, a truncation or a replacement. */
class FileIdentityTest extends FollowedFilesFixture {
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
}
