package io.herald.broker.partition;

import io.herald.broker.partition.DiskKeeper.Deleted;
import io.herald.broker.partition.DiskKeeper.Piece;
import io.herald.broker.partition.TopicPartition.CompactUnfinished;
import io.herald.broker.partition.TopicPartition.DeleteFinished;
import io.herald.broker.partition.TopicPartition.EvictArchived;
import io.herald.broker.partition.TopicPartition.OfferSegments;
import io.herald.persistence.journal.Compression;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.partition.Segment;
import java.time.Duration;
import java.util.List;
import java.util.function.LongUnaryOperator;

/**
 * The space that a partition takes on this node's disk and in the archive, and the requests of
 * {@link DiskKeeper} to free some. Part of the actor {@link TopicPartition}.
 *
 * <p>Adding up the sizes visits every segment, so it happens at most once a second.
 */
final class PartitionSpace {
  /** The number of segments of each kind that the keeper can choose from in one round. */
  private static final int OFFERED_MAX = 1024;

  private static final Duration MEASURE_AFTER = Duration.ofSeconds(1);

  /** While the node is compressing, the sizes are measured again this many times. */
  private static final int REPEATS_MAX = 30;

  private final PartitionLog log;
  private final PartitionChannels channels;
  private final Compaction compaction;
  private final Compression compression;
  private final boolean usesDisk;
  private boolean isScheduled;
  private int repeats;

  // The sealed segments, as last measured.
  private long sealedBytes;
  private long sealedDiskBytes;
  private long archivedBytes;

  PartitionSpace(PartitionLog log, PartitionChannels channels, Compaction compaction) {
    this.log = log;
    this.channels = channels;
    this.compaction = compaction;
    DiskSpace disk = log.shared.reserve().disk();
    this.compression = disk.compression();
    this.usesDisk = disk != DiskSpace.UNLIMITED && !log.id.topic().isEphemeral();
  }

  /** The size on disk. Messages that were written since the last measurement count in full. */
  long diskBytes() {
    return usesDisk ? sealedDiskBytes + Math.max(0, log.storedBytes() - sealedBytes) : 0;
  }

  long archivedBytes() {
    return archivedBytes;
  }

  /** Updates the sizes shortly, because segments may have changed. */
  void changed() {
    repeats = 0;
    if (log.manifest() != null && (log.manifest().segments().size() > 1 || sealedBytes > 0)) {
      measureLater();
    }
  }

  private void measureLater() {
    if (!isScheduled) {
      isScheduled = true;
      var measure = new TopicPartition.Resumed(this::measureAsScheduled);
      log.context.scheduleOnce(MEASURE_AFTER, log.context.getSelf(), measure);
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
  }

  private long diskBytesOf(Segment segment) {
    return segment.isEvicted()
        ? 0
        : compression
            .diskBytes(log.id.segmentPersistenceId(segment.number()))
            .orElse(segment.bytes());
  }

  void offer(OfferSegments request) {
    long finishedTo = channels.finishedTo();
    boolean isClosing = log.cleaner().closeFinished(finishedTo);
    request
        .replyTo()
        .tell(
            new DiskKeeper.Offered(
                request.round(),
                pieces(log.tiering().evictable(), OFFERED_MAX),
                pieces(log.cleaner().finished(finishedTo), OFFERED_MAX),
                pieces(log.cleaner().unfinishedOnDisk(finishedTo), 1),
                log.tiering().isUploading(),
                isClosing));
  }

  private List<Piece> pieces(List<Segment> segments, int countMax) {
    return segments.stream()
        .limit(countMax)
        .map(each -> new Piece(log.context.getSelf(), each, diskBytesOf(each)))
        .toList();
  }

  void evict(EvictArchived request) {
    LongUnaryOperator onDisk = onDisk(log.tiering().evictable(), request.offset());
    log.tiering()
        .evict(
            request.offset(),
            bytes ->
                request.replyTo().tell(new Deleted(request.round(), 0, onDisk.applyAsLong(bytes))));
  }

  void delete(DeleteFinished request) {
    long upTo = Math.min(request.offset(), channels.finishedTo());
    LongUnaryOperator onDisk = onDisk(log.cleaner().finished(upTo), upTo);
    log.cleaner()
        .deleteFinished(
            upTo,
            bytes ->
                request
                    .replyTo()
                    .tell(new Deleted(request.round(), bytes, onDisk.applyAsLong(bytes))));
  }

  void compact(CompactUnfinished request) {
    LongUnaryOperator onDisk =
        onDisk(log.cleaner().unfinishedOnDisk(channels.finishedTo()), Long.MAX_VALUE);
    compaction.whenDiskIsFull(
        request.bytes(),
        bytes ->
            request.replyTo().tell(new Deleted(request.round(), bytes, onDisk.applyAsLong(bytes))));
  }

  /** Converts message bytes to disk space, at the ratio of the segments below an offset. */
  private LongUnaryOperator onDisk(List<Segment> segments, long offset) {
    List<Segment> below = segments.stream().filter(each -> each.endOffset() <= offset).toList();
    double ratio =
        (double) below.stream().mapToLong(this::diskBytesOf).sum()
            / Math.max(1, below.stream().mapToLong(Segment::bytes).sum());
    return bytes -> Math.round(bytes * ratio);
  }
}
