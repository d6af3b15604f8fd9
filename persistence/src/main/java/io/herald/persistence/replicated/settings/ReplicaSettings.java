package io.herald.persistence.replicated.settings;

import io.herald.config.Endpoint;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * The replica nodes and how they communicate.
 *
 * @param cluster the cluster name; nodes with a different name are rejected
 * @param self this node's cluster address
 * @param zone this node's failure domain; empty if it has none
 * @param listen the bind address, which may differ from the advertised address
 * @param seeds the cluster addresses of the seed nodes. Raft uses the next higher port of each
 *     address, and of {@code listen}
 * @param directory the directory for the Raft logs
 * @param failureAfter the time within which an unresponsive leader is usually replaced
 * @param replaceAfter the downtime after which a node's replicas are rebuilt elsewhere; 0 = never
 * @param cooldown how long a node that has restarted, or had a bad disk, must be free of problems
 *     before leaders are moved to it for balancing
 * @param rejoins whether a removed node rejoins as a new node when it restarts
 * @param changeBytesMax the maximum size of one change to the store
 * @param keptLogBytes how much of the Raft log is retained for temporarily offline nodes. Each
 *     group's log is one to two times this size. While a replica copies the group's data, the log
 *     may grow as large as that data. If a node has more than four replicas, they share four times
 *     this size. The heap limits the number of entries too
 * @param catchUpRate the bytes per second for catch-ups in each direction; positive
 * @param tls empty for plaintext connections
 */
public record ReplicaSettings(
    String cluster,
    Endpoint self,
    String zone,
    Endpoint listen,
    List<Endpoint> seeds,
    Path directory,
    Duration failureAfter,
    Duration replaceAfter,
    Duration cooldown,
    boolean rejoins,
    int changeBytesMax,
    long keptLogBytes,
    long catchUpRate,
    Optional<RaftTls> tls) {
  private static final int BUFFER_BYTES_MIN = 8 << 20;

  private static final int ENTRY_OVERHEAD_BYTES = 64 << 10;

  /** The largest change that every node accepts, regardless of its settings. */
  public static final int CHANGE_BYTES_SAFE = BUFFER_BYTES_MIN - ENTRY_OVERHEAD_BYTES;

  private static final long USUAL_SILENCE_MILLIS = 3000;

  public ReplicaSettings {
    seeds = List.copyOf(seeds);
  }

  /** The buffer size in bytes for a Raft entry with a payload of up to {@code changeBytes}. */
  public static int bufferBytes(int changeBytes) {
    return Math.max(BUFFER_BYTES_MIN, changeBytes + ENTRY_OVERHEAD_BYTES);
  }

  /**
   * The failure detection timeout in milliseconds, capped at 3 s. Timeouts that must stay short
   * even if {@code failureAfter} is long are derived from this.
   */
  public long usualSilenceMillis() {
    return Math.min(USUAL_SILENCE_MILLIS, failureAfter.toMillis());
  }
}
