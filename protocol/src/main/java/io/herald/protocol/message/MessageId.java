package io.herald.protocol.message;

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
   * The index of the partition that holds a topic's low-priority messages. It is the same in every
   * topic, and follows the 1,024 partitions that a topic can have.
   */
  public static final int OVERFLOW_PARTITION = 1024;

  /** The result of {@link #decode} for an ID that is not in Herald's format. */
  public static final long NONE = -1;

  private static final byte[] HEX = "0123456789abcdef".getBytes(StandardCharsets.US_ASCII);
  private static final byte[] NIBBLES = nibbles();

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
    for (int digit = LENGTH - 1; digit >= 0; digit--) {
      target[at + digit] = HEX[(int) id & 15];
      id >>>= 4;
    }
  }

  /** Parses the ID in the 16 bytes starting at {@code at}, or returns {@link #NONE}. */
  public static long decode(byte[] source, int at) {
    long id = 0;
    for (int digit = 0; digit < LENGTH; digit++) {
      int nibble = NIBBLES[source[at + digit] & 0xff];
      if (nibble < 0) {
        return NONE;
      }
      id = id << 4 | nibble;
    }
    return id < 0 ? NONE : id;
  }

  /** The ID as clients print it. */
  public static String toString(long id) {
    byte[] digits = new byte[LENGTH];
    encode(id, digits, 0);
    return new String(digits, StandardCharsets.US_ASCII);
  }

  private static byte[] nibbles() {
    byte[] values = new byte[256];
    java.util.Arrays.fill(values, (byte) -1);
    for (byte value = 0; value < HEX.length; value++) {
      values[HEX[value]] = value;
    }
    return values;
  }
}
