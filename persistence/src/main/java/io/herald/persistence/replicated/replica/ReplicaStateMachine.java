package io.herald.persistence.replicated.replica;

import io.herald.cluster.runtime.BusyTime;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.format.LaterFormatException;
import io.herald.persistence.journal.DiskTimer;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.membership.ReplicaStatus;
import io.herald.persistence.replicated.raft.LogPosition;
import io.herald.persistence.replicated.raft.RaftBudget;
import io.herald.persistence.replicated.raft.RaftGroup;
import io.herald.persistence.replicated.raft.RaftListener;
import io.herald.persistence.replicated.raft.RequestFilter;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * The state machine of one run of a replica. There are no separate Raft snapshots, because the
 * store itself serves as one. This class connects Raft to the parts that do the work. Thread-safe.
 *
 * <pre>
 * part             thread                what it changes
 * EntryApplier     Raft's                the store, and the node's identity in a split
 * Checkpoints      sync, catch-up        the applied state on disk
 * LogPurger        sync                  the Raft log
 * LogRepair        sync                  damaged logs in the store, while no entry is applied
 * CatchUpRunner    its own               all of the group's logs, while no entry is applied
 * ReplicaQueries   those of the callers  only marks logs as incomplete
 * ReplicaGuard     Raft's                nothing; it blocks requests
 * </pre>
 */
public final class ReplicaStateMachine implements RaftListener {
  /** How long closing waits for a catch-up to stop. This suffices unless the disk stalls. */
  private static final Duration CLOSE_LIMIT = Duration.ofSeconds(5);

  private final ReplicaGroup group;
  private final UUID groupId;
  private final List<RaftMember> founders;
  private final RunningReplica replica;
  private final EntryApplier applier;
  private final Checkpoints checkpoints;
  private final ReplicaQueries queries;
  private final LogPurger purger;
  private final ReplicaGuard guard;
  private final CatchUpRunner catchUp;
  private final LogRepair repair;

  /**
   * Creates a state machine, which bootstraps its group if this node has yet to do so.
   *
   * @param directory the directory of the replica's Raft files
   * @param onConflict receives the reason if a leader contradicts what this replica has applied
   * @param onLaterFormat receives the reason if the log has an entry from a later release
   */
  public ReplicaStateMachine(
      EmbeddedStore store,
      ReplicaGroup group,
      Path directory,
      RaftBudget budget,
      Consumer<String> onConflict,
      Consumer<LaterFormatException> onLaterFormat) {
    var deleted = new DeletedMessages(group.keys());
    this.group = group;
    this.groupId = group.definition().id();
    this.founders =
        group.keys().identity().current().founds(group.number())
            ? group.definition().founders()
            : List.of();
    this.replica = new RunningReplica(store, group, directory);
    this.applier = new EntryApplier(replica, deleted, onLaterFormat);
    this.checkpoints = new Checkpoints(replica, applier, deleted);
    this.queries = new ReplicaQueries(replica, applier, checkpoints, budget);
    this.purger = new LogPurger(replica, applier, checkpoints, queries, deleted, budget);
    this.guard = new ReplicaGuard(replica, purger::hasRoom, onConflict);
    this.catchUp = new CatchUpRunner(replica, applier, checkpoints, guard, budget);
    this.repair = new LogRepair(replica, applier, purger::hasRoom, budget);
  }

  /** The ID of the group that this replica belongs to, even if a recovery has replaced it. */
  UUID groupId() {
    return groupId;
  }

  public RunningReplica replica() {
    return replica;
  }

  public Checkpoints checkpoints() {
    return checkpoints;
  }

  public ReplicaQueries queries() {
    return queries;
  }

  public LogPurger purger() {
    return purger;
  }

  public CatchUpRunner catchUp() {
    return catchUp;
  }

  public LogRepair repair() {
    return repair;
  }

