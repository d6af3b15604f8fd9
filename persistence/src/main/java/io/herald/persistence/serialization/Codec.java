package io.herald.persistence.serialization;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.function.BiConsumer;
import java.util.function.Function;

/**
 * The bytes of one type of value.
 *
 * @param writer appends a value
 * @param reader reads a value back; throws an IllegalArgumentException if the bytes hold something
 *     else
 * @param absent what a component of this type is when a record does not mention it: 0, false or
 *     empty. Null if the type has no such value, and so is always written
 */
public record Codec<T>(
    BiConsumer<T, VarintWriter> writer, Function<VarintReader, T> reader, T absent) {
  public void write(T value, VarintWriter out) {
    writer.accept(value, out);
  }

  public T read(VarintReader in) {
    return reader.apply(in);
  }

  /** Writes numbers with 7 bits a byte, low bits first; bit 7 says that more follow (LEB128). */
  public static class VarintWriter {
    private static final int NUMBER_BYTES_MAX = 10;

    private byte[] bytes = new byte[64];
    private int length;

    /** For numbers that are never negative: small ones are short. */
    public void unsigned(long value) {
      if (value < 0) {
        throw new IllegalArgumentException(value + " is negative");
      }
      write(value);
    }

    /** For numbers near zero on both sides (zigzag). */
    public void signed(long value) {
      write((value << 1) ^ (value >> 63));
    }

    /** A number that is as often large as small, in 8 bytes, high ones first. */
    public void fixed(long value) {
      makeRoom(Long.BYTES);
      for (int shift = 56; shift >= 0; shift -= 8) {
        bytes[length++] = (byte) (value >> shift);
      }
    }

    /** Text as its length in bytes and its UTF-8 bytes. */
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

  /** Reads what {@link VarintWriter} wrote; anything else is an IllegalArgumentException. */
  public static class VarintReader {
    private final byte[] bytes;
    private int position;

    public VarintReader(byte[] bytes) {
      this.bytes = bytes;
    }

    public long unsigned() {
      long value = read();
      if (value < 0) {
        throw new IllegalArgumentException("negative number before byte " + position);
      }
      return value;
    }

    public long signed() {
      long value = read();
      return (value >>> 1) ^ -(value & 1);
    }

    public long fixed() {
      if (bytes.length - position < Long.BYTES) {
        throw new IllegalArgumentException("a number is cut off");
      }
      long value = 0;
      for (int n = 0; n < Long.BYTES; n++) {
        value = value << 8 | (bytes[position++] & 0xff);
      }
      return value;
    }

    /** A number of things that take at least {@code bytesEach} bytes each of what is left. */
    public int count(int bytesEach) {
      long count = unsigned();
      if (count > (bytes.length - position) / bytesEach) {
        throw new IllegalArgumentException("too few bytes for " + count + " entries");
      }
      return (int) count;
    }

    /** Whether everything has been read. */
    public boolean isAtEnd() {
      return position == bytes.length;
    }

    /** Throws if there are unread bytes. */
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
          throw new IllegalArgumentException("a number is cut off");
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
