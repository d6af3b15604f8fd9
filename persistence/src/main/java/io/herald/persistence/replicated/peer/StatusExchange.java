package io.herald.persistence.replicated.peer;

import io.herald.cluster.runtime.NodeRuntime;
import io.herald.cluster.runtime.TaskThreads;
import io.herald.cluster.runtime.Timeouts;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.DiskStatus;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.raft.PeerCalls;
import io.herald.persistence.serialization.Json;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Exchanges statuses, operator requests and backups over the Raft port. This needs no quorum, and
 * works even before the nodes share a cluster.
 */
public final class StatusExchange {
  private static final Logger LOG = LoggerFactory.getLogger(StatusExchange.class);

  private static final String INCOMPATIBLE =
      " runs an early build of Herald 1.0.0, which cannot work with this release. Stop all nodes, and then upgrade them";

  private final Endpoint self;
  private final PeerCalls peers;
  private final TaskThreads threads;

  /** For each responding node, its latest report that included a full status. */
  private final Map<Endpoint, Report> received = new ConcurrentHashMap<>();

  /** The nodes that have responded as commit 2b79d8423 does, until that has been reported. */
  private final Set<Endpoint> incompatible = ConcurrentHashMap.newKeySet();

  // The next two fields are guarded by this object's lock. The version starts at a random
  // value, so that it differs after a restart.
  private NodeStatus reported;
  private long version = ThreadLocalRandom.current().nextLong(1, Long.MAX_VALUE / 2);

  /**
   * A request for a node's status.
   *
   * @param digest the digest of the sender's {@link ClusterMap}; empty if it has none
   * @param announces whether the receiver should ask for the sender's status now
   * @param version the version of the last {@link Report} from the receiver; 0 if there is none
   */
  public record Poll(Endpoint from, String digest, boolean announces, long version) {}

  /**
   * The response to a {@link Poll}.
   *
   * @param version changes whenever the status does, ignoring the status's map and disk
   * @param disk sent every time, because other programs change the free space
   * @param status empty if the polling node already has this version and the same map
   */
  public record Report(long version, Optional<DiskStatus> disk, Optional<NodeStatus> status) {}

  public StatusExchange(Endpoint self, PeerCalls peers, TaskThreads threads) {
    this.self = self;
    this.peers = peers;
    this.threads = threads;
  }

  /**
   * Builds the response to a poll, omitting the status if the sender already has it.
   *
   * @param own this node's status; includes the cluster map only if the sender's copy differs
   */
  public synchronized Report report(Poll poll, NodeStatus own) {
    NodeStatus versioned = own.withoutMap(Optional.empty());
    if (!versioned.equals(reported)) {
      reported = versioned;
      version++;
    }
    boolean isKnown = poll.version() == version && own.map().isEmpty();
    return new Report(version, own.disk(), isKnown ? Optional.empty() : Optional.of(own));
  }

  private ByteBuffer send(Endpoint node, PeerCalls.Kind kind, Object request, Duration limit)
      throws IOException {
    return peers.call(node, kind, ByteBuffer.wrap(Json.write(request)), limit, () -> true);
  }

  public Executor threads() {
    return threads;
  }

  /** Sends an operator request to another node, and waits for up to 30 s. */
  public <T> T call(Endpoint node, Object request, Class<T> response) throws IOException {
    return Json.read(send(node, PeerCalls.Kind.ADMIN, request, Timeouts.RAFT_SLOW_CALL), response);
  }

  /** Requests part of a backup from another node, and waits for up to 30 s. */
  public ByteBuffer backup(Endpoint node, Object request) throws IOException {
    return send(node, PeerCalls.Kind.BACKUP, request, Timeouts.RAFT_SLOW_CALL);
  }

  /** Like {@link #backup}, without blocking. */
  public CompletableFuture<ByteBuffer> backupAsync(Endpoint node, Object request) {
    return threads.async(() -> backup(node, request));
  }

  /** Sends a {@link Poll}. Completes with empty if the node does not respond within 3 s. */
  public CompletableFuture<Optional<NodeStatus>> ask(
      Endpoint node, String digest, boolean announces) {
    CompletableFuture<Optional<NodeStatus>> answer =
        threads
            .async(() -> Optional.of(fetch(node, digest, announces)))
            .exceptionally(
                silent -> {
                  LOG.debug("{} did not report its status", node, silent);
                  return Optional.empty();
                });
    return NodeRuntime.current()
        .completeAfter(Timeouts.RAFT_CALL, answer, Optional.empty())
        .thenApply(
            status -> {
              if (status.isEmpty()) {
                received.remove(node);
              }
              return status;
            });
  }

  private NodeStatus fetch(Endpoint node, String digest, boolean announces) throws IOException {
    Report last = received.get(node);
    var poll = new Poll(self, digest, announces, last == null ? 0 : last.version());
    Report report =
        Json.read(send(node, PeerCalls.Kind.STATUS, poll, Timeouts.RAFT_CALL), Report.class);
    if (report.status().isEmpty()) {
      return last.status().orElseThrow().withoutMap(report.disk());
    }
    if (report.status().get().replicas() == null) { // it has another name there
      incompatible.add(node);
      throw new IOException(node + INCOMPATIBLE);
    }
    received.put(node, report);
    return report.status().get();
  }

  /**
   * Polls the given nodes, and all nodes that they know. Omits those that do not respond.
   *
   * @throws IllegalStateException with a message for the operator, if a node is incompatible
   */
  public Map<Endpoint, NodeStatus> pollTransitively(Collection<Endpoint> nodes) {
    Map<Endpoint, NodeStatus> answers = new HashMap<>();
    Set<Endpoint> asked = new HashSet<>();
    for (Collection<Endpoint> next = nodes; asked.addAll(next); ) {
      answers.putAll(askAll(next.stream()));
      next =
          answers.values().stream()
              .flatMap(NodeStatus::nodes)
              .filter(node -> !asked.contains(node))
              .toList();
    }
    Optional<Endpoint> early = asked.stream().filter(incompatible::remove).findAny();
    if (early.isPresent()) {
      throw new IllegalStateException("node " + early.get() + INCOMPATIBLE);
    }
    return answers;
  }

  private Map<Endpoint, NodeStatus> askAll(Stream<Endpoint> nodes) {
    Map<Endpoint, NodeStatus> answers = new HashMap<>();
    nodes
        .distinct()
        .filter(node -> !node.equals(self))
        .collect(Collectors.toMap(node -> node, node -> ask(node, "", false)))
        .forEach(
            (node, answer) ->
                NodeRuntime.current().await(answer).ifPresent(status -> answers.put(node, status)));
    return answers;
  }
}
