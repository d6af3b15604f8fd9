package io.herald.persistence.replicated.ratis.workarounds;

import io.herald.persistence.replicated.raft.DamagedException;
import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;
import org.apache.ratis.client.impl.ClientProtoUtils;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto.NotificationProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.MetadataProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.protocol.RaftClientAsynchronousProtocol;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftConfiguration;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.protocol.RaftServerAsynchronousProtocol;
import org.apache.ratis.server.protocol.RaftServerProtocol;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.LogProtoUtils;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.util.AwaitToRun;

/** Operations that rely on how Ratis is implemented. */
public final class RatisInternals {
  private static final long HAND_OVER_PAUSE_NANOS = Duration.ofMillis(10).toNanos();

  private RatisInternals() {}

  /** Runs client requests on the calling thread, whereas the Ratis server uses a thread pool. */
  public static RaftClientAsynchronousProtocol forClients(Division own) {
    return (RaftClientAsynchronousProtocol) own;
  }

  /** Runs the requests of other members on the calling thread. */
  public static RaftServerAsynchronousProtocol forMembers(Division own) {
    return (RaftServerAsynchronousProtocol) own;
  }

  /**
   * Runs requests on this run of a replica. The Ratis server would look the group up again, and may
   * find a successor that is still starting.
   */
  public static RaftServerProtocol forReplica(Division own) {
    return (RaftServerProtocol) own;
  }

  /**
   * Stops the thread that evicts the log from memory. When Ratis closes the log, it waits for that
   * thread while holding a lock that the thread may be waiting for.
   */
  public static void stopEviction(RaftLog log) {
    try {
      Field eviction = log.getClass().getDeclaredField("cacheEviction");
      eviction.setAccessible(true);
      ((AwaitToRun) eviction.get(log)).close();
    } catch (ReflectiveOperationException otherRatis) {
      throw new LinkageError("the internals of the Ratis log have changed", otherRatis);
    }
  }

  /**
   * Closes the open segment of a log, so that it can be purged. Ratis does that only when a segment
   * is full or the term changes. This offers it an entry of a later term with an invalid index:
   * Ratis rolls the segment, and then rejects the entry. Call this only from a callback that Ratis
   * makes just before it appends an entry.
   */
  public static void rollSegment(RaftLog log) {
    var invalid =
        LogEntryProto.newBuilder()
            .setTerm(Long.MAX_VALUE)
            .setIndex(RaftLog.INVALID_LOG_INDEX)
            .setMetadataEntry(MetadataProto.getDefaultInstance()); // others are rejected earlier
    try {
      var unused = log.appendEntry(invalid.build());
    } catch (IllegalStateException rejected) {
      return;
    }
    throw new LinkageError("the Ratis log has accepted an invalid entry");
  }

  /**
   * Makes a follower accept entries after it has fetched a snapshot. Ratis rejects them until the
   * leader sends another install-snapshot request, which a new leader may never do, so this node
   * sends one to itself. Does nothing while there is no leader.
   */
  public static void resumeAfter(Division own, TermIndex snapshot) throws IOException {
    long term = own.getInfo().getCurrentTerm(); // read first, so it is at most the leader's term
    RaftPeerId leader = own.getInfo().getLeaderId();
    if (leader == null) {
      return;
    }
    var next = TermIndex.valueOf(snapshot.getTerm(), snapshot.getIndex() + 1);
    var sender = RaftGroupMemberId.valueOf(leader, own.getMemberId().getGroupId());
    var request =
        InstallSnapshotRequestProto.newBuilder()
            .setServerRequest(ClientProtoUtils.toRaftRpcRequestProtoBuilder(sender, own.getId()))
            .setLeaderTerm(term)
            .setNotification(
                NotificationProto.newBuilder().setFirstAvailableTermIndex(next.toProto()));
    var unused = forReplica(own).installSnapshot(request.build());
  }

  /** Removes the configuration from a request to catch up, unless the replica needs it. */
  static InstallSnapshotRequestProto withOnlyNewMembers(
      Division own, InstallSnapshotRequestProto request) throws IOException {
    return request.hasLastRaftConfigurationLogEntryProto()
            && (hasLaterMembers(own, request)
                || hasStored(own, request.getLastRaftConfigurationLogEntryProto()))
        ? request.toBuilder().clearLastRaftConfigurationLogEntryProto().build()
        : request;
  }

  /**
   * Whether a later configuration has overtaken a request. Ratis would return to the old members,
   * and the leader never sends the later entry again.
   */
  private static boolean hasLaterMembers(Division own, InstallSnapshotRequestProto request) {
    long index = own.getRaftConf().getLogEntryIndex();
    if (index <= request.getLastRaftConfigurationLogEntryProto().getIndex()) {
      return false;
    }
    TermIndex last = own.getRaftLog().getLastEntryTermIndex();
    return last != null && last.getTerm() >= request.getLeaderTerm();
  }

