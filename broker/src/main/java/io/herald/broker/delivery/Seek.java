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
    /** They are delivered as attempt 1, like the replayed ones. */
    RETRIED
  }

  public static Seek skipTo(long offset) {
    return new Seek(offset, Earlier.FINISHED);
  }

  /** Whether the unfinished messages below the offset stay unfinished. */
  public boolean isRewind() {
    return earlier != Earlier.FINISHED;
  }

  /**
   * The offset below which unfinished messages stay unfinished; 0 if the seek finishes them all.
   */
  public long keptTo() {
    return isRewind() ? offset : 0;
  }
}
