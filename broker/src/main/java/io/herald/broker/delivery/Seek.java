package io.herald.broker.delivery;

/**
 * A change of a channel's position in one partition. All messages from the offset on become unread.
 *
 * @param offset must not exceed the read position, unless the seek finishes the earlier messages
 */
public record Seek(long offset, Earlier earlier) {
  /** What happens to the unfinished messages below the offset. */
  public enum Earlier {
    FINISHED,
    UNCHANGED,
    /** They are redelivered with their attempt count reset, like the replayed messages. */
    RETRIED
  }

  public static Seek skipTo(long offset) {
    return new Seek(offset, Earlier.FINISHED);
  }

  /** Whether the unfinished messages below the offset stay unfinished. */
  public boolean isRewind() {
    return earlier != Earlier.FINISHED;
  }

  /** The seek keeps the unfinished messages below this offset; 0 if it keeps none. */
  public long keptTo() {
    return isRewind() ? offset : 0;
  }
}