  /**
   * Whether a configuration is in effect and on disk. Ratis would drop it and adopt it again. A
   * restarted replica has no members in between, and closes if its election timeout ends then.
   */
  private static boolean hasStored(Division own, LogEntryProto configuration) throws IOException {
    RaftConfiguration sent = LogProtoUtils.toRaftConfiguration(configuration);
    try {
      return sent.equals(own.getRaftConf())
          && RaftFiles.configuration(own.getRaftStorage().getStorageDir().getRoot().toPath())
              .map(LogProtoUtils::toRaftConfiguration)
              .filter(sent::equals)
              .isPresent();
    } catch (DamagedException unreadable) { // Ratis replaces the file
      return false;
    }
  }

  /**
   * Adopts the configurations in the log from an index on. Call this after a request has overlapped
   * the log. Ratis adopts that request's configurations first, and drops them again with the
   * entries that it truncates. For a repeated request, it drops those of all later entries.
   */
  static void restoreMembers(Division own, long fromIndex) throws IOException {
    synchronized (own) { // as Ratis does for each change of the members
      RaftLog log = own.getRaftLog();
      for (long index = fromIndex; index < log.getNextIndex(); index++) {
        LogEntryProto entry = log.get(index);
        if (entry != null && entry.hasConfigurationEntry()) {
          adopt(own, entry);
        }
      }
    }
  }

  private static void adopt(Division own, LogEntryProto configuration) {
    try {
      Object state = call(own, "getState");
      Method adopt = state.getClass().getDeclaredMethod("setRaftConf", LogEntryProto.class);
      adopt.setAccessible(true);
      adopt.invoke(state, configuration);
    } catch (ReflectiveOperationException otherRatis) {
      throw new LinkageError("the internals of the Ratis server have changed", otherRatis);
    }
  }

  /**
   * Transfers leadership while a new member is catching up, during which Ratis rejects transfers.
   * This sends the same request as a Ratis transfer (Ongaro's dissertation, section 3.10), and the
   * target accepts it once it has all entries. The caller must have stopped writing.
   *
   * @return whether the target has become the leader in time
   */
  public static boolean handOver(Division own, RaftPeerId target, Duration timeout) {
    long begun = System.nanoTime();
    boolean isAccepted = false;
    while (!target.equals(own.getInfo().getLeaderId())
        && System.nanoTime() - begun < timeout.toNanos()) {
      TermIndex last = own.getRaftLog().getLastEntryTermIndex();
      if (!isAccepted && own.getInfo().isLeader() && last != null) {
        isAccepted = startElection(own, target, last);
      }
      LockSupport.parkNanos(HAND_OVER_PAUSE_NANOS);
    }
    return target.equals(own.getInfo().getLeaderId());
  }

  /**
   * Stops the eviction thread of a log that Ratis has failed to open. Ratis keeps no reference to
   * that log, but the thread would keep its write buffer of 8 MiB in memory.
   */
  public static void stopOrphanedEviction(Division own) {
    Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().startsWith(own.getMemberId() + "-cacheEviction"))
        .forEach(Thread::interrupt);
  }

  /**
   * Makes a new leader stop replicating to the members that its first entry has removed. Ratis does
   * that only when it commits a joint configuration, which a new leader skips. Call this once that
   * entry is committed.
   */
  public static void dropFormerMembers(Division own) {
    if (own.getCommitInfos().size() > own.getRaftConf().getCurrentPeers().size()) {
      // Ratis can hold the lock while it waits for the calling thread, which applies entries.
      var unused = CompletableFuture.runAsync(() -> updateSenders(own));
    }
  }

  private static void updateSenders(Division own) {
    synchronized (own) { // as Ratis does for each change of the members
      RaftConfiguration members = own.getRaftConf();
      try {
        if (((Optional<?>) call(call(own, "getRole"), "getLeaderState")).orElse(null)
                instanceof LeaderState leader
            && members.getPreviousPeers().isEmpty()
            && !(Boolean) call(leader, "inStagingState")) {
          Method update = leader.getClass().getDeclaredMethod("updateSenders", members.getClass());
          update.setAccessible(true);
          update.invoke(leader, members);
        }
      } catch (ReflectiveOperationException otherRatis) {
        throw new LinkageError("the internals of the Ratis leader have changed", otherRatis);
      }
    }
  }

  private static Object call(Object target, String name) throws ReflectiveOperationException {
    Method method = target.getClass().getDeclaredMethod(name);
    method.setAccessible(true);
    return method.invoke(target);
  }

  /** Asks a follower to start an election if its log reaches {@code last}. */
  static StartLeaderElectionRequestProto electionRequest(
      RaftGroupMemberId leader, RaftPeerId follower, TermIndex last) {
    return StartLeaderElectionRequestProto.newBuilder()
        .setServerRequest(ClientProtoUtils.toRaftRpcRequestProtoBuilder(leader, follower))
        .setLeaderLastEntry(last.toProto())
        .build();
  }

  private static boolean startElection(Division own, RaftPeerId target, TermIndex last) {
    try {
      return own.getRaftServer()
          .getServerRpc()
          .startLeaderElection(electionRequest(own.getMemberId(), target, last))
          .getServerReply()
          .getSuccess();
    } catch (IOException silent) {
      return false;
    }
  }
}
