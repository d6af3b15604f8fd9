package io.herald.persistence.replicated.status;

import io.herald.cluster.membership.ReplicaReport;
import io.herald.cluster.runtime.RaftBusyTimes;
import java.util.List;
import java.util.Optional;

/** What the broker needs to know about the disks and replicas of a replicated store. */
public interface RaftGroups {
  /**
   * Whether this node's disk is slow, stalled or failing, so that other nodes run its topics. Does
   * not block.
   */
  boolean isDiskSlow();

  /** How busy each group is that has a replica on this node. Does not block. */
  List<RaftBusyTimes> busyTimes();

  PeerDisks peerDisks();

  PeerArchives peerArchives();

  /** The cluster's unique ID; empty until this node has bootstrapped or discovered its cluster. */
  Optional<String> clusterId();

  /** When a node last detected that its data directory was copied, in epoch millis; 0 = never. */
  long copiedMillis();

  /**
   * Compares the replicas on all nodes, which may take hours.
   *
   * @param isNew whether to start a new comparison if none is running
   * @return the results so far of the latest comparison
   */
  ReplicaReport compareReplicas(boolean isNew);
}
