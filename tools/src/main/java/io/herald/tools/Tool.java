package io.herald.tools;

import java.io.InputStream;
import java.io.PrintStream;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * An NSQ utility. Under its original name, such as {@code nsq_tail}, it rejects the same input as
 * the original, with the same messages and exit code. Under its short name, it defaults to the
 * local node.
 */
@Command
public abstract class Tool implements Callable<Integer> {
  /** The exit code that the NSQ utilities use for all errors. */
  static final int FAILED = 1;

  private static final DateTimeFormatter LOG_TIME =
      DateTimeFormatter.ofPattern("yyyy/MM/dd HH:mm:ss", Locale.ROOT);

  /**
   * The streams that a tool reads and writes.
   *
   * @param in standard input
   * @param out standard output; messages bypass it and are written to the process's stdout as raw
   *     bytes
   * @param err standard error
   * @param nsqVersion the NSQ release that the tools are compatible with
   */
  public record Console(InputStream in, PrintStream out, PrintStream err, String nsqVersion) {}

  @Spec private CommandSpec spec;

  @Option(names = "--version", description = "Print the version of NSQ that this tool matches.")
  private boolean version;

  private final Console console;

  protected Tool(Console console) {
    this.console = console;
  }

  /** Runs until it is done or stopped; returns the exit code. */
  protected abstract int run() throws Exception;

  @Override
  public final Integer call() throws Exception {
    if (version) {
      console.out().println(name() + " v" + console.nsqVersion());
      return 0;
    }
    try {
      return run();
    } catch (IllegalArgumentException e) {
      if (!isOriginal()) {
        throw new ParameterException(spec.commandLine(), e.getMessage(), e);
      }
      return failed(e.getMessage());
    }
  }

  protected Console console() {
    return console;
  }

  final String name() {
    return spec.name();
  }

  final boolean isOriginal() {
    return name().contains("nsq");
  }

  /** Logs a line in the format of Go's log package. */
  final void log(String line) {
    console.err().println(LocalDateTime.now(ZoneId.systemDefault()).format(LOG_TIME) + " " + line);
  }

  /** Prints the reason, and returns the exit code. */
  protected final int failed(String reason) {
    log(reason);
    return FAILED;
  }
}
