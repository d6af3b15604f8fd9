package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.testkit.Await;
import io.herald.testkit.JavaCommand;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** A process started by a test; its output and errors go to files. */
final class Fork implements AutoCloseable {
  static final Duration LIMIT = Duration.ofSeconds(60);

  private final Process process;
  private final Path out;
  private final Path err;

  private Fork(Process process, Path out, Path err) {
    this.process = process;
    this.out = out;
    this.err = err;
  }

  /** Starts a program in a directory, without the HERALD_ variables of this process. */
  static Fork start(Path directory, Map<String, String> environment, List<String> command)
      throws IOException {
    Path out = Files.createTempFile(directory, "out", ".txt");
    Path err = Files.createTempFile(directory, "err", ".txt");
    ProcessBuilder builder =
        new ProcessBuilder(command)
            .directory(directory.toFile())
            .redirectOutput(out.toFile())
            .redirectError(err.toFile());
    builder.environment().keySet().removeIf(name -> name.startsWith("HERALD_"));
    builder.environment().putAll(environment);
    return new Fork(builder.start(), out, err);
  }

  /** Starts a main class from the tests' class path. */
  static Fork main(Path directory, Class<?> main, String... arguments) throws IOException {
    return main(directory, Map.of(), main, arguments);
  }

  /** Starts a main class with additional environment variables. */
  static Fork main(
      Path directory, Map<String, String> environment, Class<?> main, String... arguments)
      throws IOException {
    List<String> command = JavaCommand.shortLived();
    command.add("-XX:+UseSerialGC");
    command.addAll(List.of("-cp", System.getProperty("java.class.path")));
    command.add(main.getName());
    command.addAll(List.of(arguments));
    return start(directory, environment, command);
  }

  long pid() {
    return process.pid();
  }

  Fork awaitLine(String line) throws IOException {
    return awaitLine(line, 1);
  }

  /** Waits until a line has been printed this many times. */
  Fork awaitLine(String line, int times) throws IOException {
    Await.until(
        "it prints '" + line + "' for the " + times + ". time",
        LIMIT,
        () -> {
          boolean wasAlive = process.isAlive(); // first, because the line may be its last
          List<String> lines = lines();
          assertThat(wasAlive || Collections.frequency(lines, line) >= times)
              .as("ended early:%n%s%n%s", lines, errors())
              .isTrue();
          return lines;
        },
        lines -> Collections.frequency(lines, line) >= times);
    return this;
  }

  /** Waits until something has been reported. */
  Fork awaitError() throws IOException {
    Await.until("something is reported", LIMIT, this::errors, lines -> !lines.isEmpty());
    return this;
  }

  /**
   * Sends a signal by name, such as TERM. Skips the test if the process inherited the signal as
   * ignored: background jobs ignore SIGINT, and {@code nohup} ignores SIGHUP.
   */
  void signal(String name) throws Exception {
    Path status = Path.of("/proc", Long.toString(process.pid()), "status");
    int number = Map.of("HUP", 1, "INT", 2).getOrDefault(name, 0);
    if (number > 0 && Files.exists(status)) {
      String ignored = Files.readString(status).replaceAll("(?s).*SigIgn:\\s*(\\w+).*", "$1");
      long bit = 1L << (number - 1);
      assumeTrue((Long.parseUnsignedLong(ignored, 16) & bit) == 0, name + " is ignored here");
    }
    new ProcessBuilder("kill", "-" + name, Long.toString(process.pid())).start().waitFor();
  }

  /** The child process of this process, if there is one. */
  Optional<ProcessHandle> child() {
    return process.children().findFirst();
  }

  int exitCode() {
    return Await.exitCode(process, LIMIT);
  }

  List<String> lines() throws IOException {
    return Files.readAllLines(out);
  }

  List<String> errors() throws IOException {
    return Files.readAllLines(err);
  }

  @Override
  public void close() {
    process.descendants().forEach(ProcessHandle::destroyForcibly);
    process.destroyForcibly();
  }
}
