package io.herald.config;

import static io.herald.config.ValueType.DURATION;
import static io.herald.config.ValueType.SIZE;

import java.time.Duration;

/** Where messages are stored, and for how long. Sizes are in bytes. */
public record StoreSettings(
    Kind store,
    Durability durability,
    Duration syncInterval,
    long segmentBytes,
    Duration cursorFlushInterval,
    Duration retentionAge,
    long retentionBytes,
    Duration retentionCheckInterval,
    long minFreeSpace,
    Duration localRetentionAge,
    long localRetentionBytes,
    long catchUpRate) {
  /** The maximum of {@link #batchBytesMax} on any node, regardless of its settings. */
  public static final int BATCH_BYTES_MAX = 1 << 20;

  /** Half of the Raft entry that every node accepts. */
  private static final int GROWN_BATCH_BYTES_MAX = 4 << 20;

  private static final long MIB = 1L << 20;

  static final Setting<Kind> STORE =
      Setting.of("store", ValueType.words(Kind.class), Kind.EMBEDDED)
          .describedAs(
              "Where messages are stored: embedded = in files under --data-path;"
                  + " replicated = in the same files, replicated with Raft to three of the"
                  + " --cluster-seed nodes; cassandra = in Cassandra. The last two provide"
                  + " automatic failover.");

  static final Setting<Durability> DURABILITY =
      Setting.of("durability", ValueType.words(Durability.class), Durability.POWER)
          .describedAs(
              "When a publish is acknowledged: power = after fsync, survives power loss;"
                  + " process = once written to the operating system, survives kill -9. With"
                  + " Cassandra, process accepts any commitlog_sync. The replicated store always"
                  + " fsyncs.");

  static final Setting<Duration> SYNC_INTERVAL =
      Setting.of("sync-interval", DURATION, Duration.ofSeconds(1))
          .within(Duration.ofMillis(10), Duration.ofMinutes(1))
          .describedAs(
              "Maximum time before written data is fsynced. Always applies to channel"
                  + " progress, and to messages with --durability=process.");

  static final Setting<Long> SEGMENT_BYTES =
      Setting.of("segment-bytes", SIZE, 64 * MIB)
          .within(MIB, 1024 * MIB)
          .describedAs(
              "Uncompressed size at which a partition starts a new segment. Messages are"
                  + " compressed, archived and deleted a segment at a time.");

  static final Setting<Duration> CURSOR_FLUSH_INTERVAL =
      Setting.of("cursor-flush-interval", DURATION, Duration.ofMillis(100))
          .within(Duration.ofMillis(1), Duration.ofMinutes(1))
          .describedAs(
              "How often a channel's progress (FIN, REQ, attempts) is written. After a"
                  + " crash, messages finished since the last write can be redelivered.");

  static final Setting<Duration> RETENTION_AGE =
      Setting.of("retention-age", DURATION, Duration.ofDays(3))
          .within(Duration.ZERO, Duration.ofDays(36_500))
          .describedAs(
              "How long finished messages are retained. Unfinished messages are retained"
                  + " until every channel has finished them.");

  static final Setting<Long> RETENTION_BYTES =
      Setting.of("retention-bytes", SIZE, 0L)
          .within(0L, 1L << 50)
          .describedAs(
              "Maximum uncompressed size of a partition, including archived messages."
                  + " Above it, finished messages are deleted early,"
                  + " and if that is not enough, publishes are rejected; 0 = no limit.");

  static final Setting<Duration> RETENTION_CHECK_INTERVAL =
      Setting.of("retention-check-interval", DURATION, Duration.ofSeconds(60))
          .within(Duration.ofMillis(100), Duration.ofDays(1))
          .describedAs("How often the node checks for messages to delete.");

  static final Setting<Long> MIN_FREE_SPACE =
      Setting.of("min-free-space", SIZE, 0L)
          .within(0L, 1L << 50)
          .describedAs(
              "When free space on the --data-path disk falls below this, and neither compression"
                  + " nor the archive frees enough, finished"
                  + " messages are deleted early, oldest first; 0 = 5% of the disk, between"
                  + " 16MiB and 1GiB. If free space still drops to half this value or 64MiB,"
                  + " whichever is less, publishes are rejected. With the replicated store, the"
                  + " other nodes also delete messages to free this disk, or take over from"
                  + " this node if they have plenty of space.");

  static final Setting<Duration> LOCAL_RETENTION_AGE =
      Setting.of("local-retention-age", DURATION, Duration.ofHours(6))
          .within(Duration.ZERO, Duration.ofDays(36_500))
          .describedAs(
              "How long segments that are in the --archive also stay on the disk, even if they are"
                  + " unfinished. They are deleted from the disk earlier if it is low on space.");

  static final Setting<Long> LOCAL_RETENTION_BYTES =
      Setting.of("local-retention-bytes", SIZE, 0L)
          .within(0L, 1L << 50)
          .describedAs(
              "Uncompressed size of a partition's local segments above which those that are in"
                  + " the --archive are deleted from the disk; 0 = no limit.");

  static final Setting<Long> CATCH_UP_RATE =
      Setting.of("catch-up-rate", SIZE, 100 * MIB)
          .within(MIB, 1L << 40)
          .describedAs(
              "Bytes per second that this node sends, and that it receives, to build or catch up"
                  + " replicas (replicated store). So that a catch-up always ends, it may also"
                  + " use twice the write rate of its Raft group.");

  /**
   * The maximum batch size in bytes, unless a single message is larger. A partition stores one
   * batch per fsync, so this limits its rate on a slow disk. Where no fsync is awaited, merging
   * large appends would only copy them.
   */
  public int batchBytesMax() {
    long most = store == Kind.REPLICATED ? BATCH_BYTES_MAX : 192 << 10;
    if (store == Kind.EMBEDDED && durability == Durability.POWER) { // readers load whole batches
      most = Math.max(most, Math.min(BATCH_BYTES_MAX, Runtime.getRuntime().maxMemory() / 512));
    }
    return (int) Math.min(most, segmentBytes / 4);
  }

  /**
   * The size in bytes to which batches may grow while each takes a round trip to other replicas. It
   * is at most an eighth of the cache budget, unless {@link #batchBytesMax} is larger.
   */
  public int grownBatchBytesMax() {
    long most = Math.min(GROWN_BATCH_BYTES_MAX, Runtime.getRuntime().maxMemory() / 128);
    long grown = store == Kind.REPLICATED ? Math.min(most, segmentBytes / 4) : 0;
    return (int) Math.max(batchBytesMax(), grown);
  }

  public enum Kind {
    /** Append-only segment files in the data directory; nothing to install. */
    EMBEDDED,
    /** An Apache Cassandra cluster, which all nodes share. */
    CASSANDRA,
    /** The same files as the embedded store, replicated to three nodes. */
    REPLICATED;

    /** Whether all nodes share the same topics, which allows failover to any node. */
    public boolean isShared() {
      return this != EMBEDDED;
    }
  }
}
