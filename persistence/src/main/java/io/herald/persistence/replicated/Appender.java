package io.herald.persistence.replicated;

import java.io.IOException;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppenderBase;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.server.raftlog.RaftLogIOException;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The thread of a leader that sends the Raft log to one follower. It has one request under way; the
 * next one takes all entries that have come meanwhile. The follower learns what is committed with
 * the next entries or the next heartbeat, and asks if it has to know earlier.
 *
 * <p>A follower whose answer was not needed, because the others had answered before, gets its next
 * entries a moment later and all at once. That saves a third of the work for each OK. When its
 * answer is needed again, it is the quicker one, and the other follower rests.
 */
final class Appender extends LogAppenderBase {
  private static final Logger LOGGER = LoggerFactory.getLogger(Appender.class);

  /** The pause after a failure doubles so many times, from a millisecond on. */
  private static final int DOUBLINGS_MAX = 7;

  private static final long HEARTBEAT_MILLIS_MAX = 500;

  /** A larger entry travels alone. */
  private static final int REQUEST_BYTES = 4 << 20;

  /** How long a follower rests; so much later an OK may come when the quicker one fails. */
  static final long REST_MILLIS = 10;

  /** A follower that has got more than this does not rest, or it could fall behind permanently. */
  private static final int SMALL_REQUEST_BYTES = 64 << 10;

  private final RaftTransport transport;
  private final AtomicLong calls = new AtomicLong();
  private boolean hasWarned;
  private volatile boolean isResting;

  /** The Ratis class loses a signal that arrives just before a thread waits for it. */
  private final Semaphore signals = new Semaphore(0);

  Appender(
      RaftTransport transport,
      RaftServer.Division server,
      LeaderState leader,
      FollowerInfo follower) {
    super(server, leader, follower);
    this.transport = transport;
  }

