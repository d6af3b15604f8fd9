package io.herald.persistence.replicated.disk;

import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.retry.LogLimit;
import io.herald.config.Endpoint;
import io.herald.persistence.journal.DiskSpace;
import io.herald.persistence.journal.DiskSpace.Level;
import io.herald.persistence.replicated.membership.DiskStatus;
import io.herald.persistence.replicated.membership.KeySpace;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.membership.Placement;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.membership.ReplicaStatus;
import io.herald.persistence.replicated.replica.LocalReplica;
import io.herald.persistence.replicated.replica.ReplicaStateMachine;
import io.herald.persistence.replicated.status.PeerDisks;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Syncs and repairs the replicas on this node's disk, and uses the results to detect disk failure.
 * While the disk is failing, other nodes lead the groups and run their topics. Also tracks the free
 * space on the other nodes' disks.
 */
public final class DiskMonitor implements PeerDisks {
  private static final Logger LOG = LoggerFactory.getLogger(DiskMonitor.class);

  /** Damage to a log is reported after this time, even if no repair has been able to start. */
  private static final long REPORT_NANOS = TimeUnit.SECONDS.toNanos(30);

  /**
   * A group tolerates one member's full disk only if its other members have at least this much free
   * space. A smaller difference in free space is normal, even between disks of the same size.
   */
  private static final long ROOM_BYTES_MIN = 512L << 20;

  /** A replica that lags by less than this counts as in sync, regardless of the poll interval. */
  private static final long LAG_NANOS = TimeUnit.SECONDS.toNanos(1);

  /**
   * A safety margin that is subtracted from a peer's free space. It allows for writes between two
   * polls by Raft groups that have no replica on this node.
   */
  private static final long UNSEEN_BYTES_MAX = 1L << 30;

  /** The commit index of a group at two polls that were at least {@link #LAG_NANOS} apart. */
  record Committed(long older, long newer, long nanos) {
    Committed then(Committed now) {
      return now.nanos - nanos < LAG_NANOS ? this : new Committed(newer, now.newer, now.nanos);
    }
  }

  /** Another member's disk usage, and whether that member is in sync. */
  record ReplicaDisk(Level disk, boolean keepsUp) {}

  /**
   * The disk space that the other members of a group have reported; see {@link PeerDisks}.
   *
   * @param usedBytes by group, the bytes added to this node's disk before the members were polled
   */
  record Reports(List<Level> all, List<Level> needed, Map<Integer, Long> usedBytes) {
    private static final Comparator<ReplicaDisk> BEST_FIRST =
        Comparator.comparing(ReplicaDisk::keepsUp)
            .thenComparingLong(copy -> copy.disk().writableBytes())
            .reversed();

    /**
     * Selects the members whose free space the leader must monitor. A lagging member is selected
     * only if the group has no majority without it. Otherwise, the leader would keep deleting
     * messages to free that member's disk. An in-sync member's disk is allowed to fill up only if
     * the remaining members form a majority and have ample space.
     *
     * @param others the number of other members
     * @return empty if too few members responded to form a majority
     */
    static Optional<Reports> of(
        Level own, List<ReplicaDisk> copies, int others, Map<Integer, Long> usedBytes) {
      int needed = (others + 1) / 2;
      if (copies.size() < needed) {
        return Optional.empty();
      }
      long counted = Math.max(needed, copies.stream().filter(ReplicaDisk::keepsUp).count());
      List<Level> all =
          copies.stream().sorted(BEST_FIRST).limit(counted).map(ReplicaDisk::disk).toList();
      List<Level> majority = all.subList(0, needed);
      boolean hasRoom =
          Stream.concat(Stream.of(own), majority.stream())
              .allMatch(disk -> disk.freeBytes() >= roomBytes(disk.reserveBytes()));
      return Optional.of(new Reports(all, hasRoom ? majority : all, usedBytes));
    }
  }

