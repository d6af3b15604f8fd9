package io.herald.broker.stats;

import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.persistence.journal.Compression;
import io.herald.persistence.replicated.status.PeerDisks;
import java.util.Collection;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;

/** Statistics for the disk that contains the data directory. All zero if the store has no disk. */
public final class DiskStats {
  private final AtomicLong freeBytes = new AtomicLong();
  private final AtomicLong minFreeBytes = new AtomicLong();
  private final AtomicLong earlyDeletedBytes = new AtomicLong();
  private volatile Optional<BooleanSupplier> slowness = Optional.empty();
  private volatile Compression compression = Compression.NONE;
  private volatile PeerDisks peers = PeerDisks.NONE;

  /** Sets how {@link #reclaimableBytes} finds the Raft group of a partition. */
  public void replicatedTo(PeerDisks source) {
    peers = source;
  }

  /** The reclaimable bytes of each Raft group. Without replication, the only key is "". */
  public Map<String, Long> reclaimableBytes(Collection<TopicStats> topics) {
    Map<String, Long> byGroup = new TreeMap<>();
    for (TopicStats topic : topics) {
      for (int index : topic.partitions().toArray()) {
        String group =
            peers.groupOf(TopicOrPartition.of(topic.name(), index)).map(String::valueOf).orElse("");
        byGroup.merge(group, topic.value(index, Count.RECLAIMABLE_BYTES), Long::sum);
      }
    }
    return byGroup;
  }

  public void compressedBy(Compression source) {
    compression = source;
  }

  /** The {@link Compression.Counters}, for modules that do not depend on the store. */
  public record CompressionStats(
      long files,
      long originalBytes,
      long compressedBytes,
      long incompressibleFiles,
      long failures,
      long pendingBytes) {}

  public CompressionStats compression() {
    Compression.Counters now = compression.counters();
    return new CompressionStats(
        now.files(),
        now.originalBytes(),
        now.compressedBytes(),
        now.incompressibleFiles(),
        now.failures(),
        now.pendingBytes());
  }

  public void slowness(BooleanSupplier source) {
    slowness = Optional.of(source);
  }

  /** Whether this disk is so slow that other nodes lead its topics; empty without replication. */
  public Optional<Boolean> isSlow() {
    return slowness.map(BooleanSupplier::getAsBoolean);
  }

  public void measured(long free, long minFree) {
    freeBytes.set(free);
    minFreeBytes.set(minFree);
  }

  /** Counts finished messages that were deleted before their retention expired. */
  public void deletedEarly(long bytes) {
    earlyDeletedBytes.addAndGet(bytes);
  }

  /** The free space, at most a second old. */
  public long freeBytes() {
    return freeBytes.get();
  }

  /** The free space below which finished messages are deleted early; 0 without a disk. */
  public long minFreeBytes() {
    return minFreeBytes.get();
  }

  /** The uncompressed size of the finished messages deleted early since the node started. */
  public long earlyDeletedBytes() {
    return earlyDeletedBytes.get();
  }
}
