package io.herald.persistence.replicated.raft;

import java.util.Comparator;

/**
 * Identifies an entry of a Raft log. Positions are ordered as Raft compares logs in an election.
 */
public record LogPosition(long term, long index) implements Comparable<LogPosition> {
  /** The position before the first entry. */
  public static final LogPosition NONE = new LogPosition(0, -1);

  private static final Comparator<LogPosition> ORDER =
      Comparator.comparingLong(LogPosition::term).thenComparingLong(LogPosition::index);

  @Override
  public int compareTo(LogPosition other) {
    return ORDER.compare(this, other);
  }
}
