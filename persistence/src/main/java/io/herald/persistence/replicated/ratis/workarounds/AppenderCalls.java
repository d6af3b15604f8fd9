package io.herald.persistence.replicated.ratis.workarounds;

import java.io.IOException;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto.AppendResult;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.util.function.CheckedFunction;

/**
 * Helpers that a transport must call, besides sending requests, to work with the default log
 * appender of Ratis. They do not affect which entries the appender sends or which Ratis commits.
 */
public final class AppenderCalls {
  /** The pause between snapshot requests, which Ratis would otherwise repeat in a busy loop. */
  private static final long SNAPSHOT_PAUSE_NANOS = Duration.ofMillis(50).toNanos();

  private static final Executor SOON = CompletableFuture.delayedExecutor(20, TimeUnit.MILLISECONDS);

  private AppenderCalls() {}

  /**
   * Triggers heartbeats until a majority has confirmed a linearizable read. Ratis triggers only one
   * heartbeat, and ignores its reply if it was sent before the read was registered. The read would
   * then wait for the next regular heartbeat.
   */
  public static void heartbeatUntil(CompletableFuture<?> read, List<LogAppender> appenders) {
    SOON.execute(
        () -> {
          if (!read.isDone() && appenders.stream().anyMatch(LogAppender::isRunning)) {
            appenders.forEach(LogAppender::triggerHeartbeat);
            heartbeatUntil(read, appenders);
          }
        });
  }

  /**
   * If a request has no previous entry, caps its commit index at the last entry that it carries
   * (Raft paper, section 5.3). Otherwise Ratis would commit one more entry, which may come from a
   * deposed leader.
   */
  static AppendEntriesRequestProto withVerifiedCommit(AppendEntriesRequestProto request) {
    if (request.hasPreviousLog()) {
      return request;
    }
    int count = request.getEntriesCount();
    long last = count == 0 ? RaftLog.INVALID_LOG_INDEX : request.getEntries(count - 1).getIndex();
    return request.toBuilder().setLeaderCommit(Math.min(request.getLeaderCommit(), last)).build();
  }

  /**
   * Sends a heartbeat while the appender waits for a slow disk or link, as the gRPC appender does.
   * The heartbeat may overtake entries, so it carries no log position.
   *
   * @return whether the follower is still worth waiting for
   */
  public static boolean keepAlive(
      LogAppender appender,
      CheckedFunction<AppendEntriesRequestProto, AppendEntriesReplyProto, IOException> send) {
    FollowerInfo follower = appender.getFollower();
    try {
      var heartbeat =
          appender.getLeaderState().newAppendEntriesRequestProto(follower, List.of(), null, 0);
      if (send.apply(heartbeat).getResult() == AppendResult.NOT_LEADER) {
        return false;
      }
      follower.updateLastRpcResponseTime();
      return true;
    } catch (IOException failure) {
      return failure instanceof UnknownHostException; // DNS is down, not the follower
    }
  }

  /**
   * Tells a follower to fetch a snapshot itself, as the gRPC appender does. The default appender
   * can only send files.
   *
   * @return a reply that never reports success, because the appender would then assume that the
   *     follower has exactly the leader's latest snapshot
   */
  public static InstallSnapshotReplyProto notifyOfSnapshot(
      LogAppender appender,
      CheckedFunction<InstallSnapshotRequestProto, InstallSnapshotReplyProto, IOException> send)
      throws IOException {
    TermIndex first = appender.shouldNotifyToInstallSnapshot();
    var request = first == null ? null : appender.newInstallSnapshotNotificationRequest(first);
    if (request == null || !appender.isRunning()) { // a deposed leader must not send it
      throw new IOException("the follower no longer needs a snapshot from this node");
    }
    boolean isInstalled = false;
    try {
      InstallSnapshotReplyProto reply = send.apply(request);
      isInstalled =
          reply.getResult() == InstallSnapshotResult.SNAPSHOT_INSTALLED
              || reply.getResult() == InstallSnapshotResult.ALREADY_INSTALLED;
      if (isInstalled) {
        appender.getFollower().setSnapshotIndex(reply.getSnapshotIndex());
        appender.getFollower().setAttemptedToInstallSnapshot();
      }
      return reply.toBuilder().clearServerReply().build();
    } finally {
      if (!isInstalled) {
        LockSupport.parkNanos(SNAPSHOT_PAUSE_NANOS);
      }
    }
  }

  /**
   * Makes Ratis check whether a joining follower has timed out, after a call to it has failed. A
   * busy leader never runs that check itself, so the join would stay pending and block all further
   * membership changes.
   */
  public static void checkJoining(LogAppender appender) {
    if (appender.getLeaderState().isFollowerBootstrapping(appender.getFollower())) {
      appender.getLeaderState().onFollowerSuccessAppendEntries(appender.getFollower());
    }
  }
}
