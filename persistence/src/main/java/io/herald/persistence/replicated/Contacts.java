package io.herald.persistence.replicated;

import io.herald.cluster.runtime.NodeClock;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.NodeStatus;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * Tracks this node's contacts: the nodes that it reliably reaches on both the Raft port and the
 * cluster port. The {@link LeaderPolicy} prefers leaders with more contacts. One thread calls
 * {@link #update}; the other methods are thread-safe.
 */
final class Contacts {

  private final Endpoint self;

  private final UnstableLinks links = new UnstableLinks();

  /** Supplies the status of each node that responds on the Raft port. */
  private final Supplier<Map<Endpoint, NodeStatus>> statuses;

  private volatile boolean isStarting = true;
  private volatile Set<Endpoint> unstable = Set.of();
  private volatile Supplier<Set<Endpoint>> reachable = Set::of;

  Contacts(Endpoint self, Supplier<Map<Endpoint, NodeStatus>> statuses) {
    this.self = self;
    this.statuses = statuses;
  }

  /** Sets the source of the nodes that this one reaches on the cluster port. */
  void reachable(Supplier<Set<Endpoint>> nodes) {
    reachable = nodes;
    isStarting = false;
  }

  /**
   * Whether this node is still starting, in which case it reports that it reaches no other node.
   */
  boolean isStarting() {
    return isStarting;
  }

  /** The nodes that this one reaches on both ports, over a link that is stable at both ends. */
  Set<Endpoint> nodes() {
    Map<Endpoint, NodeStatus> known = statuses.get();
    return reachable.get().stream()
        .filter(known::containsKey)
        .filter(
            node ->
                !unstable.contains(node) && !known.get(node).activity().unstable().contains(self))
        .collect(Collectors.toSet());
  }

  boolean hears(Endpoint node) {
    return reachable.get().contains(node);
  }

  /** The nodes to which this node's connections keep breaking. */
  Set<Endpoint> unstable() {
    return unstable;
  }

  /**
   * Whether this node reaches no node on the cluster port, although other nodes report over the
   * Raft port that their connections work.
   */
  boolean isClusterPortCutOff() {
    return reachable.get().isEmpty()
        && statuses.get().values().stream()
            .anyMatch(other -> !other.activity().health().contacts().isEmpty());
  }

  /** Records the nodes to which a connection has broken since the last call. */
  void update(Set<Endpoint> broken) {
    unstable = links.onBreaks(broken, NodeClock.monotonicNanos());
  }
}
