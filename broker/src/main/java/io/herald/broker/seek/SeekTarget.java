package io.herald.broker.seek;

import io.herald.protocol.message.MessageId;
import java.time.Instant;

/**
 * The position in the log that a channel seeks to.
 *
 * @param kind meaning of the other values
 * @param value offset or number of messages, for the kinds that need one; otherwise 0
 * @param nanos time in epoch nanoseconds, for {@link Kind#TIME} and {@link Kind#MESSAGE}; otherwise
 *     0
 * @param partition index of the message's partition, for {@link Kind#MESSAGE}; otherwise 0
 */
public record SeekTarget(Kind kind, long value, long nanos, int partition) {
  public enum Kind {
    /** The start of the retained range, in which no message is missing. */
    BEGINNING,
    /** After the last message that the channel can read. */
    END,
    /** The offset {@code value}, in each partition. */
    OFFSET,
    /** The position after the first {@code value} messages ever published to a partition. */
    COUNT,
    /** The last {@code value} messages of each partition. */
    LAST,
    /** The first message at {@code nanos} or later. */
    TIME,
    /**
     * The offset {@code value} in {@code partition}; like {@link #TIME} in the other partitions.
     */
    MESSAGE
  }

  public static final SeekTarget BEGINNING = new SeekTarget(Kind.BEGINNING, 0, 0, 0);

  public static final SeekTarget END = new SeekTarget(Kind.END, 0, 0, 0);

  /** The latest time that a target can have. */
  public static final Instant LAST = Instant.parse("2262-01-01T00:00:00Z");

  /**
   * Reads a position in the form of Youzan's NSQ: {@code timestamp:SECONDS}, {@code msgcount:N},
   * {@code special:-1} or {@code virtual_queue:OFFSET}.
   *
   * @throws IllegalArgumentException with a message for the client
   */
  public static SeekTarget ofYouzan(String text) {
    String value = text.substring(text.indexOf(':') + 1);
    return switch (text.substring(0, text.length() - value.length())) {
      case "timestamp:" ->
          time(Instant.ofEpochSecond(number("timestamp:SECONDS", value, LAST.getEpochSecond())));
      case "msgcount:" -> count(number("msgcount:N", value, MessageId.OFFSET_MAX));
      case "virtual_queue:" -> offset(number("virtual_queue:OFFSET", value, MessageId.OFFSET_MAX));
      case "special:" -> {
        if (!value.equals("-1")) {
          throw new IllegalArgumentException("special: must be -1 (the end)");
        }
        yield END;
      }
      default ->
          throw new IllegalArgumentException(
              "position: must be timestamp:SECONDS, msgcount:N, virtual_queue:OFFSET or special:-1");
    };
  }

  private static long number(String name, String text, long max) {
    if (!text.matches("[0-9]{1,18}") || Long.parseLong(text) > max) {
      throw new IllegalArgumentException(name + ": must be 0 to " + max);
    }
    return Long.parseLong(text);
  }

  public static SeekTarget offset(long offset) {
    return new SeekTarget(Kind.OFFSET, offset, 0, 0);
  }

  public static SeekTarget last(long messages) {
    return new SeekTarget(Kind.LAST, messages, 0, 0);
  }

  public static SeekTarget count(long messages) {
    return new SeekTarget(Kind.COUNT, messages, 0, 0);
  }

  /**
   * The first message at this time or later, in each partition. The time must be between 1970 and
   * 2262.
   */
  public static SeekTarget time(Instant time) {
    long nanos = Math.addExact(time.getEpochSecond() * 1_000_000_000, time.getNano());
    return new SeekTarget(Kind.TIME, 0, nanos, 0);
  }

  /** A specific message; the other partitions start at its publish time. */
  public static SeekTarget message(int partition, long offset, long nanos) {
    return new SeekTarget(Kind.MESSAGE, offset, nanos, partition);
  }

  /** Whether the target has no meaning outside of a specific partition. */
  boolean isOffset() {
    return kind == Kind.OFFSET || kind == Kind.COUNT;
  }

  /** Whether the target is an offset in this partition; the offset may not exist. */
  boolean isOffsetIn(int index) {
    return isOffset() || (kind == Kind.MESSAGE && partition == index);
  }
}
