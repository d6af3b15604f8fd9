package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.NodeStatus;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Polls the statuses of the other nodes, for {@link Connectivity} and {@link ReplicaMonitor}. One
 * thread calls {@link #poll}; the other methods are thread-safe.
 */
final class Contacts {
  /** The time between two calls of {@link #poll}. */
  static final long INTERVAL_MILLIS = 500;

  /**
   * While this node has contact with all others and is in sync, only every sixth call asks them.
   */
  private static final int POLLS_PER_REQUEST = 6;

  private final Endpoint self;
  private final Function<Endpoint, CompletableFuture<Optional<NodeStatus>>> ask;
  private final Connectivity rule = new Connectivity();
  private final Set<Endpoint> asked = ConcurrentHashMap.newKeySet();

  /** The contact counts of the nodes that responded to their last request on the Raft port. */
  private final Map<Endpoint, Integer> reported = new ConcurrentHashMap<>();

  /** The nodes whose connections to this one keep breaking. Only the caller can tell. */
  private final Set<Endpoint> unstableThere = ConcurrentHashMap.newKeySet();

  private final Map<Endpoint, NodeStatus> unread = new ConcurrentHashMap<>();
  private volatile boolean isStarting = true;
  private volatile Set<Endpoint> unstable = Set.of();
  private volatile Supplier<Set<Endpoint>> reachable = Set::of;
  private int polls;

  /**
   * Creates an instance without contacts.
   *
   * @param ask requests a node's status; completes with empty if it does not respond
   */
  Contacts(Endpoint self, Function<Endpoint, CompletableFuture<Optional<NodeStatus>>> ask) {
    this.self = self;
    this.ask = ask;
  }

  /** Sets the source of the nodes that this one reaches on the cluster port. */
  void reachable(Supplier<Set<Endpoint>> nodes) {
    reachable = nodes;
    isStarting = false;
  }

  /** Whether this node counts no contacts yet, because it cannot run topics. */
  boolean isStarting() {
    return isStarting;
  }

  /** The statuses that have arrived since the last call. Only the polling thread may call this. */
  Map<Endpoint, NodeStatus> takeStatuses() {
    Map<Endpoint, NodeStatus> taken = Map.copyOf(unread);
    taken.forEach(unread::remove);
    return taken;
  }

  /** The number of nodes that this one reaches on both ports, over a stable link. */
  int count() {
    return (int)
        reachable.get().stream()
            .filter(reported::containsKey)
            .filter(node -> !unstable.contains(node) && !unstableThere.contains(node))
            .count();
  }

  /** The nodes to which this node's connections keep breaking. */
  Set<Endpoint> unstable() {
    return unstable;
  }

  /** Whether other nodes have contacts, but this one reaches them only on the Raft port. */
  boolean isClusterPortCutOff() {
    return reachable.get().isEmpty() && reported.values().stream().anyMatch(count -> count > 0);
  }

  /** Whether a node has at least as many contacts as this one. */
  boolean isAsWellConnected(Endpoint node) {
    return reported.getOrDefault(node, 0) >= count();
  }

  /**
   * Asks each node separately, so that a silent one delays nothing. Does not block.
   *
   * @param broken the nodes to which a connection has broken since the last call
   * @return the nodes that should lead instead of this one, best first
   */
  List<Endpoint> poll(
      List<Endpoint> others, Set<Endpoint> broken, boolean isInSync, boolean isLoading) {
    unstable = rule.onBreaks(broken, System.nanoTime());
    reported.keySet().retainAll(others);
    int own = count();
    boolean isDue = ++polls % POLLS_PER_REQUEST == 0 || own < others.size() || !isInSync;
    for (Endpoint node : others) {
      if (isDue && asked.add(node)) {
        var unused =
            ask.apply(node)
                .exceptionally(failure -> Optional.empty())
                .thenAccept(status -> onStatus(node, status));
      }
    }
    return rule.onPoll(own, Map.copyOf(reported), isLoading, System.nanoTime());
  }

  private void onStatus(Endpoint node, Optional<NodeStatus> status) {
    status.ifPresentOrElse(its -> reported.put(node, its.contacts()), () -> reported.remove(node));
    status.ifPresent(its -> unread.put(node, its));
    boolean isUnstable = status.isPresent() && status.get().unstable().contains(self);
    var unused = isUnstable ? unstableThere.add(node) : unstableThere.remove(node);
    asked.remove(node);
  }
}
