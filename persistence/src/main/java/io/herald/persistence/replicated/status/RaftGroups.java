package io.herald.persistence.replicated.status;

import io.herald.cluster.membership.ReplicaReport;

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
  ReplicaReport compareReplicas(boolean isNew);
}
