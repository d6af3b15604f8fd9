package io.herald.tools;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import io.herald.testkit.JavaCommand;
import java.io.BufferedWriter;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code herald pipe from files … to stdout} in a process that is killed. */
@Tag("long")
class FilesPipeTest {
  private static final int LINES = 20_000;

  /** Not every locale has these letters. */
  private static final String LOG = // not ASCII, if this JVM has a locale for that
      "UTF-8".equals(System.getProperty("sun.jnu.encoding")) ? "gr\u00f6\u00dfe.log" : "size.log";

  /** A JVM starts on a busy machine. */
  private static final Duration LIMIT = Duration.ofMinutes(2);

  /** The polling interval, which leaves CPU time for the pipe. */
  private static final Duration PAUSE = Duration.ofMillis(100);

  @TempDir private Path directory;

  private static void await(String what, Await.Probe<Boolean, IOException> condition)
      throws IOException {
    Await.until(
        what,
        LIMIT,
        () -> {
          Await.pass(PAUSE);
          return condition.get();
        },
        isSo -> isSo);
  }

  private Process start() throws IOException {
    List<String> command = JavaCommand.shortLived();
    command.addAll(List.of("-XX:+UseSerialGC", "-Xmx256m"));
    command.addAll(List.of("-cp", System.getProperty("java.class.path"), PipeMain.class.getName()));
    command.addAll(List.of("from", "files", directory.resolve("*.log").toString()));
    command.add("--positions=" + directory.resolve("positions"));
    command.addAll(List.of("to", "stdout"));
    ProcessBuilder process =
        new ProcessBuilder(command)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(output().toFile()))
            .redirectError(directory.resolve("errors").toFile());
    process.environment().put("LC_ALL", "POSIX"); // as cron starts programs
    return process.start();
  }

  private Path output() {
    return directory.resolve("output");
  }

  private void write(int from, int to) throws IOException {
    try (BufferedWriter log =
        Files.newBufferedWriter(
            directory.resolve(LOG), UTF_8, StandardOpenOption.CREATE, StandardOpenOption.APPEND)) {
      for (int i = from; i < to; i++) {
        log.write("line " + i + "\n");
      }
    }
  }

  private long stored() throws IOException {
    String positions = Files.readString(directory.resolve("positions"));
    return Long.parseLong(positions.replaceFirst("(?s).*\"offset\":(\\d+).*", "$1"));
  }

  /** Whether the position lags behind the output; on a busy machine, the kill may be too late. */
  private boolean killEarly() throws IOException {
    Files.deleteIfExists(output());
    Files.deleteIfExists(directory.resolve("positions"));
    Process pipe = start();
    await("some lines are written", () -> Files.exists(output()) && Files.size(output()) > 0);
    var unused = pipe.destroyForcibly().onExit().join();
    assertThat(stored()).isLessThanOrEqualTo(Files.size(output()));
    return stored() < Files.size(output());
  }

  @Test
  void noLineIsLostAfterAKillBetweenWritingAndSavingThePosition() throws Exception {
    write(0, LINES / 2);
    Await.until("a kill comes before the position is stored", LIMIT, this::killEarly, isSo -> isSo);

    Files.move(directory.resolve(LOG), directory.resolve(LOG + ".2"));
    write(LINES / 2, LINES / 4 * 3);
    Files.move(directory.resolve(LOG), directory.resolve(LOG + ".1"));
    write(LINES / 4 * 3, LINES);
    Process second = start();
    await(
        "all lines are written", () -> new TreeSet<>(Files.readAllLines(output())).size() >= LINES);
    second.destroy(); // as Ctrl-C does
    assertThat(second.waitFor()).isZero();
    assertThat(new HashSet<>(Files.readAllLines(output())))
        .isEqualTo(
            IntStream.range(0, LINES).mapToObj(i -> "line " + i).collect(Collectors.toSet()));
    assertThat(directory.resolve("positions"))
        .as("the position is saved at the end")
        .content()
        .contains("\"offset\":" + Files.size(directory.resolve(LOG)));
  }
}
