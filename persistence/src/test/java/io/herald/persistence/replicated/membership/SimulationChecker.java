package io.herald.persistence.replicated.membership;

import io.herald.cluster.membership.ClusterLayout.NodeState;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.DiskIdentity.Cluster;
import io.herald.persistence.replicated.membership.SimulatedReplica.Change;
import io.herald.persistence.replicated.membership.SimulatedReplica.Entry;
import io.herald.persistence.replicated.membership.SimulatedReplica.Log;
import io.herald.persistence.replicated.membership.SimulatedReplica.MapChange;
import io.herald.persistence.replicated.membership.SimulatedReplica.Write;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;

/** Knows what the groups of a {@link ClusterSimulation} have committed, and checks its safety. */
final class SimulationChecker {
  private final Map<UUID, List<Entry>> committed = new HashMap<>();
  private final Map<List<?>, RaftMember> leaders = new HashMap<>(); // by group ID and term
  private final Log[] acknowledged; // by key
  private final long[] epochs; // by key: that of its last write

  /** For each key that a recovery may roll back, the oldest acceptable serial number. */
  private final Map<Integer, Integer> announced = new HashMap<>();

  private Optional<ClusterMap> truth = Optional.empty(); // has the groups, but no assignment
  private int writes;

  SimulationChecker(int keys) {
    acknowledged = new Log[keys];
    Arrays.fill(acknowledged, Log.EMPTY);
    epochs = new long[keys];
  }

  static void check(boolean holds, String otherwise, Object subject) {
    if (!holds) {
      throw new AssertionError(otherwise + ": " + subject);
    }
  }

  /** The groups that own the keys, whether or not any node knows all of them. */
  List<ClusterMap.Group> groups() {
    return truth.map(ClusterMap::groups).orElse(List.of());
  }

  KeySpace keys() {
    return truth.orElseThrow().keys();
  }

  int writes() {
    return writes;
  }

  Log acknowledged(int key) {
    return acknowledged[key];
  }

  /** Lost nodes can continue a superseded group until they reach a survivor. */
  boolean isCurrent(ClusterMap.Group group) {
    return group.number() < groups().size() && groups().get(group.number()).id().equals(group.id());
  }

  void onBootstrap(Cluster cluster, Log[] store) {
    truth = Optional.of(cluster.initialMap());
    System.arraycopy(store, 0, acknowledged, 0, store.length);
    Arrays.fill(epochs, 0);
    announced.clear();
  }

  void onClusterGone() {
    truth = Optional.empty();
  }

  private List<Entry> committed(SimulatedReplica replica) {
    return committed.computeIfAbsent(replica.group.id(), any -> new ArrayList<>());
  }

  void onElected(RaftMember member, SimulatedReplica leader) {
    RaftMember first =
        leaders.computeIfAbsent(List.of(leader.group.id(), leader.term), any -> member);
    check(first.equals(member), "a term has two leaders", leader.group);
    check(
        committedEntries(leader) == committed(leader).size(),
        "a leader lacks committed entries",
        leader.group);
  }

  private int committedEntries(SimulatedReplica replica) {
    List<Entry> all = committed(replica);
    int same = Math.min(all.size(), replica.log.size());
    while (same > 0 && !all.get(same - 1).equals(replica.log.get(same - 1))) {
      same--;
    }
    return same;
  }

  void onCommit(SimulatedReplica leader) {
    List<Entry> all = committed(leader);
    while (all.size() < leader.committed) {
      Entry entry = leader.log.get(all.size());
      all.add(entry);
      Change change = entry.change().filter(any -> isCurrent(leader.group)).orElse(null);
      if (change instanceof Write write) {
        check(entry.configuration().members().size() > 1, "only one disk has a write", write);
        onWrite(leader.group, entry.term(), write);
      } else if (change instanceof MapChange next && next.map().groups().size() > groups().size()) {
        truth = truth.map(known -> known.merge(next.map()));
      }
    }
  }