  private final List<LocalReplica> groups;
  private volatile Optional<DiskPoll> polled = Optional.empty();
  private final Map<LocalReplica, Committed> committed = new HashMap<>(); // polling thread only
  private final Map<Integer, Long> deletedBytes = new ConcurrentHashMap<>(); // by group
  private boolean wasOtherShort; // a peer was low on space at the last poll; polling thread only
  private final LogLimit failureLog = new LogLimit(Duration.ofMinutes(1)); // repair thread only
  private long intactNanos =
      NodeClock.monotonicNanos(); // last time all logs were intact; repair thread
  private volatile Optional<String> repairError = Optional.empty(); // of the last repair
  private volatile Optional<String> syncError = Optional.empty(); // of the last sync
  private volatile boolean hasYielded; // topics were failed over because the disk is full
  private volatile long reserveBytes;
  private volatile long othersFreeBytes; // the free space of the fullest peer; 0 prevents failover

  public DiskMonitor(List<LocalReplica> groups) {
    this.groups = groups;
  }

  public List<ReplicaStateMachine> machines() {
    return groups.stream().flatMap(group -> group.machine().stream()).toList();
  }

  /** Leaves out the replicas whose Raft log is not open yet. */
  private List<ReplicaStateMachine> loaded() {
    return machines().stream().filter(machine -> machine.replica().isLoaded()).toList();
  }

  /** The disk error with which the last repair or sync has failed; empty if both succeeded. */
  public Optional<String> failure() {
    return repairError.or(() -> syncError);
  }

  /** Whether topics are failing over because this disk is full. The node keeps replicating. */
  public boolean hasYielded() {
    return hasYielded;
  }

  public Optional<DiskStatus> status(DiskSpace space) {
    boolean compresses = space.compression().isPending(); // must be read before freeBytes()
    long free = Math.min(space.freeBytes(), Long.MAX_VALUE / 2); // avoids overflow in sums
    return space.absence().isPresent()
        ? Optional.empty()
        : Optional.of(new DiskStatus(space.totalBytes(), free, reserveBytes, compresses));
  }

  /** The free space that the other nodes need before topics fail over from a full disk. */
  private static long roomBytes(long reserveBytes) {
    return Math.max(ROOM_BYTES_MIN, 2 * reserveBytes);
  }

  /**
   * The net bytes that each group has added to the disk. A change counts twice, because it is in
   * both the Raft log and the store.
   */
  private Map<Integer, Long> usedBytes() {
    Map<Integer, Long> used = new HashMap<>();
    for (LocalReplica group : groups) {
      long applied = group.appliedBytes();
      long deleted = deletedBytes.getOrDefault(group.number(), 0L);
      if (applied > 0 || deleted > 0) {
        used.put(group.number(), 2 * applied - deleted);
      }
    }
    return used;
  }

  private KeySpace keys() {
    return groups.get(0).group().keys().identity().map().keys();
  }

  /** Polls the other nodes and records the free space on those that replicate this node's data. */
  public void compareWith(
      Endpoint self, DiskSpace space, Supplier<Map<Endpoint, NodeStatus>> poll) {
    Map<Integer, Long> usedBytes = usedBytes();
    Map<Endpoint, NodeStatus> answers = poll.get();
    List<LocalReplica> known = List.copyOf(groups);
    if (!known.isEmpty()) {
      KeySpace keys = keys().at(Math.max(known.size(), keys().initialGroups()));
      List<LocalReplica> own =
          known.stream()
              .filter(
                  each ->
                      KeySpace.hasMessages(each.number())
                          && (each.machine().isPresent() || !each.isElsewhere()))
              .toList();
      var level = new Level("", space.freeBytes(), reserveBytes);
      polled = Optional.of(new DiskPoll(keys, reports(own, level, answers, usedBytes)));
      othersFreeBytes = lowestFreeBytes(self, own, answers);
    }
  }

