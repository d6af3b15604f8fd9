package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.RaftConfigKeys;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.util.SizeInBytes;
import org.apache.ratis.util.TimeDuration;

/**
 * The nodes that keep copies, and how they communicate.
 *
 * @param cluster its name; nodes with another one are refused
 * @param self one of the members
 * @param zone this node's failure domain; empty if it has none
 * @param listen where this node listens; others may reach it by another address, its own
 * @param members the cluster addresses of all nodes that have a copy. Raft uses the port after
 *     each, and after {@code listen}
 * @param directory for Raft's log
 * @param failureAfter how long a leader may be silent before the others elect another one
 * @param changeBytesMax the largest change of the store
 * @param keptLogBytes how much of Raft's log is retained for nodes that are offline for a while;
 *     each group has a log of this size to twice as much, or as large as a store that is being
 *     copied
 * @param tls empty for connections in the clear
 */
public record ReplicaSettings(
    String cluster,
    Endpoint self,
    String zone,
    Endpoint listen,
    List<Endpoint> members,
    Path directory,
    Duration failureAfter,
    int changeBytesMax,
    long keptLogBytes,
    Optional<RaftTls> tls) {
  private static final long SEGMENT_BYTES = 32L << 20;

  private static final int BUFFER_BYTES_MIN = 8 << 20;

  /** What Raft adds to an entry. */
  private static final int ENTRY_ROOM_BYTES = 64 << 10;

  /** The largest change that any node can take, whatever its settings. */
  public static final int CHANGE_BYTES_SAFE = BUFFER_BYTES_MIN - ENTRY_ROOM_BYTES;

  private static final long USUAL_SILENCE_MILLIS = 3000;

  public ReplicaSettings {
    members = List.copyOf(members);
  }

  /**
   * Ratis's settings.
   *
   * @param largestBytes the largest change that this node has ever accepted
   */
  RaftProperties properties(int largestBytes) {
    var properties = new RaftProperties();
    RaftConfigKeys.Rpc.setType(properties, new RaftTransport.Type());
    RaftServerConfigKeys.setStorageDir(properties, List.of(directory.toFile()));
    long silence = failureAfter.toMillis();
    // A new leader has to be there before the leases of the other nodes expire, because these are
    // renewed through Raft, and last as long as silence. See RaftTransport.succeedIfSilent.
    RaftServerConfigKeys.Rpc.setTimeoutMin(properties, millis(silence / 3));
    RaftServerConfigKeys.Rpc.setTimeoutMax(properties, millis(silence / 2));
    long first = usualSilenceMillis(); // a node that starts knows no leader
    RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMin(properties, millis(first / 3));
    RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMax(properties, millis(first / 2));
    // A node that was suspended for long is none that has failed.
    RaftServerConfigKeys.setCloseThreshold(properties, TimeDuration.valueOf(1000, TimeUnit.DAYS));
    RaftServerConfigKeys.RetryCache.setExpiryTime(properties, TimeDuration.ONE_SECOND);
    int buffer = Math.max(BUFFER_BYTES_MIN, largestBytes + ENTRY_ROOM_BYTES);
    RaftServerConfigKeys.Log.Appender.setBufferByteLimit(properties, SizeInBytes.valueOf(buffer));
    RaftServerConfigKeys.Log.setWriteBufferSize(properties, SizeInBytes.valueOf(buffer + 8L));
    long heap = Runtime.getRuntime().maxMemory();
    long segment = // Raft's log goes by these
        Math.min(Math.min(SEGMENT_BYTES, keptLogBytes), Math.max(1 << 20, heap / 64));
    RaftServerConfigKeys.Log.setSegmentSizeMax(properties, SizeInBytes.valueOf(segment));
    RaftServerConfigKeys.Log.setPreallocatedSize(properties, SizeInBytes.valueOf(segment / 8));
    // Ratis would keep 200 MB of each group's log in memory, and 64 MB that wait for the disk,
    // whatever the heap.
    RaftServerConfigKeys.Log.setSegmentCacheNumMax(properties, 2);
    RaftServerConfigKeys.Log.setSegmentCacheSizeMax(properties, SizeInBytes.valueOf(2 * segment));
    RaftServerConfigKeys.Log.setQueueByteLimit(
        properties, SizeInBytes.valueOf(Math.max(heap / 32, buffer)));
    // A power cut may leave the last entries half written, in any order. Nobody has counted on
    // them.
    RaftServerConfigKeys.Log.setCorruptionPolicy(
        properties, RaftServerConfigKeys.Log.CorruptionPolicy.WARN_AND_RETURN);
    RaftServerConfigKeys.Log.setPurgeGap(properties, 1);
    RaftServerConfigKeys.Log.Appender.setInstallSnapshotEnabled(properties, false);
    // The transport keeps appends in order. Ratis would start a thread for each one.
    RaftServerConfigKeys.Log.setAppendEntriesComposeEnabled(properties, false);
    // Or each entry would be followed by a second one with its own fsync.
    RaftServerConfigKeys.Log.setLogMetadataEnabled(properties, false);
    RaftServerConfigKeys.Read.setOption(properties, RaftServerConfigKeys.Read.Option.LINEARIZABLE);
    return properties;
  }

  /** For what need not take longer if nodes may be silent for long. */
  long usualSilenceMillis() {
    return Math.min(USUAL_SILENCE_MILLIS, failureAfter.toMillis());
  }

  private static TimeDuration millis(long count) {
    return TimeDuration.valueOf(count, TimeUnit.MILLISECONDS);
  }
}
