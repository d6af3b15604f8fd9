package io.herald.tools.source;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.CapturedLog;
import io.herald.tools.pipe.Item;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Files such as app-1.log, which may be rotated files or separate logs. */
class NumberedFilesTest extends FollowedFilesFixture {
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
}
