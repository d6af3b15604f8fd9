package io.herald.persistence.lease;

import java.util.List;

/** What the broker needs to know about the disks and replicas of a replicated store. */
public interface RaftGroups {
  /** Whether this node's disk is so slow that other nodes should run its topics. Does not block. */
  boolean isDiskSlow();

  PeerDisks peerDisks();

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
