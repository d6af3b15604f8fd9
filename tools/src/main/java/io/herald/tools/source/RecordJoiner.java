package io.herald.tools.source;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.function.Predicate;

/**
 * Joins lines into multiline records. A record extends from a start line to just before the next
 * start line. Consecutive empty lines are collapsed into one.
 */
final class RecordJoiner implements LineJoiner {
  private static final byte[] LINE_FEEDS = {'\n', '\n'};

  private final Predicate<String> first;
  private final int linesMax;
  private final LineLimit limit;
  private final LineBuffer buffer;
  private int lines;
  private long from;
  private long next;

  /**
   * Creates a joiner.
   *
   * @param first whether a line starts a record; called once per line, in order
   * @param linesMax the maximum number of lines per record; further lines start the next record
   * @param limit applies to the records, and holds any line that was too long by itself
   */
  RecordJoiner(Predicate<String> first, int linesMax, LineLimit limit) {
    this.first = first;
    this.linesMax = linesMax;
    this.limit = limit;
    this.buffer = limit.buffer();
  }

  @Override
  public void add(long lineFrom, long lineNext, byte[] line, LineSplitter.Lines records) {
    add(lineFrom, lineNext, line, lineFrom > next, records);
  }

  /** A variant for callers that know whether empty lines preceded this line. */
  void add(
      long lineFrom, long lineNext, byte[] line, boolean isAfterGap, LineSplitter.Lines records) {
    if (line == null) {
      try (LongLine whole = limit.take()) {
        if (whole == null) {
          end(records);
          records.add(lineFrom, lineNext, null);
        } else { // its record must not be delivered without it
          begin(whole.head(), lineFrom, lineNext, isAfterGap, records);
          buffer.add(whole);
        }
      }
    } else if (line.length > 0) {
      begin(new String(line, UTF_8), lineFrom, lineNext, isAfterGap, records);
      buffer.add(line, 0, line.length);
    }
  }

  private void begin(
      String line, long lineFrom, long lineNext, boolean isAfterGap, LineSplitter.Lines records) {
    if (first.test(line) || lines == linesMax) {
      end(records);
    }
    if (lines == 0) {
      from = lineFrom;
    } else {
      buffer.add(LINE_FEEDS, 0, isAfterGap ? 2 : 1);
    }
    next = lineNext;
    lines++;
  }

  @Override
  public void end(LineSplitter.Lines records) {
    if (lines > 0) {
      lines = 0;
      records.add(from, next, buffer.take());
    }
  }

  @Override
  public boolean isWaiting() {
    return lines > 0;
  }

  @Override
  public long from() {
    return from;
  }
}
