package io.herald.tools.source;

import java.util.Arrays;

/**
 * Collects the bytes of a line. Longer lines than allowed are truncated or refused, and take no
 * further memory.
 */
final class LineBuffer {
  private static final int FIRST_BYTES = 512;

  private final int bytesMax;
  private final boolean cuts;
  private byte[] bytes = new byte[FIRST_BYTES];
  private int length;
  private boolean isTooLong;
  private int holeUnit; // 0 = keeps them
  private long tooLong;

  /** {@code cuts}: whether the beginning of a line that is too long is kept. */
  LineBuffer(int bytesMax, boolean cuts) {
    this.bytesMax = bytesMax;
    this.cuts = cuts;
  }

  /**
   * Skips NULs at the start of lines. A program that does not open its file for appending leaves
   * such a hole after the file was truncated, and the hole can be very large.
   *
   * @param unit how many bytes a NUL has
   */
  LineBuffer withoutHoles(int unit) {
    holeUnit = unit;
    return this;
  }

  void add(byte[] source, int start, int to) {
    int from = length == 0 && holeUnit > 0 ? behindHole(source, start, to) : start;
    int count = Math.min(to - from, bytesMax - length);
    isTooLong |= count < to - from;
    if (length + count > bytes.length) {
      bytes = Arrays.copyOf(bytes, Math.min(bytesMax, Math.max(length + count, 2 * bytes.length)));
    }
    System.arraycopy(source, from, bytes, length, count);
    length += count;
  }

  private int behindHole(byte[] source, int start, int to) {
    int at = start;
    while (at < to && source[at] == 0) {
      at++;
    }
    return at - (at - start) % holeUnit;
  }

  boolean isEmpty() {
    return length == 0;
  }

  /** Returns the line and starts the next one; null if it is empty or refused. */
  byte[] take() {
    tooLong += isTooLong ? 1 : 0;
    byte[] line = length == 0 || (isTooLong && !cuts) ? null : Arrays.copyOf(bytes, length);
    length = 0;
    isTooLong = false;
    if (bytes.length > 64 * FIRST_BYTES) {
      bytes = new byte[FIRST_BYTES];
    }
    return line;
  }

  /** The number of lines longer than allowed since the last call. */
  long takeTooLong() {
    long found = tooLong;
    tooLong = 0;
    return found;
  }
}
