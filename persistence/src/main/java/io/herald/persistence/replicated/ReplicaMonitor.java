package io.herald.persistence.replicated;

import io.herald.cluster.membership.ReplicaSummary;
import io.herald.cluster.runtime.NodeClock;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.Admission;
import io.herald.persistence.replicated.membership.NodeHealth.Condition;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.membership.Placement;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.membership.ReplicaStatus;
import io.herald.persistence.replicated.raft.RaftState;
import io.herald.persistence.replicated.replica.LocalReplica;
import io.herald.persistence.replicated.replica.ReplicaStateMachine;
import io.herald.persistence.replicated.replica.StoredIdentity;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Measures this node's replicas for metrics and readiness, and logs elections and lag. Lag is
 * measured against the commit index that each leader reports in its node status. The local commit
 * index is not enough, because a replica that no longer receives entries would seem up to date. One
 * thread calls {@link #measure}; any thread may read the results.
 */
final class ReplicaMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicaMonitor.class);

  private static final int LOGGED_PERCENT_STEP = 10;

  /** After a split or move creates a replica, its lag does not affect readiness for this long. */
  private static final long NEW_REPLICA_NANOS = TimeUnit.SECONDS.toNanos(10);

  private final Endpoint self;
  private final List<LocalReplica> groups;

  private final Map<Integer, Replica> replicas = new HashMap<>(); // by group

  private volatile List<ReplicaSummary> statuses = List.of();
  private volatile Optional<String> lagging = Optional.of("replica lag has not been measured yet");

  ReplicaMonitor(Endpoint self, List<LocalReplica> groups) {
    this.self = self;
    this.groups = groups;
  }

  /** The replicas that this node has or should have, by group. */
  List<ReplicaSummary> statuses() {
    return statuses;
  }

  /** Why this node is too far behind to keep a quorum if another node fails; empty if in sync. */
  Optional<String> lagging() {
    return lagging;
  }

  /** Updates the measurements from the node statuses that have arrived since the last call. */
  void measure(Map<Endpoint, NodeStatus> answers, boolean isServing, Condition own) {
    List<ReplicaSummary> measured = new ArrayList<>();
    List<String> behind = new ArrayList<>();

    for (LocalReplica group : groups) {
      if (!isNeeded(group)) {
        replicas.remove(group.number());
        continue;
      }
      UUID id = group.group().definition().id();
      Replica replica =
          replicas.compute(
              group.number(),
              (number, known) ->
                  known != null && known.id.equals(id) ? known : new Replica(group, id, isServing));
      measured.add(replica.measure(NodeStatus.replicas(answers, id), own.hasSickDisk()));
      replica.problem.ifPresent(behind::add);
    }
    statuses = List.copyOf(measured);
    lagging =
        behind.isEmpty()
            ? Optional.empty()
            : Optional.of(String.join("; ", behind) + ". Do not stop another node");
  }

  /** Whether a group relies on this node's replica. False while the replica is being moved here. */
  private boolean isNeeded(LocalReplica group) {
    StoredIdentity identity = group.group().keys().identity();
    List<Endpoint> nodes = group.nodes();
    return nodes.contains(self)
        || (nodes.size() < Placement.REPLICATION_FACTOR
            && identity.map().wants(group.number(), identity.current().self()));
  }

  private final class Replica {
    private final LocalReplica group;
    private final UUID id;
    private final long countsFromNanos;
    private final ReplicaLag lag = new ReplicaLag();
    private boolean isVoter;
    private boolean
        isListedByLeader; // while installing a snapshot, a replica may not know it is a member
    private long electedTerm = -1;
    private long elections;
    private long applied;
    private int copiedPercent;
    private long fetchedBytes;
    private long progressedAt = NodeClock.monotonicNanos();
    private boolean hasWarned;
    private boolean wasInSync;
    private Optional<String> problem = Optional.empty();

    Replica(LocalReplica group, UUID id, boolean isNew) {
      this.id = id;
      this.countsFromNanos = NodeClock.monotonicNanos() + (isNew ? NEW_REPLICA_NANOS : 0);
      this.group = group;
    }

    ReplicaSummary measure(List<ReplicaStatus> others, boolean hasSickDisk) {
      long now = NodeClock.monotonicNanos();
      Optional<ReplicaStatus> own = group.status();
      RaftState raft = own.isPresent() ? group.group().state() : RaftState.LOADING;
      isVoter = own.map(status -> status.hasMember(status.self())).orElse(false);
      Admission.leader(others)
          .map(status -> status.members().stream().map(RaftMember::node).anyMatch(self::equals))
          .ifPresent(isListed -> isListedByLeader = isListed);
      own.ifPresent(status -> lag.onCommitted(status.committed(), status.leads(), now));
      others.forEach(status -> lag.onCommitted(status.committed(), status.leads(), now));
      long nowApplied = group.isSuspended() ? applied : raft.applied();
      lag.onApplied(nowApplied, now);
      if (group.machine().filter(ReplicaStateMachine::isCopying).isPresent()) {
        lag.onCopying();
      }

      String leader = group.leader().map(member -> member.node().toString()).orElse("");
      boolean isLed = raft.leader().equals(group.leader().map(RaftMember::disk));
      if (isLed && !leader.isEmpty() && raft.term() > electedTerm) {
        electedTerm = raft.term();
        elections++;
        LOG.info("Raft group {}: {} is the leader in term {}", group.number(), leader, raft.term());
      }
      boolean isIntact = group.machine().filter(ReplicaStateMachine::isIntact).isPresent();
      boolean isInSync = isVoter && isIntact && lag.isCaughtUp() && group.hasLeader();
      if (trackProgress(nowApplied) || isInSync) {
        progressedAt = now;
      }
      updateProblem(isInSync);
      return new ReplicaSummary(
          group.number(),
          isVoter ? raft.role().name().toLowerCase(Locale.ROOT) : "learner",
          raft.term(),
          leader,
          own.map(ReplicaStatus::committed).orElse(-1L),
          lag.entries(),
          elections,
          isInSync && !hasSickDisk,
          TimeUnit.NANOSECONDS.toSeconds(now - progressedAt));
    }

    /** Returns whether the replica has applied or copied anything since the last call. */
    private boolean trackProgress(long nowApplied) {
      int percent = group.machine().map(machine -> machine.catchUp().copiedPercent()).orElse(0);
      long bytes = group.machine().map(machine -> machine.catchUp().fetchedBytes()).orElse(0L);
      boolean hasProgressed = nowApplied != applied || bytes != fetchedBytes;
      if (percent / LOGGED_PERCENT_STEP > copiedPercent / LOGGED_PERCENT_STEP
          && group.machine().filter(ReplicaStateMachine::isCopying).isPresent()) {
        LOG.info("Raft group {}: the catch-up is {}% complete", group.number(), percent);
      }
      applied = nowApplied;
      copiedPercent = percent;
      fetchedBytes = bytes;
      return hasProgressed;
    }

    /**
     * Records whether this replica's lag makes the node unready, and logs changes. A group that
     * merely has no leader does not make the node unready, because only its topics are affected.
     */
    private void updateProblem(boolean isInSync) {
      boolean isLagging =
          (isVoter || isListedByLeader)
              && NodeClock.monotonicNanos() - countsFromNanos >= 0
              && !lag.isCaughtUp()
              && (lag.entries() > 0 || group.hasLeader());
      problem =
          isLagging
              ? Optional.of(
                  "the replica of Raft group %d is catching up (lag: %d entries)"
                      .formatted(group.number(), lag.entries()))
              : Optional.empty();
      if (isLagging && wasInSync && !hasWarned) {
        hasWarned = true;
        LOG.warn(
            "Raft group {}: this node's replica is {} entries behind. The node is not ready until"
                + " it has caught up; do not stop another node",
            group.number(),
            lag.entries());
      } else if (isInSync && hasWarned) {
        hasWarned = false;
        LOG.info("Raft group {}: this node's replica is in sync again", group.number());
      }
      wasInSync |= isInSync;
    }
  }
}
