package io.herald.multijvm.replication;

import io.herald.common.format.LaterFormatException;
import io.herald.config.Endpoint;
import io.herald.multijvm.raft.RaftNetwork;
import io.herald.persistence.journal.SimulatedLogs.Content;
import io.herald.persistence.replicated.membership.Assignment;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.KeySpace;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.LogPosition;
import io.herald.persistence.replicated.raft.RaftState;
import io.herald.persistence.replicated.replica.Proposal;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;

/**
 * The ground truth: what each Raft group has committed, and therefore what each log must contain. A
 * change may commit only if its writer has seen the result of all earlier changes. That fails if a
 * leader lacks data, and if a log has two writers.
 */
final class Ledger implements RaftNetwork.Observer {
  /** A change to a log, with what its writer has read and what it expects afterward. */
  record Change(Log log, long serial, Content before, Content after, ByteBuffer bytes) {}

  /** One persistence ID. */
  static final class Log {
    final String id;
    final List<Change> proposed = new ArrayList<>();
    Change committed = new Change(this, 0, Content.EMPTY, Content.EMPTY, null);
    Change acknowledged = committed;

    /** Whether a recovery may have rolled it back as far as {@link #committed}. */
    boolean isUncertain;

    Log(String id) {
      this.id = id;
    }

    /** Whether a replica has the result of a change, except what later changes may have deleted. */
    boolean includes(Content found, Change change) {
      List<Change> later = proposed.stream().filter(each -> each.serial > change.serial).toList();
      if (change.serial == 0 || later.stream().anyMatch(each -> each.after.highest() == 0)) {
        return true;
      } else if (later.isEmpty()) {
        return found.equals(change.after);
      }
      long deletedTo = later.stream().mapToLong(each -> each.after.deletedTo()).max().orElse(0);
      return found.snapshot() >= change.after.snapshot()
          && change.after.events().entrySet().stream()
              .allMatch(
                  each -> each.getKey() <= deletedTo || found.events().entrySet().contains(each));
    }

    private void rollBack(Change floor) {
      committed = floor;
      acknowledged = new Change(this, 0, Content.EMPTY, Content.EMPTY, null);
      isUncertain = true;
    }

    @Override
    public String toString() {
      return id;
    }
  }

  /** One Raft group. A recovery replaces it with another that has the same number. */
  static final class Group {
    final int number;
    final UUID id;
    final int generation;
    final NavigableMap<Long, Long> terms = new TreeMap<>(); // by the index of a committed entry
    private final Map<Log, NavigableMap<Long, Change>> changes = new HashMap<>(); // by index
    List<RaftMember> members; // committed

    /** The last entry that a complete replica had when a recovery began. */
    long survived = -1;

    Group(ClusterMap.Group definition) {
      number = definition.number();
      id = definition.id();
      generation = definition.generation();
      members = definition.founders();
    }

    long committed() {
      return terms.isEmpty() ? -1 : terms.lastKey();
    }

    /** The last change to a log up to an entry. What the group has inherited has the index 0. */
    Optional<Change> changeAt(Log log, long index) {
      return Optional.ofNullable(changesOf(log).floorEntry(index)).map(Map.Entry::getValue);
    }

    private NavigableMap<Long, Change> changesOf(Log log) {
      return changes.computeIfAbsent(log, any -> new TreeMap<>());
    }
  }

  final List<Log> logs = new ArrayList<>();

  /** The current groups by number; empty until the first election. */
  final List<Group> groups = new ArrayList<>();

  Assignment assignment; // the last committed one; null before the first
  List<RaftMember> removed = List.of();
  int recoveries;
  private final StoreCluster cluster;
  private final Set<UUID> superseded = new HashSet<>();
  private final Map<List<?>, Change> proposals = new HashMap<>(); // by term and bytes
  private final Set<Long> committedSerials = new HashSet<>();
  private KeySpace keys;

  Ledger(StoreCluster cluster) {
    this.cluster = cluster;
    for (int partition = 0; partition < 12; partition++) {
      logs.add(new Log("segment|orders|1|%d|1".formatted(partition)));
      logs.add(new Log("manifest|orders|1|%d".formatted(partition)));
      if (partition % 4 == 0) {
        logs.add(new Log("cursor|orders|1|%d|billing".formatted(partition)));
      }
    }
    logs.add(new Log("topic|orders"));
  }

  /** Adds logs that all belong to one group. */
  void addChannels(int count) {
    for (int n = 0; n < count; n++) {
      logs.add(new Log("cursor|orders|1|0|channel" + n));
    }
  }

  Group groupOf(Log log) {
    return groups.get(keys.groupOf(log.id));
  }

  Optional<Group> group(UUID id) {
    return groups.stream().filter(each -> each.id.equals(id)).findFirst();
  }

  void onProposed(Change change, long term) {
    change.log.proposed.add(change);
    proposals.put(List.of(term, change.bytes), change);
  }

  void onAcknowledged(Change change) {
    cluster.check(committedSerials.contains(change.serial), "acknowledged too early: %s", change);
    if (change.serial > change.log.acknowledged.serial && !change.log.isUncertain) {
      change.log.acknowledged = change;
    }
  }

