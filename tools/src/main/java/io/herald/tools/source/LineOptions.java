package io.herald.tools.source;

import java.io.IOException;
import java.nio.file.Path;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The options of all inputs that read lines. */
final class LineOptions {
  private static final int LINES_BEHIND = 10;
  private static final int ARRAY_MAX = Integer.MAX_VALUE - 8;

  /** What happens to lines longer than --max-line; refused ones are counted in the log. */
  enum LongLines {
    CUT,
    REFUSE
  }

  @Mixin private RankOption rank;

  @Option(
      names = "--max-in-flight",
      paramLabel = "N",
      defaultValue = "10000",
      description = "Maximum lines that wait to be stored (default: ${DEFAULT-VALUE}).")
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
        "Steps such as add and encode make lines longer, so leave some room below that size."
      })
  private int lineMax;

  @Option(
      names = "--long-lines",
      paramLabel = "cut|refuse",
      defaultValue = "CUT",
      description = "Whether to truncate (cut) or skip (refuse) longer lines.")
  private LongLines longLines;

  @Option(
      names = "--rejects",
      paramLabel = "FILE",
      description = "File for lines that a step or the output rejects for good.")
  private Path rejects;

  int rank() {
    return rank.value();
  }

  Window window() {
    return new Window(linesMax, bytesMax);
  }

  /** How many lines may be stored ahead of one that is not. */
  long linesBehindMax() {
    return (long) LINES_BEHIND * linesMax;
  }

  LineBuffer buffer() {
    return buffer(1, 0);
  }

  /**
   * A buffer for lines whose characters have {@code unit} bytes.
   *
   * @param least takes lines of so many bytes, because they contain more than the program's line
   */
  LineBuffer buffer(int unit, int least) {
    long most = Math.max(least, (long) unit * lineMax);
    return new LineBuffer((int) Math.min(ARRAY_MAX, most), longLines == LongLines.CUT);
  }

  /** The participle for the log: truncated or skipped. */
  String fateOfLongLines() {
    return longLines == LongLines.CUT ? "truncated" : "skipped";
  }

  /** Null if rejected lines are not kept. */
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