  /**
   * The peers' disk space, by group. A group keeps its old values while too few members respond.
   */
  private Map<Integer, Reports> reports(
      List<LocalReplica> own,
      Level level,
      Map<Endpoint, NodeStatus> answers,
      Map<Integer, Long> usedBytes) {
    Map<Integer, Reports> reports = new HashMap<>();
    boolean hasAll = groups.stream().allMatch(each -> each.machine().isPresent());
    long unseenBytes = hasAll ? 0 : UNSEEN_BYTES_MAX;
    committed.keySet().retainAll(own);
    wasOtherShort = false;
    for (LocalReplica group : own) {
      polled
          .flatMap(last -> last.of(group.number()))
          .ifPresent(last -> reports.put(group.number(), last));
      Optional<ReplicaStatus> replica = group.status();
      if (replica.isPresent()) {
        var now = new Committed(0, replica.get().committed(), NodeClock.monotonicNanos());
        long index = committed.merge(group, now, Committed::then).older();
        List<ReplicaDisk> copies = copies(group, answers, index);
        wasOtherShort |=
            copies.stream()
                .map(ReplicaDisk::disk)
                .anyMatch(disk -> disk.freeBytes() - unseenBytes < disk.reserveBytes());
        Reports.of(level, copies, group.others().size(), usedBytes)
            .ifPresent(latest -> reports.put(group.number(), latest));
      }
    }
    return reports;
  }

  private static long lowestFreeBytes(
      Endpoint self, List<LocalReplica> own, Map<Endpoint, NodeStatus> answers) {
    List<List<Endpoint>> members =
        own.stream().map(LocalReplica::nodes).filter(nodes -> nodes.contains(self)).toList();
    return members.stream().anyMatch(nodes -> nodes.size() < Placement.REPLICATION_FACTOR)
        ? 0
        : members.stream()
            .flatMap(List::stream)
            .filter(node -> !node.equals(self))
            .map(
                node ->
                    disk(answers, node)
                        .filter(
                            any -> !answers.get(node).activity().health().condition().hasBadDisk()))
            .mapToLong(disk -> disk.map(DiskStatus::freeBytes).orElse(0L))
            .min()
            .orElse(0);
  }

  /** The disks of a group's other members, except those that have stopped replicating. */
  private static List<ReplicaDisk> copies(
      LocalReplica group, Map<Endpoint, NodeStatus> answers, long index) {
    List<ReplicaDisk> copies = new ArrayList<>();
    List<RaftMember> others = group.others();
    for (ReplicaStatus replica : NodeStatus.replicas(answers, group.group().definition().id())) {
      Endpoint node = replica.self().node();
      boolean keepsUp = replica.committed() >= index;
      disk(answers, node)
          .filter(any -> others.contains(replica.self()))
          .map(disk -> disk.level(node))
          .ifPresent(level -> copies.add(new ReplicaDisk(level, keepsUp)));
    }
    return copies;
  }

  private static Optional<DiskStatus> disk(Map<Endpoint, NodeStatus> answers, Endpoint node) {
    return Optional.ofNullable(answers.get(node)).flatMap(NodeStatus::disk);
  }

  /** Whether another replica's disk is so low on space that it must be polled more often. */
  public boolean isPeerLowOnSpace() {
    return wasOtherShort || all().stream().anyMatch(other -> other.missingBytes() > 0);
  }

  @Override
  public List<Level> all() {
    return estimate(Reports::all);
  }

  @Override
  public List<Level> needed() {
    return estimate(Reports::needed);
  }

  /** Estimates the peers' free space for the groups that this node leads, whose topics run here. */
  private List<Level> estimate(Function<Reports, List<Level>> which) {
    Optional<DiskPoll> last = polled;
    Map<Integer, Long> used = usedBytes();
    return last.isEmpty()
        ? List.of()
        : groups.stream()
            .filter(LocalReplica::leads)
            .flatMap(group -> last.get().estimate(group.number(), which, used).stream())
            .toList();
  }

  @Override
  public boolean stores(String node, TopicOrPartition key) {
    return polled.filter(last -> last.has(key, Reports::all, node)).isPresent();
  }

  @Override
  public boolean needs(String node, TopicOrPartition key) {
    return polled.filter(last -> last.has(key, Reports::needed, node)).isPresent();
  }

