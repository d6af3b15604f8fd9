package io.herald.cluster.membership;

import akka.actor.typed.ActorSystem;
import io.herald.cluster.node.NodeId;
import java.util.List;
import java.util.Set;

/** This node's copy of the lookup registry. It survives restarts of the gossip actor system. */
public interface ReplicatedRegistry {
  /** Replicates the whole registry, and all later changes, through this system's Akka cluster. */
  void attach(ActorSystem<?> gossip);

  /** Stops using the attached system. The registry still serves queries and accepts changes. */
  void detach();

  /** Checksums of fixed ranges of the registry, which show whether two nodes have converged. */
  List<Long> checksums();

  /** Sets the cluster's members. {@code serving} is the reachable subset of {@code present}. */
  void members(Set<NodeId> present, Set<NodeId> serving);
}
