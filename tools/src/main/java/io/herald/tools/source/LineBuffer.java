package io.herald.tools.source;

import java.util.Arrays;

/** Collects the bytes of a line. A line over the limit uses no additional memory. */
final class LineBuffer {
  private static final int FIRST_BYTES = 512;

  /** Handles the lines that are too long. */
  interface Overflow {
    /** Returns where to collect the whole line; null to discard what exceeds the limit. */
    default LongLine begin() {
      return null;
    }

    /** Receives the result of {@link #begin} once the line has ended. */
    default void end(LongLine line) {}
  }

  private final int bytesMax;
  private final boolean cuts;
  private final Overflow overflow;
  private byte[] bytes = new byte[FIRST_BYTES];
  private int length;
  private boolean isTooLong;
  private LongLine whole; // null unless the line is too long and is being collected
  private int holeUnit; // 0 = holes are not skipped

  LineBuffer(int bytesMax, boolean cuts) {
    this(bytesMax, cuts, new Overflow() {});
  }

  /** {@code cuts} selects whether {@link #take} returns the start of a line that is too long. */
  LineBuffer(int bytesMax, boolean cuts, Overflow overflow) {
    this.bytesMax = bytesMax;
    this.cuts = cuts;
    this.overflow = overflow;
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
    int from = isEmpty() && holeUnit > 0 ? behindHole(source, start, to) : start;
    int count = Math.min(to - from, bytesMax - length);
    if (count < to - from) {
      overflow();
    }
    if (whole != null) {
      whole.add(out -> out.write(source, from, to - from));
      return;
    }
    if (length + count > bytes.length) {
      bytes = Arrays.copyOf(bytes, Math.min(bytesMax, Math.max(length + count, 2 * bytes.length)));
    }
    System.arraycopy(source, from, bytes, length, count);
    length += count;
  }

  /** Adds a line that was too long for another buffer of the same {@link LineLimit}. */
  void add(LongLine line) {
    overflow();
    whole.add(line);
  }

  private void overflow() {
    if (!isTooLong) {
      isTooLong = true;
      whole = overflow.begin();
      if (whole != null) {
        whole.add(out -> out.write(bytes, 0, length));
      }
    }
  }

  private int behindHole(byte[] source, int start, int to) {
    int at = start;
    while (at < to && source[at] == 0) {
      at++;
    }
    return at - (at - start) % holeUnit;
  }

  boolean isEmpty() {
    return length == 0 && !isTooLong;
  }

  /** Returns the line and starts the next one; null if it is empty, or too long and not cut. */
  byte[] take() {
    byte[] line = length == 0 || (isTooLong && !cuts) ? null : Arrays.copyOf(bytes, length);
    if (isTooLong) {
      overflow.end(whole);
      whole = null;
    }
    clear();
    return line;
  }

  /** Discards the line. */
  void clear() {
    if (whole != null) {
      whole.close();
      whole = null;
    }
    length = 0;
    isTooLong = false;
    if (bytes.length > 64 * FIRST_BYTES) {
      bytes = new byte[FIRST_BYTES];
    }
  }
}
