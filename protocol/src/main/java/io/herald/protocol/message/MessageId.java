package io.herald.protocol.message;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;

/**
 * The NSQ message ID: 16 ASCII bytes. Herald uses the hex digits of a 64-bit number that contains
 * the partition and offset, so that FIN, REQ and TOUCH can locate the message without a lookup.
 *
 * <pre>
 *  63 62            48 47                                              0
 * ┌──┬────────────────┬─────────────────────────────────────────────────┐
 * │ 0│ partition (15) │ offset (48)                                     │
 * └──┴────────────────┴─────────────────────────────────────────────────┘
 * </pre>
 */
public final class MessageId {
  /** The length of an ID on the wire, in bytes. */
  public static final int LENGTH = 16;

  /** The largest offset in an ID. */
  public static final long OFFSET_MAX = (1L << 48) - 1;

  /** The largest partition index in an ID. */
  public static final int PARTITION_MAX = (1 << 15) - 1;

  /**
   * The index of the partition that stores a topic's low-priority messages. It is the same in every
   * topic, and follows the 1,024 partitions that a topic can have.
   */
  public static final int OVERFLOW_PARTITION = 1024;

  /** The result of {@link #decode} for an ID that is not in Herald's format. */
  public static final long NONE = -1;

  private static final VarHandle DIGITS =
      MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);

  /** Multiplying a byte by this repeats it eight times. */
  private static final long EACH = 0x0101010101010101L;

  private MessageId() {}

  public static long of(int partition, long offset) {
    return (long) partition << 48 | offset;
  }

  public static int partition(long id) {
    return (int) (id >>> 48);
  }

  public static long offset(long id) {
    return id & OFFSET_MAX;
  }

  /** Writes the 16 hex digits of {@code id} to {@code target} starting at {@code at}. */
  public static void encode(long id, byte[] target, int at) {
    DIGITS.set(target, at, digits(spread(id >>> 32)));
    DIGITS.set(target, at + Long.BYTES, digits(spread(id & 0xffffffffL)));
  }

  /** Parses the ID in the 16 bytes starting at {@code at}, or returns {@link #NONE}. */
  public static long decode(byte[] source, int at) {
    long high = (long) DIGITS.get(source, at);
    long low = (long) DIGITS.get(source, at + Long.BYTES);
    long id = gather(nibbles(high)) << 32 | gather(nibbles(low));
    return id >= 0 && digits(nibbles(high)) == high && digits(nibbles(low)) == low ? id : NONE;
  }

  /** The ID as clients print it. */
  public static String toString(long id) {
    byte[] digits = new byte[LENGTH];
    encode(id, digits, 0);
    return new String(digits, StandardCharsets.US_ASCII);
  }

  // Every PUB and FIN converts an ID, so these work on eight digits at once, one in each byte.

  private static long digits(long nibbles) {
    long letters = ((nibbles + 6 * EACH) >>> 4) & EACH;
    return nibbles + '0' * EACH + ('a' - '0' - 10) * letters;
  }

  /** The inverse of {@link #digits}. Any other character gives an arbitrary nibble. */
  private static long nibbles(long digits) {
    long letters = (digits >>> 6) & EACH;
    return ((digits & (15 * EACH)) + 9 * letters) & (15 * EACH);
  }

  /** Moves each nibble of a 32-bit number into a byte. */
  private static long spread(long number) {
    long shorts = (number | number << 16) & 0x0000ffff0000ffffL;
    long bytes = (shorts | shorts << 8) & 0x00ff00ff00ff00ffL;
    return (bytes | bytes << 4) & (15 * EACH);
  }

  /** The inverse of {@link #spread}. */
  private static long gather(long nibbles) {
    long bytes = (nibbles | nibbles >>> 4) & 0x00ff00ff00ff00ffL;
    long shorts = (bytes | bytes >>> 8) & 0x0000ffff0000ffffL;
    return (shorts | shorts >>> 16) & 0xffffffffL;
  }
}