  /** Survives every failure, because Ratis would not start another thread for this follower. */
  @Override
  public void run() throws InterruptedException {
    for (int failures = 0; isRunning(); ) {
      if (failures > 0) {
        // New entries are no reason to try earlier.
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1L << failures));
        if (!isRunning()) {
          return;
        }
      } else if (isResting) {
        rest();
        continue;
      } else if (!shouldSendAppendEntries()) {
        var unused = signals.tryAcquire(getHeartbeatWaitTimeMs(), TimeUnit.MILLISECONDS);
        signals.drainPermits();
        continue;
      }
      boolean hasProgressed = false;
      try {
        if (failures > 0 && !mustCopy()) {
          var unused = send(true); // entries are not read for a follower that is gone
        }
        hasProgressed = mustCopy() ? askToCopy() : send(false);
      } catch (RaftLogIOException unreadable) {
        if (!hasWarned && isRunning()) { // an interrupt ends reads, too
          hasWarned = true;
          LOGGER.warn(
              "Cannot send the Raft log to {}, because this node cannot read it ({}); retrying."
                  + " Check its disk, and restart it so that another node leads",
              RaftMember.of(getFollower().getPeer()).node(),
              unreadable.toString());
        }
      } catch (IOException | RuntimeException e) {
        LOGGER.debug("{} cannot send", this, e);
      }
      if (!hasProgressed && getLeaderState().isFollowerBootstrapping(getFollower())) {
        // Makes Ratis check whether a joining replica is lost. A busy leader never does otherwise,
        // and would refuse all further membership changes.
        getLeaderState().onFollowerSuccessAppendEntries(getFollower());
      }
      failures = hasProgressed ? 0 : Math.min(DOUBLINGS_MAX, failures + 1);
    }
  }

  /** Only a heartbeat that is due ends this early: a read is waiting for it. */
  private void rest() throws InterruptedException {
    signals.drainPermits();
    if (getHeartbeatWaitTimeMs() > 0) {
      var unused = signals.tryAcquire(REST_MILLIS, TimeUnit.MILLISECONDS);
    }
    isResting = false;
  }

  /** Sends the next entries, or a heartbeat; returns whether the follower has accepted that. */
  private boolean send(boolean isHeartbeat) throws IOException {
    resetHeartbeatTrigger(); // before the call has a number: see getCallId
    FollowerInfo follower = getFollower();
    long next = follower.getNextIndex();
    AppendEntriesRequestProto request =
        request(
            entryBefore(next),
            isHeartbeat ? List.of() : entriesFrom(next),
            calls.getAndIncrement());
    boolean isEmpty = request.getEntriesCount() == 0;
    follower.updateLastRpcSendTime(isEmpty);
    AppendEntriesReplyProto reply = transport.appendEntries(request, this::sendHeartbeat);
    onAnswered(reply);
    if (reply.getResult() == AppendResult.SUCCESS) {
      follower.updateCommitIndex(reply.getFollowerCommit());
      if (!isEmpty) {
        isResting =
            getRaftLog().getLastCommittedIndex() >= reply.getMatchIndex()
                && request.getSerializedSize() <= SMALL_REQUEST_BYTES;
        follower.updateMatchIndex(reply.getMatchIndex());
        follower.updateNextIndex(reply.getMatchIndex() + 1);
        getLeaderState().onFollowerSuccessAppendEntries(follower);
      }
    } else if (reply.getResult() == AppendResult.INCONSISTENCY) {
      long first = isEmpty ? RaftLog.INVALID_LOG_INDEX : request.getEntries(0).getIndex();
      follower.setNextIndex(getNextIndexForInconsistency(first, reply.getNextIndex()));
    }
    getLeaderState().onAppendEntriesReply(this, reply);
    return reply.getResult() == AppendResult.SUCCESS;
  }

  /**
   * Commits only entries that the request shows to be the leader's (Raft paper, section 5.3).
   * Without a previous entry, Ratis would commit one more, which may be a deposed leader's.
   */
  private AppendEntriesRequestProto request(
      TermIndex previous, List<LogEntryProto> entries, long callId) {
    AppendEntriesRequestProto request =
        getLeaderState().newAppendEntriesRequestProto(getFollower(), entries, previous, callId);
    if (previous != null) {
      return request;
    }
    long verified =
        entries.isEmpty() ? RaftLog.INVALID_LOG_INDEX : entries.get(entries.size() - 1).getIndex();
    return request.toBuilder()
        .setLeaderCommit(Math.min(request.getLeaderCommit(), verified))
        .build();
  }

  private List<LogEntryProto> entriesFrom(long first) throws IOException {
    List<LogEntryProto> entries = new ArrayList<>();
    long bytes = 0;
    for (long end = getRaftLog().getNextIndex(); first + entries.size() < end; ) {
      LogEntryProto entry = getRaftLog().get(first + entries.size());
      if (entry == null) {
        throw new IOException("the entry has just been purged");
      }
      bytes += entry.getSerializedSize();
      if (bytes > REQUEST_BYTES && !entries.isEmpty()) {
        break;
      }
      entries.add(entry);
    }
    return entries;
  }

  /** Null if it is unknown. A follower accepts entries then only right behind its own snapshot. */
  private TermIndex entryBefore(long index) {
    TermIndex inLog = index > 0 ? getRaftLog().getTermIndex(index - 1) : null;
    SnapshotInfo own = getServer().getStateMachine().getLatestSnapshot();
    return inLog == null && own != null && own.getIndex() == index - 1 ? own.getTermIndex() : inLog;
  }

  /**
   * Keeps the leadership while a slow disk or network delays a request. This heartbeat may overtake
   * entries, so it says nothing about the log.
   *
   * @return whether the follower is still there
   */
  private boolean sendHeartbeat() {
    try {
      onAnswered(transport.heartbeat(request(null, List.of(), 0)));
      return true;
    } catch (IOException failure) {
      return failure instanceof UnknownHostException; // DNS is away, not the follower
    }
  }

  private void onAnswered(AppendEntriesReplyProto reply) {
    getFollower().updateLastRpcResponseTime();
    if (reply.getResult() == AppendResult.NOT_LEADER) {
      stepDown(reply.getTerm());
    }
  }

  /**
   * Not by {@link #onFollowerTerm}, whose lock is held while Ratis waits for this thread to end.
   */
  private void stepDown(long term) {
    var unused = isRunning() && getLeaderState().onFollowerTerm(getFollower(), term);
  }

  /** Whether the follower is new, or needs entries that the log no longer has. */
  private boolean mustCopy() {
    FollowerInfo follower = getFollower();
    if (getLeaderState().isFollowerBootstrapping(follower)
        && !follower.hasAttemptedToInstallSnapshot()) {
      return true;
    }
    long next = follower.getNextIndex();
    if (!hasAppendEntries()) {
      return false;
    }
    // A request has to name the entry before its first one.
    return getRaftLog().getTermIndex(next) == null
        || (next > 0 && next != follower.getSnapshotIndex() + 1 && entryBefore(next) == null);
  }

  /** Tells the follower to copy the store ({@link ReplicaStateMachine}); returns whether it has. */
  private boolean askToCopy() throws IOException {
    RaftLog log = getRaftLog();
    TermIndex first = log.getTermIndex(log.getStartIndex());
    if (first == null) {
      first = TermIndex.valueOf(getServer().getInfo().getCurrentTerm(), log.getNextIndex());
    }
    FollowerInfo follower = getFollower();
    InstallSnapshotReplyProto reply =
        transport.installSnapshot(newInstallSnapshotNotificationRequest(first));
    follower.updateLastRpcResponseTime();
    switch (reply.getResult()) {
      case ALREADY_INSTALLED, SNAPSHOT_INSTALLED -> {
        follower.setSnapshotIndex(reply.getSnapshotIndex());
        follower.updateCommitIndex(reply.getSnapshotIndex());
        follower.setAttemptedToInstallSnapshot();
        return true;
      }
      case NOT_LEADER -> {
        stepDown(reply.getTerm());
      }
      default -> {} // it is still copying
    }
    return false;
  }

  /**
   * Ratis calls this for each read, and then waits for the answer to this or a later call. It has
   * triggered a heartbeat before, which may already have been sent as an earlier one.
   */
  @Override
  public long getCallId() {
    long next = calls.get();
    triggerHeartbeat();
    return next;
  }

  /** Heartbeats also say what is committed, however long a leader may be silent. */
  @Override
  public long getHeartbeatWaitTimeMs() {
    long silent = getFollower().getLastRpcResponseTime().elapsedTimeMs();
    return Math.min(super.getHeartbeatWaitTimeMs(), HEARTBEAT_MILLIS_MAX - silent);
  }

  @Override
  public Comparator<Long> getCallIdComparator() {
    return Comparator.naturalOrder();
  }

  /** Ratis also calls this for each commit, which alone is not worth waking up for. */
  @Override
  public void notifyLogAppender() {
    if (signals.availablePermits() == 0
        && (isResting ? getHeartbeatWaitTimeMs() <= 0 : shouldSendAppendEntries())) {
      signals.release();
    }
  }
}
