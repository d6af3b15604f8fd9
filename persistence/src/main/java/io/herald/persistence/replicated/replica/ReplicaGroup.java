package io.herald.persistence.replicated.replica;

import akka.Done;
import io.herald.cluster.runtime.BusyTime;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.cluster.runtime.RaftBusyTimes;
import io.herald.cluster.runtime.TaskThreads;
import io.herald.common.concurrent.Failures;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.KnownLeader;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.membership.ReplicaStatus;
import io.herald.persistence.replicated.raft.LogPosition;
import io.herald.persistence.replicated.raft.PeerCalls;
import io.herald.persistence.replicated.raft.RaftGroup;
import io.herald.persistence.replicated.raft.RaftState;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * One of the Raft groups across which topics and partitions are distributed. Tracks the leader and
 * submits the proposals of its {@link ProposalQueue} to the local Raft server. Thread-safe.
 */
public final class ReplicaGroup {
  private static final Duration BARRIER_LIMIT = Duration.ofSeconds(10);
  private static final int IN_SYNC_CHECKS = 10;
  private static final long IN_SYNC_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  /**
   * A disk operation that Raft has yet to complete.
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
  private final PeerCalls peers;
  private final TaskThreads proposer;

  private volatile Optional<RaftGroup> raft = Optional.empty(); // the latest run of the replica
  private volatile Optional<LogPosition> lastEntry = Optional.empty();
  private volatile long silentUntilNanos = NodeClock.monotonicNanos();
  private volatile Optional<ReplicaStatus.Content> mostRecentLog = Optional.empty();
  private volatile Leader leader;
  private final AtomicLong readyTerm = new AtomicLong(); // the last term passed to onLeaderReady

  public ReplicaGroup(
      ClusterMap.Group definition,
      GroupKeys keys,
      PeerCalls peers,
      int entryBytesMax,
      Duration failureAfter,
      Runnable leaderHasChanged) {
    this.number = definition.number();
    this.definition = definition;
    this.keys = keys;
    this.peers = peers;
    this.queue = new ProposalQueue(number, entryBytesMax);
    this.busyTimes = new RaftBusyTimes(number, queue.replicating(), new BusyTime(), new BusyTime());
    this.answeredMillis = failureAfter.toMillis() / 2; // more than two heartbeat intervals
    this.electionNanos = 2 * failureAfter.toNanos();
    this.leader = new Leader("", NodeClock.monotonicNanos() - electionNanos);
    this.leaderHasChanged = leaderHasChanged;
    this.proposer = TaskThreads.single("herald-replica-" + number);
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

  PeerCalls peers() {
    return peers;
  }

  public ClusterMap.Group definition() {
    return definition;
  }

  public GroupKeys keys() {
    return keys;
  }

  /** Switches to the Raft group that a recovery has created. The old replica must have stopped. */
  void replace(ClusterMap.Group recovered) {
    raft = Optional.empty();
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

  /** What the local replica knows, even after it has closed. Does not block. */
  public RaftState state() {
    return raft.map(RaftGroup::state).orElse(RaftState.LOADING);
  }

  private RaftGroup raft() throws IOException {
    return raft.orElseThrow(
        () -> new IOException("this node has no replica of Raft group " + number));
  }

  /**
   * Polls for the leader, because Raft reports a new leader but not the loss of one.
   *
   * @return false unless the local replica is active
   */
  public boolean refreshLeader() {
    RaftState state = state();
    String now = state.leader().filter(any -> state.isActive()).orElse("");
    if (!now.equals(leader())) {
      onLeaderChanged(now);
    }
    return state.isActive();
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
    RaftState state = state();
    long term = leadingTerm(state);
    return term > 0 && isVoter(state) ? definition.epoch(term) : 0;
  }

  /** Whether the local replica is one of at least two members. Does not block. */
  public boolean isVoter() {
    return isVoter(state());
  }

  private boolean isVoter(RaftState state) {
    return state.isActive()
        && state.configuration().member(self()).isPresent()
        && state.configuration().current().size() > 1;
  }

  private String self() {
    return keys.identity().current().self().disk();
  }

  /** The index of the latest configuration if this node leads; otherwise −1. Does not block. */
  public long ledConfiguration() {
    RaftState state = state();
    return leadingTerm(state) > 0 ? state.configuration().index() : -1;
  }

  /**
   * The current term if this node leads and has applied all earlier terms, or 0. Does not block.
   */
  public long leadingTerm() {
    return leadingTerm(state());
  }

  private long leadingTerm(RaftState state) {
    return state.isActive() && state.isLeaderReady() && state.term() == readyTerm.get()
        ? state.term()
        : 0;
  }

  /** The leader as the local replica sees it; empty if the replica is no voter. Does not block. */
  public Optional<KnownLeader> knownLeader() {
    RaftState state = state();
    return state
        .leader()
        .filter(known -> isVoter(state) && (state.isLeader() || !known.equals(self())))
        .flatMap(state.configuration()::member)
        .map(member -> new KnownLeader(member, definition.epoch(state.term())));
  }

  void onStarted(RaftGroup started) {
    lastEntry = Optional.empty();
    raft = Optional.of(started);
  }

  /**
   * Returns the last Raft log entry from a cache, because Raft would block while the leader's disk
   * is stalled. Empty if the replica may still be joining the group; the caller must then ask Raft.
   */
  Optional<LogPosition> lastEntry() {
    RaftState state = state();
    return isVoter(state) && (state.isLeader() || !state.configuration().isChanging())
        ? lastEntry
        : Optional.empty();
  }

  /** Completes when the change is committed and applied here; fails unless this node leads. */
  public CompletableFuture<Done> replicate(ByteBuffer change) {
    return replicate(change, false);
  }

  public CompletableFuture<Done> replicate(ByteBuffer change, boolean isCompressible) {
    CompletableFuture<Done> outcome = queue.add(change, isCompressible, NodeClock.monotonicNanos());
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
    return commit(Proposal.unqueued(term, Proposal.mapChange(map)));
  }

  /** Makes all replicas start a new file of the Raft log, if this node leads. Does not block. */
  void rollLogs() {
    long term = leadingTerm();
    if (term > 0) {
      var unused = commit(new Proposal(term, List.of()));
    }
  }

  private CompletableFuture<Done> commit(Proposal unqueued) {
    return submitLater(unqueued).handle((done, failure) -> Done.getInstance());
  }

  private CompletableFuture<Done> submitLater(Proposal unqueued) {
    return CompletableFuture.completedFuture(unqueued)
        .thenComposeAsync(this::submit, proposer::executeUnlessShutDown);
  }

  /** Whether this node leads, and no membership change is being committed. Does not block. */
  public boolean isStable() {
    return isStable(state());
  }

  private static boolean isStable(RaftState state) {
    return state.isActive() && state.isLeaderReady() && !state.configuration().isChanging();
  }

  /**
   * Stops sending heartbeats, entries and vote requests for a while, so that the other members
   * elect one of themselves. Unlike a transfer, this needs nothing from Raft or from the disk.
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
  boolean isMostRecent(LogPosition last) {
    return mostRecentLog
        .filter(log -> last.compareTo(new LogPosition(log.lastTerm(), log.lastIndex())) >= 0)
        .isPresent();
  }

  /** Whether this node leads and has a follower that is not in the configuration yet. */
  public boolean isAddingMember() {
    RaftState state = state();
    return state.isLeader() && followers().size() >= state.configuration().current().size();
  }

  private List<RaftGroup.Follower> followers() {
    return raft.map(RaftGroup::followers).orElse(List.of());
  }

  /** Blocks, and returns whether the transfer succeeded. Only {@code RaftLeadership} calls this. */
  public boolean transferLeadership(RaftMember to) throws IOException {
    return raft().transferTo(to);
  }

  /**
   * The last index that each member is known to have stored, by disk ID: its commit index or, if
   * this node is the leader, its match index.
   */
  Map<String, Long> confirmed() {
    Map<String, Long> all = new HashMap<>(raft.map(RaftGroup::commitIndexes).orElse(Map.of()));
    RaftState.Configuration configuration = state().configuration();
    for (RaftGroup.Follower each : followers()) {
      // The commit index of a disk that is being added can stem from an earlier membership.
      if (configuration.member(each.disk()).isEmpty()) {
        all.remove(each.disk());
      }
      all.merge(each.disk(), each.matchIndex(), Math::max);
    }
    return all;
  }

  /**
   * Whether a follower responds and has all committed entries, or receives them within a moment. A
   * leadership transfer would block writes until the follower has caught up.
   */
  public boolean isInSync(RaftMember follower) {
    long committed = state().committed(); // read first, before followers acknowledge more entries
    for (int check = 0; check < IN_SYNC_CHECKS && isResponsive(follower); check++) {
      if (confirmed().getOrDefault(follower.disk(), -1L) >= committed) {
        return true;
      }
      NodeRuntime.current().pause(IN_SYNC_PAUSE_NANOS);
    }
    return false;
  }

  /** Whether this node leads, and a follower has responded recently. Does not block. */
  public boolean isResponsive(RaftMember follower) {
    return followers().stream()
        .filter(each -> each.disk().equals(follower.disk()))
        .anyMatch(each -> each.silence().toMillis() < answeredMillis && !each.isRefusing());
  }

  /** Caches the last Raft log entry for {@link #lastEntry}. May block while the disk is stalled. */
  public void cacheLastEntry() throws IOException {
    lastEntry = raft().log().last();
  }

  /**
   * Infers the disk operations that Raft is waiting for, because it reports only the fsync of
   * entries. Does not block.
   */
  public List<PendingIo> pendingIo() {
    RaftState state = state();
    List<PendingIo> all = new ArrayList<>();
    if (hasEntryAfter(state.flushed(), state)) {
      all.add(new PendingIo("writing the Raft log in", state.flushed()));
    }
    unsavedTerm().ifPresent(term -> all.add(new PendingIo("writing the vote in", term)));
    if (isVoter(state) && state.isLeader()) {
      if (!isStable(state) && state.applied() < state.committed()) {
        all.add(new PendingIo("applying the Raft configuration in", state.applied()));
      }
      if (raft.filter(own -> own.hasBlockedSender(Duration.ofNanos(electionNanos / 2)))
          .isPresent()) {
        all.add(new PendingIo("reading the Raft log in", 0));
      }
    }
    return all;
  }

  /** The current term, if Raft is still storing it or has failed to. Does not block. */
  public OptionalLong unsavedTerm() {
    RaftState state = state();
    return state.isActive() && state.term() > state.storedTerm()
        ? OptionalLong.of(state.term())
        : OptionalLong.empty();
  }

  /** The commit index, if this node leads and a later entry is uncommitted. Does not block. */
  public OptionalLong uncommittedAfter() {
    RaftState state = state();
    return state.isLeader() && hasEntryAfter(state.committed(), state)
        ? OptionalLong.of(state.committed())
        : OptionalLong.empty();
  }

  private boolean hasEntryAfter(long index, RaftState state) {
    return isVoter(state) && lastEntry.filter(last -> index < last.index()).isPresent();
  }

  private void proposeLater() {
    if (queue.hasWaiting()) {
      proposer.executeUnlessShutDown(this::propose);
    }
  }

  /** Submits the queued proposals, in order. */
  private void propose() {
    for (Proposal next = queue.next(); next != null; next = queue.next()) {
      Proposal proposal = next;
      var unused = submit(proposal).whenComplete((done, failure) -> onReply(proposal, failure));
    }
  }

  private void onReply(Proposal proposal, Throwable failure) {
    Throwable cause = Failures.unwrap(failure);
    if (cause instanceof RaftGroup.NotLeaderException) {
      return; // the proposal may still commit; if not, it fails when this node steps down
    } else if (cause != null) {
      proposal.failed(new IOException("the write failed in Raft: " + cause, cause));
    }
    queue.ended(proposal);
    proposeLater();
  }

  private CompletableFuture<Done> submit(Proposal proposal) {
    try {
      return raft().propose(proposal.content());
    } catch (IOException noReplica) {
      return CompletableFuture.failedFuture(noReplica);
    }
  }

  /**
   * Completes when this node has applied everything that was committed before the call, or fails
   * within 10 s.
   *
   * <p>A leader commits an entry to prove that it has not been replaced, which {@link
   * RaftGroup#readBarrier} does not do. A follower can rely on that method: a group with messages
   * has at most four members, so the others cannot elect a leader without this follower and its
   * leader.
   */
  public CompletableFuture<Done> readBarrier() {
    RaftState state = state();
    if (state.isLeader()) {
      CompletableFuture<Boolean> isCommitted =
          submitLater(Proposal.noOp(state.term())).thenApply(done -> true);
      return NodeRuntime.current()
          .completeAfter(BARRIER_LIMIT, isCommitted, false)
          .thenCompose(
              inTime ->
                  inTime
                      ? CompletableFuture.completedFuture(Done.getInstance())
                      : CompletableFuture.failedFuture(
                          new IOException("Raft group " + number + " has no quorum")));
    }
    try {
      return raft().readBarrier();
    } catch (IOException noReplica) {
      return CompletableFuture.failedFuture(noReplica);
    }
  }

  public void close() {
    queue.close();
    proposer.shutDown();
  }
}
