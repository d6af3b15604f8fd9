package io.herald.cluster.membership;

import java.util.List;
import java.util.Optional;

/**
 * The nodes and Raft groups of a replicated store, as one node sees them. Addresses are cluster
 * addresses. Both lists are empty until that node knows its cluster.
 *
 * @param groups in the order of their numbers, which are also shard numbers
 * @param warnings sentences for the operator about repairs or removals that cannot proceed
 */
public record ClusterLayout(List<Node> nodes, List<Group> groups, List<String> warnings) {
  /** The layout of a store without replicas. */
  public static final ClusterLayout NONE = new ClusterLayout(List.of(), List.of(), List.of());

  /** Whether a node should hold replicas. */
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
   * @param zone empty if it has none
   * @param silentSeconds for how long it has not responded; 0 if it is responsive
   * @param freeBytes on its disk; 0 if unknown, like {@code totalBytes}
   */
  public record Node(
      String address,
      String zone,
      NodeState state,
      boolean responsive,
      long silentSeconds,
      long freeBytes,
      long totalBytes) {}

  /** A replica's part in a move. */
  public enum ReplicaState {
    /** A voter that stays. */
    MEMBER,
    /** Being built, and not a voter yet. */
    ADDING,
    /** A voter that is removed once the group is complete without it. */
    REMOVING
  }

  /**
   * A replica of a group.
   *
   * @param online whether its node responds and runs this replica
   * @param copiedPercent 0 to 99 while it is being built or catches up from a snapshot; otherwise
   *     100
   */
  public record Replica(String address, ReplicaState state, boolean online, int copiedPercent) {}

  /**
   * A Raft group.
   *
   * @param holdsMessages false for the metadata group
   * @param bytes the approximate size of one replica
   * @param problem why the group is unavailable for longer than an election, with its surviving
   *     replicas and what helps
   */
  public record Group(
      int number,
      boolean holdsMessages,
      Optional<String> leader,
      List<Replica> replicas,
      long bytes,
      Optional<String> problem) {}

  /**
   * The progress of a node's removal.
   *
   * @param disk identifies the node's data directory, and so the removal
   * @param remainingReplicas the groups that have not confirmed that they no longer need the node
   * @param running whether the node responds with that disk
   * @param obstacles why those groups are not moving; empty if they are
   */
  public record Removal(
      String disk, int remainingReplicas, boolean running, List<String> obstacles) {}
}
