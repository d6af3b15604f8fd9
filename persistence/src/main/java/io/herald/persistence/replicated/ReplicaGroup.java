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
 * One of the Raft groups over which topics and partitions are distributed: its leader, and this
 * node's proposals to it. While entries are in flight, further changes are batched for the next
 * one.
 *
 * <p>A proposal whose answer is lost is sent again. That is harmless: no change is applied twice,
 * because events have numbers, and leases change by compare-and-set.
 */
final class ReplicaGroup {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicaGroup.class);
  private static final int IN_FLIGHT_MAX = 4;
  private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(10);
  private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(2);
  private static final long TRANSFER_MILLIS = 3000;
  private static final int IN_SYNC_CHECKS = 10;
  private static final long SETTLED_NANOS = TimeUnit.SECONDS.toNanos(15);

  /** Longer than a request to a slow follower may take. */
  private static final long EXPIRY_NANOS = RaftConnections.LONG_LIMIT.toNanos() + PATIENCE_NANOS;

  /** A good disk stores an entry within this time. */
  private static final long FLUSH_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  private static final Executor AFTER_PAUSE =
      CompletableFuture.delayedExecutor(25, TimeUnit.MILLISECONDS);

  private static final Executor AFTER_YIELD =
      CompletableFuture.delayedExecutor(1, TimeUnit.SECONDS, Runnable::run);

  private final int number;
  private final RaftGroupId id;
  private volatile int entryBytesMax;
  private final long answeredMillis; // a follower that has answered within this time lives
  private final long electionNanos;
  private final Runnable leaderHasChanged;
  private final long run = ThreadLocalRandom.current().nextLong();
  private final ClientId directClient = ClientId.randomId();
  private final Map<Long, Proposal> proposals = new ConcurrentHashMap<>();
  private final long holdUpMillisMax;
  private final AtomicBoolean isYielding = new AtomicBoolean();
  private final DiskPace pace = new DiskPace();
  private final ExecutorService proposer; // one thread

  // Guarded by this.
  private final Queue<Proposal.Change> waiting = new ArrayDeque<>();
  private final Set<String> changing = new HashSet<>(); // what entries under way change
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
    this.answeredMillis = failureAfter.toMillis() / 3; // Raft's leader asks twice as often
    // The first group renews the leases of all nodes, which must not expire because of one disk.
    this.holdUpMillisMax =
        number == 0
            ? Math.max(2 * DiskPace.CHECK_MILLIS, failureAfter.toMillis() / 4)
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

  /** The largest change that fits into an entry now, in bytes. */
  int changeBytesMax() {
    return entryBytesMax - Proposal.HEADER_BYTES - Integer.BYTES;
  }

  private void refuse(Proposal.Change change) {
    String reason =
        "a change of %d bytes is too large for a Raft entry, whose limit is %d"
            .formatted(change.size(), entryBytesMax);
    LOG.warn("{} is not written: {}", change.persistenceId(), reason);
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

  /** The leader's {@link Member#disk}; empty if there is no leader. */
  String leader() {
    return leader;
  }

  /** Whether there is a leader, or another one is being elected. */
  boolean hasLeader() {
    return !leader.isEmpty() || System.nanoTime() - leaderSince < electionNanos;
  }

  /**
   * Polls the leader, because Ratis reports a new leader, but not the loss of one.
   *
   * @return false if Raft has ended the group on this node, after an error or because the node is
   *     no member any more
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
    var ended = new IOException("this node has stopped keeping copies");
    // One that is added meanwhile fails when it is sent.
    for (Proposal proposal : List.copyOf(proposals.values())) {
      proposals.remove(proposal.number());
      proposal.failed(ended);
    }
  }

  /**
   * Takes the proposal behind an entry of Raft's log; null unless this process still waits for it.
   */
  Proposal proposal(long ofRun, long number) {
    return ofRun == run ? proposals.remove(number) : null;
  }

  /**
   * Completes with the result when the change is committed and this node has applied it.
   *
   * @param persistenceId changes of the same one are applied in the order of these calls; empty for
   *     changes that need no order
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
  ByteBuffer askMachine(Member other, ByteBuffer query, BooleanSupplier isWorthWaiting)
      throws IOException {
    RaftClientRequest request =
        request(
            other.id(),
            // Also if it does not know yet what is committed.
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
   * Transfers the leadership to a follower that is responsive, in sync and fit to lead; returns
   * whether that has succeeded.
   */
  boolean transferLeadershipTo(Member other) {
    return transferLeadershipIf(Fitness.FIT, other);
  }

  private boolean transferLeadershipIf(Fitness wanted, Member other) {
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
      LOG.debug("{} does not become the leader", other, e);
      return false;
    }
  }

  /**
   * Whether a follower has all committed entries, or has them after its rest ({@link Appender}). A
   * transfer blocks writes until it does.
   */
  private boolean isInSync(Member follower) throws IOException {
    RaftServer.Division own = server.getDivision(id);
    long committed = own.getRaftLog().getLastCommittedIndex(); // before others confirm more
    for (int check = 0; check < IN_SYNC_CHECKS; check++) {
      if (Membership.confirmed(own).getOrDefault(follower.disk(), -1L) >= committed) {
        return true;
      }
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(Appender.REST_MILLIS));
    }
    return false;
  }

  /**
   * Checks whether this node's disk keeps pace with Raft's log ({@link DiskPace}).
   *
   * @param isFailing whether it refuses writes now or hangs, in whichever group
   * @param isSlow whether the pace of any group says so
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
   * Whether an entry takes long to reach this disk. That counts on a leader whose followers are a
   * quorum without it; if all disks are slow, nothing is gained by a move. A follower cannot
   * compare, and only finds out whether its disk is still slow.
   */
  private boolean isLate(RaftServer.Division own, long entry) {
    boolean leads = own.getInfo().isLeader();
    if (own.getRaftLog().getFlushIndex() >= entry || !(leads || pace.isSlow())) {
      return false;
    }
    LockSupport.parkNanos(FLUSH_NANOS);
    long[] followers = own.getInfo().getFollowerMatchIndices(); // null if it does not lead
    return own.getRaftLog().getFlushIndex() < entry
        && (followers == null
            || 2 * Arrays.stream(followers).filter(index -> index >= entry).count()
                > followers.length + 1);
  }

  /** For the thread that calls {@link #watchDisk}. */
  DiskPace pace() {
    return pace;
  }

  /** Whether this node's disk fails, or was slow recently: that holds up what the node leads. */
  boolean hasBadDisk() {
    return isDiskFailing || isDiskSlow;
  }

  /** Whether another node should lead; for the thread that calls {@link #watchDisk}. */
  boolean holdsUpOthers() {
    return hasBadDisk() || pace.holdUpMillis() >= holdUpMillisMax;
  }

  /** What this node is good for, if its copy is intact. */
  Fitness fitness() {
    if (isDiskFailing || (isDiskSlow && isStopping)) {
      return Fitness.UNFIT;
    }
    return isDiskSlow ? Fitness.SLOW : isStopping ? Fitness.STOPPING : Fitness.FIT;
  }

  /**
   * Transfers the leadership to the first follower that can take it; returns whether one did. A
   * slow one is better than none.
   */
  boolean transferLeadershipToAny(List<Member> others) {
    return others.stream().anyMatch(this::transferLeadershipTo)
        || others.stream().anyMatch(any -> transferLeadershipIf(Fitness.SLOW, any));
  }

  /**
   * The same because of this disk, but not from one slow disk to another; and not again at once,
   * because each attempt can block writes.
   */
  boolean yieldLeadership(List<Member> others) {
    if (!isYielding.compareAndSet(false, true)) {
      return false;
    }
    try {
      boolean hasYielded =
          isDiskFailing
              ? transferLeadershipToAny(others)
              : others.stream().anyMatch(this::transferLeadershipTo);
      if (hasYielded) {
        LOG.info("Another node leads Raft group {} now, because of this node's disk", number);
      }
      return hasYielded;
    } catch (RuntimeException e) {
      LOG.debug("cannot transfer the leadership of group {}", number, e);
      return false;
    } finally {
      AFTER_YIELD.execute(() -> isYielding.set(false));
    }
  }

  /** This node is about to stop: others no longer transfer leadership to it. */
  void retire() {
    isStopping = true;
  }

  /** Whether a follower has just answered. */
  boolean isResponsive(Member follower) throws IOException {
    return followers()
        .anyMatch(
            each ->
                each.getId().getId().equals(follower.id().toByteString()) && isResponsive(each));
  }

  /** Whether this node leads, this follower does not respond, and the others are a quorum. */
  boolean hasQuorumWithout(Member follower) throws IOException {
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

  /** None if this node does not lead. */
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
      send(next, System.nanoTime() + PATIENCE_NANOS);
    }
  }

  /**
   * As many changes as fit into an entry; null if there are none, or too many entries are in
   * flight. One entry could overtake another, so changes that need their order are never in both.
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
                    LOG.debug("sending proposal {} again", proposal.number(), cause);
                    AFTER_PAUSE.execute(() -> send(proposal, deadline));
                  } else {
                    proposals.remove(proposal.number());
                    onProposalEnded(proposal);
                    proposal.failed(unconfirmed(PATIENCE_NANOS, cause));
                  }
                });
  }

  /**
   * Fails changes that have waited too long. Raft never answers while a follower that it needs
   * responds but takes no entries. Such an entry may still be committed, so it stays in flight.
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
        "a majority of the nodes that keep copies has not confirmed it within "
            + TimeUnit.NANOSECONDS.toSeconds(nanos)
            + " s: there is no leader, nodes are unreachable, or a disk hangs",
        cause);
  }

  /** Submits a proposal to the leader; without the network if that is this node. */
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
   * Catches up at once after an own proposal is committed; otherwise this node would learn of that
   * with the next entry. If it copies another node's store meanwhile, it never applies the proposal
   * itself and does not know the result.
   */
  private void awaitApplied(Proposal proposal) {
    var unused =
        catchUp()
            .whenComplete(
                (done, failure) -> {
                  if (failure == null && proposals.remove(proposal.number()) != null) {
                    proposal.failed(new IOException("this node has copied the store meanwhile"));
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
          .orTimeout(PATIENCE_NANOS, TimeUnit.NANOSECONDS);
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
