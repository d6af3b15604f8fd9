package io.herald.persistence.replicated.raft;

import akka.Done;
import io.herald.cluster.runtime.BusyTime;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.cluster.runtime.RaftBusyTimes;
import io.herald.cluster.runtime.TaskThreads;
import io.herald.cluster.runtime.Timeouts;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.KnownLeader;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.membership.ReplicaStatus;
import io.herald.persistence.replicated.raft.transport.RaftPeers;
import io.herald.persistence.replicated.raft.transport.RaftTransport;
import io.herald.persistence.replicated.raft.workarounds.RatisInternals;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.ServerRpcProto;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.TransferLeadershipRequest;
import org.apache.ratis.protocol.exceptions.NotLeaderException;
import org.apache.ratis.rpc.CallId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;

/**
 * One of the Raft groups across which topics and partitions are distributed. Tracks the leader and
 * submits the proposals of its {@link ProposalQueue} to the local Raft server. Thread-safe.
 */
public final class ReplicaGroup {
  private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(10);
  private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(2);
  private static final int IN_SYNC_CHECKS = 10;
  private static final long IN_SYNC_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  /**
   * A disk operation that Ratis has yet to complete.
   *
   * @param name for messages, in which it precedes the group's directory
   * @param position an index or term, which differs for the next operation with this name
   */
  public record PendingIo(String name, long position) {}

  private record Leader(String disk, long sinceNanos) {}

  private final int number;
  private final GroupKeys keys;
  private volatile ClusterMap.Group definition;
  private final ProposalQueue queue;
  private final RaftBusyTimes busyTimes;
  private final long answeredMillis; // a follower that responded within this time is alive
  private final long electionNanos;
  private final Runnable leaderHasChanged;
  private final ClientId directClient = ClientId.randomId();
  private final TaskThreads proposer;

  private volatile RaftServer server;
  private volatile RaftServer.Division division; // null until Raft has started a replica
  private volatile TermIndex lastEntry; // null until the Raft log has been seen to have an entry
  private RaftTransport transport;
  private volatile long silentUntilNanos = NodeClock.monotonicNanos();
  private volatile Optional<ReplicaStatus.Content> mostRecentLog = Optional.empty();
  private volatile Leader leader;
  private final AtomicLong readyTerm = new AtomicLong(); // the last term passed to onLeaderReady

  public ReplicaGroup(
      ClusterMap.Group definition,
      GroupKeys keys,
      int entryBytesMax,
      Duration failureAfter,
      Runnable leaderHasChanged) {
    this.number = definition.number();
    this.definition = definition;
    this.keys = keys;
    this.queue = new ProposalQueue(number, entryBytesMax);
    this.busyTimes = new RaftBusyTimes(number, queue.replicating(), new BusyTime(), new BusyTime());
    this.answeredMillis = failureAfter.toMillis() / 2; // more than two heartbeat intervals
    this.electionNanos = 2 * failureAfter.toNanos();
    this.leader = new Leader("", NodeClock.monotonicNanos() - electionNanos);
    this.leaderHasChanged = leaderHasChanged;
    this.proposer = TaskThreads.single("herald-replica-" + number);
  }

  void start(RaftServer started, RaftTransport others) {
    transport = others;
    server = started;
  }

  public ProposalQueue queue() {
    return queue;
  }

  public RaftBusyTimes busyTimes() {
    return busyTimes;
  }

  public int number() {
    return number;
  }

  RaftGroupId id() {
    return RaftGroupId.valueOf(definition.id());
  }

  public ClusterMap.Group definition() {
    return definition;
  }

  public GroupKeys keys() {
    return keys;
  }

  /** Switches to the Raft group that a recovery has created. The old replica must have stopped. */
  void replace(ClusterMap.Group recovered) {
    division = null;
    readyTerm.set(0);
    queue.close();
    queue.open(0); // terms restart in the new group
    definition = recovered;
    onLeaderChanged("");
  }

  /** The leader's disk ID; empty if there is no leader. */
  String leader() {
    return leader.disk();
  }

  /** Whether there is a leader or a new one is being elected. */
  boolean hasLeader() {
    Leader known = leader;
    return !known.disk().isEmpty()
        || NodeClock.monotonicNanos() - known.sinceNanos() < electionNanos;
  }

