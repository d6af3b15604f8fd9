package io.herald.cluster.membership;

import akka.Done;
import io.herald.cluster.node.NodeId;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletionStage;

/** This node's copy of the lookup registry, whose changes travel with the heartbeats. */
public interface ReplicatedRegistry {
  /** The changes to a node's registry up to a revision, keyed by part number. */
  record Changes(long upTo, Map<Integer, byte[]> parts) {}

  /** The revision of this node's registry, which increases with every change. */
  long revision();

  /** The oldest changes after the given revision, stopping once they exceed {@code bytesMax}. */
  Changes changesSince(long revision, int bytesMax);

  /** Merges parts of another node's registry. Completes when they are visible on this node. */
  CompletionStage<Done> merge(Map<Integer, byte[]> parts);

  /** Sets the nodes whose producers are listed; {@code serving} is the reachable subset. */
  void members(Set<NodeId> present, Set<NodeId> serving);
}
