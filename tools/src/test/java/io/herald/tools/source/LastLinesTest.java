package io.herald.tools.source;

import static java.nio.file.StandardOpenOption.APPEND;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A last line that has no line ending. */
class LastLinesTest extends FollowedFilesFixture {
  @Test
  void aDeletedFileIsReadToItsEndWithItsUnfinishedLine() throws IOException {
    FollowedFiles files = follow("app.log", false);
    write("app.log", "1\n2\n3");
    files.scan(Instant.now());
    Files.delete(directory.resolve("app.log"));
    assertThat(lines(files)).containsExactly("1", "2", "3");
    assertThat(files.open()).isEmpty();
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
}
