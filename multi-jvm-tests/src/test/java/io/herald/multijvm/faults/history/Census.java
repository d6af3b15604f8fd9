package io.herald.multijvm.faults.history;

import java.util.Map;

/**
 * The messages that were found in the nodes' files and in the archive at one instant.
 *
 * @param places one file or object that contains it, for each message number
 * @param isAfterCleanup whether the nodes have had {@link #CLEANUP_MILLIS} without a fault before
 */
public record Census(long at, Map<Long, String> places, boolean isAfterCleanup) {
  /**
   * How late a node may delete a message. It covers the hour in which a node distrusts its clock
   * after a downtime, and several retention checks, which are hours apart while time leaps.
   */
  public static final long CLEANUP_MILLIS = 12 * 3_600_000;
}
