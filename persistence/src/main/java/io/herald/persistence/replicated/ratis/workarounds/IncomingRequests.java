package io.herald.persistence.replicated.ratis.workarounds;

import static java.util.concurrent.CompletableFuture.completedFuture;

import io.herald.common.file.IoCallable;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.server.RaftServer.Division;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.util.IOUtils;
import org.apache.ratis.util.TimeDuration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Hands the requests of other members to Ratis under three extra rules.
 *
 * <ul>
 *   <li>Requests that depend on a group's log are serialized. Ratis validates and appends on
 *       different threads, so a vote or another leader's entries could otherwise be interleaved.
 *   <li>A vote is granted, and an entry acknowledged, only once it is durable. Otherwise, if the
 *       leader resends an entry whose write failed, Ratis finds it in its cache and acknowledges
 *       it.
 *   <li>A configuration in the log stays in effect if a request overlaps the log or repeats that
 *       configuration.
 * </ul>
 */
public final class IncomingRequests {
  private static final Logger LOG = LoggerFactory.getLogger(IncomingRequests.class);

  private final Duration waitLimit;
  private final Duration runLimit;
  private final Map<Division, Semaphore> turns = Collections.synchronizedMap(new WeakHashMap<>());

  /**
   * Creates an instance for all groups of a node.
   *
   * @param waitLimit how long a request may wait for an earlier one
   * @param runLimit how long a request may wait for the disk
   */
  public IncomingRequests(Duration waitLimit, Duration runLimit) {
    this.waitLimit = waitLimit;
    this.runLimit = runLimit;
  }

  public AppendEntriesReplyProto append(Division own, AppendEntriesRequestProto request)
      throws IOException {
    AppendEntriesReplyProto reply = runSerialized(own, () -> appendKeepingMembers(own, request));
    if (reply.getMatchIndex() > own.getRaftLog().getFlushIndex()) {
      throw new IOException("the entries are not on this node's disk");
    }
    return reply;
  }

  private static CompletableFuture<AppendEntriesReplyProto> appendKeepingMembers(
      Division own, AppendEntriesRequestProto request) throws IOException {
    RaftLog log = own.getRaftLog();
    long next = log.getNextIndex();
    long first = request.getEntriesCount() == 0 ? next : request.getEntries(0).getIndex();
    long uncommitted = Math.max(first, log.getLastCommittedIndex() + 1);
    CompletableFuture<AppendEntriesReplyProto> appended = appendAsync(own, request);
    if (first < next) {
      RatisInternals.restoreMembers(own, uncommitted);
    }
    return appended;
  }

  /** Handles a request without entries immediately, even while an earlier one is running. */
  public AppendEntriesReplyProto heartbeat(Division own, AppendEntriesRequestProto request)
      throws IOException {
    return await(appendAsync(own, request), waitLimit);
  }

  private static CompletableFuture<AppendEntriesReplyProto> appendAsync(
      Division own, AppendEntriesRequestProto request) throws IOException {
    return RatisInternals.forMembers(own)
        .appendEntriesAsync(AppenderCalls.withVerifiedCommit(request));
  }

  public RequestVoteReplyProto vote(Division own, RequestVoteRequestProto request)
      throws IOException {
    RequestVoteReplyProto vote =
        inOrder(
            own,
            () -> {
              RequestVoteReplyProto reply = VoteHandler.answer(own, request);
              var nomination = Nomination.inPreVote(own, request);
              if (nomination.isPresent()) {
                var unused = RatisInternals.forReplica(own).startLeaderElection(nomination.get());
              }
              return reply;
            });
    if (vote.getServerReply().getSuccess() && !request.getPreVote()) {
      try {
        RaftFiles.syncVote(
            own.getRaftStorage().getStorageDir().getRoot().toPath(), request.getCandidateTerm());
      } catch (IOException e) {
        LOG.warn(
            "Rejected a vote request in a Raft election because the vote cannot be"
                + " stored on disk: {}",
            e.toString());
        throw e;
      }
    }
    return vote;
  }

  /** Handles a leader's request to catch up from its store. */
  public InstallSnapshotReplyProto catchUp(Division own, InstallSnapshotRequestProto request)
      throws IOException {
    return inOrder(
        own,
        () ->
            RatisInternals.forReplica(own)
                .installSnapshot(RatisInternals.withOnlyNewMembers(own, request)));
  }

  /** Runs a request that depends on the group's Raft log, serialized with its appends and votes. */
  public <T> T inOrder(Division own, IoCallable<T> request) throws IOException {
    return runSerialized(own, () -> completedFuture(request.run()));
  }

  /** Runs a group's requests one at a time, even if the caller of an earlier one has timed out. */
  private <T> T runSerialized(Division own, IoCallable<CompletableFuture<T>> step)
      throws IOException {
    Semaphore turn = turns.computeIfAbsent(own, first -> new Semaphore(1, true));
    try {
      if (!turn.tryAcquire(waitLimit.toMillis(), TimeUnit.MILLISECONDS)) {
        throw new IOException("an earlier request is still waiting for this node's disk");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw IOUtils.toInterruptedIOException("waiting for an earlier request", e);
    }
    CompletableFuture<T> running = completedFuture(null);
    try {
      running = step.run();
    } finally {
      running = running.whenComplete((result, failure) -> turn.release());
    }
    return await(running, runLimit);
  }

  /** Waits for a response of Ratis, and reports any failure as an IOException. */
  public static <T> T await(CompletableFuture<T> answer, Duration limit) throws IOException {
    return IOUtils.getFromFuture(
        answer, () -> "Raft", TimeDuration.valueOf(limit.toMillis(), TimeUnit.MILLISECONDS));
  }
}
