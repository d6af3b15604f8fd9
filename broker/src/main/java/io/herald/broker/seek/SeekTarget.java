package io.herald.broker.seek;

import io.herald.broker.request.BrokerException;
import io.herald.common.text.TimeText;
import io.herald.protocol.message.MessageId;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.regex.Pattern;

/**
 * The position in the log that a channel seeks to. Values that the kind does not use are 0.
 *
 * @param value an offset or a number of messages
 * @param nanos a time in epoch nanoseconds, for {@link Kind#TIME} and {@link Kind#MESSAGE}
 * @param partition the index of the message's partition, for {@link Kind#MESSAGE}
 */
public record SeekTarget(Kind kind, long value, long nanos, int partition) {
  public enum Kind {
    /** The oldest retained message. */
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
     * The offset {@code value} in {@code partition}. Other partitions seek as for {@link #TIME}.
     */
    MESSAGE
  }

  public static final SeekTarget BEGINNING = new SeekTarget(Kind.BEGINNING, 0, 0, 0);

  public static final SeekTarget END = new SeekTarget(Kind.END, 0, 0, 0);

  /** The latest time that a target can have. */
  public static final Instant LAST = TimeText.LAST;

  /** A fraction, or a Unix time in milliseconds or less. */
  private static final Pattern FINER_THAN_SECONDS = Pattern.compile("\\d[.,]\\d|\\d{12}");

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

  /** The first message at or after this time (1970 to 2262), in each partition. */
  public static SeekTarget time(Instant time) {
    long nanos = Math.addExact(time.getEpochSecond() * 1_000_000_000, time.getNano());
    return new SeekTarget(Kind.TIME, 0, nanos, 0);
  }

  /** Targets a specific message. All other partitions seek to that message's publish time. */
  public static SeekTarget message(int partition, long offset, long nanos) {
    return new SeekTarget(Kind.MESSAGE, offset, nanos, partition);
  }

  /**
   * The last moment of a range that ends at a time, which was written as {@code text}. A time in
   * whole seconds includes that second, because users copy it from a message that they want.
   */
  public static Instant rangeEnd(Instant time, String text) {
    boolean isWholeSecond = hasNoFraction(time) && !FINER_THAN_SECONDS.matcher(text).find();
    return isWholeSecond ? time.plusSeconds(1).minusNanos(1) : time;
  }

  /** A time in the form that {@link #rangeEnd} leaves unchanged. */
  public static String exactly(Instant time) {
    return hasNoFraction(time) ? time.toString().replace("Z", ".000Z") : time.toString();
  }

  private static boolean hasNoFraction(Instant time) {
    return time.equals(time.truncatedTo(ChronoUnit.SECONDS));
  }

  /**
   * Returns this start of a range.
   *
   * @throws BrokerException INVALID if it is later than the end of the range
   */
  public SeekTarget notAfter(long toNanos) {
    if (nanos > toNanos) {
      throw new BrokerException(
          BrokerException.Reason.INVALID,
          "from: %s is later than the end of the range, %s"
              .formatted(
                  Instant.ofEpochSecond(0, nanos).truncatedTo(ChronoUnit.MILLIS),
                  Instant.ofEpochSecond(0, toNanos).truncatedTo(ChronoUnit.MILLIS)));
    }
    return this;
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
