package io.herald.tools.source;

import java.nio.file.Path;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options of all inputs that read lines. */
final class LineOptions {
  private static final int LINES_BEHIND = 10;

  @Mixin private RankOption rank;

  @Option(
      names = "--max-in-flight",
      paramLabel = "N",
      defaultValue = "10000",
      description = "Maximum number of lines waiting to be stored (default: ${DEFAULT-VALUE}).")
  private int linesMax;

  @Option(
      names = "--max-in-flight-bytes",
      paramLabel = "BYTES",
      defaultValue = "64MiB",
      description = "Maximum total size of these lines (default: ${DEFAULT-VALUE}).")
  private long bytesMax;

  @Mixin private LineLimit.Options limits;

  @Option(
      names = "--rejects",
      paramLabel = "FILE",
      description = {
        "File for lines that cannot be delivered.",
        "By default, the pipe creates one when needed, and logs its name."
      })
  private Path rejects;

  int rank() {
    return rank.value();
  }

  Window window() {
    return new Window(linesMax, bytesMax);
  }

  /** The maximum number of lines that may be stored after a line that is still pending. */
  long linesBehindMax() {
    return (long) LINES_BEHIND * linesMax;
  }

  LineLimit.Options limits() {
    return limits;
  }

  /** The file for rejected lines; null if the user has named none. */
  Path rejectsFile() {
    return rejects;
  }

  /** The priority of an input. */
  static final class RankOption {
    @Option(
        names = "--rank",
        paramLabel = "N",
        defaultValue = "0",
        description = "Priority among inputs that share an output; lower ranks go first.")
    private int rank;

    int value() {
      return rank;
    }
  }
}
