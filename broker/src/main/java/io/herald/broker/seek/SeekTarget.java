package io.herald.broker.seek;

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
    /** The first stored message. */
    BEGINNING,
    /** After the last message that the channel can read. */
    END,
    /** The offset {@code value}, in each partition. */
    OFFSET,
    /** After the first {@code value} messages ever published to a partition. */
    COUNT,
    /** The first message at {@code nanos} or later. */
    TIME,
    /**
     * The offset {@code value} in {@code partition}; like {@link #TIME} in the other partitions.
     */
    MESSAGE
  }

  public static final SeekTarget BEGINNING = new SeekTarget(Kind.BEGINNING, 0, 0, 0);

  public static final SeekTarget END = new SeekTarget(Kind.END, 0, 0, 0);

  public static SeekTarget offset(long offset) {
    return new SeekTarget(Kind.OFFSET, offset, 0, 0);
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

  /** Whether the target is an offset in this partition; the offset may not exist. */
  boolean isOffsetIn(int index) {
    return kind == Kind.OFFSET
        || kind == Kind.COUNT
        || (kind == Kind.MESSAGE && partition == index);
  }
}
