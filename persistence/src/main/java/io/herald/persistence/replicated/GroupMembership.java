package io.herald.persistence.replicated;

import akka.Done;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.Admission;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.membership.Placement;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.GroupState;
import io.herald.persistence.replicated.raft.LocalReplica;
import io.herald.persistence.replicated.raft.RemoteReplica;
import io.herald.persistence.replicated.raft.ReplicaStateMachine;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.ToIntFunction;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Manages the members of all Raft groups, including adding and removing nodes ({@link Placement}).
 *
 * @param seeds the nodes that should hold replicas, according to this node's settings
 * @param zones the zones of this node and of every node that responded to the last poll;
 *     thread-safe
 */
record GroupMembership(
    RaftMember self,
    List<Endpoint> seeds,
    List<LocalReplica> groups,
    RaftLeadership leadership,
    ToIntFunction<String> partOf,
    Map<Endpoint, String> zones) {
  private static final Logger LOG = LoggerFactory.getLogger(GroupMembership.class);

  /** Long enough for an election. */
  private static final long MARKING_NANOS = TimeUnit.SECONDS.toNanos(10);

  private static final int REMOVAL_ATTEMPTS = 30;
  private static final long REMOVAL_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** All replica nodes, reachable or not; empty if unknown. */
  List<Endpoint> nodes() {
    return groups.isEmpty() ? List.of() : groups.get(0).nodes();
  }

  /** See {@link io.herald.persistence.journal.Replication#allIds}. */
  List<String> allIds(List<String> here) throws IOException {
    List<String> all = new ArrayList<>(here);
    for (LocalReplica group : groups) {
      if (!group.isMember()) { // local data may be incomplete or stale
        all.removeIf(left -> partOf.applyAsInt(left) == group.number());
        all.addAll(idsElsewhere(group));
      }
    }
    return all;
  }

  /** Queries the leader, falling back to any node with a replica. */
  private List<String> idsElsewhere(LocalReplica group) throws IOException {
    var silent = new IOException("no replica of one of the Raft groups is responding");
    for (RaftMember node :
        Stream.concat(group.leader().stream(), groups.get(0).others().stream()).toList()) {
      try {
        return new RemoteReplica(group.group(), node).ids();
      } catch (IOException none) {
        silent.addSuppressed(none);
      }
    }
    if (canWait(group)) {
      return List.of(); // this group's topics cannot run, but must not block other topics
    }
    throw silent;
  }

  /** Whether every group that this node needs has a leader. */
  boolean haveLeaders() {
    return !groups.isEmpty()
        && groups.stream().allMatch(group -> group.hasLeader() || canWait(group));
  }

  /**
   * Whether a group's lack of a leader affects only that group's topics. With three nodes, all
   * groups have the same members.
   */
  boolean canWait(LocalReplica group) {
    return !group.hasLeader()
        && group.number() > 0
        && nodes().size() > Placement.REPLICATION_FACTOR;
  }

  /** Removes a surplus member from a group, if all other replicas are intact. */
  void removeSurplus(LocalReplica group, Placement placement) throws IOException {
    Optional<Endpoint> surplus = placement.surplus(group.number());
    boolean isOwn = surplus.equals(Optional.of(self.node()));
    if (surplus.isEmpty()
        || (isOwn
            ? group.number() == 0
            : !group.leads() || !placement.leaving().contains(surplus.get()))
        || !areIntact(group, surplus.get(), placement.leaving())) {
      return;
    }
    if (isOwn && group.leads()) {
      RaftMember preferred = group.member(placement.preferredLeader(group.number()));
      List<RaftMember> targets =
          group.others().stream()
              .sorted(Comparator.comparing(other -> !other.equals(preferred)))
              .toList();
      if (!leadership.damper().isLoading()) {
        var unused = leadership.tryTransfer(group.number(), targets, true, "its replica is moving");
      }
    } else if (isOwn) {
      group.remove(self.node());
      leave(group);
    } else if (!group.group().isResponsive(group.member(surplus.get()))) {
      group.remove(surplus.get()); // it has been shut down
    }
  }

  /** Other departing nodes may already have been shut down. */
  private static boolean areIntact(LocalReplica group, Endpoint except, Set<Endpoint> leaving)
      throws IOException {
    for (RaftMember member : group.others()) {
      if (!member.node().equals(except)
          && !leaving.contains(member.node())
          && !new RemoteReplica(group.group(), member).fitness().countsAsReplica()) {
        return false;
      }
    }
    return true;
  }

  /** Deletes the removal markers of nodes that are no longer members. */
  void forgetRemoved(Placement placement) {
    if (groups.get(0).leads()) {
      for (Endpoint gone : placement.leaving()) {
        if (!nodes().contains(gone)) { // the next round retries a failure
          var unused = groups.get(0).group().replicate(GroupState.marker(gone, false));
        }
      }
    }
  }

  /** Deletes this node's replica of a group that it has left. */
  private void leave(LocalReplica group) {
    try {
      LOG.info(
          "This node is no longer a member of Raft group {}; deleting its replica", group.number());
      group.leave();
    } catch (IOException | RuntimeException e) {
      LOG.warn("Cannot delete the replica of Raft group {}: {}", group.number(), e.toString());
    }
  }

  /** Records which other nodes are reachable, and their zones. */
  void recordZones(Map<Endpoint, NodeStatus> answers) {
    Set<Endpoint> reachable = new HashSet<>(Set.of(self.node()));
    for (NodeStatus other : answers.values()) {
      reachable.add(other.self().node());
      zones.put(other.self().node(), other.zone());
    }
    zones.keySet().retainAll(reachable);
  }

  /** Joins and leaves groups according to the statuses of the other nodes. */
  void update(Map<Endpoint, NodeStatus> answers) {
    recordZones(answers);
    Set<Integer> wanted = placement().wanted(self.node());
    for (LocalReplica group : groups) {
      try {
        group.update(NodeStatus.parts(answers, group.number()), wanted.contains(group.number()));
        if (group.isExcluded() && group.number() > 0) {
          leave(group);
        }
      } catch (IOException | RuntimeException e) {
        LOG.debug("Cannot become a voting member of Raft group {} yet", group.number(), e);
      }
    }
  }

  /** The reason why this node cannot be a member; empty if it can. */
  Optional<String> rejectionReason() {
    return groups.get(0).isExcluded()
        ? Optional.of(
            ("this node (%s) has been removed from the replicated store. To add it"
                    + " again, move its data directory aside and restart it")
                .formatted(self.node()))
        : Optional.empty();
  }

  /** A message that explains what is blocking this node's startup. */
  String obstacle(NodeStatus own, Map<Endpoint, NodeStatus> answers) {
    LocalReplica group =
        groups.stream().filter(each -> !each.hasPlace()).findFirst().orElse(groups.get(0));
    Optional<RaftMember> leader = group.leader();
    if (leader.equals(Optional.of(self))) { // this node is the group's only member
      List<Endpoint> others = new ArrayList<>(nodes().size() > 1 ? nodes() : seeds);
      others.remove(self.node());
      return "Waiting until "
          + Admission.names(others, " or ")
          + " has copied this node's store; start them with empty data directories";
    }
    return leader
        .map(copied -> "Copying the store from " + copied.node())
        .orElseGet(
            () -> Admission.whyNoLeader(own, group.number(), group.members(), seeds, answers));
  }

  /** The current members of each group, from which the desired members are computed. */
  Placement placement() {
    boolean isNew = !nodes().contains(self.node());
    return new Placement(
        groups.stream().map(group -> Set.copyOf(group.nodes())).toList(),
        leaving(),
        isNew ? Set.copyOf(seeds) : Set.of(),
        Map.copyOf(zones));
  }

  /** The nodes that are marked for removal. */
  private Set<Endpoint> leaving() {
    return groups.get(0).machine().map(ReplicaStateMachine::leaving).orElse(Set.of());
  }

  /**
   * Removes a permanently lost node from all groups so that a new node can replace it.
   *
   * <p>The first group is processed last, so the node stays listed, and the call can be retried,
   * until it has been removed from all other groups.
   *
   * @return whether the node was a member
   * @throws IllegalStateException with a message for the operator, if a group has no leader
   */
  boolean removeMember(Endpoint gone) {
    boolean wasMember = false;
    for (int number = groups.size() - 1; number >= 0; number--) {
      LocalReplica group = groups.get(number);
      if (group.nodes().isEmpty()) {
        throw new IllegalStateException(
            "Raft group %d has no leader, so its members are unknown; try again".formatted(number));
      } else if (group.nodes().contains(gone)) {
        wasMember = true;
        removeWithRetries(group, gone);
      }
    }
    return wasMember;
  }

  /** Retries while a leader is being elected. */
  private static void removeWithRetries(LocalReplica group, Endpoint gone) {
    for (int attempt = 1; group.nodes().contains(gone); attempt++) {
      try {
        group.remove(gone);
        return;
      } catch (IOException e) {
        if (attempt == REMOVAL_ATTEMPTS) {
          throw new CompletionException(e);
        }
        LockSupport.parkNanos(REMOVAL_PAUSE_NANOS);
      }
    }
  }

  /**
   * Marks a node for removal, so that its replicas move to other nodes.
   *
   * @return the number of groups that may still need it
   * @throws IllegalStateException with a message for the operator, if the node cannot be removed
   */
  synchronized int remove(Endpoint node) throws IOException {
    Set<Endpoint> leaving = leaving();
    checkMayLeave(node, leaving);
    if (!leaving.contains(node)) {
      var unused = RemoteReplica.withRetries(() -> markLeaving(node), MARKING_NANOS, any -> true);
    }
    return (int) groups.stream().skip(1).filter(group -> mayNeed(group, node)).count();
  }

  /** Asks the leader, and waits until the marker has arrived here, for the next removal's check. */
  private Done markLeaving(Endpoint node) throws IOException {
    LocalReplica first = groups.get(0);
    RaftMember leader = first.leader().orElseThrow(() -> new IOException("there is no leader"));
    var unused =
        leader.equals(self)
            ? first.machine().orElseThrow().markLeaving(node)
            : new RemoteReplica(first.group(), leader).markLeaving(node);
    return first.group().catchUp().join();
  }

  /** Without a leader, the members of a group are not known for certain. */
  private static boolean mayNeed(LocalReplica group, Endpoint node) {
    return group.leader().isEmpty() || group.nodes().contains(node);
  }

  private void checkMayLeave(Endpoint node, Set<Endpoint> leaving) {
    if (!nodes().contains(node)) {
      throw new IllegalStateException(
          node + " holds no replicas; herald cluster status lists the nodes that do");
    }
    long staying =
        nodes().stream().filter(each -> !each.equals(node) && !leaving.contains(each)).count();
    if (staying < Placement.REPLICATION_FACTOR) {
      throw new IllegalStateException(
          ("each message must be stored on three nodes, and without %s there would be"
                  + " %d. Start another node first. If the node is permanently lost, use herald"
                  + " cluster replace")
              .formatted(node, staying));
    } else if (!leaving.contains(node) && !Placement.keepsQuorum(staying, nodes().size())) {
      throw new IllegalStateException(
          ("a removed node counts toward the quorum until it is shut down, and only %d"
                  + " of %d would be left. Shut down %s first, then repeat this command")
              .formatted(
                  staying,
                  nodes().size(),
                  Admission.names(nodes().stream().filter(leaving::contains).toList(), " and ")));
    }
  }
}
