package io.herald.tools.source;

import java.util.Arrays;

/** Splits a byte stream into lines. Empty lines are skipped, because messages cannot be empty. */
final class LineSplitter {
  @FunctionalInterface
  interface Lines {
    /**
     * Receives a line.
     *
     * @param from the offset of its first byte
     * @param next the offset after its delimiter
     * @param line without the delimiter; null if it was skipped because of its length
     */
    void add(long from, long next, byte[] line);
  }

  private final byte[] delimiter;
  private final LineBuffer buffer;
  private long lineFrom;
  private long at;
  private boolean skips;

  /**
   * {@code delimiter} must be as long as the smallest character and must not occur within any other
   * character.
   */
  LineSplitter(byte[] delimiter, LineBuffer buffer, long offset) {
    this.delimiter = delimiter;
    this.buffer = buffer;
    this.at = offset;
    this.lineFrom = offset;
  }

  /** Skips up to the next delimiter: the rest of a line that began earlier. */
  void skipRestOfLine() {
    skips = true;
  }

  /** Adds {@code length} bytes, which must end on a character boundary. */
  void add(byte[] bytes, int length, Lines lines) {
    int unit = delimiter.length;
    int from = 0;
    for (int i = 0; i < length; i += unit) {
      if (bytes[i] == delimiter[0]
          && (unit == 1 || Arrays.equals(bytes, i, i + unit, delimiter, 0, unit))) {
        buffer.add(bytes, from, i);
        at += i + unit - from;
        from = i + unit;
        end(lines);
      }
    }
    buffer.add(bytes, from, length);
    at += length - from;
  }

  /** Ends the input; an unfinished last line counts as a line. */
  void end(Lines lines) {
    boolean isEmpty = buffer.isEmpty();
    byte[] line = buffer.take();
    if (!skips && !isEmpty) {
      lines.add(lineFrom, at, line);
    }
    skips = false;
    lineFrom = at;
  }

  long at() {
    return at;
  }

  /** The offset after the last complete line. */
  long lineFrom() {
    return lineFrom;
  }
}
