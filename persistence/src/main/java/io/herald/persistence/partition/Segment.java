package io.herald.persistence.partition;

/**
 * A piece of a partition's log.
 *
 * @param number names its persistence id; rises by one. Below 0 and random: it has only what was
 *     unfinished in others when they were deleted
 * @param baseOffset of its first message
 * @param endOffset behind its last message; {@link Long#MAX_VALUE} while it is open
 * @param bytes of frames; 0 while it is open
 * @param sealedAtMillis when it was sealed, in milliseconds since 1970; 0 while it is open
 * @param index where offsets are; empty while it is open
 * @param carriedCount number of its messages if they were carried over; otherwise 0
 */
public record Segment(
    long number,
    long baseOffset,
    long endOffset,
    long bytes,
    long sealedAtMillis,
    OffsetIndex index,
    long carriedCount) {

  /** A segment that has all messages of its range. */
  public Segment(
      long number,
      long baseOffset,
      long endOffset,
      long bytes,
      long sealedAtMillis,
      OffsetIndex index) {
    this(number, baseOffset, endOffset, bytes, sealedAtMillis, index, 0);
  }

  /** A segment that is written to. */
  public static Segment open(long number, long baseOffset) {
    return new Segment(number, baseOffset, Long.MAX_VALUE, 0, 0, OffsetIndex.EMPTY);
  }

  /** Whether finished messages are missing. */
  public boolean isCarriedOver() {
    return number < 0;
  }

  /** The number of messages in a closed segment. */
  public long messageCount() {
    return isCarriedOver() ? carriedCount : endOffset - baseOffset;
  }

  /** Whether it is written to. */
  public boolean isOpen() {
    return endOffset == Long.MAX_VALUE;
  }

  /** An upper bound of the messages in one event, because no event spans an entry of the index. */
  public long eventMessagesMax() {
    long most = 0;
    long from = baseOffset;
    for (int n = 0; n <= index.size(); n++) {
      long to = n < index.size() ? index.offset(n) : endOffset;
      most = Math.max(most, to - from);
      from = to;
    }
    return carriedCount > 0 ? Math.min(most, carriedCount) : most;
  }
}
