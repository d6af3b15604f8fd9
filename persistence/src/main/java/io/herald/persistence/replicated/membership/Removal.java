package io.herald.persistence.replicated.membership;

import io.herald.cluster.membership.ClusterLayout.NodeState;
import io.herald.config.Endpoint;
import java.util.List;
import java.util.Optional;

/**
 * The rules for {@code herald cluster remove}, for a node that is running or dead. {@link
 * Placement} then moves its replicas.
 *
 * @param map with the node marked as leaving
 * @param remainingReplicas the number of groups that still need the node
 */
public record Removal(ClusterMap map, int remainingReplicas) {
  /**
   * Starts a removal, or reports its progress.
   *
   * @param survey of all nodes
   * @throws IllegalStateException with a message for the operator, if the node cannot be removed
   */
  public static Removal of(Survey survey, Endpoint address) {
    ClusterMap map = survey.map();
    Optional<Assignment.Node> node = map.node(address);
    if (node.isEmpty()) {
      if (map.removed().stream().map(RaftMember::node).noneMatch(address::equals)) {
        throw new IllegalStateException(
            address + " is not a member; herald cluster status lists the nodes that are");
      }
      return new Removal(map, 0);
    }
    Assignment now = map.assignment();
    int[] needing =
        survey
            .groups()
            .filter(
                group -> survey.nodes(group).contains(address) || now.of(group).contains(address))
            .toArray();
    List<Assignment.Node> nodes =
        map.nodes().stream()
            .map(each -> each.equals(node.get()) ? each.in(NodeState.LEAVING) : each)
            .toList();
    NodeState state = node.get().state();
    if (state == NodeState.ACTIVE || (state == NodeState.REPLACED && needing.length > 0)) {
      for (int group : needing) {
        if (!survey.hasQuorum(group)) {
          throw new IllegalStateException(
              "the replicas of %s cannot be rebuilt. %s"
                  .formatted(address, survey.problem(group).orElseThrow()));
        }
      }
      checkRoom(
          map, address, nodes.stream().filter(each -> each.state() == NodeState.ACTIVE).count());
    }
    return new Removal(map.assigned(nodes, now.replicas(), now.groups()), needing.length);
  }

  private static void checkRoom(ClusterMap map, Endpoint address, long staying) {
    int replicas = Placement.REPLICATION_FACTOR * (map.groups().size() - 1);
    if (staying < Placement.REPLICATION_FACTOR) {
      throw new IllegalStateException(
          ("each message must be stored on three nodes, and without %s there would be"
                  + " %d. Start another node first")
              .formatted(address, staying));
    } else if (staying * Placement.REPLICAS_MAX < replicas) {
      throw new IllegalStateException(
          ("the cluster has %d replicas and a node can hold %d, so the %d nodes without %s are"
                  + " too few. To shrink further, restore a backup to a new cluster")
              .formatted(replicas, Placement.REPLICAS_MAX, staying, address));
    }
  }
}
