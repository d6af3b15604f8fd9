package io.herald.persistence.lease;

import akka.Done;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/**
 * The Raft groups of a replicated store. A group's topics and partitions should run on its leader,
 * where writes are fastest.
 */
public interface RaftGroups {
  /** The zero-based Raft group of a lease key; the same on all nodes. */
  int groupOf(String leaseKey);

  /** The cluster address of a group's leader; empty if there is currently none. */
  Optional<String> leaderOf(int part);

  /**
   * The cluster addresses of the nodes that can access a group, although with higher latency than
   * its leader; empty if unknown.
   */
  List<String> eligibleNodes(int part);

  /**
   * Checks whether a node can keep running a group's topics for now. It cannot if its disk is slow
   * or full, its replica is damaged or missing, or it does not respond within a second. A node that
   * is shutting down counts as fit, because it hands off its topics itself.
   *
   * @param node its cluster address
   */
  CompletionStage<Boolean> isFit(String node, int part);

  /** Whether this node's disk is so slow that other nodes should run its topics. Does not block. */
  boolean isDiskSlow();

  PeerDisks peerDisks();

  /** RPC to the other nodes that hold replicas. */
  NodeCalls calls();

  /** Transfers leadership of all groups to other nodes before this node stops. */
  CompletionStage<Done> leave();

  /**
   * Compares the replicas on all nodes, which may take hours.
   *
   * @param isNew whether to start a new comparison if none is running
   * @return the results so far of the latest comparison
   */
  ComparisonResult compareReplicas(boolean isNew);

  /**
   * The result of comparing the replicas on all nodes.
   *
   * @param isComplete whether the comparison has finished
   * @param silent the nodes that could not be compared
   * @param differences at most 1000
   */
  record ComparisonResult(
      boolean isComplete, List<String> silent, List<ReplicaDifference> differences) {
    public ComparisonResult {
      silent = List.copyOf(silent);
      differences = List.copyOf(differences);
    }
  }

  /**
   * Events that are damaged or missing on a node.
   *
   * @param node its cluster address
   * @param persistenceId the persistence ID of the events
   * @param fromEvent the first sequence number that may be affected
   * @param toEvent the last one; 0 if unknown
   * @param fromOffset the offset of the first message in the events; -1 if they have none
   * @param toOffset the last one
   * @param what a description of the problem
   */
  record ReplicaDifference(
      String node,
      String persistenceId,
      long fromEvent,
      long toEvent,
      long fromOffset,
      long toOffset,
      String what) {}
}
