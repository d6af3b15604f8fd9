package io.herald.persistence.replicated.membership;

import io.herald.cluster.membership.ClusterLayout.NodeState;
import io.herald.config.Endpoint;
import java.util.List;

/**
 * The controller's target placement of replicas ({@link Placement}). Nodes converge on it, but only
 * a group's Raft configuration determines who votes, so an outdated assignment cannot cause data
 * loss.
 *
 * @param version increases with each change; 0 before the first
 * @param nodes the registered nodes, at most one per address
 * @param replicas the nodes that should replicate each group; missing or empty if undecided
 * @param groups the target number of groups; groups split until it is reached
 */
public record Assignment(
    long version, List<Node> nodes, List<List<Endpoint>> replicas, int groups) {
  static final Assignment NONE = new Assignment(0, List.of(), List.of(), 0);

  /** A registered node; its zone is empty if it has none. */
  public record Node(RaftMember member, String zone, NodeState state) {
    public Endpoint address() {
      return member.node();
    }

    Node in(NodeState next) {
      return new Node(member, zone, next);
    }
  }

  /** The nodes that should replicate a group; empty if undecided. */
  public List<Endpoint> of(int group) {
    return group < replicas.size() ? replicas.get(group) : List.of();
  }
}
