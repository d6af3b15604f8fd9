package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import io.herald.common.file.FileStatus;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Receipt;
import java.io.InputStream;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Files that a killed pipe has left, and that other programs change. */
class FileOutputTest {
  private static final String HALF = "half a message ".repeat(10_000);

  @TempDir private Path directory;
  private Path file;

  @BeforeEach
  void leaveHalfALine() throws Exception {
    file = Files.writeString(directory.resolve("log"), "whole\n" + HALF);
  }

  @Test
  void aTildeThatTheShellHasLeftIsNoDirectory() {
    assertThatThrownBy(NumberedInput.with(new FileOutput(), "--output-dir=~/logs")::check)
        .hasMessageContaining("write $HOME");
  }

  @Test
  void aFileThatCannotBeCompletedDoesNotBlockTheOthers() throws Exception {
    Path complete = directory.resolve("complete");
    FileOutput output =
        NumberedInput.with(
            new FileOutput(),
            "--work-dir=" + directory.resolve("work"),
            "--output-dir=" + complete,
            "--filename-format=<TOPIC>/log<REV>");
    output.open();
    Item first = NumberedInput.item(0, "line", Receipt.NONE);
    assertThat(output.write(List.of(first, first.withTopic("second"))))
        .succeedsWithin(Duration.ofSeconds(30));
    Files.createDirectory(complete);
    Files.createFile(complete.resolve(first.topic())); // where a directory should be
    assertThatThrownBy(output::close).isInstanceOf(FileAlreadyExistsException.class);
    assertThat(complete.resolve("second/log-000000")).hasContent("line\n");
    assertThat(Files.getPosixFilePermissions(complete.resolve("second/log-000000")))
        .isEqualTo(PosixFilePermissions.fromString("rw-------"));
  }

  @ParameterizedTest
  @ValueSource(strings = {".", "..", "../x", "a/../../x"})
  void noTopicEscapesTheDirectory(String topic) throws Exception {
    Path inner = Files.createDirectories(directory.resolve("a/b"));
    FileOutput output =
        NumberedInput.with(
            new FileOutput(), "--output-dir=" + inner, "--filename-format=<TOPIC>/x.log");
    output.open();
    assertThat(output.write(List.of(NumberedInput.item(0, "x", Receipt.NONE).withTopic(topic))))
        .succeedsWithin(Duration.ofSeconds(30));
    output.close();
    try (Stream<Path> all = Files.walk(directory)) {
      assertThat(all.filter(path -> path.endsWith("x.log")))
          .singleElement()
          .satisfies(path -> assertThat(path.getParent().getParent()).isEqualTo(inner));
    }
  }

  private FileOutput output() {
    return NumberedInput.with(
        new FileOutput(), "--output-dir=" + directory, "--filename-format=" + file.getFileName());
  }

  private void append() throws Exception {
    assertThat(new NumberedInput(2, i -> "line " + i).moveTo(output())).isEmpty();
  }

  @Test
  void aLastLineWithoutANewlineIsKept() throws Exception {
    append();
    assertThat(file).hasContent("whole\n" + HALF + "\nline 0\nline 1\n");
  }

  /** As when too many files are open. */
  @Test
  void aFileThatCannotBeReadKeepsItsLines() throws Exception {
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("-w-------"));
    assumeFalse(Files.isReadable(file), "root reads everything");
    FileOutput output = output();
    output.open();
    Item item = NumberedInput.item(0, "line", Receipt.NONE);
    assertThat(output.write(List.of(item)).toCompletableFuture().join()).hasSize(1);
    output.close();
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
    assertThat(file).hasContent("whole\n" + HALF);
  }

  @Test
  void aFileThatOthersWriteIsLeftAsItIs() throws Exception {
    try (FileChannel other = FileChannel.open(file, StandardOpenOption.APPEND)) {
      assertThat(other.lock().isValid()).isTrue();
      append();
    }
    assertThat(file).hasContent("whole\n" + HALF + "line 0\nline 1\n");
  }

  @Test
  void aSecondPipeLeavesTheFileLocked() throws Exception {
    FileOutput first = output();
    FileOutput second = output();
    for (FileOutput output : List.of(first, second)) {
      output.open();
      write(output, "line");
    }
    assertThat(LockProbe.isLocked(file)).isTrue();
    second.close();
    first.close();
    assertThat(file).hasContent("whole\n" + HALF + "\nline\nline\n");
  }

  @ParameterizedTest
  @CsvSource({
    "deleted, --skip-empty-files, late",
    "deleted, --gzip, late",
    "deleted, --work-dir=WORK, late",
    "truncated, --skip-empty-files, late",
    "truncated, --gzip, late",
    "edited, --skip-empty-files, early late",
    "edited, --work-dir=WORK, early late"
  })
  void laterMessagesAreInAFileIfTheOpenOneIs(String change, String option, String expected)
      throws Exception {
    Path complete = directory.resolve("complete");
    Path work = option.contains("WORK") ? directory.resolve("work") : complete;
    FileOutput output =
        NumberedInput.with(
            new FileOutput(),
            "--output-dir=" + complete,
            "--filename-format=log<REV>",
            option.replace("WORK", work.toString()));
    output.open();
    write(output, "early");
    Path open = work.resolve(work.toFile().list()[0]);
    switch (change) {
      case "deleted" -> Files.delete(open);
      case "truncated" -> Files.write(open, new byte[0]);
      default -> Files.move(Files.writeString(file, "early"), open, StandardCopyOption.ATOMIC_MOVE);
    }
    write(output, "late");
    output.close();

    assertThat(linesIn(complete)).containsExactly(expected.split(" ", -1));
  }

  private static List<String> linesIn(Path complete) throws Exception {
    List<String> lines = new ArrayList<>();
    for (Path each : FileStatus.list(complete)) {
      boolean isPacked = each.toString().endsWith(".gz") && Files.size(each) > 0;
      try (InputStream raw = Files.newInputStream(each);
          InputStream in = isPacked ? new GZIPInputStream(raw) : raw) {
        lines.addAll(new String(in.readAllBytes(), UTF_8).lines().toList());
      }
    }
    return lines;
  }

  private static void write(FileOutput output, String body) {
    assertThat(output.write(List.of(NumberedInput.item(0, body, Receipt.NONE))))
        .succeedsWithin(Duration.ofSeconds(30))
        .isEqualTo(List.of());
  }
}
