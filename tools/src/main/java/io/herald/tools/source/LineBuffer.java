package io.herald.tools.source;

import java.util.Arrays;

/**
 * Collects the bytes of a line. Lines over the limit are truncated or skipped, and use no
 * additional memory.
 */
final class LineBuffer {
  private static final int FIRST_BYTES = 512;

  private final int bytesMax;
  private final boolean cuts;
  private byte[] bytes = new byte[FIRST_BYTES];
  private int length;
  private boolean isTooLong;
  private int holeUnit; // 0 = holes are not skipped
  private long tooLong;

  /** {@code cuts} selects whether oversized lines are truncated instead of skipped. */
  LineBuffer(int bytesMax, boolean cuts) {
    this.bytesMax = bytesMax;
    this.cuts = cuts;
  }

  /**
   * Skips NULs at the start of lines. If a file is truncated while a program is writing to it
   * without append mode, the next write leaves a hole of NULs, which can be very large.
   *
   * @param unit the size of a NUL character in bytes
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

  /** Returns the line and starts the next one; null if it is empty or skipped. */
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

  /** The number of oversized lines since the last call. */
  long takeTooLong() {
    long found = tooLong;
    tooLong = 0;
    return found;
  }
}
