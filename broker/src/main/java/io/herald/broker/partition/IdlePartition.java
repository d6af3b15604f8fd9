package io.herald.broker.partition;

import io.herald.broker.capacity.DiskPressure;
import io.herald.cluster.runtime.NodeClock;
import io.herald.config.StoreSettings;

/**
 * What remains in memory of a passivated partition, besides its statistics. It is valid until the
 * partition starts again or this node resigns, because nothing else changes a partition.
 *
 * @param dueMillis when the partition next has work, in epoch milliseconds; Long.MAX_VALUE = never
 * @param clockSteps the value of {@link NodeClock#steps} when {@code dueMillis} was computed
 * @param settings the settings in effect at that moment
 * @param canFreeSpace whether the partition could free space under {@link DiskPressure}
 * @param channelsStartedMillis since when the channels have been available for consumers to
 *     reconnect; see {@link UnusedChannel}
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
  /** A copy of the {@link PartitionLog} fields that track its writes; they are documented there. */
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
   * Whether the passivated partition has work to do and must be started again. A clock jump or a
   * change of retention settings invalidates its scheduled wake-up time, and a switch to another
   * archive requires a check of its archived objects.
   */
  boolean isDue(long nowMillis, int steps, StoreSettings now, int archiveId, boolean needsSpace) {
    return nowMillis >= dueMillis
        || (needsSpace && canFreeSpace)
        || (steps != clockSteps && dueMillis != Long.MAX_VALUE)
        || !now.equals(settings)
        || (archiveId != 0 && sweeps.archiveId() != 0 && archiveId != sweeps.archiveId());
  }
}
