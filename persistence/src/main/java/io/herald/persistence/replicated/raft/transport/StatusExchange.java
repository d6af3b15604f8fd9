package io.herald.persistence.replicated.raft.transport;

import io.herald.cluster.runtime.NodeRuntime;
import io.herald.cluster.runtime.Timeouts;
import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.DiskStatus;
import io.herald.persistence.replicated.membership.Json;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.raft.transport.RaftConnections.Kind;
import java.io.IOException;
import java.nio.ByteBuffer;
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
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.BytesValue;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Exchanges statuses, operator requests and backups over the Raft port. This needs no quorum, and
 * works even before the nodes share a cluster.
 */
public final class StatusExchange {
  private static final Logger LOG = LoggerFactory.getLogger(StatusExchange.class);

  private final Endpoint self;
  private final RaftConnections connections;

  /** For each responding node, its latest report that included a full status. */
  private final Map<Endpoint, Report> received = new ConcurrentHashMap<>();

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

  /** Handles requests from other nodes. Its methods may block. */
  public interface Service {
    Report status(Poll poll) throws IOException;

    /** Handles an operator's JSON request and returns a record. A request may arrive twice. */
    Object administer(ByteBuffer request) throws IOException;

    /** Handles a JSON request for part of a backup. A request may arrive twice. */
    ByteBuffer backup(ByteBuffer request) throws IOException;
  }

  public StatusExchange(Endpoint self, RaftConnections connections) {
    this.self = self;
    this.connections = connections;
  }

  static BytesValue answer(Service service, Kind kind, byte[] request) throws IOException {
    if (kind == Kind.BACKUP) {
      return BytesValue.of(UnsafeByteOperations.unsafeWrap(service.backup(decode(request))));
    }
    return encode(
        kind == Kind.ADMIN
            ? service.administer(decode(request))
            : service.status(Json.read(decode(request), Poll.class)));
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

  private static BytesValue encode(Object record) {
    return BytesValue.of(ByteString.copyFrom(Json.write(record)));
  }

  private static ByteBuffer decode(byte[] message) throws IOException {
    return BytesValue.parseFrom(message).getValue().asReadOnlyByteBuffer();
  }

  public Executor threads() {
    return connections.threads();
  }

  /** Sends an operator request to another node, and waits for up to 30 s. */
  public <T> T call(Endpoint node, Object request, Class<T> response) throws IOException {
    return Json.read(
        decode(connections.call(node, Kind.ADMIN, encode(request), Timeouts.RAFT_SLOW_CALL)),
        response);
  }

  /** Requests part of a backup from another node, and waits for up to 30 s. */
  public ByteBuffer backup(Endpoint node, Object request) throws IOException {
    return decode(connections.call(node, Kind.BACKUP, encode(request), Timeouts.RAFT_SLOW_CALL));
  }

  /** Sends a {@link Poll}. Completes with empty if the node does not respond within 3 s. */
  public CompletableFuture<Optional<NodeStatus>> ask(
      Endpoint node, String digest, boolean announces) {
    CompletableFuture<Optional<NodeStatus>> answer =
        connections.async(() -> Optional.of(fetch(node, digest, announces)));
    return NodeRuntime.current()
        .completeAfter(Timeouts.RAFT_CALL, answer, Optional.empty())
        .thenApply(status -> Optional.of(status.orElseThrow()))
        .exceptionally(
            silent -> {
              received.remove(node);
              LOG.debug("{} did not report its status", node, silent);
              return Optional.empty();
            });
  }

  private NodeStatus fetch(Endpoint node, String digest, boolean announces) throws IOException {
    Report last = received.get(node);
    BytesValue poll = encode(new Poll(self, digest, announces, last == null ? 0 : last.version()));
    Report report =
        Json.read(
            decode(connections.call(node, Kind.STATUS, poll, Timeouts.RAFT_CALL)), Report.class);
    if (report.status().isEmpty()) {
      return last.status().orElseThrow().withoutMap(report.disk());
    }
    received.put(node, report);
    return report.status().get();
  }

  /** Polls the given nodes, and all nodes that they know. Omits those that do not respond. */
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
