package io.herald.broker.capacity;

/**
 * How urgently a partition must free disk space. {@link DiskKeeper} raises the pressure until
 * enough is free, and {@code SegmentPlanner} decides which actions the pressure requires.
 *
 * @param untilMillis only segments written up to this time (epoch ms) are evicted or deleted
 * @param missingBytes compaction stops when it has freed this much
 */
public record DiskPressure(Step step, long untilMillis, long missingBytes) {
  public static final DiskPressure NONE = new DiskPressure(Step.NONE, 0, 0);
  public static final DiskPressure LOW = new DiskPressure(Step.LOW, 0, 0);

  /** The ways to free space, from the least to the most costly. */
  public enum Step {
    /** Only the retention settings apply. */
    NONE,
    /** Open segments with finished messages are sealed, so that they can be deleted. */
    LOW,
    /** Archived segments are evicted before their local retention ends. */
    EVICT,
    /** Finished segments are deleted before their retention ends. */
    DELETE,
    /** The oldest unfinished segments are compacted. */
    COMPACT,
    /** The disk is full: open segments are sealed, to be compressed, uploaded or compacted. */
    SEAL,
    /** The disk is still full: all finished segments are deleted, including archived segments. */
    LAST_RESORT
  }

  /**
   * Disk space that a partition could free if the pressure were raised to {@code step}.
   *
   * @param writtenMillis the lowest {@link DiskPressure#untilMillis} at which this space is freed
   * @param diskBytes {@link Long#MAX_VALUE} for a compaction, whose result is not known in advance
   */
  public record Reclaimable(Step step, long writtenMillis, long diskBytes) {}

  /** The pressure that remains when this many bytes have been freed. */
  public DiskPressure less(long freedBytes) {
    return new DiskPressure(step, untilMillis, missingBytes - freedBytes);
  }
}
