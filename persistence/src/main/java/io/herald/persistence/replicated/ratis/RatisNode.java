package io.herald.persistence.replicated.ratis;

import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.LogShare;
import io.herald.persistence.replicated.raft.NotRunningException;
import io.herald.persistence.replicated.raft.PeerCalls;
import io.herald.persistence.replicated.raft.RaftBudget;
import io.herald.persistence.replicated.raft.RaftListener;
import io.herald.persistence.replicated.raft.RaftLogFiles;
import io.herald.persistence.replicated.raft.RaftNode;
import io.herald.persistence.replicated.ratis.transport.RaftConnections;
import io.herald.persistence.replicated.ratis.transport.RaftPeers;
import io.herald.persistence.replicated.ratis.transport.RaftTransport;
import io.herald.persistence.replicated.ratis.transport.SocketCalls;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.apache.ratis.RaftConfigKeys;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.GroupManagementRequest;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.SetConfigurationRequest;
import org.apache.ratis.protocol.exceptions.AlreadyClosedException;
import org.apache.ratis.protocol.exceptions.AlreadyExistsException;
import org.apache.ratis.rpc.CallId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.util.SizeInBytes;
import org.apache.ratis.util.TimeDuration;
import org.slf4j.LoggerFactory;

/** This node's Ratis server, which runs all of its replicas. */
public final class RatisNode implements RaftNode {
  /** How many times a pending call is checked within one failure detection timeout. */
  private static final int TICKS_PER_FAILURE = 12;

  /** The pause before a failed request to a follower is repeated. */
  private static final long RETRY_MILLIS = 100;

  /**
   * Linux caches the zeros of one preallocation in large pages, and then walks a whole page for
   * each small entry and its fsync. With much less, more fsyncs would have to store a file size.
   */
  private static final long PREALLOCATED_BYTES_MAX = 256 << 10;

  /**
   * Some threads of Ratis die of an exception when a write to its log fails. This group logs that
   * like any other Ratis warning, instead of printing a stack trace.
   */
  private static final ThreadGroup THREADS =
      new ThreadGroup("ratis") {
        @Override
        public void uncaughtException(Thread thread, Throwable failure) {
          if (failure instanceof Error) {
            super.uncaughtException(thread, failure);
          } else {
            LoggerFactory.getLogger(RaftServer.class)
                .warn("{} has ended", thread.getName(), failure);
          }
        }
      };

  private final ReplicaSettings settings;
  private final RaftConnections connections;
  private final RaftBudget budget;
  private final long heapBytes;
  private final Map<UUID, RatisStateMachine> machines = new ConcurrentHashMap<>();
  private volatile RaftTransport transport; // null until start() is called
  private volatile RaftServer server; // likewise
  private volatile boolean hasResumed; // true once the replicas found on disk have started

  /** Creates a node that accepts no calls until {@link #start}. */
  public RatisNode(ReplicaSettings settings) {
    this(settings, Runtime.getRuntime().maxMemory());
  }

  /** Creates a node whose logs get their shares of a heap of this size. */
  public RatisNode(ReplicaSettings settings, long heapBytes) {
    var tick = Duration.ofMillis(settings.usualSilenceMillis() / TICKS_PER_FAILURE);
    this.settings = settings;
    this.connections = new RaftConnections(settings.self(), settings.tls(), tick);
    this.budget = new RaftBudget(settings);
    this.heapBytes = heapBytes;
  }

  @Override
  public PeerCalls peers() {
    return new SocketCalls(connections);
  }

  @Override
  public RaftLogFiles files() {
    return new RatisLogFiles();
  }

  @Override
  public void start(
      RaftMember self,
      int entryBytesMax,
      Function<UUID, RaftListener> listeners,
      PeerCalls.Service service)
      throws IOException {
    transport = new RaftTransport(settings.listen(), connections, service);
    LogShare atStart = logShare(RaftBudget.shareAtStart(budget.replicas().size()));
    server =
        RaftServer.newBuilder()
            .setServerId(RaftPeers.id(self))
            .setProperties(properties(entryBytesMax, atStart))
            .setParameters(transport.parameters())
            .setThreadGroup(THREADS)
            .setOption(RaftStorage.StartupOption.RECOVER)
            .setStateMachineRegistry(
                id -> {
                  LogShare share = hasResumed ? assignShare(id) : atStart;
                  var machine =
                      new RatisStateMachine(id, listeners.apply(id.getUuid()), transport, share);
                  machines.put(id.getUuid(), machine);
                  return machine;
                })
            .build();
    for (RaftGroupId id : server.getGroupIds()) {
      checkLog(id);
    }
    server.start();
    hasResumed = true;
  }

