package io.herald.lookup.registry;

import akka.cluster.ClusterEvent;
import akka.cluster.Member;
import akka.cluster.MemberStatus;
import akka.cluster.UniqueAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.Optional;
import java.util.Set;

/** The members of the cluster, and the time of their last change. */
final class RegistryMembers {
  private final NodeId self;
  private final Set<NodeId> members = new HashSet<>();
  private final Set<NodeId> up = new HashSet<>();
  private final Set<NodeId> unreachable = new HashSet<>();
  private Optional<String> leader = Optional.empty();
  private Instant lastChange;

  /** This node is considered to be serving until a cluster event indicates otherwise. */
  RegistryMembers(NodeId self, Instant now) {
    this.self = self;
    this.up.add(self);
    this.lastChange = now;
  }

  static NodeId nodeId(UniqueAddress address) {
    return new NodeId(address.address().toString(), address.longUid());
  }

  Nodes nodes() {
    Set<NodeId> serving = new HashSet<>(up);
    serving.removeAll(unreachable);
    return new Nodes(self, members, serving);
  }

  /** Whether this node is the leader, which performs cleanup for the whole cluster. */
  boolean isLeader() {
    return leader.map(self.address()::equals).orElse(false);
  }

  /** Whether membership has been stable, with all members reachable, for this long. */
  boolean isSettled(Duration settleAfter, Instant now) {
    return unreachable.isEmpty() && !lastChange.plus(settleAfter).isAfter(now);
  }

  /**
   * Replaces all members, for nodes that are connected without Akka Cluster; see {@link #apply}.
   */
  boolean replace(Set<NodeId> present, Set<NodeId> serving, Instant now) {
    if (members.equals(present) && up.equals(serving)) {
      return false;
    }
    lastChange = now;
    members.clear();
    members.addAll(present);
    up.clear();
    up.addAll(serving);
    unreachable.clear();
    unreachable.addAll(present);
    unreachable.removeAll(serving);
    return true;
  }

  /** Applies an event; returns whether {@link #nodes} changed. */
  boolean apply(ClusterEvent.ClusterDomainEvent event, Instant now) {
    if (event instanceof ClusterEvent.LeaderChanged changed) {
      leader = Optional.ofNullable(changed.getLeader()).map(Object::toString);
      return false;
    }
    if (event instanceof ClusterEvent.UnreachableMember lost) {
      lastChange = now;
      return unreachable.add(nodeId(lost.member().uniqueAddress()));
    }
    if (event instanceof ClusterEvent.ReachableMember found) {
      lastChange = now;
      return unreachable.remove(nodeId(found.member().uniqueAddress()));
    }
    if (event instanceof ClusterEvent.MemberEvent change) {
      lastChange = now;
      return apply(change.member());
    }
    return false;
  }

  private boolean apply(Member member) {
    NodeId node = nodeId(member.uniqueAddress());
    MemberStatus status = member.status();
    if (status == MemberStatus.removed()) {
      unreachable.remove(node);
      up.remove(node);
      return members.remove(node);
    }
    boolean serves = status == MemberStatus.up() || status == MemberStatus.weaklyUp();
    boolean hasChanged = serves ? up.add(node) : up.remove(node);
    return members.add(node) || hasChanged;
  }

  /**
   * One node's view of the cluster membership.
   *
   * @param self the node whose view this is
   * @param members nodes whose entries count; includes unreachable ones until the cluster removes
   *     them
   * @param serving members that are up, reachable and not stopping
   */
  record Nodes(NodeId self, Set<NodeId> members, Set<NodeId> serving) {
    Nodes {
      members = Set.copyOf(members);
      serving = Set.copyOf(serving);
    }

    /** The view of a node before the first cluster event. */
    static Nodes only(NodeId self) {
      return new Nodes(self, Set.of(), Set.of());
    }

    /** Whether a node's producers are listed; this node's own always are. */
    boolean isMember(NodeId node) {
      return node.equals(self) || members.contains(node);
    }
  }
}