  /**
   * Polls for the leader, because Ratis reports a new leader but not the loss of one.
   *
   * @return false if Ratis has closed the group on this node
   */
  public boolean refreshLeader() throws IOException {
    DivisionInfo info = server.getDivision(id()).getInfo();
    boolean isRunning = !info.getLifeCycleState().isClosingOrClosed();
    String now = isRunning && info.getLeaderId() != null ? info.getLeaderId().toString() : "";
    if (!now.equals(leader())) {
      onLeaderChanged(now);
    }
    return isRunning;
  }

  public void onLeaderChanged(String peer) {
    leader = new Leader(peer, NodeClock.monotonicNanos());
    leaderHasChanged.run();
  }

  /** Called once this node leads in a term and its store has all entries of earlier terms. */
  void onLeaderReady(long term) {
    readyTerm.accumulateAndGet(term, Math::max);
    leaderHasChanged.run();
  }

  void onNotLeader() {
    leaderHasChanged.run();
  }

  /**
   * This node's leader epoch, or 0 if it is not the leader. Also 0 if it is the group's only
   * member, because a write needs two replicas before it is acknowledged. Does not block.
   */
  public long leadingEpoch() {
    long term = leadingTerm();
    return term > 0 && asVoter().isPresent() ? definition.epoch(term) : 0;
  }

  /** Whether the local replica is one of at least two members. Does not block. */
  public boolean isVoter() {
    return asVoter().isPresent();
  }

  private Optional<RaftServer.Division> asVoter() {
    return running()
        .filter(own -> own.getRaftConf().getPeer(own.getId()) != null)
        .filter(own -> own.getRaftConf().getCurrentPeers().size() > 1);
  }

  /** The index of the latest configuration if this node leads; otherwise −1. Does not block. */
  public long ledConfiguration() {
    return running()
        .filter(own -> leadingTerm() > 0)
        .map(own -> own.getRaftConf().getLogEntryIndex())
        .orElse(-1L);
  }

  /**
   * The current term if this node leads and has applied all earlier terms, or 0. Does not block.
   */
  public long leadingTerm() {
    long term = readyTerm.get();
    return running()
        .map(RaftServer.Division::getInfo)
        .filter(info -> info.isLeaderReady() && info.getCurrentTerm() == term)
        .map(info -> term)
        .orElse(0L);
  }

  /** The leader as the local replica sees it; empty if the replica is no voter. Does not block. */
  public Optional<KnownLeader> knownLeader() {
    return asVoter()
        .flatMap(
            own -> {
              long term = own.getInfo().getCurrentTerm();
              return Optional.ofNullable(own.getInfo().getLeaderId())
                  .filter(known -> !known.equals(own.getId()) || own.getInfo().isLeader())
                  .map(known -> own.getRaftConf().getPeer(known))
                  .filter(peer -> own.getInfo().getCurrentTerm() == term)
                  .map(peer -> new KnownLeader(RaftPeers.member(peer), definition.epoch(term)));
            });
  }

  private Optional<RaftServer.Division> running() {
    return Optional.ofNullable(division)
        .filter(own -> !own.getInfo().getLifeCycleState().isClosingOrClosed());
  }

  void onStarted(RaftServer.Division own) {
    lastEntry = null;
    division = own;
  }

  /**
   * Returns the last Raft log entry from a cache, because Ratis would block while the leader's disk
   * is stalled. Empty if the replica may still be joining the group; the caller must then ask
   * Ratis.
   */
  Optional<TermIndex> lastEntry() {
    return asVoter()
        .filter(own -> own.getInfo().isLeader() || own.getRaftConf().getPreviousPeers().isEmpty())
        .map(any -> lastEntry);
  }

  /** Completes when the change is committed and applied here; fails unless this node leads. */
  public CompletableFuture<Done> replicate(ByteBuffer change) {
    CompletableFuture<Done> outcome = queue.add(change, NodeClock.monotonicNanos());
    proposeLater();
    return outcome;
  }

  /**
   * Commits a cluster map through Raft, after all earlier proposals. Works even while the proposal
   * queue is closed. The entry has no effect unless Raft appends it in the given term.
   *
   * @return completes normally when the entry has been applied here, when Raft has rejected it, or
   *     when the term has ended
   */
  public CompletableFuture<Done> commit(long term, ClusterMap map) {
    var change =
        new Proposal.Change(Long.MAX_VALUE, Proposal.mapChange(map), 0, new CompletableFuture<>());
    return commit(new Proposal(term, List.of(change)));
  }

  /** Makes all replicas start a new file of the Raft log, if this node leads. Does not block. */
  void rollLogs() {
    long term = leadingTerm();
    if (term > 0) {
      var unused = commit(new Proposal(term, List.of()));
    }
  }

