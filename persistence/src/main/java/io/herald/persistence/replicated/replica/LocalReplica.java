package io.herald.persistence.replicated.replica;

import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.cluster.runtime.TaskThreads;
import io.herald.cluster.runtime.Timeouts;
import io.herald.config.Endpoint;
import io.herald.persistence.backup.LocalBackupPart;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.replicated.membership.Admission;
import io.herald.persistence.replicated.membership.DiskIdentity;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.membership.Placement;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.membership.ReplicaStatus;
import io.herald.persistence.replicated.raft.GroupDirectory;
import io.herald.persistence.replicated.raft.RaftLog;
import io.herald.persistence.replicated.raft.RaftNode;
import io.herald.persistence.replicated.raft.RaftState;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages this node's replica of one Raft group. The Raft configuration determines whether this
 * replica is a member; {@link Admission} decides when it joins and leaves.
 *
 * <pre>
 *            Step.COPY            change committed
 *  nothing ───────────► copying ─────────────────────► member
 *    ▲ ▲                   │                             │
 *    │ └───────────────────┘ Step.PASS                   │
 *    └───────────────────────────────────────────────────┘ Step.LEAVE, or enough other replicas
 * </pre>
 *
 * <p>A quarantined replica ({@code StartupDiskCheck}) counts as absent and rejoins after
 * Step.RESIGN.
 */
public final class LocalReplica {
  private static final Logger LOG = LoggerFactory.getLogger(LocalReplica.class);

  /**
   * The interval between this replica's requests to join the group. The replica does not wait for a
   * response, because the leader adds one node at a time and responds only once the data is copied.
   */
  private static final long ASK_AGAIN_NANOS = TimeUnit.SECONDS.toNanos(3);

  /** How long {@code update} may keep failing before a warning. Elections cause brief failures. */
  private static final long WARN_NANOS = TimeUnit.MINUTES.toNanos(1);

  private final int number;
  private final ReplicaGroup group;
  private final RaftMember self;
  private final EmbeddedStore store;
  private final StoredIdentity identity;
  private final Path directory;
  private final RaftNode raft;
  private final TaskThreads calls;
  private final Object bootstrapping = new Object();
  private volatile boolean isQuarantined;
  private volatile Optional<ReplicaStateMachine> machine = Optional.empty();
  private volatile Optional<ReplicaStatus> seenLeader =
      Optional.empty(); // used only while this replica is not a member
  private volatile Admission.Step step =
      Admission.Step.WAIT; // the last step chosen while there was a leader
  private volatile boolean hasWithdrawn;
  private volatile boolean isSuspended;
  private volatile boolean isLeaving; // stays set until leave() has succeeded
  private long formerBytes; // bytes applied by earlier state machines; guarded by this
  private long updatedNanos = NodeClock.monotonicNanos(); // the last successful update or warning
  private OptionalLong unsavedTerm = OptionalLong.empty(); // at the last call of writeFailure()
  private long unsavedSinceNanos;
  private long askedNanos = NodeClock.monotonicNanos() - ASK_AGAIN_NANOS;

  /**
   * Creates an instance without a running replica.
   *
   * @param directory contains the Raft logs of all groups
   * @param entriesAtStart the files in that directory after the startup check
   */
  public LocalReplica(
      ReplicaGroup group,
      EmbeddedStore store,
      RaftNode raft,
      TaskThreads calls,
      Path directory,
      List<Path> entriesAtStart) {
    this.number = group.number();
    this.group = group;
    this.store = store;
    this.raft = raft;
    this.calls = calls;
    this.identity = group.keys().identity();
    this.self = identity.current().self();
    this.directory = directory;
    this.isQuarantined = entriesAtStart.contains(GroupDirectory.quarantine(files()));
  }

  /** The directory of this replica's Raft files. */
  public Path files() {
    return directory.resolve(group.definition().id().toString());
  }

  public int number() {
    return number;
  }

  public ReplicaGroup group() {
    return group;
  }

  public Optional<ReplicaStateMachine> machine() {
    return machine;
  }

  LocalBackupPart.Replica forBackup(int groups) throws IOException {
    return machine
        .orElseThrow(() -> new IOException("this node has no replica of Raft group " + number))
        .queries()
        .forBackup(groups);
  }

  /** Sets the state machine. Pass null when the group stops running on this node. */
  public synchronized void machine(ReplicaStateMachine created) {
    formerBytes = appliedBytes();
    machine = Optional.ofNullable(created);
  }

  /** The total size of the Raft entries that this process has applied for this group. */
  public synchronized long appliedBytes() {
    return formerBytes + machine.map(ReplicaStateMachine::appliedBytes).orElse(0L);
  }

