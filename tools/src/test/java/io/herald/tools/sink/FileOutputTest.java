package io.herald.tools.sink;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Receipt;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a killed pipe has left at the end of a file. */
class FileOutputTest {
  private static final String HALF = "half a message ".repeat(10_000);

  @TempDir private Path directory;
  private Path file;

  @BeforeEach
  void leaveHalfALine() throws Exception {
    file = Files.writeString(directory.resolve("log"), "whole\n" + HALF);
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
  void halfALineIsCutOff() throws Exception {
    append();
    assertThat(file).hasContent("whole\nline 0\nline 1\n");
  }

  /** As when too many files are open. */
  @Test
  void aFileThatCannotBeReadKeepsItsLines() throws Exception {
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("-w-------"));
    assumeFalse(Files.isReadable(file), "root reads everything");
    FileOutput output = output();
    output.open();
    assertThat(output.write(List.of(NumberedInput.item(0, "line", Receipt.NONE))))
        .failsWithin(Duration.ofSeconds(30));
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
}