  /** Whether all of the group's logs on this node are complete and undamaged. */
  public boolean isIntact() {
    return replica.isIntact();
  }

  /** Whether a catch-up is running, during which this replica cannot accept entries. */
  public boolean isCopying() {
    return replica.isCopying();
  }

  /** The last entry that was applied. Does not block. */
  public LogPosition position() {
    return applier.position();
  }

  /** The uncompressed size of all entries that this state machine has applied. Does not block. */
  long appliedBytes() {
    return applier.bytes();
  }

  /** The position, size and completeness of this replica's data. Blocks only while it joins. */
  ReplicaStatus.Content content() throws IOException {
    LogPosition applied = applier.position();
    Optional<LogPosition> cached = group.lastEntry();
    LogPosition logged = cached.isPresent() ? cached.get() : replica.log().last().orElse(applied);
    LogPosition last = logged.compareTo(applied) < 0 ? applied : logged;
    boolean isPartial = isCopying() || applied.index() < checkpoints.catchUpIndex();
    return new ReplicaStatus.Content(
        last.term(),
        last.index(),
        replica.storeBytes(),
        isPartial ? catchUp.copiedPercent() : ReplicaStatus.Content.ALL_COPIED,
        isIntact());
  }

  /** Purges the Raft log if this leader has failed to read the entries that a follower needs. */
  public void purgeIfUnreadable() throws IOException {
    OptionalLong unsent = guard.takeUnsentIndex();
    if (unsent.isPresent()) {
      purger.purgeIfUnreadable(unsent.getAsLong());
    }
  }

  /** Waits until a closed state machine no longer changes the store or its files. */
  void awaitIdle() {
    NodeRuntime.current().await(catchUp.ended());
    synchronized (applier.order()) {
      checkpoints.awaitIdle();
    }
  }

  @Override
  public DiskTimer diskTimer() {
    return replica.store().diskTimer();
  }

  @Override
  public BusyTime fsyncing() {
    return group.busyTimes().fsyncing();
  }

  @Override
  public void onOpen(RaftGroup raft) throws IOException {
    replica.onOpen(raft);
    if (!founders.isEmpty() && group.definition().inheritsData()) {
      checkpoints.inheritStore();
    }
    checkpoints.load();
    purger.onOpen();
    group.onStarted(raft);
  }

  @Override
  public RequestFilter filter() {
    return guard;
  }

  @Override
  public boolean startsSegment(ByteBuffer entry) {
    return Proposal.isEmpty(entry);
  }

  @Override
  public CompletableFuture<?> apply(LogPosition position, ByteBuffer entry) {
    return applier.apply(position, entry);
  }

  @Override
  public void skip(LogPosition position) {
    checkpoints.rememberTerm(position.term(), position.index());
    applier.moveTo(position);
  }

  @Override
  public Optional<LogPosition> durable() {
    return checkpoints.durable();
  }

  @Override
  public CompletableFuture<LogPosition> catchUpFrom(RaftMember leader) {
    return catchUp.start(leader);
  }

  @Override
  public void reload() throws IOException {
    checkpoints.load();
  }

  @Override
  public void onLeaderChanged(String leader) {
    group.onLeaderChanged(leader);
  }

  /** Reports this node as a ready leader once the store has written the earlier terms' entries. */
  @Override
  public void onLeaderReady(long term) {
    replica.log().trustTail();
    if (!applier.isHalted()) {
      var unused = applier.applied().thenRun(() -> group.onLeaderReady(term));
    }
  }

  @Override
  public void onNotLeader() {
    group.onNotLeader();
  }

  @Override
  public void onDiskError(Throwable error) {
    replica.onDiskError(error);
  }

  /** Stops any catch-up. */
  @Override
  public void onClose() {
    replica.close();
    NodeRuntime runtime = NodeRuntime.current();
    runtime.await(runtime.completeAfter(CLOSE_LIMIT, catchUp.ended(), null));
  }
}
