package io.herald.persistence.replicated.membership;

import io.herald.cluster.membership.ClusterLayout;
import io.herald.cluster.membership.ClusterLayout.NodeState;
import io.herald.config.Endpoint;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;

/**
 * The rules for {@code herald cluster remove}, which removes a running or dead node. A removal
 * identifies the node by its disk ID, so it never affects a new node at the same address. {@link
 * Placement} moves the replicas. All methods reject a request by throwing an IllegalStateException
 * with a message for the operator.
 */
public final class Removal {
  private Removal() {}

  /** The member at an address. If there is none, returns a removed member that had this address. */
  public static RaftMember diskAt(ClusterMap map, Endpoint address) {
    return map.node(address)
        .map(Assignment.Node::member)
        .or(() -> map.removed().stream().filter(disk -> disk.node().equals(address)).findFirst())
        .orElseThrow(
            () ->
                new IllegalStateException(
                    address + " is not a member; herald cluster status lists the nodes that are"));
  }

  /** Marks a node as leaving in the cluster map. {@code survey} must have all nodes' statuses. */
  public static ClusterMap start(Survey survey, RaftMember disk) {
    ClusterMap map = survey.map();
    if (state(map, disk).orElse(NodeState.LEAVING) == NodeState.LEAVING) {
      return map;
    }
    int[] affected =
        survey.groups().filter(group -> survey.involved(group).contains(disk.node())).toArray();
    for (int group : affected) {
      if (!survey.hasQuorum(group)) {
        throw new IllegalStateException(
            "the replicas of %s cannot be rebuilt. %s"
                .formatted(disk.node(), survey.problem(group).orElseThrow()));
      }
    }
    ClusterMap next = with(map, disk, NodeState.LEAVING);
    if (affected.length > 0 || survey.isUp(disk.node())) {
      checkRoom(survey, next, disk.node());
    }
    return next;
  }

  private static void checkRoom(Survey survey, ClusterMap next, Endpoint address) {
    long staying =
        next.nodes().stream()
            .filter(each -> each.state() == NodeState.ACTIVE && survey.isUp(each.address()))
            .count();
    int replicas = Placement.REPLICATION_FACTOR * (next.groups().size() - 1);
    if (staying < Placement.REPLICATION_FACTOR) {
      throw new IllegalStateException(
          ("each message must be stored on three nodes, and without %s only %d would be"
                  + " running. Start another node first")
              .formatted(address, staying));
    } else if (staying * Placement.REPLICAS_MAX < replicas) {
      throw new IllegalStateException(
          ("the cluster has %d replicas and a node can store at most %d,"
                  + " so the %d nodes without %s are too few."
                  + " To shrink further, restore a backup to a new cluster")
              .formatted(replicas, Placement.REPLICAS_MAX, staying, address));
    }
  }

  /** Cancels a node's removal in the cluster map. Replica moves in progress are not canceled. */
  public static ClusterMap cancel(ClusterMap map, RaftMember disk) {
    NodeState state =
        state(map, disk)
            .orElseThrow(
                () ->
                    new IllegalStateException(
                        disk.node()
                            + " has already been removed, and can only join as a new node"));
    return state == NodeState.LEAVING ? with(map, disk, NodeState.ACTIVE) : map;
  }

  /** Reports the progress of a node's removal, which is complete once no group needs the node. */
  public static ClusterLayout.Removal progress(
      Survey survey, RaftMember disk, Placement.Plan plan) {
    ClusterMap map = survey.map();
    Optional<NodeState> state = state(map, disk);
    if (state.filter(known -> known != NodeState.LEAVING).isPresent()) {
      throw new IllegalStateException(
          "the removal of %s has been canceled, and it stays in the cluster"
              .formatted(disk.node()));
    }
    int[] needing =
        survey
            .groups()
            .filter(group -> !map.removed().contains(disk))
            .filter(
                group ->
                    !survey.hasReleased(group, disk)
                        || (state.isPresent() && hasAddress(survey, group, disk.node())))
            .toArray();
    // While any replica is being copied, do not report that a group cannot be moved.
    // The move in progress may free the disk space that the group needs.
    boolean isCopying = survey.groups().anyMatch(survey::isCopying);
    List<String> obstacles =
        IntStream.of(needing)
            .mapToObj(
                group ->
                    survey.leader(group).isEmpty()
                        ? survey.problem(group).or(() -> electing(group))
                        : Optional.ofNullable(plan.obstacles().get(group))
                            .filter(any -> !isCopying))
            .flatMap(Optional::stream)
            .toList();
    return new ClusterLayout.Removal(
        disk.toString(), needing.length, state.isPresent() && survey.responds(disk), obstacles);
  }

  private static Optional<String> electing(int group) {
    return Optional.of("Raft group %d has no responding leader".formatted(group));
  }

  /**
   * Whether the node at this address is a member of a group, or is assigned to it. This ignores
   * disk IDs, because the group may still list the node under the ID of an earlier disk.
   */
  private static boolean hasAddress(Survey survey, int group, Endpoint address) {
    return survey.presumedNodes(group).contains(address)
        || survey.map().assignment().of(group).contains(address);
  }

  /** A disk's state; empty if it has been removed, or if another disk now has its address. */
  private static Optional<NodeState> state(ClusterMap map, RaftMember disk) {
    return map.node(disk.node())
        .filter(node -> node.member().equals(disk))
        .map(Assignment.Node::state);
  }

  private static ClusterMap with(ClusterMap map, RaftMember disk, NodeState state) {
    return map.assigned(
        map.nodes().stream()
            .map(each -> each.member().equals(disk) ? each.in(state) : each)
            .toList(),
        map.assignment().replicas(),
        map.assignment().groups());
  }
}
