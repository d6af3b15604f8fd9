package io.herald.apps.cassandra;

import java.nio.file.Path;
import java.util.List;

/**
 * The options of a single-node Cassandra server on 127.0.0.1. The storage port, which is for other
 * servers, cannot change once the data directory exists.
 */
public record CassandraOptions(
    Path dataPath,
    int port,
    int storagePort,
    CommitLogSync commitLogSync,
    int heapMebibytes,
    List<String> javaOptions) {
  public static final String HOST = "127.0.0.1";

  public CassandraOptions {
    dataPath = dataPath.toAbsolutePath().normalize();
    javaOptions = List.copyOf(javaOptions);
  }

  public Path log() {
    return dataPath.resolve("logs").resolve("cassandra.log");
  }

  /** When Cassandra acknowledges a write. */
  public enum CommitLogSync {
    /** Acknowledges after an fsync. */
    BATCH("commitlog_sync: batch"),
    /** Acknowledges after an fsync that is delayed by 5 ms to include further writes. */
    GROUP("commitlog_sync: group\ncommitlog_sync_group_window: 5ms"),
    /** Acknowledges up to a second before the fsync, so a power failure can lose writes. */
    PERIODIC("commitlog_sync: periodic\ncommitlog_sync_period: 1000ms");

    private final String yaml;

    CommitLogSync(String yaml) {
      this.yaml = yaml;
    }

    String yaml() {
      return yaml;
    }
  }
}
