package io.herald.broker.partition;

import io.herald.persistence.journal.Compression;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.partition.Segment;
import java.time.Duration;
import java.util.function.LongSupplier;

/**
 * The space that a partition takes on this node's disk and in the archive, measured at most once a
 * second. Part of the actor {@link TopicPartition}.
 */
final class PartitionSpace {
  private static final Duration MEASURE_AFTER = Duration.ofSeconds(1);

  /**
   * The maximum number of repeated measurements, one per second, while compression is pending. A
   * burst of publishes can postpone compression by a minute.
   */
  private static final int REPEATS_MAX = 90;

  private final PartitionLog log;
  private final LongSupplier finishedTo;
  private final Compression compression;
  private final boolean usesDisk;
  private boolean isScheduled;
  private int repeats;

  // The sealed segments, as last measured.
  private long sealedBytes;
  private long sealedDiskBytes;
  long archivedBytes;
  long reclaimableBytes; // what deleting finished segments and archived local copies would free

  PartitionSpace(PartitionLog log, LongSupplier finishedTo) {
    this.finishedTo = finishedTo;
    this.log = log;
    DiskSpace disk = log.shared.reserve().disk();
    this.compression = disk.compression();
    this.usesDisk = disk != DiskSpace.UNLIMITED && !log.id.topic().isEphemeral();
  }

  /** The size on disk. Segments sealed since the last measurement count as uncompressed. */
  long diskBytes() {
    long unmeasured = Math.max(0, log.storedBytes() - log.segmentState().bytes() - sealedBytes);
    return usesDisk ? sealedDiskBytes + unmeasured + log.openDiskBytes() : 0;
  }

  /** Whether compression may be about to change {@link #diskBytes}. */
  boolean isShrinking() {
    return compression.isPending()
        && !log.manifest().isUncompressed()
        && log.manifest().segments().stream()
            .filter(each -> each.bytes() > 0 && !each.isEvicted())
            .anyMatch(each -> compression.isPending(log.id.segmentPersistenceId(each.number())));
  }

  /** Schedules a new measurement, because segments may have changed. */
  void changed() {
    repeats = 0;
    if (log.manifest() != null && (log.manifest().segments().size() > 1 || sealedBytes > 0)) {
      measureLater();
    } else if (log.manifest() != null) {
      measure();
    }
  }

  private void measureLater() {
    if (!isScheduled) {
      isScheduled = true;
      log.after(MEASURE_AFTER, this::measureAsScheduled);
    }
  }

  private void measureAsScheduled() {
    isScheduled = false;
    if (compression.isPending() && repeats++ < REPEATS_MAX) {
      measureLater();
    }
    measure();
  }

  void measure() {
    sealedBytes = 0;
    sealedDiskBytes = 0;
    archivedBytes = 0;
    for (Segment each : log.manifest().segments()) {
      sealedBytes += each.bytes();
      sealedDiskBytes += diskBytesOf(each);
      archivedBytes += each.archived().bytes();
    }
    reclaimableBytes = usesDisk ? measureReclaimable() : 0;
  }

  private long measureReclaimable() {
    long finished = finishedTo.getAsLong();
    boolean evicts =
        archivedBytes > 0 && log.rules().isArchiving() && log.tiering.health().canEvict();
    long bytes = 0;
    for (Segment each : log.manifest().segments()) {
      if (each.isOpen()) {
        double share =
            (double) Math.max(0, finished - each.baseOffset())
                / Math.max(1, log.tail() - each.baseOffset());
        bytes += (long) (Math.min(1, share) * log.openDiskBytes());
      } else if (each.endOffset() <= finished || (evicts && each.isArchived())) {
        bytes += diskBytesOf(each);
      }
    }
    return bytes;
  }

  long diskBytesOf(Segment segment) {
    return segment.isEvicted()
        ? 0
        : compression
            .diskBytes(log.id.segmentPersistenceId(segment.number()))
            .orElse(segment.bytes());
  }
}
