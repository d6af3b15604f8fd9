package io.herald.broker.partition;

import io.herald.broker.capacity.DiskPressure;
import io.herald.cluster.runtime.NodeClock;
import io.herald.config.StoreSettings;

/**
 * What remains in memory of a passivated partition, besides its statistics. It is valid until the
 * partition starts again or this node resigns, because nothing else changes a partition.
 *
 * @param dueMillis when it next has work, in epoch milliseconds; Long.MAX_VALUE = never
 * @param clockSteps {@link NodeClock#steps} when that time was computed
 * @param settings those in effect at that moment
 * @param canFreeSpace whether it would react to {@link DiskPressure}
 * @param channelsStartedMillis since when consumers could have returned; see {@link UnusedChannel}
 */
record IdlePartition(
    long incarnation,
    long epoch,
    long dueMillis,
    int clockSteps,
    StoreSettings settings,
    boolean canFreeSpace,
    long channelsStartedMillis,
    Writes writes,
    Sweeps sweeps) {
  /** What {@link PartitionLog} knows about its own writes; see its fields. */
  record Writes(
      long lastWrittenMillis,
      long writesFrom,
      long latestDueMillis,
      long keysFrom,
      long snapshotSequenceNr,
      boolean isOpenSegmentOurs) {}

  /**
   * The progress of {@link ObjectCleaner} and {@link ObjectAuditor}; {@code archiveId} is 0 before
   * the first sweep.
   */
  record Sweeps(long nextMillis, int archiveId, long readTo) {}

  /**
   * Whether it must start. A clock step or a change of retention invalidates due times, and another
   * archive needs a sweep.
   */
  boolean isDue(long nowMillis, int steps, StoreSettings now, int archiveId, boolean needsSpace) {
    return nowMillis >= dueMillis
        || (needsSpace && canFreeSpace)
        || (steps != clockSteps && dueMillis != Long.MAX_VALUE)
        || !now.equals(settings)
        || (archiveId != 0 && sweeps.archiveId() != 0 && archiveId != sweeps.archiveId());
  }
}