  private CompletableFuture<Done> commit(Proposal unqueued) {
    return CompletableFuture.completedFuture(unqueued)
        .thenComposeAsync(
            proposal -> submit(RaftClientRequest.writeRequestType(), proposal), proposer)
        .handle((reply, failure) -> Done.getInstance());
  }

  /** Queries the state machine of this group on another node. */
  ByteBuffer queryStateMachine(RaftMember other, ByteBuffer query, BooleanSupplier isWorthWaiting)
      throws IOException {
    RaftClientRequest request =
        request(
            RaftPeers.id(other),
            // This read type works even if the replica does not know the commit index yet.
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

  /** Whether this node leads, and no membership change is being committed. Does not block. */
  public boolean isStable() {
    return running()
        .filter(
            own -> own.getInfo().isLeaderReady() && own.getRaftConf().getPreviousPeers().isEmpty())
        .isPresent();
  }

  /**
   * Stops sending heartbeats, entries and vote requests for a while, so that the other members
   * elect one of themselves. Unlike a transfer, this needs nothing from Ratis or from the disk.
   */
  public void fallSilent(Duration time) {
    silentUntilNanos = NodeClock.monotonicNanos() + time.toNanos();
  }

  boolean isSilent() {
    return NodeClock.monotonicNanos() - silentUntilNanos < 0;
  }

  /** Records the other members' most recent log; empty if one of them has not reported its log. */
  public void observe(Optional<ReplicaStatus.Content> mostRecent) {
    mostRecentLog = mostRecent;
  }

  /** Whether a log that ends with this entry is known to be as recent as every other member's. */
  boolean isMostRecent(TermIndex last) {
    return mostRecentLog
        .filter(log -> last.compareTo(TermIndex.valueOf(log.lastTerm(), log.lastIndex())) >= 0)
        .isPresent();
  }

  /** Whether this node leads and has a follower that is not in the configuration yet. */
  public boolean isAddingMember() {
    return running()
        .filter(own -> followers(own).count() >= own.getRaftConf().getCurrentPeers().size())
        .filter(own -> own.getInfo().isLeader())
        .isPresent();
  }

  /** Blocks, and returns whether the transfer succeeded. Only {@code RaftLeadership} calls this. */
  public boolean transferLeadership(RaftMember to) throws IOException {
    if (isAddingMember()) {
      return RatisInternals.handOver(
          server.getDivision(id()), RaftPeers.id(to), Timeouts.RAFT_TRANSFER);
    }
    var request =
        new TransferLeadershipRequest(
            directClient,
            server.getId(),
            id(),
            0,
            RaftPeers.id(to),
            Timeouts.RAFT_TRANSFER.toMillis());
    return server.transferLeadership(request).isSuccess();
  }

  /**
   * Whether a follower responds and has all committed entries, or receives them within a moment. A
   * leadership transfer would block writes until the follower has caught up.
   */
  public boolean isInSync(RaftMember follower) throws IOException {
    RaftServer.Division own = server.getDivision(id());
    long committed =
        own.getRaftLog()
            .getLastCommittedIndex(); // read this first, before followers acknowledge more entries
    for (int check = 0; check < IN_SYNC_CHECKS && isResponsive(follower); check++) {
      if (LocalReplica.confirmed(own).getOrDefault(follower.disk(), -1L) >= committed) {
        return true;
      }
      NodeRuntime.current().pause(IN_SYNC_PAUSE_NANOS);
    }
    return false;
  }

  /** Caches the last Raft log entry for {@link #lastEntry}. May block while the disk is stalled. */
  public void cacheLastEntry() throws IOException {
    lastEntry = server.getDivision(id()).getRaftLog().getLastEntryTermIndex();
  }

  /**
   * Infers the disk operations that Ratis is waiting for, because it reports only the fsync of
   * entries. Does not block.
   */
  public List<PendingIo> pendingIo() {
    List<PendingIo> all = new ArrayList<>();
    beforeLastEntry(RaftLog::getFlushIndex)
        .ifPresent(index -> all.add(new PendingIo("writing the Raft log in", index)));
    unsavedTerm().ifPresent(term -> all.add(new PendingIo("writing the vote in", term)));
    Optional<RaftServer.Division> leading = asVoter().filter(own -> own.getInfo().isLeader());
    if (leading.isPresent()) {
      long applied = leading.get().getInfo().getLastAppliedIndex();
      if (!isStable() && applied < leading.get().getRaftLog().getLastCommittedIndex()) {
        all.add(new PendingIo("applying the Raft configuration in", applied));
      }
      if (transport.hasBlockedAppender(id(), Duration.ofNanos(electionNanos / 2))) {
        all.add(new PendingIo("reading the Raft log in", 0));
      }
    }
    return all;
  }

  /** The current term, if Ratis is still storing it or has failed to. Does not block. */
  public OptionalLong unsavedTerm() {
    Optional<RaftServer.Division> own = running();
    long term = own.map(each -> each.getInfo().getCurrentTerm()).orElse(0L);
    try {
      return term > 0 && term > own.get().getRaftStorage().getMetadataFile().getMetadata().getTerm()
          ? OptionalLong.of(term)
          : OptionalLong.empty();
    } catch (IOException impossible) { // a replica with a term has already read that file
      throw new UncheckedIOException(impossible);
    }
  }

  /** The commit index, if this node leads and a later entry is uncommitted. Does not block. */
  public OptionalLong uncommittedAfter() {
    return running().filter(own -> own.getInfo().isLeader()).isPresent()
        ? beforeLastEntry(RaftLog::getLastCommittedIndex)
        : OptionalLong.empty();
  }

  private OptionalLong beforeLastEntry(ToLongFunction<RaftLog> position) {
    Optional<RaftServer.Division> own = asVoter();
    TermIndex last = lastEntry; // read after asVoter(): a restart clears lastEntry
    if (own.isEmpty() || last == null) {
      return OptionalLong.empty();
    }
    long index = position.applyAsLong(own.get().getRaftLog());
    return index < last.getIndex() ? OptionalLong.of(index) : OptionalLong.empty();
  }

  public boolean isResponsive(RaftMember follower) throws IOException {
    return followers(server.getDivision(id()))
        .anyMatch(
            each ->
                each.getId().getId().equals(RaftPeers.id(follower).toByteString())
                    && isResponsive(each));
  }

  private boolean isResponsive(ServerRpcProto follower) {
    return follower.getLastRpcElapsedTimeMs() < answeredMillis
        && !transport.isRefusing(RaftPeerId.valueOf(follower.getId().getId()));
  }

  /** The status of each follower; empty unless this node is the leader. */
  private static Stream<ServerRpcProto> followers(RaftServer.Division own) {
    return own.getInfo().getRoleInfoProto().getLeaderInfo().getFollowerInfoList().stream();
  }

  private void proposeLater() {
    if (queue.hasWaiting()) {
      proposer.executeUnlessShutDown(this::propose);
    }
  }

  /** Submits the queued proposals. They stay in order, because Ratis appends on this thread. */
  private void propose() {
    for (Proposal next = queue.next(); next != null; next = queue.next()) {
      Proposal proposal = next;
      var unused =
          submit(RaftClientRequest.writeRequestType(), proposal)
              .whenComplete(
                  (reply, failure) ->
                      onReply(proposal, failure == null ? reply.getException() : failure));
    }
  }

  private void onReply(Proposal proposal, Throwable failure) {
    if (failure instanceof NotLeaderException) {
      return; // the proposal may still commit; if not, it fails when this node steps down
    } else if (failure != null) {
      proposal.failed(new IOException("the write failed in Raft: " + failure, failure));
    }
    queue.ended(proposal);
    proposeLater();
  }

  private CompletableFuture<RaftClientReply> submit(RaftClientRequest.Type type, Message message) {
    try {
      return RatisInternals.forClients(server.getDivision(id()))
          .submitClientRequestAsync(request(server.getId(), type, message));
    } catch (IOException | RuntimeException failure) {
      return CompletableFuture.failedFuture(failure);
    }
  }

  /** Completes when this node has applied everything that was committed before the call. */
  public CompletableFuture<Done> readBarrier() {
    CompletableFuture<Done> read =
        submit(RaftClientRequest.readRequestType(), Message.EMPTY)
            .thenApply(
                reply -> {
                  if (reply.getException() != null) {
                    throw new CompletionException(reply.getException());
                  }
                  return Done.getInstance();
                })
            .orTimeout(TIMEOUT_NANOS, TimeUnit.NANOSECONDS);
    if (!read.isDone()) {
      transport.confirm(read, id());
    }
    return read;
  }

  private RaftClientRequest request(RaftPeerId to, RaftClientRequest.Type type, Message message) {
    return RaftClientRequest.newBuilder()
        .setClientId(directClient)
        .setServerId(to)
        .setGroupId(id())
        .setCallId(CallId.getAndIncrement())
        .setType(type)
        .setMessage(message)
        .build();
  }

  public void close() {
    queue.close();
    proposer.shutDown();
  }
}
