package io.herald.broker.stats;

import java.util.List;
import java.util.stream.Stream;

/** Why a channel is not delivering the waiting messages of a partition at this moment. */
@SuppressWarnings("EnumOrdinal") // the ordinal only selects a bit that is never persisted
public enum Obstacle {
  /**
   * The channel is paused or frozen, is starting, is moving to another node, or cannot store its
   * cursor.
   */
  SUSPENDED,
  /** Reading the messages from the store or the archive has failed. */
  UNREADABLE,
  /** The channel has reached a rate limit or its max-in-flight. */
  RATE_LIMIT,
  /** The node is low on memory for channels or deliveries. */
  MEMORY,
  /** No consumer can take another message. */
  NO_CAPACITY,
  /** Some messages are waiting to be stored in the dead-letter topic. */
  DEAD_LETTERS,
  /** The consumers have filters, which may not match any waiting message. */
  FILTERS;

  /** This obstacle's bit in {@link Count#OBSTACLES} if {@code isPresent}, and otherwise 0. */
  public long bitIf(boolean isPresent) {
    return isPresent ? 1L << ordinal() : 0;
  }

  static List<Obstacle> of(long bits) {
    return Stream.of(values()).filter(each -> (bits & each.bitIf(true)) != 0).toList();
  }
}
