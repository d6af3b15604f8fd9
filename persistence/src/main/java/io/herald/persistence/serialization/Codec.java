package io.herald.persistence.serialization;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.function.BiConsumer;
import java.util.function.Function;

/**
 * The binary encoding of one type.
 *
 * @param writer appends a value
 * @param reader reads a value; throws IllegalArgumentException on invalid input
 * @param absent the default when an encoded record omits a component of this type: 0, false or
 *     empty. Null if the type has no default and is always written
 */
public record Codec<T>(
    BiConsumer<T, VarintWriter> writer, Function<VarintReader, T> reader, T absent) {
  public void write(T value, VarintWriter out) {
    writer.accept(value, out);
  }

  public T read(VarintReader in) {
    return reader.apply(in);
  }

  /** Writes LEB128 varints: 7 bits per byte, low bits first, with bit 7 as the continuation bit. */
  public static class VarintWriter {
    private static final int NUMBER_BYTES_MAX = 10;

    private byte[] bytes = new byte[64];
    private int length;

    /** Writes a non-negative number. Small values use fewer bytes. */
    public void unsigned(long value) {
      if (value < 0) {
        throw new IllegalArgumentException(value + " is negative");
      }
      write(value);
    }

    /** Writes a signed number with zigzag encoding, which is compact for values near zero. */
    public void signed(long value) {
      write((value << 1) ^ (value >> 63));
    }

    public void flag(boolean value) {
      unsigned(value ? 1 : 0);
    }

    /** Writes 8 big-endian bytes, for numbers that are not usually small. */
    public void fixed(long value) {
      makeRoom(Long.BYTES);
      for (int shift = 56; shift >= 0; shift -= 8) {
        bytes[length++] = (byte) (value >> shift);
      }
    }

    /** Writes a string as its length in bytes followed by its UTF-8 bytes. */
    public void text(String text) {
      byte[] encoded = text.getBytes(StandardCharsets.UTF_8);
      write(encoded.length);
      makeRoom(encoded.length);
      System.arraycopy(encoded, 0, bytes, length, encoded.length);
      length += encoded.length;
    }

    public byte[] toByteArray() {
      return Arrays.copyOf(bytes, length);
    }

    private void makeRoom(int more) {
      if (length + more > bytes.length) {
        bytes = Arrays.copyOf(bytes, Math.max(2 * bytes.length, length + more));
      }
    }

    private void write(long value) {
      makeRoom(NUMBER_BYTES_MAX);
      long rest = value;
      while ((rest & ~0x7FL) != 0) {
        bytes[length++] = (byte) (rest | 0x80);
        rest >>>= 7;
      }
      bytes[length++] = (byte) rest;
    }
  }

  /** Reads the output of {@link VarintWriter}. Throws IllegalArgumentException on invalid input. */
  public static class VarintReader {
    private final byte[] bytes;
    private int position;

    public VarintReader(byte[] bytes) {
      this.bytes = bytes;
    }

    /** A reader at the same position, for looking ahead. */
    public VarintReader copy() {
      var copy = new VarintReader(bytes);
      copy.position = position;
      return copy;
    }

    public long unsigned() {
      long value = read();
      if (value < 0) {
        throw new IllegalArgumentException("negative number before byte " + position);
      }
      return value;
    }

    public boolean flag() {
      long flag = unsigned();
      if (flag > 1) {
        throw new IllegalArgumentException("a boolean is 0 or 1, not " + flag);
      }
      return flag == 1;
    }

    public long signed() {
      long value = read();
      return (value >>> 1) ^ -(value & 1);
    }

    public long fixed() {
      if (bytes.length - position < Long.BYTES) {
        throw new IllegalArgumentException("a number is truncated");
      }
      long value = 0;
      for (int n = 0; n < Long.BYTES; n++) {
        value = value << 8 | (bytes[position++] & 0xff);
      }
      return value;
    }

    /** Reads an element count, and checks that {@code bytesEach} bytes per element remain. */
    public int count(int bytesEach) {
      long count = unsigned();
      if (count > (bytes.length - position) / bytesEach) {
        throw new IllegalArgumentException("too few bytes for " + count + " entries");
      }
      return (int) count;
    }

    public boolean isAtEnd() {
      return position == bytes.length;
    }

    public void expectEnd() {
      if (position != bytes.length) {
        throw new IllegalArgumentException(bytes.length - position + " bytes are left over");
      }
    }

    public String text() {
      int length = count(1);
      String text = new String(bytes, position, length, StandardCharsets.UTF_8);
      position += length;
      return text;
    }

    private long read() {
      long value = 0;
      for (int shift = 0; shift < 64; shift += 7) {
        if (position == bytes.length) {
          throw new IllegalArgumentException("a number is truncated");
        }
        byte next = bytes[position++];
        value |= (next & 0x7FL) << shift;
        if (next >= 0) {
          return value;
        }
      }
      throw new IllegalArgumentException("number longer than 10 bytes before byte " + position);
    }
  }
}