  @Override
  public Optional<Integer> groupOf(TopicOrPartition partition) {
    return polled.map(known -> keys().groupOf(partition.shardHash()));
  }

  @Override
  public void deleted(TopicOrPartition partition, long bytes) {
    deletedBytes.merge(keys().groupOf(partition.shardHash()), bytes, Long::sum);
  }

  /**
   * Decides whether this node's topics fail over because its disk is full. Replication keeps
   * filling the disk after a failover, so the other nodes must have enough space to continue
   * without this node. Topics do not move back while the disk is full.
   */
  @Override
  public boolean failOverIf(boolean isFull, long reserveBytes) {
    this.reserveBytes = reserveBytes;
    hasYielded = isFull && (hasYielded || othersFreeBytes >= roomBytes(reserveBytes));
    return hasYielded;
  }

  /** Fsyncs the store so that the Raft log need not be replayed and can be purged. */
  public void makeDurable() {
    Optional<String> error = Optional.empty();
    for (ReplicaStateMachine machine : loaded()) {
      try {
        machine.checkpoints().makeDurable();
        machine.purger().purgeIfLong();
        machine.purger().eraseDeleted();
        machine.purger().deleteLeftovers();
      } catch (IOException | RuntimeException e) {
        if (machines().contains(machine)) { // otherwise its replica has just been deleted
          Failure failure = Failure.of(e);
          error = failure.isDiskError() ? failure.diskError() : error;
          LOG.warn(
              failure.isDiskError()
                  ? "Cannot sync the store to disk; retrying: {}"
                  : "Cannot checkpoint a Raft log or purge it; retrying: {}",
              failure.text());
        }
      }
    }
    syncError = error;
  }

  /** Keeps the Raft logs within their shares of the heap. */
  public void limitEntries() {
    for (ReplicaStateMachine machine : loaded()) {
      try {
        machine.purger().limitEntries();
      } catch (IOException | RuntimeException e) { // makeDurable reports a lasting failure
        LOG.debug("Cannot shorten a Raft log yet", e);
      }
    }
  }

  /** Purges the Raft logs that a leader on this node has found unreadable. */
  public void purgeUnreadableLogs() {
    for (ReplicaStateMachine machine : loaded()) {
      try {
        machine.purgeIfUnreadable();
      } catch (IOException | RuntimeException e) {
        LOG.debug("Cannot purge an unreadable Raft log yet", e);
      }
    }
  }

  /** Repairs damaged logs by copying them from other nodes. */
  public void repair() {
    if (machines().stream().allMatch(ReplicaStateMachine::isIntact)) {
      intactNanos = NodeClock.monotonicNanos();
      repairError = Optional.empty();
      machines().forEach(machine -> machine.repair().onIntact());
      return;
    }
    if (NodeClock.monotonicNanos() - intactNanos > REPORT_NANOS) {
      machines().forEach(machine -> machine.replica().reportDamage());
    }
    Optional<String> error = Optional.empty();
    for (LocalReplica group : groups) {
      Optional<String> diskError = repair(group);
      error = diskError.isPresent() ? diskError : error;
    }
    if (error.isPresent() && failureLog.allows(NodeClock.monotonicNanos())) {
      LOG.warn(
          "Cannot repair this node's replica because its disk is failing ({}); retrying",
          error.get());
    }
    repairError = error;
  }

  /** Returns the disk error that has prevented the repair; empty if there is none. */
  private Optional<String> repair(LocalReplica group) {
    Optional<ReplicaStateMachine> machine = group.machine().filter(own -> own.replica().isLoaded());
    try {
      boolean isKnown = !group.members().isEmpty(); // an unknown member could have a better replica
      if (isKnown && machine.isPresent()) {
        machine.get().repair().run(group.others(), this::limitEntries);
      }
      return Optional.empty();
    } catch (IOException | RuntimeException e) {
      LOG.debug("Cannot repair Raft group {} yet", group.number(), e);
      // The cause of an unchecked exception may be another node's error.
      return e instanceof IOException ? Failure.of(e).diskError() : Optional.empty();
    }
  }
}