  private void checkLog(RaftGroupId id) throws IOException {
    try {
      var unused = server.getDivision(id);
    } catch (IOException damaged) {
      server.close();
      throw new IOException("Raft cannot read its files in " + id, damaged);
    }
  }

  /** Null until {@link #start} is called. */
  RaftServer server() {
    return server;
  }

  @Override
  public boolean has(UUID group) {
    if (server != null) {
      for (RaftGroupId known : server.getGroupIds()) {
        if (known.getUuid().equals(group)) {
          return true;
        }
      }
    }
    return false;
  }

  @Override
  public void add(UUID group, List<RaftMember> founders) throws IOException {
    var initial = RaftGroup.valueOf(RaftGroupId.valueOf(group), RaftPeers.peers(founders));
    transport.whileStarting(initial.getGroupId(), () -> startReplica(initial));
  }

  private void startReplica(RaftGroup initial) throws IOException {
    UUID group = initial.getGroupId().getUuid();
    try {
      check(
          server.groupManagement(
              GroupManagementRequest.newAdd(
                  ClientId.randomId(), server.getId(), 0, initial, false)));
    } catch (AlreadyClosedException | AlreadyExistsException rejected) {
      throw new NotRunningException(rejected.getMessage());
    } catch (IOException | RuntimeException failure) {
      RatisStateMachine unstarted = has(group) ? null : machines.remove(group);
      if (unstarted != null) {
        unstarted.abandon();
      }
      throw failure;
    }
  }

  @Override
  public void remove(UUID group) throws IOException {
    check(
        server.groupManagement(
            GroupManagementRequest.newRemove(
                ClientId.randomId(), server.getId(), 0, RaftGroupId.valueOf(group), false, false)));
    machines.remove(group).release();
  }

  @Override
  public void changeMembers(
      UUID group, RaftMember leader, List<RaftMember> from, List<RaftMember> to)
      throws IOException {
    var request =
        new SetConfigurationRequest(
            ClientId.randomId(),
            RaftPeers.id(leader),
            RaftGroupId.valueOf(group),
            CallId.getAndIncrement(),
            SetConfigurationRequest.Arguments.newBuilder()
                .setServersInCurrentConf(RaftPeers.peers(from))
                .setServersInNewConf(RaftPeers.peers(to))
                .setMode(SetConfigurationRequest.Mode.COMPARE_AND_SET)
                .build());
    check(transport.changeMembers(leader, request));
  }

  private static void check(RaftClientReply reply) throws IOException {
    if (reply.getException() != null) {
      throw reply.getException();
    }
  }

  @Override
  public void stop() throws IOException {
    if (server != null) {
      server.close();
    }
  }

  @Override
  public void close() throws IOException {
    try (connections) {
      stop();
    }
  }

