package io.herald.tools.source;

import io.herald.common.retry.LogLimit;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Option;

/** Applies {@code --max-line} to the buffers of one file or connection. Not thread-safe. */
final class LineLimit implements LineBuffer.Overflow, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(LineLimit.class);
  private static final int ARRAY_MAX = Integer.MAX_VALUE - 8;

  static final String REASON = "it is longer than --max-line";

  /** What happens to a longer line. */
  enum Action {
    REJECT,
    TRUNCATE,
    SKIP
  }

  /** The options, and what all limits of an input share. */
  static final class Options {
    @Option(
        names = "--max-line",
        paramLabel = "BYTES",
        defaultValue = "1MiB",
        description = {
          "Maximum size of a line, like nsqd's --max-msg-size (default: ${DEFAULT-VALUE}).",
          "Steps such as add and encode make lines longer, so allow some headroom."
        })
    private int lineMax;

    @Option(
        names = "--long-lines",
        paramLabel = "reject|truncate|skip",
        defaultValue = "REJECT",
        description =
            "Save a longer line in the rejects file, cut it, or discard it (default: reject).")
    private Action action;

    private final AtomicLong collectedBytes = new AtomicLong();
    private final AtomicLong shortened = new AtomicLong();
    private final LogLimit warnings = new LogLimit(Duration.ofSeconds(30));

    /** The number of lines that were truncated or skipped. */
    long shortened() {
      return shortened.get();
    }
  }

  private final Options options;
  private final Object source;
  private final List<LineBuffer> buffers = new ArrayList<>();
  private LongLine last;

  /** {@code source} names the file or connection in the log. */
  LineLimit(Options options, Object source) {
    this.options = options;
    this.source = source;
  }

  LineBuffer buffer() {
    return buffer(1, 0);
  }

  /**
   * A buffer for lines with {@code unit} bytes per character.
   *
   * @param overhead the bytes that a file format may add to the program's line
   */
  LineBuffer buffer(int unit, int overhead) {
    int bytesMax = (int) Math.min(ARRAY_MAX, (long) unit * options.lineMax + overhead);
    LineBuffer buffer = new LineBuffer(bytesMax, options.action == Action.TRUNCATE, this);
    buffers.add(buffer);
    return buffer;
  }

  @Override
  public LongLine begin() {
    return options.action == Action.REJECT ? new LongLine(options.collectedBytes) : null;
  }

  @Override
  public void end(LongLine line) {
    last = line;
    if (line == null) {
      long count = options.shortened.incrementAndGet();
      if (options.warnings.allows(System.nanoTime())) {
        String fate = options.action == Action.SKIP ? "skipped" : "truncated";
        LOG.warn("{}: a line longer than --max-line was {} ({} so far)", source, fate, count);
      }
    }
  }

  /** The line for which a buffer has just returned null; null if it is to be skipped. */
  LongLine last() {
    return last;
  }

  /** Like {@link #last}, but the caller must save and close the line. */
  LongLine take() {
    LongLine line = last;
    last = null;
    return line;
  }

  /** Discards the unfinished lines. */
  @Override
  public void close() {
    buffers.forEach(LineBuffer::clear);
  }
}
