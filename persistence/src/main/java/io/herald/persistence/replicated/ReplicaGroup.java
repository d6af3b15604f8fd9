package io.herald.persistence.replicated;

import akka.Done;
import io.herald.persistence.journal.DaemonThread;
import io.herald.persistence.replicated.RemoteReplica.Fitness;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.ServerRpcProto;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientAsynchronousProtocol;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.TransferLeadershipRequest;
import org.apache.ratis.rpc.CallId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One of the Raft groups across which topics and partitions are distributed. Tracks the leader and
 * submits this node's proposals. While entries are in flight, further changes are batched for the
 * next one.
 *
 * <p>A proposal whose response is lost is resent. No change is applied twice, because events have
 * sequence numbers and leases change by compare-and-set.
 */
final class ReplicaGroup {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicaGroup.class);
  private static final int IN_FLIGHT_MAX = 4;
  private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(10);
  private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(2);
  private static final long TRANSFER_MILLIS = 3000;
  private static final int IN_SYNC_CHECKS = 10;
  private static final long IN_SYNC_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);
  private static final long SETTLED_NANOS = TimeUnit.SECONDS.toNanos(15);

  /** Longer than the timeout of a request to a slow follower. */
  private static final long EXPIRY_NANOS = RaftConnections.LONG_TIMEOUT.toNanos() + TIMEOUT_NANOS;

  /** A healthy disk stores an entry within this time. */
  private static final long FLUSH_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  private static final Executor AFTER_PAUSE =
      CompletableFuture.delayedExecutor(25, TimeUnit.MILLISECONDS);

  private static final Executor AFTER_YIELD =
      CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS, Runnable::run);

  private final int number;
  private final RaftGroupId id;
  private volatile int entryBytesMax;
  private final long answeredMillis; // a follower that responded within this time is alive
  private final long electionNanos;
  private final Runnable leaderHasChanged;
  private final long run = ThreadLocalRandom.current().nextLong();
  private final ClientId directClient = ClientId.randomId();
  private final Map<Long, Proposal> proposals = new ConcurrentHashMap<>();
  private final long holdUpMillisMax;
  private final AtomicBoolean isYielding = new AtomicBoolean();
  private final SlowDiskDetector pace = new SlowDiskDetector();
  private final ExecutorService proposer; // one thread

  // Guarded by this.
  private final Queue<Proposal.Change> waiting = new ArrayDeque<>();
  private final Set<String> changing = new HashSet<>(); // the IDs changed by in-flight entries
  private int inFlight;
  private long calls;
  private boolean isClosed;

  private RaftServer server;
  private RaftTransport transport;
  private volatile boolean isDiskFailing;
  private volatile boolean isDiskSlow;
  private volatile boolean isStopping;
  private volatile String leader = "";
  private volatile long leaderSince;

  ReplicaGroup(
      int number,
      RaftGroupId id,
      int entryBytesMax,
      Duration failureAfter,
      Runnable leaderHasChanged) {
    this.number = number;
    this.id = id;
    this.entryBytesMax = entryBytesMax;
    this.answeredMillis = failureAfter.toMillis() / 2; // more than two heartbeat intervals
    // The first group renews all nodes' leases, which must not expire because of one slow disk.
    this.holdUpMillisMax =
        number == 0
            ? Math.max(2 * SlowDiskDetector.CHECK_MILLIS, failureAfter.toMillis() / 4)
            : Long.MAX_VALUE;
    this.electionNanos = 2 * failureAfter.toNanos();
    this.leaderSince = System.nanoTime() - electionNanos;
    this.leaderHasChanged = leaderHasChanged;
    this.proposer = Executors.newSingleThreadExecutor(new DaemonThread("herald-replica-" + number));
  }

  /** Sets the largest entry that all members accept; fails queued changes that are larger. */
  void limitEntryBytes(int bytesMax) {
    List<Proposal.Change> tooLarge;
    synchronized (this) {
      entryBytesMax = bytesMax;
      tooLarge = waiting.stream().filter(this::isTooLarge).toList();
      waiting.removeAll(tooLarge);
    }
    tooLarge.forEach(this::refuse);
  }

  private boolean isTooLarge(Proposal.Change change) {
    return Proposal.HEADER_BYTES + change.size() > entryBytesMax;
  }

  /** The largest change that currently fits into an entry, in bytes. */
  int changeBytesMax() {
    return entryBytesMax - Proposal.HEADER_BYTES - Integer.BYTES;
  }

  private void refuse(Proposal.Change change) {
    String reason =
        "a change of %d bytes is too large for a Raft entry, whose limit is %d"
            .formatted(change.size(), entryBytesMax);
    LOG.warn("Cannot write to {}: {}", change.persistenceId(), reason);
    change.outcome().completeExceptionally(new IOException(reason));
  }

  synchronized void start(RaftServer started, RaftTransport others) {
    server = started;
    transport = others;
    proposeLater();
  }

  int number() {
    return number;
  }

  RaftGroupId id() {
    return id;
  }

  /** The leader's {@link RaftMember#disk}; empty if there is no leader. */
  String leader() {
    return leader;
  }

  /** Whether there is a leader or a new one is being elected. */
  boolean hasLeader() {
    return !leader.isEmpty() || System.nanoTime() - leaderSince < electionNanos;
  }

  /**
   * Polls for the leader, because Ratis reports a new leader but not the loss of one.
   *
   * @return false if Ratis has closed the group on this node, after an error or because the node is
   *     no longer a member
   */
  boolean refreshLeader() throws IOException {
    DivisionInfo info = server.getDivision(id).getInfo();
    boolean isRunning = !info.getLifeCycleState().isClosingOrClosed();
    String now = isRunning && info.getLeaderId() != null ? info.getLeaderId().toString() : "";
    if (!now.equals(leader)) {
      onLeaderChanged(now);
    }
    return isRunning;
  }

  void onLeaderChanged(String peer) {
    leader = peer;
    leaderSince = System.nanoTime();
    leaderHasChanged.run();
  }

  /**
   * Fails all proposals in flight: Raft has stopped on this node and will not report their outcome.
   */
  void withdraw() {
    onLeaderChanged("");
    var ended = new IOException("this node has stopped replicating");
    // A proposal that is added concurrently fails when it is sent.
    for (Proposal proposal : List.copyOf(proposals.values())) {
      proposals.remove(proposal.number());
      proposal.failed(ended);
    }
  }

  /** Claims the proposal for a Raft log entry; null unless this process is still waiting for it. */
  Proposal proposal(long ofRun, long number) {
    return ofRun == run ? proposals.remove(number) : null;
  }

  /**
   * Completes with the result when the change is committed and this node has applied it.
   *
   * @param persistenceId changes with the same ID are applied in call order; empty for unordered
   *     changes
   */
  CompletableFuture<Object> replicate(String persistenceId, ByteBuffer bytes) {
    var change = new Proposal.Change(persistenceId, bytes);
    synchronized (this) {
      if (isClosed) {
        return CompletableFuture.failedFuture(new IOException("the store is closed"));
      } else if (isTooLarge(change)) {
        refuse(change);
        return change.outcome();
      }
      waiting.add(change);
      proposeLater();
    }
    return change.outcome();
  }

  /** Queries the state machine of this group on another node. */
  ByteBuffer queryStateMachine(RaftMember other, ByteBuffer query, BooleanSupplier isWorthWaiting)
      throws IOException {
    RaftClientRequest request =
        request(
            other.id(),
            // Works even if the replica does not know the commit index yet.
            RaftClientRequest.staleReadRequestType(RaftLog.INVALID_LOG_INDEX),
            Message.valueOf(UnsafeByteOperations.unsafeWrap(query)));
    RaftClientReply reply =
        RemoteReplica.withRetries(
            () -> transport.ask(other, request, isWorthWaiting),
            RETRY_NANOS,
            failure -> failure instanceof IOException && isWorthWaiting.getAsBoolean());
    if (reply.getException() != null) {
      throw reply.getException();
    }
    return reply.getMessage().getContent().asReadOnlyByteBuffer();
  }

  /** Whether this node has led the group for a while. */
  boolean isStableLeader() {
    return leader.equals(server.getId().toString())
        && System.nanoTime() - leaderSince > SETTLED_NANOS;
  }

  /**
   * Transfers leadership to a follower that is responsive, in sync and fit to lead. Returns whether
   * the transfer succeeded.
   */
  boolean transferLeadershipTo(RaftMember other) {
    return transferLeadershipIf(Fitness.FIT, other);
  }

  private boolean transferLeadershipIf(Fitness wanted, RaftMember other) {
    try {
      return isResponsive(other)
          && isInSync(other)
          && new RemoteReplica(this, other).fitness() == wanted
          && server
              .transferLeadership(
                  new TransferLeadershipRequest(
                      directClient, server.getId(), id, 0, other.id(), TRANSFER_MILLIS))
              .isSuccess();
    } catch (IOException e) {
      LOG.debug("Cannot transfer leadership to {}", other, e);
      return false;
    }
  }

  /**
   * Whether a follower has all committed entries, or gets them within a moment. A transfer blocks
   * writes until it does.
   */
  private boolean isInSync(RaftMember follower) throws IOException {
    RaftServer.Division own = server.getDivision(id);
    long committed =
        own.getRaftLog()
            .getLastCommittedIndex(); // read this first, before followers acknowledge more entries
    for (int check = 0; check < IN_SYNC_CHECKS; check++) {
      if (LocalReplica.confirmed(own).getOrDefault(follower.disk(), -1L) >= committed) {
        return true;
      }
      LockSupport.parkNanos(IN_SYNC_PAUSE_NANOS);
    }
    return false;
  }

  /**
   * Checks whether this node's disk keeps up with the Raft log ({@link SlowDiskDetector}).
   *
   * @param isFailing whether the disk is rejecting writes or stalled in any group
   * @param isSlow whether any group considers the disk slow
   */
  void watchDisk(boolean isFailing, boolean isSlow) throws IOException {
    RaftServer.Division own = server.getDivision(id);
    RaftLog log = own.getRaftLog();
    TermIndex last = log.getLastEntryTermIndex();
    long written = last == null ? RaftLog.INVALID_LOG_INDEX : last.getIndex();
    boolean isLate = isLate(own, written);
    pace.check(written, log.getFlushIndex(), isLate);
    isDiskFailing = isFailing || pace.hangs();
    isDiskSlow = isSlow || pace.isSlow();
  }

  /**
   * Whether the local fsync of an entry is late. On the leader, an entry is late only if a quorum
   * of followers has already stored it, because transferring leadership does not help if all disks
   * are slow. A follower has nothing to compare with, so it only checks whether a disk already
   * flagged as slow is still slow.
   */
  private boolean isLate(RaftServer.Division own, long entry) {
    boolean leads = own.getInfo().isLeader();
    if (own.getRaftLog().getFlushIndex() >= entry || !(leads || pace.isSlow())) {
      return false;
    }
    LockSupport.parkNanos(FLUSH_NANOS);
    long[] followers =
        own.getInfo().getFollowerMatchIndices(); // null unless this node is the leader
    return own.getRaftLog().getFlushIndex() < entry
        && (followers == null
            || 2 * Arrays.stream(followers).filter(index -> index >= entry).count()
                > followers.length + 1);
  }

  /** May be called only by the thread that calls {@link #watchDisk}. */
  SlowDiskDetector pace() {
    return pace;
  }

  /**
   * Whether this node's disk is failing or was recently slow, which delays the groups that it
   * leads.
   */
  boolean hasBadDisk() {
    return isDiskFailing || isDiskSlow;
  }

  /**
   * Whether leadership should move to another node. May be called only by the thread that calls
   * {@link #watchDisk}.
   */
  boolean holdsUpOthers() {
    return hasBadDisk() || pace.holdUpMillis() >= holdUpMillisMax;
  }

  /** This node's fitness, assuming that its replica is intact. */
  Fitness fitness() {
    if (isDiskFailing || (isDiskSlow && isStopping)) {
      return Fitness.UNFIT;
    }
    return isDiskSlow ? Fitness.SLOW : isStopping ? Fitness.STOPPING : Fitness.FIT;
  }

  /**
   * Transfers leadership to the first eligible follower, falling back to a slow one. Returns
   * whether the transfer succeeded.
   */
  boolean transferLeadershipToAny(List<RaftMember> others) {
    return others.stream().anyMatch(this::transferLeadershipTo)
        || others.stream().anyMatch(any -> transferLeadershipIf(Fitness.SLOW, any));
  }

  /**
   * Transfers leadership because of a disk problem, but never between two nodes that both have slow
   * disks. Backs off between attempts, because each can block writes.
   */
  boolean yieldLeadership(List<RaftMember> others) {
    if (!isYielding.compareAndSet(false, true)) {
      return false;
    }
    try {
      boolean hasYielded =
          isDiskFailing
              ? transferLeadershipToAny(others)
              : others.stream().anyMatch(this::transferLeadershipTo);
      if (hasYielded) {
        LOG.info(
            "Transferred leadership of Raft group {} to another node because of a"
                + " problem with this node's disk",
            number);
      }
      return hasYielded;
    } catch (RuntimeException e) {
      LOG.debug("Cannot transfer leadership of Raft group {}", number, e);
      return false;
    } finally {
      AFTER_YIELD.execute(() -> isYielding.set(false));
    }
  }

  /** Marks this node as shutting down, so that other nodes no longer transfer leadership to it. */
  void retire() {
    isStopping = true;
  }

  /** Whether a follower has responded recently. */
  boolean isResponsive(RaftMember follower) throws IOException {
    return followers()
        .anyMatch(
            each ->
                each.getId().getId().equals(follower.id().toByteString()) && isResponsive(each));
  }

  /**
   * Whether this node is the leader, the follower is unresponsive, and the remaining members form a
   * quorum.
   */
  boolean hasQuorumWithout(RaftMember follower) throws IOException {
    List<ServerRpcProto> followers = followers().toList();
    long answering = followers.stream().filter(this::isResponsive).count();
    return server.getDivision(id).getInfo().isLeaderReady()
        && 2 * (answering + 1) > followers.size() + 1
        && followers.stream()
            .anyMatch(
                each ->
                    each.getId().getId().equals(follower.id().toByteString())
                        && !isResponsive(each));
  }

  private boolean isResponsive(ServerRpcProto follower) {
    return follower.getLastRpcElapsedTimeMs() < answeredMillis
        && !transport.isRefusing(RaftPeerId.valueOf(follower.getId().getId()));
  }

  /** Empty unless this node is the leader. */
  private Stream<ServerRpcProto> followers() throws IOException {
    return server
        .getDivision(id)
        .getInfo()
        .getRoleInfoProto()
        .getLeaderInfo()
        .getFollowerInfoList()
        .stream();
  }

  private synchronized void proposeLater() {
    if (server != null && !isClosed && !waiting.isEmpty()) {
      proposer.execute(this::propose);
    }
  }

  private void propose() {
    for (Proposal next = next(); next != null; next = next()) {
      proposals.put(next.number(), next);
      send(next, System.nanoTime() + TIMEOUT_NANOS);
    }
  }

  /**
   * Batches as many changes as fit into an entry; null if there are none or too many entries are in
   * flight. Entries can be reordered, so ordered changes are never split across in-flight entries.
   */
  private synchronized Proposal next() {
    var taken = new ArrayList<Proposal.Change>();
    int bytes = Proposal.HEADER_BYTES;
    while (inFlight < IN_FLIGHT_MAX
        && !waiting.isEmpty()
        && bytes + waiting.peek().size() <= entryBytesMax
        && !changing.contains(waiting.peek().persistenceId())) {
      bytes += waiting.peek().size();
      taken.add(waiting.remove());
    }
    if (taken.isEmpty()) {
      return null;
    }
    taken.forEach(change -> changing.add(change.persistenceId()));
    changing.remove("");
    inFlight++;
    return new Proposal(run, ++calls, taken);
  }

  private void send(Proposal proposal, long deadline) {
    var unused =
        submit(proposal)
            .whenComplete(
                (reply, failure) -> {
                  Throwable cause = failure == null ? reply.getException() : failure;
                  if (cause == null || !proposals.containsKey(proposal.number())) {
                    onProposalEnded(proposal);
                  } else if (System.nanoTime() < deadline && !isClosed()) {
                    LOG.debug("Resending proposal {}", proposal.number(), cause);
                    AFTER_PAUSE.execute(() -> send(proposal, deadline));
                  } else {
                    proposals.remove(proposal.number());
                    onProposalEnded(proposal);
                    proposal.failed(unconfirmed(TIMEOUT_NANOS, cause));
                  }
                });
  }

  /**
   * Fails changes that have timed out. Raft never completes a request while a follower needed for
   * the quorum responds but accepts no entries. Such an entry may still be committed, so it stays
   * in flight.
   */
  void expire(long nowNanos) {
    var late = new ArrayList<Proposal.Change>();
    Predicate<Proposal.Change> isLate = change -> nowNanos - change.sinceNanos() > EXPIRY_NANOS;
    for (Proposal sent : List.copyOf(proposals.values())) {
      sent.changes().stream().filter(isLate).forEach(late::add);
      if (sent.changes().stream().allMatch(isLate)) {
        proposals.remove(sent.number());
      }
    }
    synchronized (this) {
      while (!waiting.isEmpty() && isLate.test(waiting.peek())) {
        late.add(waiting.remove());
      }
      proposeLater();
    }
    late.forEach(change -> change.outcome().completeExceptionally(unconfirmed(EXPIRY_NANOS, null)));
  }

  private static IOException unconfirmed(long nanos, Throwable cause) {
    return new IOException(
        "a majority of replicas did not acknowledge the write within "
            + TimeUnit.NANOSECONDS.toSeconds(nanos)
            + " s: there is no leader, nodes are unreachable, or a disk is stalled",
        cause);
  }

  /** Submits a proposal to the leader, bypassing the network if this node is the leader. */
  private CompletableFuture<RaftClientReply> submit(Proposal proposal) {
    try {
      RaftServer.Division own = server.getDivision(id);
      boolean leads = own.getInfo().isLeaderReady();
      String target = leader;
      if (!leads && (target.isEmpty() || target.equals(server.getId().toString()))) {
        throw new IOException("the group has no leader");
      }
      RaftClientRequest request =
          request(
              leads ? server.getId() : RaftPeerId.valueOf(target),
              RaftClientRequest.writeRequestType(),
              proposal);
      if (leads) {
        return ((RaftClientAsynchronousProtocol) own).submitClientRequestAsync(request);
      }
      return transport
          .propose(request)
          .whenComplete(
              (reply, failure) -> {
                if (failure == null && reply.isSuccess()) {
                  awaitApplied(proposal);
                }
              });
    } catch (IOException | RuntimeException failure) {
      return CompletableFuture.failedFuture(failure);
    }
  }

  /**
   * Catches up immediately after a local proposal is committed; otherwise this node would see the
   * commit only with the next entry. If this node installs a snapshot in the meantime, it never
   * applies the proposal, so the result is unknown.
   */
  private void awaitApplied(Proposal proposal) {
    var unused =
        catchUp()
            .whenComplete(
                (done, failure) -> {
                  if (failure == null && proposals.remove(proposal.number()) != null) {
                    proposal.failed(
                        new IOException(
                            "this node copied the store from another node before applying the write"));
                  } else if (proposals.containsKey(proposal.number()) && !isClosed()) {
                    AFTER_PAUSE.execute(() -> awaitApplied(proposal));
                  }
                });
  }

  /** Completes when this node has applied everything that was committed before the call. */
  CompletableFuture<Done> catchUp() {
    try {
      return ((RaftClientAsynchronousProtocol) server.getDivision(id))
          .submitClientRequestAsync(
              request(server.getId(), RaftClientRequest.readRequestType(), Message.EMPTY))
          .thenApply(
              reply -> {
                if (reply.getException() != null) {
                  throw new CompletionException(reply.getException());
                }
                return Done.getInstance();
              })
          .orTimeout(TIMEOUT_NANOS, TimeUnit.NANOSECONDS);
    } catch (IOException | RuntimeException failure) {
      return CompletableFuture.failedFuture(failure);
    }
  }

  private RaftClientRequest request(RaftPeerId to, RaftClientRequest.Type type, Message message) {
    return RaftClientRequest.newBuilder()
        .setClientId(directClient)
        .setServerId(to)
        .setGroupId(id)
        .setCallId(CallId.getAndIncrement())
        .setType(type)
        .setMessage(message)
        .build();
  }

  private synchronized void onProposalEnded(Proposal proposal) {
    inFlight--;
    proposal.changes().forEach(change -> changing.remove(change.persistenceId()));
    proposeLater();
  }

  private synchronized boolean isClosed() {
    return isClosed;
  }

  void close() {
    List<Proposal.Change> unsent;
    synchronized (this) {
      isClosed = true;
      unsent = List.copyOf(waiting);
      waiting.clear();
      proposer.shutdown();
    }
    var closed = new IOException("the store is closed");
    unsent.forEach(change -> change.outcome().completeExceptionally(closed));
  }
}
