package io.herald.persistence.replicated.raft.transport;

import static io.herald.persistence.replicated.raft.transport.RaftConnections.RESPONSE_TIMEOUT;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.Json;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.raft.transport.RaftConnections.Kind;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.BytesValue;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Exchanges node identities and replica statuses over the Raft port, even before the nodes share a
 * cluster.
 */
public final class StatusExchange {
  private static final Logger LOG = LoggerFactory.getLogger(StatusExchange.class);

  private final RaftConnections connections;

  public StatusExchange(RaftConnections connections) {
    this.connections = connections;
  }

  /** The response to {@link #ask}. */
  public static BytesValue answer(NodeStatus own) {
    return BytesValue.of(ByteString.copyFrom(Json.write(own)));
  }

  /** Polls nodes concurrently. Nodes that do not respond in time are omitted from the result. */
  public Map<Endpoint, NodeStatus> ask(Collection<Endpoint> nodes) {
    Map<Endpoint, Future<byte[]>> asked = new HashMap<>();
    for (Endpoint node : nodes) {
      asked.put(
          node,
          connections
              .async(
                  () ->
                      connections.call(
                          node, Kind.STATUS, BytesValue.getDefaultInstance(), RESPONSE_TIMEOUT))
              .orTimeout(RESPONSE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS));
    }
    Map<Endpoint, NodeStatus> answers = new HashMap<>();
    asked.forEach(
        (node, answer) -> {
          try {
            ByteBuffer status =
                BytesValue.parseFrom(answer.get()).getValue().asReadOnlyByteBuffer();
            answers.put(node, Json.read(status, NodeStatus.class));
          } catch (InterruptedException closing) {
            Thread.currentThread().interrupt();
          } catch (ExecutionException | IOException silent) {
            LOG.debug("{} did not report its status", node, silent);
          }
        });
    return answers;
  }

  /**
   * Polls the given nodes and any other nodes that they report, because not every node is a seed.
   */
  public Map<Endpoint, NodeStatus> pollTransitively(Endpoint self, Collection<Endpoint> nodes) {
    Map<Endpoint, NodeStatus> answers = ask(nodes);
    Set<Endpoint> more =
        answers.values().stream()
            .flatMap(answer -> answer.parts().stream())
            .flatMap(part -> part.members().stream().map(RaftMember::node))
            .filter(node -> !nodes.contains(node) && !node.equals(self))
            .collect(Collectors.toSet());
    answers.putAll(ask(more));
    return answers;
  }
}