  private void onWrite(ClusterMap.Group group, long term, Write write) {
    int key = write.key();
    check(keys().groupOf(key) == group.number(), "a key is in two groups", write);
    check(group.epoch(term) >= epochs[key], "the epoch of a key has decreased", write);
    checkData(key, write.before());
    epochs[key] = group.epoch(term);
    acknowledged[key] = write.after();
    writes++;
  }

  /** Checks the data with which a key's leader works. */
  void checkData(int key, Log found) {
    Integer oldest = announced.remove(key);
    if (oldest != null) {
      check(found.serial() >= oldest, "a recovery has lost data that had survived", key);
      acknowledged[key] = found;
    }
    check(found.equals(acknowledged[key]), "acknowledged data is lost", key);
  }

  /** The announced groups may lose what none of their surviving members had in its Raft log. */
  void onRecovery(Recovery recovery, List<SimulatedReplica> survivors) {
    KeySpace known = recovery.map().keys();
    Set<Integer> restarted =
        recovery.restarts().stream().map(Recovery.Restart::group).collect(Collectors.toSet());
    for (int key = 0; key < acknowledged.length; key++) {
      if (restarted.contains(known.groupOf(key))) {
        announced.put(key, 0);
        epochs[key] = known.groupOf(key) == keys().groupOf(key) ? epochs[key] : 0;
      }
    }
    for (SimulatedReplica survivor : survivors) {
      for (Entry entry : survivor.log.subList(0, committedEntries(survivor))) {
        if (entry.change().orElse(null) instanceof Write write
            && known.groupOf(write.key()) == survivor.group.number()) {
          announced.put(write.key(), Math.max(announced.get(write.key()), write.after().serial()));
        }
      }
    }
    // A split that only the lost nodes knew of is lost with them.
    truth =
        truth.map(
            all ->
                restarted.contains(known.nextToSplit())
                    ? recovery.map()
                    : all.merge(recovery.map()));
  }

  /** Checks that no two replicas of a node may change the same key. */
  void onClaims(DiskIdentity identity) {
    var isClaimed = new boolean[acknowledged.length];
    for (int group : identity.claims().keySet()) {
      KeySpace keys = identity.keysFor(group);
      for (int key = 0; key < isClaimed.length; key++) {
        if (keys.groupOf(key) == group) {
          check(!isClaimed[key], "two replicas of a node claim a key", identity.self());
          isClaimed[key] = true;
        }
      }
    }
  }

  /** Checks that a disk that is banned, or that the operator may wipe, has no last copy. */
  void onDiscarded(RaftMember disk) {
    for (ClusterMap.Group group : groups()) {
      List<Entry> log = committed.getOrDefault(group.id(), List.of());
      List<RaftMember> members =
          log.isEmpty() ? group.founders() : log.get(log.size() - 1).configuration().members();
      check(
          !members.contains(disk) || members.size() > Placement.REPLICATION_FACTOR,
          "a disk is discarded while group " + group.number() + " needs it",
          disk);
    }
  }

  /** Checks that a removal starts only if its replicas have somewhere to go. */
  static void onRemoval(ClusterMap before, ClusterMap after, Set<Endpoint> responding) {
    check(
        after.activeNodes().equals(before.activeNodes())
            || after.activeNodes().stream().filter(responding::contains).count()
                >= Placement.REPLICATION_FACTOR,
        "a removal leaves too few running nodes",
        responding);
  }

  /** Checks a decision of a controller that hears from the given nodes. */
  static void onPlan(ClusterMap before, ClusterMap after, Set<Endpoint> responding) {
    List<Assignment.Node> silent =
        before.nodes().stream()
            .filter(
                node -> node.state() == NodeState.ACTIVE && !responding.contains(node.address()))
            .toList();
    check(
        3 * silent.size() < after.nodes().size() || after.nodes().containsAll(silent),
        "a node is replaced while a third is silent",
        silent);
  }
}
