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
    long minFreeSpace) {
  /** The largest batch of any node, whatever its settings. */
  public static final int BATCH_BYTES_MAX = 1 << 20;

  private static final long MIB = 1L << 20;

  static final Setting<Kind> STORE =
      Setting.of("store", ValueType.words(Kind.class), Kind.EMBEDDED)
          .meaning(
              "Where messages are stored: embedded = in files under --data-path, replicated = the"
                  + " same on three of the nodes that --cluster-seed names, cassandra = in"
                  + " Cassandra. With the last two, any node can take over.");

  static final Setting<Durability> DURABILITY =
      Setting.of("durability", ValueType.words(Durability.class), Durability.POWER)
          .meaning(
              "When a publish gets its OK (embedded store): power = after fsync, survives power"
                  + " loss; process = once written to the operating system, survives kill -9.");

  static final Setting<Duration> SYNC_INTERVAL =
      Setting.of("sync-interval", DURATION, Duration.ofSeconds(1))
          .within(Duration.ofMillis(10), Duration.ofMinutes(1))
          .meaning(
              "Longest time until written data is fsynced: messages under --durability=process, and"
                  + " the progress of channels always.");

  static final Setting<Long> SEGMENT_BYTES =
      Setting.of("segment-bytes", SIZE, 64 * MIB)
          .within(MIB, 1024 * MIB)
          .meaning(
              "Size at which a partition starts a new segment. Old messages are deleted a segment"
                  + " at a time.");

  static final Setting<Duration> CURSOR_FLUSH_INTERVAL =
      Setting.of("cursor-flush-interval", DURATION, Duration.ofMillis(100))
          .within(Duration.ofMillis(1), Duration.ofMinutes(1))
          .meaning(
              "How often a channel's progress (FIN, REQ, attempts) is written. A crash can"
                  + " redeliver what was finished since the last write.");

  static final Setting<Duration> RETENTION_AGE =
      Setting.of("retention-age", DURATION, Duration.ofDays(3))
          .within(Duration.ZERO, Duration.ofDays(36_500))
          .meaning(
              "How long finished messages are kept. Unfinished ones are kept until every channel"
                  + " has finished them.");

  static final Setting<Long> RETENTION_BYTES =
      Setting.of("retention-bytes", SIZE, 0L)
          .within(0L, 1L << 50)
          .meaning(
              "Largest size of a partition on disk. Above it finished messages are deleted early,"
                  + " and if that is not enough, publishes are refused; 0 = no limit.");

  static final Setting<Duration> RETENTION_CHECK_INTERVAL =
      Setting.of("retention-check-interval", DURATION, Duration.ofSeconds(60))
          .within(Duration.ofMillis(100), Duration.ofDays(1))
          .meaning("How often the node looks for messages to delete.");

  static final Setting<Long> MIN_FREE_SPACE =
      Setting.of("min-free-space", SIZE, 0L)
          .within(0L, 1L << 50)
          .meaning(
              "Free space on the disk of --data-path below which finished messages are deleted"
                  + " early, oldest first; 0 = 5% of the disk, from 16MiB to 1GiB. Publishes are"
                  + " refused when that is not enough and half of it or 64MiB is left. With"
                  + " three copies, the other nodes delete for this disk, too, and take over"
                  + " instead if they have much room.");

  /**
   * The largest batch of messages in bytes, unless a single message is larger. It is larger with
   * copies, because each batch takes some milliseconds then.
   */
  public int batchBytesMax() {
    int most = store == Kind.REPLICATED ? BATCH_BYTES_MAX : 192 << 10;
    return (int) Math.min(most, segmentBytes / 4);
  }

  public enum Kind {
    /** Append-only segment files in the data directory; nothing to install. */
    EMBEDDED,
    /** An Apache Cassandra cluster, which all nodes share. */
    CASSANDRA,
    /** The same files as embedded, with copies on three nodes. */
    REPLICATED;

    /** Whether all nodes have the same topics, so that any of them can take over. */
    public boolean isShared() {
      return this != EMBEDDED;
    }
  }
}
