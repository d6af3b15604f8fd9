package io.herald.tools.source;

import java.io.IOException;
import java.nio.file.Path;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options of all inputs that read lines. */
final class LineOptions {
  private static final int LINES_BEHIND = 10;
  private static final int ARRAY_MAX = Integer.MAX_VALUE - 8;

  /** What happens to lines longer than --max-line; skipped ones are counted in the log. */
  enum LongLines {
    TRUNCATE,
    SKIP
  }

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
      defaultValue = "67108864",
      description = "Maximum total size of these lines (default: ${DEFAULT-VALUE}).")
  private long bytesMax;

  @Option(
      names = "--max-line",
      paramLabel = "BYTES",
      defaultValue = "1048576",
      description = {
        "Maximum size of a line, like nsqd's --max-msg-size (default: ${DEFAULT-VALUE}).",
        "Steps such as add and encode make lines longer, so allow some headroom."
      })
  private int lineMax;

  @Option(
      names = "--long-lines",
      paramLabel = "truncate|skip",
      defaultValue = "TRUNCATE",
      description = "Whether to truncate or skip longer lines (default: truncate).")
  private LongLines longLines;

  @Option(
      names = "--rejects",
      paramLabel = "FILE",
      description = "File for lines that a step or the output rejects permanently.")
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

  LineBuffer buffer() {
    return buffer(1, 0);
  }

  /**
   * A buffer for lines with {@code unit} bytes per character.
   *
   * @param least the minimum capacity, for formats that add overhead to the program's line
   */
  LineBuffer buffer(int unit, int least) {
    long most = Math.max(least, (long) unit * lineMax);
    return new LineBuffer((int) Math.min(ARRAY_MAX, most), longLines == LongLines.TRUNCATE);
  }

  /** The word for log messages: "truncated" or "skipped". */
  String fateOfLongLines() {
    return longLines == LongLines.TRUNCATE ? "truncated" : "skipped";
  }

  /** The file for rejected lines; null if they are not saved. */
  Path rejectsFile() {
    return rejects;
  }

  Rejects rejects() throws IOException {
    return new Rejects(rejects);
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