  /** Whether this node has a replica or has started to create one. */
  public boolean isJoined() {
    return raft.has(id());
  }

  private UUID id() {
    return group.definition().id();
  }

  /** The status of the local replica; empty if there is none. */
  public Optional<ReplicaStatus> status() {
    return status(true);
  }

  private Optional<ReplicaStatus> status(boolean withProgress) {
    Optional<ReplicaStateMachine> running = machine.filter(any -> !hasWithdrawn);
    // Read the commit index before the other members' indexes.
    RaftState state = running.map(own -> own.replica().state()).orElse(RaftState.LOADING);
    if (state.phase() == RaftState.Phase.LOADING) {
      return Optional.empty();
    }
    RaftState.Configuration members = state.configuration();
    try {
      return Optional.of(
          new ReplicaStatus(
              number,
              running.get().groupId(),
              self,
              state.committed(),
              state.isLeaderReady(),
              members.all(), // includes leaving members until the change is complete
              members.joining(),
              members.leaving(),
              members.index(),
              withProgress ? group.confirmed() : Map.of(),
              withProgress ? running.get().content() : ReplicaStatus.Content.UNKNOWN));
    } catch (IOException | IllegalStateException stopped) {
      return Optional.empty();
    }
  }

  /** Whether this replica is a voting member. */
  public boolean isMember() {
    return asMember().isPresent();
  }

  /** Whether this replica is a member that is not catching up from a snapshot. */
  public boolean isWhole() {
    return isMember() && machine.filter(own -> !own.isCopying()).isPresent();
  }

  /** This replica's status if it is a member, without the costly progress of the other members. */
  private Optional<ReplicaStatus> asMember() {
    return status(false).filter(own -> own.hasMember(self));
  }

  /**
   * Whether this replica must restart, because a write to its files has failed or Raft has closed
   * it. Raft also closes a joining or leaving replica if the leader fails, although the next leader
   * may need its vote.
   */
  public boolean hasFailed() {
    if (hasWithdrawn || machine.isEmpty() || !isJoined()) {
      return false;
    }
    return writeFailure().isPresent()
        || machine
            .filter(own -> own.replica().state().phase() == RaftState.Phase.CLOSED)
            .isPresent();
  }

  /**
   * The error of a failed write to the files of the running replica; empty if there is none. Raft
   * does not report a failure to store its term, after which a candidate never asks for votes
   * again. A term that stays unsaved therefore counts as an error. Not thread-safe.
   */
  public Optional<Throwable> writeFailure() {
    OptionalLong term = group.unsavedTerm();
    if (term.isEmpty() || !term.equals(unsavedTerm)) {
      unsavedTerm = term;
      unsavedSinceNanos = NodeClock.monotonicNanos();
    }
    return NodeClock.monotonicNanos() - unsavedSinceNanos > Timeouts.FAILOVER.toNanos()
        ? Optional.of(new IOException("the vote could not be written"))
        : machine.flatMap(own -> own.replica().diskError());
  }

  /**
   * Stops a replica that {@link #hasFailed}, until {@link #resume}. It remains a member.
   *
   * @return the last entry of the last successful fsync of its Raft log
   */
  public long suspend() throws IOException {
    synchronized (bootstrapping) {
      ReplicaStateMachine failed = machine.orElseThrow();
      isSuspended = true;
      stopGroup();
      failed.repair().onSuspended();
      return failed.replica().log().syncedIndex();
    }
  }

  public boolean isSuspended() {
    return isSuspended && !hasWithdrawn;
  }

  /** Starts a suspended replica from its files. */
  public void resume() throws IOException {
    startGroup(List.of());
    isSuspended = false;
  }

  /** Records that the files of a suspended replica were found damaged, and have been moved away. */
  public void onQuarantined() {
    isQuarantined = true;
    isSuspended = false;
  }

  /** See {@link RaftLog#hasSuspectTail}. */
  public boolean hasSuspectTail() {
    return machine
        .flatMap(own -> own.replica().opened())
        .filter(own -> own.log().hasSuspectTail())
        .isPresent();
  }

  /** The other nodes in this replica's own configuration, even if it is not a member itself. */
  public List<RaftMember> otherVoters() {
    return status(false).map(ReplicaStatus::members).orElse(members()).stream()
        .filter(each -> !each.equals(self))
        .toList();
  }

  /** Whether the local replica is damaged and waiting to be removed from the group. */
  public boolean isQuarantined() {
    return isQuarantined;
  }

  /** Whether the group has enough replicas on other nodes, and none on this one. */
  public boolean isElsewhere() {
    return step == Admission.Step.PASS;
  }

  /**
   * Whether startup can stop waiting for this group. That is the case once the group has a leader
   * and more than one member, or once this node has stopped replicating.
   */
  public boolean hasPlace() {
    return hasWithdrawn || (!isQuarantined && members().size() > 1 && leader().isPresent());
  }

