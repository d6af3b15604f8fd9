package io.herald.broker.stats;

import java.util.List;
import java.util.stream.Stream;

/** Why a channel is not delivering the waiting messages of a partition at this moment. */
@SuppressWarnings("EnumOrdinal") // only a bit in a counter that is never stored
public enum Obstacle {
  /** The channel is paused, starting or moving, or cannot store the channel's progress. */
  SUSPENDED,
  /** Reading them from the store or the archive has failed. */
  UNREADABLE,
  RATE_LIMIT,
  /** The node is low on memory for channels or deliveries. */
  MEMORY,
  /** No consumer can take another message. */
  NO_CAPACITY,
  /** Some wait until the dead-letter topic has stored them. */
  DEAD_LETTERS,
  /** Consumers have filters, which may match none of them. */
  FILTERS;

  /** This obstacle's part of {@link Count#OBSTACLES}. */
  public long bitIf(boolean isPresent) {
    return isPresent ? 1L << ordinal() : 0;
  }

  static List<Obstacle> of(long bits) {
    return Stream.of(values()).filter(each -> (bits & each.bitIf(true)) != 0).toList();
  }
}
