package io.herald.persistence.journal;

import com.typesafe.config.Config;
import io.herald.config.Durability;
import java.nio.file.Path;
import java.time.Duration;

/**
 * The settings of the embedded store, {@code herald.embedded-store} in reference.conf.
 *
 * @param directory the data directory; one per node, locked
 * @param durability the level at which {@code herald.persistence.embedded-journal} acknowledges
 *     writes
 * @param syncInterval maximum time between a write and its fsync
 * @param fsyncThreads number of files to fsync concurrently
 * @param directCommitBytes a group of at least this size for a single log is written directly to
 *     the log file
 * @param commitLogBytes size of each of the two files of the node-wide commit log
 * @param commitLogBufferBytes maximum amount of data that is only in the commit log and in memory
 * @param segmentFileBytes size at which a log file is rolled, unless the store is replicated
 * @param indexIntervalBytes distance between two entries of a sparse index
 * @param openFilesMax maximum number of open files
 * @param rollDeletedBytes an active file is rolled once its deleted data exceeds this size and half
 *     of the file
 * @param readChunkBytes size of one read from the disk
 */
public record EmbeddedStoreSettings(
    Path directory,
    Durability durability,
    Duration syncInterval,
    int fsyncThreads,
    long directCommitBytes,
    long commitLogBytes,
    long commitLogBufferBytes,
    long segmentFileBytes,
    int indexIntervalBytes,
    int openFilesMax,
    long rollDeletedBytes,
    int readChunkBytes) {
  private static final long COMMIT_LOG_BYTES_MIN = 1 << 20;

  public EmbeddedStoreSettings {
    atLeast("sync-interval (ms)", syncInterval.toMillis(), 1);
    atLeast("fsync-threads", fsyncThreads, 1);
    atLeast("direct-commit-bytes", directCommitBytes, 0);
    atLeast("commit-log-bytes", commitLogBytes, 1024);
    atLeast("commit-log-buffer-bytes", commitLogBufferBytes, 0);
    atLeast("segment-file-bytes", segmentFileBytes, 1024);
    atLeast("index-interval-bytes", indexIntervalBytes, 64);
    atLeast("open-files-max", openFilesMax, 8);
    atLeast("roll-deleted-bytes", rollDeletedBytes, 0);
    atLeast("read-chunk-bytes", readChunkBytes, 4096);
  }

  static Path directory(Config root) {
    String directory = root.getString("herald.embedded-store.dir");
    if (directory.isEmpty()) {
      throw new IllegalArgumentException("herald.embedded-store.dir must name the data directory");
    }
    return Path.of(directory);
  }

  /**
   * Reads {@code herald.embedded-store} and adapts it to the disk size and the open file limit. The
   * commit log uses at most 1/16 of the disk, and data buffered for log files at most 1/64.
   */
  static EmbeddedStoreSettings from(Config root, Path directory, long diskBytes, int filesMax) {
    Config config = root.getConfig("herald.embedded-store");
    long commitLogMax = Math.max(COMMIT_LOG_BYTES_MIN, diskBytes / 32);
    return new EmbeddedStoreSettings(
        directory,
        durability(config.getString("durability")),
        config.getDuration("sync-interval"),
        config.getInt("fsync-threads"),
        config.getBytes("direct-commit-bytes"),
        Math.min(config.getBytes("commit-log-bytes"), commitLogMax),
        Math.min(config.getBytes("commit-log-buffer-bytes"), diskBytes / 64),
        config.getBytes("segment-file-bytes"),
        Math.toIntExact(config.getBytes("index-interval-bytes")),
        Math.min(config.getInt("open-files-max"), filesMax),
        config.getBytes("roll-deleted-bytes"),
        Math.toIntExact(config.getBytes("read-chunk-bytes")));
  }

  private static Durability durability(String word) {
    for (Durability durability : Durability.values()) {
      if (durability.label().equals(word)) {
        return durability;
      }
    }
    throw new IllegalArgumentException(
        "herald.embedded-store.durability must be power or process, but is [" + word + "]");
  }

  private static void atLeast(String key, long value, long minimum) {
    if (value < minimum) {
      throw new IllegalArgumentException(
          "herald.embedded-store." + key + " must be at least " + minimum + ", but is " + value);
    }
  }
}
