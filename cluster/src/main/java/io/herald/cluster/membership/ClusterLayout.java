package io.herald.cluster.membership;

import java.util.List;
import java.util.Optional;

/**
 * The nodes and Raft groups of a replicated store, as one node sees them. Addresses are cluster
 * addresses. Both lists are empty until that node knows its cluster.
 *
 * @param groups in the order of their numbers, which are also shard numbers
 * @param warnings sentences for the operator about sick disks, and about repairs or removals that
 *     cannot proceed
 */
public record ClusterLayout(List<Node> nodes, List<Group> groups, List<String> warnings) {
  public static final ClusterLayout NONE = new ClusterLayout(List.of(), List.of(), List.of());

  /** Whether a node should store replicas. */
  public enum NodeState {
    ACTIVE,
    /** Silent for longer than {@code --replace-after}. It becomes active again if it returns. */
    REPLACED,
    /** An operator has removed it. It is listed until it has no replicas and has been shut down. */
    LEAVING
  }

  /**
   * A registered node.
   *
   * @param zone empty if the node has no zone
   * @param silentSeconds how long the node has not responded; 0 if it is responsive
   * @param freeBytes the free space on its disk; this and {@code totalBytes} are 0 if unknown
   */
  public record Node(
      String address,
      String zone,
      NodeState state,
      boolean responsive,
      long silentSeconds,
      long freeBytes,
      long totalBytes) {}

  /** A replica's role while its group moves between nodes. */
  public enum ReplicaState {
    /** A voter that stays in the group. */
    MEMBER,
    /** Being built, and not a voter yet. */
    ADDING,
    /** A voter that will be removed once the group has enough replicas without it. */
    REMOVING
  }

  /**
   * A replica of a group.
   *
   * @param online whether its node responds and runs this replica
   * @param copiedPercent 0 to 99 while it is being built or catches up from a snapshot; otherwise
   *     100
   * @param unreachable the nodes with other replicas of the group that its node does not reliably
   *     reach on both the Raft port and the cluster port; empty if its node does not respond
   */
  public record Replica(
      String address,
      ReplicaState state,
      boolean online,
      int copiedPercent,
      List<String> unreachable) {}

  /**
   * A Raft group.
   *
   * @param hasMessages false for the metadata group
   * @param bytes the approximate size of one replica
   * @param problem why the group is unavailable, and how to fix that; empty during a normal
   *     election
   */
  public record Group(
      int number,
      boolean hasMessages,
      Optional<String> leader,
      List<Replica> replicas,
      long bytes,
      Optional<String> problem) {}

  /**
   * The progress of a node's removal.
   *
   * @param disk the ID of the node's data directory, which also identifies this removal
   * @param remainingReplicas the number of groups that have not yet confirmed that they no longer
   *     need the node
   * @param running whether the node is responding and still uses that data directory
   * @param obstacles why the remaining replicas cannot be moved; empty if they are moving
   */
  public record Removal(
      String disk, int remainingReplicas, boolean running, List<String> obstacles) {}
}
