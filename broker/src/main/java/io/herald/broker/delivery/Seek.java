package io.herald.broker.delivery;

/**
 * A move of a channel in one partition. All messages from the offset on become unread.
 *
 * @param offset must not exceed the read position, unless earlier messages are finished
 */
public record Seek(long offset, Earlier earlier) {
  /** What happens to the unfinished messages below the offset. */
  public enum Earlier {
    FINISHED,
    UNCHANGED,
    /** They are delivered as attempt 1, like the replayed ones. */
    RETRIED
  }

  public static Seek skipTo(long offset) {
    return new Seek(offset, Earlier.FINISHED);
  }

  /** Whether the seek finishes no message. */
  public boolean isRewind() {
    return earlier != Earlier.FINISHED;
  }

  /** The unfinished messages below this offset remain so. */
  public long keptTo() {
    return isRewind() ? offset : 0;
  }
}
