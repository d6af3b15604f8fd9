package io.herald.persistence.replicated;

import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.membership.PollSchedule;
import io.herald.persistence.replicated.peer.StatusExchange;
import io.herald.persistence.replicated.replica.StoredIdentity;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * The latest status of every other node. All polling goes through this class, which also merges the
 * nodes' cluster maps. Each node is polled separately, so an unresponsive node does not delay the
 * others. Thread-safe; only {@link #fetch} blocks.
 */
final class PeerStatuses {
  private final Endpoint self;
  private final StatusExchange exchange;
  private final StoredIdentity identity;
  private final Consumer<Optional<NodeStatus>> listener;

  // The following fields are guarded by this object's lock.
  private final PollSchedule schedule = new PollSchedule();
  private final Map<Endpoint, Peer> peers = new HashMap<>();

  private static final class Peer {
    Optional<NodeStatus> status = Optional.empty();
    long askedNanos = NodeClock.monotonicNanos(); // when this status was requested
    long receivedNanos;
    OptionalLong downSinceNanos = OptionalLong.empty();
    boolean isAsking;
    boolean asksAgain; // poll again after the pending response, which may be stale
    boolean announces;
  }

  /**
   * The listener is called after each poll and must not block. It receives the polled status, or
   * empty if the node did not respond or is not a member of this cluster.
   */
  PeerStatuses(
      StatusExchange exchange, StoredIdentity identity, Consumer<Optional<NodeStatus>> listener) {
    this.self = identity.current().self().node();
    this.exchange = exchange;
    this.identity = identity;
    this.listener = listener;
  }

  /**
   * Sends the routine status requests that are due. Call this once per {@link PollSchedule#TICK}. A
   * node that is not in {@code known} is polled for as long as it responds, so that the controller
   * can register it.
   */
  synchronized void poll(Collection<Endpoint> known, Predicate<Endpoint> isNeighbor) {
    Set<Endpoint> others = new HashSet<>(known);
    others.addAll(trusted().keySet());
    others.remove(self);
    peers.entrySet().removeIf(peer -> !others.contains(peer.getKey()) && !peer.getValue().isAsking);
    request(
        schedule.due(
            others,
            others.stream().filter(isNeighbor).collect(Collectors.toSet()),
            NodeClock.monotonicNanos()));
  }

  /** Polls the given nodes now, except those for which a request is already pending. */
  synchronized void request(Collection<Endpoint> nodes) {
    nodes.stream().filter(node -> !node.equals(self) && !peer(node).isAsking).forEach(this::ask);
  }

  /** Makes all other nodes ask for this node's status. */
  synchronized void announce() {
    for (Endpoint node : List.copyOf(peers.keySet())) {
      peer(node).announces = true;
      ask(node);
    }
  }

  /**
   * Handles an incoming poll by polling the sender in return, if the sender announces a change or
   * is unknown. An unknown sender that has not joined a cluster is ignored.
   */
  synchronized void onPoll(StatusExchange.Poll poll) {
    if (poll.announces() || (!poll.digest().isEmpty() && !peers.containsKey(poll.from()))) {
      ask(poll.from());
    }
  }

  private Peer peer(Endpoint node) {
    return peers.computeIfAbsent(node, any -> new Peer());
  }

  private void ask(Endpoint node) {
    Peer peer = peer(node);
    peer.asksAgain = peer.isAsking;
    if (!peer.isAsking) {
      peer.isAsking = true;
      var unused = send(node, peer).whenComplete((status, failure) -> onAnswered(node, peer));
    }
  }

  private synchronized void onAnswered(Endpoint node, Peer peer) {
    peer.isAsking = false;
    if (peer.asksAgain) {
      ask(node);
    }
  }

  private CompletableFuture<Void> send(Endpoint node, Peer peer) {
    long now = NodeClock.monotonicNanos();
    boolean announces = peer.announces;
    peer.announces = false;
    schedule.onAsked(node, now);
    // Handle the response on another thread, so that listeners do not run under this lock.
    return exchange
        .ask(node, identity.digest(), announces)
        .thenAcceptAsync(status -> onStatus(peer, status, now), exchange.threads());
  }

  private void onStatus(Peer peer, Optional<NodeStatus> status, long askedNanos) {
    Optional<NodeStatus> trusted = status.filter(identity.current()::trusts);
    trusted.ifPresent(identity::learn);
    synchronized (this) {
      if (askedNanos - peer.askedNanos < 0) {
        return;
      }
      peer.status = status;
      peer.askedNanos = askedNanos;
      peer.receivedNanos = NodeClock.monotonicNanos();
      boolean isUp = trusted.filter(node -> !node.isDown()).isPresent();
      peer.downSinceNanos =
          isUp
              ? OptionalLong.empty()
              : OptionalLong.of(peer.downSinceNanos.orElse(peer.receivedNanos));
    }
    listener.accept(trusted);
  }

  /** Polls the nodes for up to 3 s, and returns the statuses of those that are in this cluster. */
  Map<Endpoint, NodeStatus> fetch(Collection<Endpoint> nodes) {
    List<CompletableFuture<Void>> asked;
    synchronized (this) {
      asked =
          nodes.stream()
              .distinct()
              .filter(node -> !node.equals(self))
              .map(node -> send(node, peer(node)))
              .toList();
    }
    asked.forEach(NodeRuntime.current()::await);
    Map<Endpoint, NodeStatus> answers = trusted();
    answers.keySet().retainAll(nodes);
    return answers;
  }

  /** The statuses of all nodes that responded to their last request, from any cluster. */
  Map<Endpoint, NodeStatus> all() {
    return select(any -> true);
  }

  /** The statuses of this cluster's nodes, except removed ones. The caller may change the map. */
  Map<Endpoint, NodeStatus> trusted() {
    return select(this::isTrusted);
  }

  /**
   * The statuses of this cluster's nodes that have arrived since a {@link
   * NodeClock#monotonicNanos}.
   */
  Map<Endpoint, NodeStatus> receivedSince(long nanos) {
    return select(peer -> peer.receivedNanos - nanos >= 0 && isTrusted(peer));
  }

  private boolean isTrusted(Peer peer) {
    return identity.current().trusts(peer.status.orElseThrow());
  }

  private synchronized Map<Endpoint, NodeStatus> select(Predicate<Peer> test) {
    Map<Endpoint, NodeStatus> selected = new HashMap<>();
    peers.forEach(
        (node, peer) ->
            peer.status
                .filter(any -> test.test(peer))
                .ifPresent(status -> selected.put(node, status)));
    return selected;
  }

  /** For each node that does not respond or has stopped replicating, how long that has lasted. */
  synchronized Map<Endpoint, Duration> silences() {
    Map<Endpoint, Duration> all = new HashMap<>();
    peers.forEach(
        (node, peer) ->
            peer.downSinceNanos.ifPresent(
                since -> all.put(node, Duration.ofNanos(peer.receivedNanos - since))));
    return all;
  }
}
