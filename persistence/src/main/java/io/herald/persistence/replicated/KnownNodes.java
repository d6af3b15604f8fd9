package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.Admission;
import io.herald.persistence.replicated.membership.Assignment;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.membership.Placement;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.replica.LocalReplica;
import io.herald.persistence.replicated.replica.StoredIdentity;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/** The cluster's nodes as this node knows them, and which groups it waits for. Thread-safe. */
record KnownNodes(ReplicaSettings settings, StoredIdentity identity, List<LocalReplica> groups) {

  private RaftMember self() {
    return identity.current().self();
  }

  /**
   * All registered nodes, reachable or not. If none is registered yet, the Raft groups' members.
   */
  List<Endpoint> all() {
    List<Assignment.Node> registered =
        identity.current().map().map(ClusterMap::nodes).orElse(List.of());
    return registered.isEmpty()
        ? groups.stream().flatMap(group -> group.nodes().stream()).distinct().toList()
        : registered.stream().map(Assignment.Node::address).toList();
  }

  /** The seeds and all known nodes, except this one. */
  List<Endpoint> others() {
    return Stream.concat(settings.seeds().stream(), all().stream())
        .distinct()
        .filter(each -> !each.equals(settings.self()))
        .toList();
  }

  /** The other nodes that share a group with this node, now or according to the assignment. */
  Set<Endpoint> neighbors() {
    Set<Endpoint> found = new HashSet<>();
    for (LocalReplica group : groups) {
      if (identity.current().claim(group.number()).isPresent() || isWanted(group)) {
        found.addAll(group.nodes());
        found.addAll(identity.map().assignment().of(group.number()));
      }
    }
    found.remove(settings.self());
    return found;
  }

  private boolean isWanted(LocalReplica group) {
    return identity.map().wants(group.number(), self());
  }

  /** Whether every group that this node needs has a leader. */
  boolean haveLeaders() {
    return !groups.isEmpty()
        && groups.stream().allMatch(group -> group.hasLeader() || canWait(group));
  }

  /**
   * Whether this node may start without waiting for a leaderless group. That requires more than
   * three nodes, because otherwise every group is on every node.
   */
  boolean canWait(LocalReplica group) {
    return !group.hasLeader() && hasSpareNodes();
  }

  private boolean hasSpareNodes() {
    return all().size() > Placement.REPLICATION_FACTOR;
  }

  /**
   * This node's startup progress in a Raft group. Startup does not wait for a replica that is being
   * moved to this node.
   */
  StartupProgress.Group progress(LocalReplica group) {
    boolean isKnown =
        identity.map().hasRegistered(self())
            || (!identity.map().nodes().isEmpty() && !identity.current().claims().isEmpty());
    boolean isNeedless = group.isCompleteElsewhere() || (group.isElsewhere() && hasSpareNodes());
    return new StartupProgress.Group(
        isKnown && group.hasPlace(), group.isMember() || isNeedless, canWait(group));
  }

  String obstacle(NodeStatus own, Map<Endpoint, NodeStatus> answers) {
    Optional<LocalReplica> awaited =
        groups.stream()
            .filter(each -> !each.hasPlace() || !progress(each).isJoined())
            .min(Comparator.comparing(LocalReplica::hasPlace));
    if (awaited.isEmpty()) {
      return "Waiting for the metadata group to register this node";
    }
    LocalReplica group = awaited.get();
    Optional<RaftMember> leader = group.leader();
    if (leader.equals(Optional.of(self()))) { // this node is the group's only member
      List<Endpoint> others = new ArrayList<>(all().size() > 1 ? all() : settings.seeds());
      others.remove(settings.self());
      return "Waiting until "
          + Admission.names(others, " or ")
          + " has copied this node's store; start them with empty data directories";
    }
    return leader
        .map(copied -> "Copying the store from " + copied.node())
        .orElseGet(
            () ->
                Admission.whyNoLeader(
                    own, group.number(), group.members(), settings.seeds(), answers));
  }
}
