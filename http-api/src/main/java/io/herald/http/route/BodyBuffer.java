package io.herald.http.route;

import java.util.AbstractList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.RandomAccess;

/**
 * Stores message bodies consecutively in one array; the last body may still be growing. The
 * overhead is only one int per body.
 *
 * <pre>
 * data  |body 0|body 1|...|open body|   free   |
 *              ^ends[0]   ^ends[n-1]           ^data.length
 * </pre>
 */
public final class BodyBuffer {
  private static final int CAPACITY_MIN = 512;

  private byte[] data;
  private int length;
  private int[] ends = new int[16];
  private int count;

  public BodyBuffer(int expectedBytes) {
    data = new byte[Math.max(CAPACITY_MIN, expectedBytes)];
  }

  public void append(byte[] from, int start, int bytes) {
    if (bytes > data.length - length) {
      long doubled = Math.min(2L * data.length, Integer.MAX_VALUE - 8);
      data = Arrays.copyOf(data, (int) Math.max(doubled, Math.addExact(length, bytes)));
    }
    System.arraycopy(from, start, data, length, bytes);
    length += bytes;
  }

  public void close() {
    if (count == ends.length) {
      ends = Arrays.copyOf(ends, 2 * count);
    }
    ends[count++] = length;
  }

  /** Discards the open body. */
  public void discardOpen() {
    length = closedBytes();
  }

  public int count() {
    return count;
  }

  public int openBytes() {
    return length - closedBytes();
  }

  public int closedBytes() {
    return count == 0 ? 0 : ends[count - 1];
  }

  /** The open body, which must not be modified. */
  public byte[] openToArray() {
    boolean isAll = count == 0 && length == data.length;
    return isAll ? data : Arrays.copyOfRange(data, closedBytes(), length);
  }

  /** Returns and removes the finished bodies; keeps the open one. */
  public List<byte[]> take() {
    List<byte[]> taken = bodies(data, ends, count);
    byte[] open = openToArray();
    data = open.length < CAPACITY_MIN ? Arrays.copyOf(open, CAPACITY_MIN) : open;
    length = open.length;
    ends = new int[16];
    count = 0;
    return taken;
  }

  /** A list that copies a body out of the array on access. */
  private static List<byte[]> bodies(byte[] data, int[] ends, int count) {
    class Bodies extends AbstractList<byte[]> implements RandomAccess {
      @Override
      public byte[] get(int index) {
        int at = Objects.checkIndex(index, count);
        return Arrays.copyOfRange(data, at == 0 ? 0 : ends[at - 1], ends[at]);
      }

      @Override
      public int size() {
        return count;
      }
    }
    return new Bodies();
  }
}
