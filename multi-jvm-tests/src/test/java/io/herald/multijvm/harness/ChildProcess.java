package io.herald.multijvm.harness;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.herald.testkit.Await;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** A child process whose output goes to one file. It never outlives the test JVM. */
public final class ChildProcess {
  private static final Duration END_LIMIT = Duration.ofSeconds(20);
  private static final int TAIL_LINES = 60;

  private final Process process;
  private final Path log;
  private final Thread guard;

  private ChildProcess(Process process, Path log) {
    this.process = process;
    this.log = log;
    this.guard = new Thread(process::destroyForcibly, "kill-" + process.pid());
    Runtime.getRuntime().addShutdownHook(guard);
  }

  public static ChildProcess start(List<String> command, Path log) throws IOException {
    File output = log.toFile();
    Process process =
        new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(output).start();
    return new ChildProcess(process, log);
  }

  /** Ends the standard input of the process. */
  void closeInput() throws IOException {
    process.getOutputStream().close();
  }

  public long pid() {
    return process.pid();
  }

  /** The output file. */
  public Path log() {
    return log;
  }

  public boolean isAlive() {
    return process.isAlive();
  }

  /** Waits for a line that contains the pattern. */
  public Matcher awaitLine(Pattern pattern, Duration limit) throws Exception {
    Matcher[] found = new Matcher[1];
    Await.until(
        () -> pattern + " in the output of " + process.info() + ":\n" + logTail(),
        limit,
        () -> {
          boolean hasEnded = !process.isAlive(); // check first, so that its final output is read
          found[0] = pattern.matcher(output());
          boolean matches = found[0].find();
          if (!matches && hasEnded) {
            throw new AssertionError("ended with " + process.exitValue() + ":\n" + logTail());
          }
          return matches;
        });
    return found[0];
  }

  /** Sends SIGKILL and waits for the process to exit. */
  public void kill9() {
    process.destroyForcibly();
    awaitEnd(END_LIMIT);
  }

  /** SIGTERM, without waiting. */
  public void signalTerminate() {
    process.destroy();
  }

  /**
   * Sends SIGSTOP and waits for it to take effect. The other threads keep running until the
   * signaled thread is scheduled.
   */
  public void pause() throws Exception {
    run("kill", "-STOP", Long.toString(process.pid()));
    Await.until("process " + process.pid() + " is paused", () -> !hasActiveThread());
  }

  /** SIGCONT. */
  public void resume() throws Exception {
    run("kill", "-CONT", Long.toString(process.pid()));
  }

  /** Ignores threads blocked on disk I/O, which stop as soon as the I/O completes. */
  private boolean hasActiveThread() {
    File[] threads = new File("/proc/" + process.pid() + "/task").listFiles();
    return threads != null && Stream.of(threads).anyMatch(ChildProcess::isActive);
  }

  private static boolean isActive(File thread) {
    try {
      String stat = Files.readString(thread.toPath().resolve("stat"), ISO_8859_1);
      return stat.startsWith(") R", stat.lastIndexOf(')'))
          || stat.startsWith(") S", stat.lastIndexOf(')'));
    } catch (IOException hasEnded) {
      return false;
    }
  }

  /** Changes a soft limit by its name in {@code prlimit}, such as fsize. */
  void limit(String name, String value) throws Exception {
    run("prlimit", "--pid=" + process.pid(), "--" + name + "=" + value + ":");
  }

  private static void run(String... command) throws Exception {
    if (new ProcessBuilder(command).start().waitFor() != 0) {
      throw new AssertionError("failed: " + String.join(" ", command));
    }
  }

  /** Waits for the process to exit and returns its exit code. */
  public int awaitEnd(Duration limit) {
    if (!endsWithin(limit)) {
      throw new AssertionError("process " + process.pid() + " still runs:\n" + logTail());
    }
    Runtime.getRuntime().removeShutdownHook(guard);
    return process.exitValue();
  }

  private boolean endsWithin(Duration limit) {
    try {
      return process.waitFor(Await.scaled(limit).toMillis(), MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException(e);
    }
  }

  public String output() {
    try {
      return new String(Files.readAllBytes(log), UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** The first output lines that contain any of these strings. The output may be large. */
  public List<String> linesWith(String... texts) {
    try (Stream<String> lines = Files.lines(log, ISO_8859_1)) {
      return lines
          .filter(line -> Arrays.stream(texts).anyMatch(line::contains))
          .limit(TAIL_LINES)
          .toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** The first line of each stack trace in the output. */
  public List<String> traced() {
    List<String> heads = new ArrayList<>();
    try (Stream<String> lines = Files.lines(log, ISO_8859_1)) {
      String[] head = {""};
      lines.forEach(
          line -> {
            if (line.startsWith("\tat ") && !head[0].isEmpty() && heads.size() < TAIL_LINES) {
              heads.add(head[0]);
              head[0] = "";
            } else if (!line.startsWith("\t") && !line.startsWith("Caused by: ")) {
              head[0] = line;
            }
          });
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return heads;
  }

  public String logTail() {
    List<String> lines = output().lines().toList();
    List<String> last = lines.subList(Math.max(0, lines.size() - TAIL_LINES), lines.size());
    return log + ":\n" + String.join("\n", last);
  }
}
