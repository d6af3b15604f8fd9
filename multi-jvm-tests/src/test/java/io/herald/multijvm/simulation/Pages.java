package io.herald.multijvm.simulation;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.BitSet;

/** A growable sequence of bytes, whose copies share their pages until they change. */
final class Pages {
  private static final int BYTES = 4096;
  private static final byte[] ZEROS = new byte[BYTES];

  private final BitSet unshared = new BitSet();
  private byte[][] pages = {}; // null = zeros, as is everything after the length
  private int length;

  int length() {
    return length;
  }

  Pages copy() {
    Pages copy = new Pages();
    copy.pages = pages.clone();
    copy.length = length;
    unshared.clear();
    return copy;
  }

  /** Truncates it, or extends it with zeros. */
  void setLength(int bytes) {
    int count = (bytes + BYTES - 1) / BYTES;
    if (bytes < length) {
      Arrays.fill(pages, count, pages.length, null);
      unshared.clear(count, pages.length);
      if (bytes % BYTES > 0) {
        Arrays.fill(writable(count - 1), bytes % BYTES, BYTES, (byte) 0);
      }
    } else if (count > pages.length) {
      pages = Arrays.copyOf(pages, Math.max(count, 2 * pages.length));
    }
    length = bytes;
  }

  void write(int position, byte[] source, int from, int count) {
    setLength(Math.max(length, position + count));
    for (int done = 0; done < count; ) {
      int at = position + done;
      int part = Math.min(count - done, BYTES - at % BYTES);
      System.arraycopy(source, from + done, writable(at / BYTES), at % BYTES, part);
      done += part;
    }
  }

  /** Copies this many bytes, with zeros for those after the end. */
  void read(int position, ByteBuffer target, int count) {
    for (int done = 0; done < count; ) {
      int at = position + done;
      int part = Math.min(count - done, BYTES - at % BYTES);
      target.put(page(at / BYTES), at % BYTES, part);
      done += part;
    }
  }

  byte[] read(int position, int count) {
    byte[] bytes = new byte[count];
    read(position, ByteBuffer.wrap(bytes), count);
    return bytes;
  }

  private byte[] page(int number) {
    return number < pages.length && pages[number] != null ? pages[number] : ZEROS;
  }

  private byte[] writable(int number) {
    if (!unshared.get(number)) {
      pages[number] = page(number).clone();
      unshared.set(number);
    }
    return pages[number];
  }
}