  /** Builds the Ratis configuration for changes of up to {@code largestBytes} each. */
  RaftProperties properties(int largestBytes, LogShare share) {
    var properties = new RaftProperties();
    RaftConfigKeys.Rpc.setType(properties, new RaftTransport.Type());
    RaftServerConfigKeys.setStorageDir(properties, List.of(settings.directory().toFile()));
    long silence = settings.failureAfter().toMillis();
    // Ratis sends heartbeats every half of the minimum timeout, and a leader without a quorum
    // steps down after the maximum timeout. A follower notices a silent leader after one to
    // two timeouts. See docs/design/replication.md.
    RaftServerConfigKeys.Rpc.setTimeoutMin(properties, millis(silence * 2 / 5));
    RaftServerConfigKeys.Rpc.setTimeoutMax(properties, millis(silence * 2 / 3));
    // A leader that has lost its quorum may have the longest log, so it must be able to
    // stand for election again soon.
    RaftServerConfigKeys.LeaderElection.setLeaderStepDownWaitTime(properties, millis(silence));
    RaftServerConfigKeys.Rpc.setSleepTime(properties, millis(RETRY_MILLIS));
    long first = settings.usualSilenceMillis(); // keeps the first election timeout short
    RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMin(properties, millis(first / 3));
    RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMax(properties, millis(first / 2));
    // Do not shut down after a long JVM pause.
    RaftServerConfigKeys.setCloseThreshold(properties, TimeDuration.valueOf(1000, TimeUnit.DAYS));
    RaftServerConfigKeys.RetryCache.setExpiryTime(properties, TimeDuration.ONE_SECOND);
    int buffer = ReplicaSettings.bufferBytes(largestBytes);
    RaftServerConfigKeys.Log.Appender.setBufferByteLimit(properties, SizeInBytes.valueOf(buffer));
    RaftServerConfigKeys.Log.setWriteBufferSize(properties, SizeInBytes.valueOf(buffer + 8L));
    // The default, 64 MiB for all pending writes, would reject a larger entry forever. The
    // proposal queue sends such an entry alone, so the default stays as room for the others.
    long pending = RaftServerConfigKeys.Write.BYTE_LIMIT_DEFAULT.getSize() + buffer;
    RaftServerConfigKeys.Write.setByteLimit(properties, SizeInBytes.valueOf(pending));
    limitMemory(properties, share);
    // Ratis then waits for RaftFiles.flush after its fsync instead of before it.
    RaftServerConfigKeys.Log.StateMachineData.setSync(properties, false);
    RaftServerConfigKeys.Log.setPurgeGap(properties, 1);
    RaftServerConfigKeys.Log.Appender.setInstallSnapshotEnabled(properties, false);
    // The transport already orders the appends. Ratis would start a thread per append to do so.
    RaftServerConfigKeys.Log.setAppendEntriesComposeEnabled(properties, false);
    // With log metadata, each entry would be followed by another entry with a separate fsync.
    RaftServerConfigKeys.Log.setLogMetadataEnabled(properties, false);
    RaftServerConfigKeys.Read.setOption(properties, RaftServerConfigKeys.Read.Option.LINEARIZABLE);
    return properties;
  }

  /**
   * Sets the memory limits for a new replica by changing the server's properties. This works
   * because Ratis first requests a replica's state machine, which calls this method, and then reads
   * them.
   */
  private LogShare assignShare(RaftGroupId id) {
    List<String> all = budget.replicas();
    int others = all.size() - (all.contains(id.getUuid().toString()) ? 1 : 0);
    LogShare share = logShare(RaftBudget.shareBeside(others));
    limitMemory(server.getProperties(), share);
    return share;
  }

  private LogShare logShare(double share) {
    return RaftBudget.logShare(share, heapBytes, settings.keptLogBytes());
  }

  /** Lowers the Ratis defaults, which cache 200 MB per group and queue 64 MB for the disk. */
  private static void limitMemory(RaftProperties properties, LogShare share) {
    long segment = share.segmentBytes();
    long entry = RaftServerConfigKeys.Log.Appender.bufferByteLimit(properties).getSize();
    RaftServerConfigKeys.Log.setSegmentSizeMax(properties, SizeInBytes.valueOf(segment));
    RaftServerConfigKeys.Log.setPreallocatedSize(
        properties, SizeInBytes.valueOf(Math.min(segment / 8, PREALLOCATED_BYTES_MAX)));
    RaftServerConfigKeys.Log.setSegmentCacheNumMax(properties, 1); // besides the open one
    RaftServerConfigKeys.Log.setSegmentCacheSizeMax(properties, SizeInBytes.valueOf(2 * segment));
    RaftServerConfigKeys.Log.Appender.setBufferElementLimit(properties, share.segmentEntries());
    // The queue needs no extra heap, because the cached segments contain the same entries.
    RaftServerConfigKeys.Log.setQueueByteLimit(
        properties, SizeInBytes.valueOf(Math.max(share.heapBytes(), entry)));
  }

  private static TimeDuration millis(long count) {
    return TimeDuration.valueOf(count, TimeUnit.MILLISECONDS);
  }
}