  /**
   * Whether the group has enough members without this node, even if a replica is being copied here.
   * Also true once this node has stopped replicating.
   */
  public boolean isCompleteElsewhere() {
    List<Endpoint> nodes = nodes();
    return hasWithdrawn
        || (nodes.size() >= Placement.REPLICATION_FACTOR && !nodes.contains(self.node()));
  }

  /** Records that this node has stopped replicating; it now only tracks the group's leader. */
  public void withdraw() {
    hasWithdrawn = true;
    step = Admission.Step.PASS;
    group.onLeaderChanged("");
  }

  /** The known members, in the same order on all nodes. */
  public List<RaftMember> members() {
    return asMember().or(() -> seenLeader).map(ReplicaStatus::members).orElse(List.of()).stream()
        .sorted(Comparator.comparing(member -> member.node().toString()))
        .toList();
  }

  /** The members' node addresses; empty if unknown. */
  public List<Endpoint> nodes() {
    return members().stream().map(RaftMember::node).toList();
  }

  public List<RaftMember> others() {
    return members().stream().filter(each -> !each.equals(self)).toList();
  }

  public RaftMember member(Endpoint node) {
    return members().stream()
        .filter(member -> member.node().equals(node))
        .findFirst()
        .orElseThrow();
  }

  public Optional<RaftMember> leader() {
    String known = group.leader();
    return isMember()
        ? members().stream().filter(member -> member.disk().equals(known)).findFirst()
        : seenLeader.map(ReplicaStatus::self);
  }

  public boolean leads() {
    return group.leader().equals(self.disk());
  }

  public boolean hasLeader() {
    return isMember() ? group.hasLeader() : leader().isPresent();
  }

  /**
   * Records the statuses of the other replicas, and joins or leaves the group if necessary.
   *
   * @param refetch polls the other replicas again, because a change requires up-to-date statuses
   * @param defersDeletion whether data for which this node has no replica stays until a later call
   */
  public void update(
      Collection<ReplicaStatus> others,
      Supplier<Collection<ReplicaStatus>> refetch,
      boolean defersDeletion)
      throws IOException {
    observe(others);
    if (!mayChange()) {
      return;
    }

    Admission.Step next = nextStep(others);
    if (changesReplica(next) && (!isSuspended || next == Admission.Step.PASS)) {
      next = nextStep(refetch.get());
    }
    if (next == Admission.Step.WAIT || !mayChange()) {
      return; // replica placement does not change while there is no leader
    }
    if (isSuspended && next != Admission.Step.PASS) {
      return; // it still has its log, and may only delete it to free space once it has been
      // replaced
    }
    boolean changes = changesReplica(next);
    step = next;
    if (next == Admission.Step.RESIGN) {
      remove(members(), self.node());
    } else if (next == Admission.Step.COPY) {
      if (changes) {
        discardQuarantine(); // keeps the store's data, which the catch-up reuses
        identity.update(own -> own.joining(group.definition()));
        join(List.of());
      }
      requestMembership();
    } else if (changes && defersDeletion && identity.current().claim(number).isEmpty()) {
      isLeaving = true;
    } else if (changes) {
      leave();
    }
  }

  /** Records a successful {@link #update}. Call this on the same thread as that method. */
  public void onUpdated() {
    updatedNanos = NodeClock.monotonicNanos();
  }

  /** Logs a failed update, with a warning once a minute while updates keep failing. */
  public void onUpdateFailed(Exception failure) {
    LOG.debug("Cannot update this node's replica of Raft group {} yet", number, failure);
    if (NodeClock.monotonicNanos() - updatedNanos >= WARN_NANOS) {
      updatedNanos = NodeClock.monotonicNanos();
      LOG.warn(
          "Cannot add or remove a replica of Raft group {}; retrying: {}",
          number,
          failure.toString());
    }
  }

  /** Finds the leader among the statuses of the other replicas. Does not block. */
  public void observe(Collection<ReplicaStatus> others) {
    seenLeader = Admission.leader(others);
  }

  private boolean mayChange() {
    return !hasWithdrawn && !isSuperseded() && identity.current().mayChange(number);
  }

  private Admission.Step nextStep(Collection<ReplicaStatus> others) {
    observe(others);
    // A member's next step does not depend on its log, so skip the costly full status.
    Optional<ReplicaStatus> own =
        status(false).map(brief -> brief.hasMember(self) ? brief : status().orElse(brief));
    return Admission.next(self, own, others, identity.map().wants(number, self));
  }

