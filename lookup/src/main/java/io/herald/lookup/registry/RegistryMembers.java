package io.herald.lookup.registry;

import io.herald.cluster.node.NodeId;
import java.time.Duration;
import java.time.Instant;
import java.util.Set;

/** The members of the cluster, and the time of their last change. */
final class RegistryMembers {
  private Nodes nodes;
  private Instant lastChange;

  /** Starts with this node as the only one that is serving. */
  RegistryMembers(NodeId self, Instant now) {
    this.nodes = new Nodes(self, Set.of(self), Set.of(self));
    this.lastChange = now;
  }

  Nodes nodes() {
    return nodes;
  }

  /** Whether this node is the first member, which cleans up the registry for all. */
  boolean isFirst() {
    return nodes.members().stream().allMatch(node -> nodes.self().compareTo(node) <= 0);
  }

  /** Whether membership has been stable, with all members reachable, for this long. */
  boolean isSettled(Duration settleAfter, Instant now) {
    return nodes.serving().containsAll(nodes.members())
        && !lastChange.plus(settleAfter).isAfter(now);
  }

  /** Replaces all members; returns whether {@link #nodes} changed. */
  boolean replace(Set<NodeId> present, Set<NodeId> serving, Instant now) {
    Nodes next = new Nodes(nodes.self(), present, serving);
    if (next.equals(nodes)) {
      return false;
    }
    nodes = next;
    lastChange = now;
    return true;
  }

  /**
   * One node's view of the cluster membership.
   *
   * @param self the node whose view this is
   * @param members nodes whose entries count; may include unreachable ones
   * @param serving members that are reachable
   */
  record Nodes(NodeId self, Set<NodeId> members, Set<NodeId> serving) {
    Nodes {
      members = Set.copyOf(members);
      serving = Set.copyOf(serving);
    }

    /** The view of a node that knows no members yet. */
    static Nodes only(NodeId self) {
      return new Nodes(self, Set.of(), Set.of());
    }

    /** Whether a node's producers are listed; this node's own always are. */
    boolean isMember(NodeId node) {
      return node.equals(self) || members.contains(node);
    }
  }
}
