package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.fasterxml.jackson.core.JsonProcessingException;
import io.herald.tools.pipe.Item;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Which files are read, and how their positions follow the stored lines. */
class FollowedFilesTest extends FollowedFilesFixture {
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

  @Test
  void asManyLinesAsYouLikeMayWaitToBeStored() throws IOException {
    FollowedFiles files = follow("*.log", false, "--max-in-flight=" + Integer.MAX_VALUE);
    write("app.log", "one\n");
    assertThat(lines(files)).containsExactly("one");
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
}
