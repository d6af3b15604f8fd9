package io.herald.tools.source;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.tools.pipe.Collected;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.pipe.Pipe;
import io.herald.tools.pipe.Step;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FilesInputTest {
  @Test
  void byDefaultNoLineOfAnOldLogIsLost(@TempDir Path directory) throws Exception {
    String tooLong = "x".repeat(1_200_000);
    Path log = Files.writeString(directory.resolve("app.log"), tooLong + "\nbad\ngood\nlast");
    Files.setLastModifiedTime(log, FileTime.fromMillis(0));
    Step rejecting =
        item -> {
          if (item.text().equals("bad")) {
            throw new Step.RejectedException("it is bad");
          }
          return Optional.of(item);
        };
    FilesInput input = new FilesInput();
    PartOptions.commandLine(input)
        .parseArgs(directory + "/*", "--positions=" + directory.resolve("positions"));
    Collected output = new Collected();
    try (Pipe pipe = Pipe.start(input, List.of(rejecting), output)) {
      output.await(2);
      assertThat(pipe.stats().rejected()).isEqualTo(2);
    }
    assertThat(output.texts()).containsExactly("good", "last");
    assertThat(Files.readAllLines(directory.resolve("positions.rejects")))
        .containsExactly(tooLong, "bad");
  }

  @Test
  void byDefaultEachPipeResumesWhereItStopped(@TempDir Path directory) throws Exception {
    Path log = Files.writeString(directory.resolve("app.log"), "one\ntw");
    assertThat(ship(log, "to a", 1)).containsExactly("one");
    Files.writeString(log, "o\nthree\n", StandardOpenOption.APPEND);
    assertThat(ship(log, "to a", 2)).containsExactly("two", "three");
    assertThat(ship(log, "to b", 3)).containsExactly("one", "two", "three");
  }

  private static List<String> ship(Path log, String route, int count) throws Exception {
    FilesInput input = new FilesInput(Map.of("HOME", log.getParent().toString()));
    PartOptions.commandLine(input).parseArgs(log.toString(), "--close-idle=1h");
    input.route(() -> List.of(route));
    Collected output = new Collected();
    try (Pipe pipe = Pipe.start(input, List.of(), output)) {
      output.await(count);
      assertThat(pipe.stats().rejected()).isZero();
    }
    return output.texts();
  }

  @Test
  void aLastLineThatCannotBeReadAgainIsSavedWhenThePipeStops(@TempDir Path directory)
      throws Exception {
    Path deleted = Files.writeString(directory.resolve("deleted.log"), "one\ntwo");
    Files.writeString(directory.resolve("kept.log"), "three\nfour");
    FilesInput input = new FilesInput();
    PartOptions.commandLine(input)
        .parseArgs(
            directory + "/*.log", "--positions=" + directory + "/positions", "--close-idle=1h");
    Collected output = new Collected();
    try (Pipe pipe = Pipe.start(input, List.of(), output)) {
      output.await(2);
      assertThat(pipe.stats().rejected()).isZero();
      Files.delete(deleted);
    }
    assertThat(directory.resolve("positions.rejects")).hasContent("two\n");
  }
}
