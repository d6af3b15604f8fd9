package io.herald.broker.delivery;

/**
 * A move of a channel in one partition. All messages from the offset on become unread.
 *
 * @param isRewind whether earlier messages keep their state; the offset must then not exceed the
 *     read position. Otherwise they are finished
 */
public record Seek(long offset, boolean isRewind) {
  public static Seek rewindTo(long offset) {
    return new Seek(offset, true);
  }

  public static Seek skipTo(long offset) {
    return new Seek(offset, false);
  }

  /** The messages below this offset are unaffected. */
  public long keptTo() {
    return isRewind ? offset : 0;
  }
}
