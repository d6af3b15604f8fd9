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
 * The replica nodes and how they communicate.
 *
 * @param cluster the cluster name; nodes with a different name are rejected
 * @param self one of the members
 * @param zone this node's failure domain; empty if it has none
 * @param listen the bind address, which may differ from the advertised address
 * @param members the cluster addresses of all replica nodes. Raft uses each port plus one, and
 *     likewise for {@code listen}
 * @param directory for the Raft logs
 * @param failureAfter the time within which a silent leader is usually replaced
 * @param changeBytesMax the largest store change
 * @param keptLogBytes how much of the Raft log is retained for temporarily offline nodes; each
 *     group's log is one to two times this size, or as large as a store that is being copied
 * @param tls empty for plaintext connections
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

  /** Headroom for the overhead that Raft adds to an entry. */
  private static final int ENTRY_OVERHEAD_BYTES = 64 << 10;

  /** The largest change that every node accepts, regardless of its settings. */
  public static final int CHANGE_BYTES_SAFE = BUFFER_BYTES_MIN - ENTRY_OVERHEAD_BYTES;

  private static final long USUAL_SILENCE_MILLIS = 3000;

  /** The pause before a failed request to a follower is repeated. */
  private static final long RETRY_MILLIS = 100;

  public ReplicaSettings {
    members = List.copyOf(members);
  }

  /**
   * The Ratis configuration.
   *
   * @param largestBytes the largest change that this node has ever accepted
   */
  RaftProperties properties(int largestBytes) {
    var properties = new RaftProperties();
    RaftConfigKeys.Rpc.setType(properties, new RaftTransport.Type());
    RaftServerConfigKeys.setStorageDir(properties, List.of(directory.toFile()));
    long silence = failureAfter.toMillis();
    // Heartbeats are sent after half of the minimum, and a leader steps down after the maximum. A
    // follower notices a silent leader after one to two timeouts. See decision 37.
    RaftServerConfigKeys.Rpc.setTimeoutMin(properties, millis(silence * 2 / 5));
    RaftServerConfigKeys.Rpc.setTimeoutMax(properties, millis(silence * 2 / 3));
    // A leader that has lost its quorum may have the longest log, so it must run again soon.
    RaftServerConfigKeys.LeaderElection.setLeaderStepDownWaitTime(properties, millis(silence));
    RaftServerConfigKeys.Rpc.setSleepTime(properties, millis(RETRY_MILLIS));
    long first = usualSilenceMillis(); // a node that is starting has no leader yet
    RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMin(properties, millis(first / 3));
    RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMax(properties, millis(first / 2));
    // Do not shut down after a long JVM pause.
    RaftServerConfigKeys.setCloseThreshold(properties, TimeDuration.valueOf(1000, TimeUnit.DAYS));
    RaftServerConfigKeys.RetryCache.setExpiryTime(properties, TimeDuration.ONE_SECOND);
    int buffer = Math.max(BUFFER_BYTES_MIN, largestBytes + ENTRY_OVERHEAD_BYTES);
    RaftServerConfigKeys.Log.Appender.setBufferByteLimit(properties, SizeInBytes.valueOf(buffer));
    RaftServerConfigKeys.Log.setWriteBufferSize(properties, SizeInBytes.valueOf(buffer + 8L));
    long heap = Runtime.getRuntime().maxMemory();
    long segment = // the Raft log is purged one segment at a time
        Math.min(Math.min(SEGMENT_BYTES, keptLogBytes), Math.max(1 << 20, heap / 64));
    RaftServerConfigKeys.Log.setSegmentSizeMax(properties, SizeInBytes.valueOf(segment));
    RaftServerConfigKeys.Log.setPreallocatedSize(properties, SizeInBytes.valueOf(segment / 8));
    // By default, Ratis caches 200 MB of each group's log and queues 64 MB for the disk, regardless
    // of heap size.
    RaftServerConfigKeys.Log.setSegmentCacheNumMax(properties, 2);
    RaftServerConfigKeys.Log.setSegmentCacheSizeMax(properties, SizeInBytes.valueOf(2 * segment));
    RaftServerConfigKeys.Log.setQueueByteLimit(
        properties, SizeInBytes.valueOf(Math.max(heap / 32, buffer)));
    // A power failure may leave the last entries partially written, in any order. They were never
    // acknowledged.
    RaftServerConfigKeys.Log.setCorruptionPolicy(
        properties, RaftServerConfigKeys.Log.CorruptionPolicy.WARN_AND_RETURN);
    RaftServerConfigKeys.Log.setPurgeGap(properties, 1);
    RaftServerConfigKeys.Log.Appender.setInstallSnapshotEnabled(properties, false);
    // The transport keeps appends in order. Ratis would start a thread for each one.
    RaftServerConfigKeys.Log.setAppendEntriesComposeEnabled(properties, false);
    // Otherwise each entry would be followed by a metadata entry with a separate fsync.
    RaftServerConfigKeys.Log.setLogMetadataEnabled(properties, false);
    RaftServerConfigKeys.Read.setOption(properties, RaftServerConfigKeys.Read.Option.LINEARIZABLE);
    return properties;
  }

  /** The base for timeouts that should not scale with a long failure detection timeout. */
  long usualSilenceMillis() {
    return Math.min(USUAL_SILENCE_MILLIS, failureAfter.toMillis());
  }

  private static TimeDuration millis(long count) {
    return TimeDuration.valueOf(count, TimeUnit.MILLISECONDS);
  }
}
