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
     * @param line without the delimiter; null if it is too long to be a message
     */
    void add(long from, long next, byte[] line);
  }

  private final byte[] delimiter;
  private final byte[] carriageReturn; // null if it is an ordinary character
  private final LineBuffer buffer;
  private long lineFrom;
  private long at;
  private boolean hasReturn; // held back, because it may be part of the line ending

  /**
   * {@code delimiter} must be as long as the smallest character and must not occur within any other
   * character. A {@code carriageReturn} of the same length is part of the line ending.
   */
  LineSplitter(byte[] delimiter, byte[] carriageReturn, LineBuffer buffer, long offset) {
    this.delimiter = delimiter;
    this.carriageReturn = carriageReturn;
    this.buffer = buffer;
    this.at = offset;
    this.lineFrom = offset;
  }

  /** Adds {@code length} bytes, which end on a character boundary unless they are the last. */
  void add(byte[] bytes, int length, Lines lines) {
    int unit = delimiter.length;
    int from = 0;
    for (int i = 0; i + unit <= length; i += unit) {
      if (bytes[i] == delimiter[0]
          && (unit == 1 || Arrays.equals(bytes, i, i + unit, delimiter, 0, unit))) {
        collect(bytes, from, i);
        at += i + unit - from;
        from = i + unit;
        end(lines);
      }
    }
    collect(bytes, from, length);
    at += length - from;
  }

  private void collect(byte[] bytes, int from, int to) {
    int unit = delimiter.length;
    if (to > from) {
      if (hasReturn) {
        buffer.add(carriageReturn, 0, unit);
      }
      hasReturn =
          carriageReturn != null
              && to - from >= unit
              && Arrays.equals(bytes, to - unit, to, carriageReturn, 0, unit);
      buffer.add(bytes, from, hasReturn ? to - unit : to);
    }
  }

  /** Ends the input; an unfinished last line counts as a line. */
  void end(Lines lines) {
    boolean isEmpty = buffer.isEmpty();
    byte[] line = buffer.take();
    if (!isEmpty) {
      lines.add(lineFrom, at, line);
    }
    hasReturn = false;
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
