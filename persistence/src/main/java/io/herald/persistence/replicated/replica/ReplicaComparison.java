package io.herald.persistence.replicated.replica;

import io.herald.cluster.membership.ReplicaReport;
import io.herald.cluster.membership.ReplicaReport.Difference;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.config.Endpoint;
import io.herald.persistence.journal.LogChecksum;
import io.herald.persistence.partition.PartitionId;
import io.herald.persistence.replicated.membership.KeySpace;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.peer.Responses;
import io.herald.persistence.replicated.replica.RemoteReplica.BehindException;
import io.herald.persistence.replicated.replica.RemoteReplica.Lengths;
import io.herald.persistence.replicated.replica.RemoteReplica.Piece;
import java.io.IOException;
import java.net.ConnectException;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Queue;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares the groups that this node leads with their replicas on other nodes, a few megabytes at a
 * time, and retains the latest result. Writes continue during the comparison, so the remote replica
 * responds only after it has applied at least as many Raft entries as the local one. It must then
 * have every event that the local replica has. If events are missing, the comparison is repeated,
 * because they may have been deleted in between.
 *
 * <p>A split or move makes replicas differ legitimately. A group that splits is therefore compared
 * again, followed by its child, and a replica that has been removed is skipped.
 */
public final class ReplicaComparison {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicaComparison.class);
  private static final int DIFFERENCES_MAX = 1000;
  private static final int ATTEMPTS_MAX = 3;
  private static final long TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(10);

  private final Endpoint self;
  private final List<LocalReplica> groups;
  private final Executor thread; // a comparison may occupy it for hours
  private ReplicaReport last = new ReplicaReport(true, List.of(), List.of());

  public ReplicaComparison(Endpoint self, List<LocalReplica> groups, Executor thread) {
    this.self = self;
    this.groups = groups;
    this.thread = thread;
  }

  /** See {@link io.herald.persistence.replicated.status.RaftGroups#compareReplicas}. */
  public synchronized ReplicaReport run(boolean isNew) {
    if (isNew && last.isComplete()) {
      last = new ReplicaReport(false, List.of(), List.of());
      // Choose the groups now, because leaders can move during the comparison. Include
      // leaderless groups, because a group that has just split off may have no leader yet.
      Queue<LocalReplica> chosen =
          groups.stream()
              .filter(group -> group.leads() || isLeaderless(group))
              .collect(Collectors.toCollection(ArrayDeque::new));
      int known = groups.size();
      thread.execute(() -> compareAll(chosen, known));
    }
    return last;
  }

  private static boolean isLeaderless(LocalReplica group) {
    return group.isMember()
        ? !group.hasLeader()
        : group.group().keys().identity().current().founds(group.number());
  }

  private void compareAll(Queue<LocalReplica> chosen, int knownGroups) {
    try {
      while (!chosen.isEmpty()) {
        LocalReplica group = chosen.remove();
        compareGroup(group);
        KeySpace keys = group.group().keys().identity().map().keys();
        groups.stream()
            .skip(knownGroups)
            .filter(child -> keys.parent(child.number()).equals(OptionalInt.of(group.number())))
            .forEach(chosen::add);
      }
    } finally { // otherwise no further comparison could start
      addResult(true, Optional.empty(), Optional.empty());
    }
  }

  private void compareGroup(LocalReplica group) {
    ReplicaStateMachine local;
    try {
      local =
          RemoteReplica.withRetries(
              () ->
                  group
                      .machine()
                      .filter(any -> group.isWhole())
                      .orElseThrow(() -> new IOException("this node has no complete replica")),
              TIMEOUT_NANOS,
              any -> true);
    } catch (IOException moved) {
      failed(group, self(), moved);
      return;
    }
    Queue<RaftMember> others = new ArrayDeque<>(group.others());
    while (!others.isEmpty()) {
      var pair = new Pair(group, local, new RemoteReplica(group.group(), others.remove()));
      try {
        pair.compare();
      } catch (IOException | RuntimeException e) {
        if (pair.hasSplit()) {
          others.add(pair.remote.member());
        } else if (!group.isWhole()) {
          failed(group, self(), e);
        } else if (!pair.isRemoved()) {
          failed(group, name(pair.remote), e);
        }
      }
    }
  }

  private void failed(LocalReplica group, String node, Exception cause) {
    LOG.warn(
        "Cannot compare the replica of Raft group {} on {}: {}",
        group.number(),
        node,
        cause.toString());
    addResult(false, Optional.of(node), Optional.empty());
  }

  private static String name(RemoteReplica remote) {
    return remote.member().node().toString();
  }

  private String self() {
    return self.toString();
  }

  private final class Pair {
    private final LocalReplica group;
    private final RunningReplica running;
    private final ReplicaQueries local;
    private final RemoteReplica remote;
    private final int groupCount;

    Pair(LocalReplica group, ReplicaStateMachine machine, RemoteReplica remote) {
      this.group = group;
      this.running = machine.replica();
      this.local = machine.queries();
      this.remote = remote;
      this.groupCount = group.group().keys().groups();
    }

    boolean hasSplit() {
      return group.group().keys().groups() != groupCount;
    }

    boolean isRemoved() {
      return !group.others().contains(remote.member());
    }

    /** Reports a difference between the replicas, or throws if a split or move has caused it. */
    private void confirm(Difference difference) throws IOException {
      // Catch up first, because the other node may already have applied a split or move.
      var unused =
          NodeRuntime.current().await(group.group().readBarrier().handle((done, noLeader) -> done));
      running.checkHasAll(groupCount);
      if (isRemoved()) {
        throw new IOException("the replica has been removed");
      }
      report(difference);
    }

    /**
     * Compares all logs. To limit the load, it pauses after each chunk for as long as the chunk
     * took.
     */
    void compare() throws IOException {
      for (String id : missing()) {
        compareEnd(id);
      }
      for (String id : local.lengths().byId().keySet()) {
        for (long from = 1; from > 0; ) {
          long begun = NodeClock.monotonicNanos();
          from = compare(id, from);
          NodeRuntime.current().pause(NodeClock.monotonicNanos() - begun);
        }
      }
      running.checkHasAll(groupCount);
    }

    /**
     * Reports a log that stays longer on the other node. That node may not have applied a purge
     * yet, so it must first reach the Raft entry at which the local log was shorter.
     */
    private void compareEnd(String id) throws IOException {
      for (int attempt = 1; ; attempt++) {
        long from = local.highest(id) + 1;
        long index = local.appliedTo(0);
        Piece theirs =
            RemoteReplica.withRetries(
                () -> remote.piece(id, from, Long.MAX_VALUE, index),
                TIMEOUT_NANOS,
                BehindException.class::isInstance);
        awaitApplied(theirs.index());
        if (!isShorter(id, theirs.sum().highest())) {
          return;
        } else if (attempt == ATTEMPTS_MAX) {
          confirm(difference(self(), id, from, theirs.sum(), "missing"));
          local.markIncomplete(id, theirs.sum().highest());
          return;
        }
        awaitCommitted();
      }
    }

    private boolean isShorter(String id, long theirHighest) {
      long own = local.highest(id);
      return own >= 0 && own < theirHighest; // own < 0: the local log is damaged
    }

    /** The logs that seem to be longer on the other node. */
    private List<String> missing() throws IOException {
      // Retry, because the remote replica of a new group may not have started yet.
      Lengths theirs =
          RemoteReplica.withRetries(
              remote::lengths,
              TIMEOUT_NANOS,
              failure -> !(failure.getCause() instanceof ConnectException) && !hasSplit());
      awaitApplied(theirs.index());
      return theirs.byId().keySet().stream()
          .filter(id -> isShorter(id, theirs.byId().get(id)))
          .sorted()
          .toList();
    }

    private void awaitApplied(long index) throws IOException {
      var unused =
          RemoteReplica.withRetries(
              () -> local.appliedTo(index), TIMEOUT_NANOS, BehindException.class::isInstance);
    }

    /** A repaired or copied log may have events of entries that its replica has yet to apply. */
    private void awaitCommitted() throws IOException {
      var unused =
          RemoteReplica.withRetries(
              () -> NodeRuntime.current().await(group.group().readBarrier()),
              TIMEOUT_NANOS,
              any -> group.isWhole());
    }

    /** Compares one chunk and returns the start of the next, or 0 at the end. */
    private long compare(String id, long from) throws IOException {
      Piece mine = null;
      Piece theirs = null;
      for (int attempt = 0;
          attempt < ATTEMPTS_MAX && (attempt == 0 || !theirs.hasAllOf(mine, from));
          attempt++) {
        long index = attempt == 0 ? 0 : theirs.index();
        if (attempt > 0) {
          awaitCommitted();
        }
        awaitApplied(index);
        Piece first;
        try {
          first = local.piece(id, from, Long.MAX_VALUE, index);
        } catch (IOException damaged) {
          confirm(Difference.of(self(), id, from, 0, -1, -1, damaged.getMessage()));
          return 0;
        }
        mine = first;
        try {
          theirs =
              RemoteReplica.withRetries(
                  () -> remote.piece(id, from, first.sum().to(), first.index()),
                  TIMEOUT_NANOS,
                  BehindException.class::isInstance);
        } catch (Responses.RejectedException damaged) {
          confirm(Difference.of(name(remote), id, from, 0, -1, -1, damaged.getMessage()));
          return 0;
        }
      }
      LogChecksum sum = mine.sum();
      if (theirs.sum().highest() < sum.to()) {
        confirm(difference(name(remote), id, theirs.sum().highest() + 1, sum, "missing"));
        remote.markIncomplete(id, sum.highest());
        return 0;
      } else if (!theirs.hasAllOf(mine, from)) {
        confirm(difference(name(remote), id, from, sum, "differs from the replica on " + self()));
      }
      return sum.to() < sum.highest() ? sum.to() + 1 : 0;
    }
  }

  /**
   * Describes a difference between two replicas. For a segment, it includes the affected message
   * offsets, read from the base offset and message count at the start of each event.
   */
  private static Difference difference(
      String node, String id, long from, LogChecksum events, String what) {
    boolean hasOffsets = PartitionId.isSegment(id);
    long first = hasOffsets ? events.begin().getLong(0) : -1;
    long last = hasOffsets ? events.end().getLong(0) + events.end().getInt(Long.BYTES) - 1 : -1;
    return Difference.of(node, id, from, events.to(), first, last, what);
  }

  private void report(Difference difference) {
    LOG.error(
        "Replicas differ: {} on {}, from event {}: {}. Run herald verify --replicas"
            + " to list all differences",
        difference.log(),
        difference.node(),
        difference.fromEvent(),
        difference.what());
    addResult(false, Optional.empty(), Optional.of(difference));
  }

  private synchronized void addResult(
      boolean isComplete, Optional<String> silent, Optional<Difference> difference) {
    last =
        new ReplicaReport(
            isComplete,
            Stream.concat(last.unreachable().stream(), silent.stream()).distinct().toList(),
            Stream.concat(last.differences().stream(), difference.stream())
                .distinct() // each peer comparison can report the same local damage
                .limit(DIFFERENCES_MAX)
                .toList());
  }
}