  /**
   * Whether a step creates or deletes the local replica. A change to PASS counts as a deletion,
   * because it removes any data that a group split or a recovery has left on this node.
   */
  private boolean changesReplica(Admission.Step next) {
    return switch (next) {
      case STAY, WAIT -> false;
      case COPY -> !isJoined();
      case PASS -> step != next || isLeaving || identity.current().claim(number).isPresent();
      case RESIGN, LEAVE -> true;
    };
  }

  private void discardQuarantine() throws IOException {
    GroupDirectory.deleteAll(GroupDirectory.quarantine(files()));
    isQuarantined = false;
  }

  /** Bootstraps the group if this node is an initial member and has not done so. Thread-safe. */
  public void bootstrap() throws IOException {
    synchronized (bootstrapping) {
      DiskIdentity now = identity.current();
      if (now.founds(number) && !now.superseded(number) && !isSuperseded() && !hasWithdrawn) {
        if (!isJoined() && !isQuarantined && !isSuspended) {
          join(group.definition().founders());
        }
        identity.update(own -> own.founded(number));
      }
    }
  }

  /**
   * Whether a recovery has replaced the group, in which case {@link #switchToRecoveredGroup} must
   * be called.
   */
  public boolean isSuperseded() {
    return !identity.map().group(number).equals(group.definition());
  }

  /**
   * Switches to the group that a recovery has created. Stops the old replica but keeps its files.
   */
  public void switchToRecoveredGroup() throws IOException {
    synchronized (bootstrapping) {
      if (!hasWithdrawn) {
        if (isJoined()) {
          stopGroup();
        }
        step = Admission.Step.WAIT;
      }
      isQuarantined = false;
      isSuspended = false;
      seenLeader = Optional.empty();
      group.replace(identity.map().group(number));
    }
  }

  /**
   * Starts the group in this node's Raft server.
   *
   * @param founders the group's initial members, or an empty list to join an existing group. A
   *     joining replica receives entries, but cannot vote until the configuration includes it
   */
  private void join(List<RaftMember> founders) throws IOException {
    if (raft.files().hasNoEntries(files())) {
      GroupDirectory.deleteAll(
          files()); // a failed attempt may have left files that Raft still locks
    }
    startGroup(founders);
  }

  private void startGroup(List<RaftMember> founders) throws IOException {
    try {
      raft.add(id(), founders);
    } catch (IOException | RuntimeException failure) {
      if (!isJoined()) {
        machine(null);
      }
      throw failure;
    }
  }

  /** Stops the group but retains its files. */
  private void stopGroup() throws IOException {
    Optional<ReplicaStateMachine> running = machine;
    machine(null);
    raft.remove(id());
    group.onLeaderChanged("");
    running.ifPresent(ReplicaStateMachine::awaitIdle);
  }

  /** Deletes this node's replica after it has been removed from the group. */
  public void leave() throws IOException {
    step = Admission.Step.PASS; // set first, or the replica would be reported as lagging
    isLeaving = true;
    if (isJoined()) {
      LOG.info("This node is no longer a member of Raft group {}; deleting its replica", number);
      stopGroup();
    }
    GroupDirectory.deleteAll(files());
    isSuspended = false;
    discardQuarantine();
    for (String id : RunningReplica.allIds(store, group.keys())) {
      if (!identity.current().recovers(id)) {
        NodeRuntime.current().await(store.purgeHere(id));
      }
    }
    identity.update(own -> own.releasing(number));
    isLeaving = false;
  }

  /** Asks the leader to add this replica as a member once it has caught up. */
  private void requestMembership() {
    long now = NodeClock.monotonicNanos();
    Optional<ReplicaStatus> leader = seenLeader;
    if (leader.isPresent() && now - askedNanos >= ASK_AGAIN_NANOS) {
      askedNanos = now;
      List<RaftMember> members = leader.get().members();
      calls.execute(
          () -> {
            try {
              change(members, Admission.with(self, members), leader.get().self());
            } catch (IOException | RuntimeException e) {
              LOG.debug("Cannot become a voting member of Raft group {} yet", number, e);
            }
          });
    }
  }

  /** Asks the leader to remove a node, unless the members have changed in the meantime. */
  public void remove(List<RaftMember> members, Endpoint node) throws IOException {
    RaftMember leader = leader().orElseThrow(() -> new IOException("the Raft group has no leader"));
    change(members, members.stream().filter(each -> !each.node().equals(node)).toList(), leader);
  }

  private void change(List<RaftMember> from, List<RaftMember> to, RaftMember leader)
      throws IOException {
    raft.changeMembers(id(), leader, from, to);
  }

  /** What these nodes report about their replicas of this group. */
  public List<ReplicaStatus> replicasIn(Map<Endpoint, NodeStatus> answers) {
    return NodeStatus.replicas(answers, group().definition().id());
  }
}
