package io.herald.multijvm.harness;

import io.herald.testkit.JavaCommand;
import java.time.Duration;
import java.util.List;

/** Runs {@code herald pipe} in a separate process that can be killed and restarted. */
public final class PipeProcess implements AutoCloseable {
  private static final Duration END_LIMIT = Duration.ofSeconds(60);

  private final List<String> words;
  private final List<String> javaOptions;
  private ChildProcess process;

  /** Starts {@code herald pipe} with these arguments. */
  public PipeProcess(List<String> words, String... javaOptions) throws Exception {
    this.words = words;
    this.javaOptions = List.of(javaOptions);
    restart();
  }

  /** Restarts it after {@link #kill9}. */
  public void restart() throws Exception {
    List<String> command = JavaCommand.forHerald();
    command.addAll(List.of("-Xmx256m", "-XX:+UseSerialGC"));
    command.addAll(javaOptions);
    command.addAll(ClassArchive.optionsFor("pipe"));
    command.addAll(List.of("io.herald.apps.Main", "pipe"));
    command.addAll(words);
    process = ChildProcess.start(command, WorkDirectory.newLog("pipe"));
  }

  /** SIGKILL. */
  public void kill9() {
    process.kill9();
  }

  /** Sets its file size limit, in bytes or {@code unlimited}. */
  public void limitFiles(String bytes) throws Exception {
    process.limit("fsize", bytes);
  }

  /** SIGTERM; returns the exit code. */
  public int stop() {
    process.signalTerminate();
    return process.awaitEnd(END_LIMIT);
  }

  /** The last lines that it has printed. */
  public String logTail() {
    return process.logTail();
  }

  @Override
  public void close() {
    process.kill9();
  }
}