  /** Expects a new cluster that starts with this content. */
  void restart(Map<Log, Content> contents) {
    groups.forEach(group -> superseded.add(group.id));
    groups.clear();
    assignment = null;
    for (Log log : logs) {
      log.committed = new Change(log, cluster.nextSerial(), Content.EMPTY, contents.get(log), null);
      log.acknowledged = log.committed;
    }
  }

  @Override
  public void onElected(UUID id, RaftMember leader, long term) {
    if (group(id).isEmpty() && !superseded.contains(id)) {
      ClusterMap map =
          Machine.identity(cluster.machine(leader).orElseThrow().disk.copy()).map().orElseThrow();
      if (groups.isEmpty()) {
        keys = map.keys();
        map.groups().forEach(this::inherit);
      } else {
        map.groups().stream().filter(each -> each.id().equals(id)).forEach(it -> recover(it, map));
      }
    }
    cluster.onMoment(Moment.ELECTION, cluster.machine(leader).orElseThrow());
  }

  private void inherit(ClusterMap.Group definition) {
    var group = new Group(definition);
    groups.add(group);
    for (Log log : logs) {
      if (keys.groupOf(log.id) == group.number && !log.isUncertain) {
        group.changesOf(log).put(0L, log.committed);
      }
    }
  }

  private void recover(ClusterMap.Group definition, ClusterMap map) {
    cluster.check(definition.generation() > 0, "a second cluster has been bootstrapped");
    Group old = groups.get(definition.number());
    cluster.check(
        !old.members.stream().allMatch(cluster::isUnharmed),
        "intact group %d is recovered",
        old.number);
    superseded.add(old.id);
    while (old.number == map.keys().nextToSplit() && groups.size() > map.groups().size()) {
      superseded.add(groups.remove(groups.size() - 1).id); // only the lost nodes knew of this split
      keys = map.keys();
    }
    var group = new Group(definition);
    for (Log log : logs) {
      if (groupOf(log) == old) {
        var nothing = new Change(log, 0, Content.EMPTY, Content.EMPTY, null);
        log.rollBack(old.changeAt(log, old.survived).orElse(nothing));
        group.changesOf(log).put(0L, log.committed);
      }
    }
    groups.set(old.number, group);
    recoveries++;
    cluster
        .machine(group.members.get(0))
        .ifPresent(founder -> cluster.onMoment(Moment.RECOVERED, founder));
  }

  @Override
  public void onCommitted(
      UUID id,
      RaftMember leader,
      LogPosition position,
      Optional<ByteBuffer> proposal,
      RaftState.Configuration configuration) {
    Group group = group(id).orElse(null);
    if (group == null || position.index() <= group.committed()) {
      return;
    }
    group.terms.put(position.index(), position.term());
    if (configuration.index() <= position.index() && !configuration.isChanging()) {
      List<RaftMember> before = group.members;
      group.members = configuration.current();
      if (!Set.copyOf(before).equals(Set.copyOf(group.members))) {
        cluster.note("group %d has the members %s", group.number, group.members);
        group.members.stream()
            .filter(each -> !before.contains(each) || before.size() > group.members.size())
            .findFirst()
            .flatMap(cluster::machine)
            .ifPresent(machine -> cluster.onMoment(Moment.NEW_MEMBERS, machine));
      }
    }
    if (proposal.isPresent()) {
      ByteBuffer entry = proposal.get().slice();
      try {
        var unused =
            Proposal.apply(
                position.term(),
                entry,
                bytes -> {
                  commit(group, position, proposals.get(List.of(Proposal.term(entry), bytes)));
                  cluster.check(configuration.all().size() > 1, "a write has only one replica");
                  return CompletableFuture.completedFuture(null);
                },
                map -> commit(group, map));
      } catch (LaterFormatException impossible) {
        throw new AssertionError(impossible);
      }
    }
  }

  private void commit(Group group, LogPosition position, Change change) {
    Log log = change.log;
    cluster.check(
        groupOf(log) == group, "group %d has changed %s after a split", group.number, log);
    cluster.check(
        log.isUncertain
            ? log.includes(change.before, log.committed)
            : change.before.equals(log.committed.after),
        "the leader of group %d has read%n  %s from %s, which should have%n  %s",
        group.number,
        change.before,
        log,
        log.committed.after);
    log.isUncertain = false;
    log.committed = change;
    committedSerials.add(change.serial);
    group.changesOf(log).put(position.index(), change);
  }

  private void commit(Group group, ClusterMap map) {
    if (group.number == KeySpace.METADATA) {
      Assignment before = assignment;
      assignment = map.assignment();
      removed = map.removed();
      for (Group each : before == null ? List.<Group>of() : groups) {
        for (Endpoint node : assignment.of(each.number)) {
          if (!before.of(each.number).isEmpty() && !before.of(each.number).contains(node)) {
            cluster.faults.onMove(each, node);
          }
        }
      }
    } else if (map.groups().size() > groups.size()) {
      keys = map.keys();
      inherit(map.group(groups.size()));
    }
  }

  @Override
  public void onViolation(UUID id, String what) {
    cluster.check(false, "Raft group %s: %s", group(id).map(each -> each.number), what);
  }
}
