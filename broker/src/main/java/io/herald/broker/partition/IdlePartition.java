package io.herald.broker.partition;

import io.herald.broker.capacity.DiskPressure;
import io.herald.cluster.runtime.NodeClock;
import io.herald.config.StoreSettings;
import java.util.List;

/**
 * The state that stays in memory, besides statistics, while an idle partition's actor is stopped
 * (passivated). It is valid until the actor restarts or this node stops leading the partition.
 *
 * @param dueMillis when the partition next has work, in epoch milliseconds; Long.MAX_VALUE = never
 * @param clockSteps the value of {@link NodeClock#steps} when {@code dueMillis} was computed
 * @param settings the settings in effect when {@code dueMillis} was computed
 * @param canFreeSpace whether the partition could free space under {@link DiskPressure}
 * @param channelsStartedMillis when the grace period for consumers to reconnect began; see {@link
 *     UnusedChannel}
 * @param finishedTo every channel has finished the messages below this offset
 * @param parts the idle state of each part
 */
record IdlePartition(
    long incarnation,
    long epoch,
    long dueMillis,
    int clockSteps,
    StoreSettings settings,
    boolean canFreeSpace,
    long channelsStartedMillis,
    long finishedTo,
    List<Long> parts,
    Writes writes,
    Sweeps sweeps) {
  /** The {@link PartitionLog} fields that are restored when the partition starts again. */
  record Writes(long snapshotSequenceNr, boolean isOpenSegmentOurs) {}

  /**
   * The progress of the periodic job that cleans up and audits the archive. {@code archiveId} is 0
   * until the job has run once.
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
