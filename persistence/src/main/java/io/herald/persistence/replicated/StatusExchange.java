package io.herald.persistence.replicated;

import static io.herald.persistence.replicated.RaftConnections.RESPONSE_TIMEOUT;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.DiskIdentity.Cluster;
import io.herald.persistence.replicated.RaftConnections.Kind;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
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
final class StatusExchange {
  private static final Logger LOG = LoggerFactory.getLogger(StatusExchange.class);

  private final RaftConnections connections;

  /**
   * The status that a node reports.
   *
   * @param name the configured cluster name
   * @param zone its failure domain; empty if it has none
   * @param disk empty if its data directory is missing
   * @param cluster empty until the node has data from a cluster
   * @param parts the statuses of its replicas
   * @param quarantined the groups whose replica on this node is damaged and has no vote
   * @param leaders the leaders that its replicas know of, by group
   * @param contacts the number of nodes that it reaches on both ports ({@link Connectivity})
   */
  record NodeStatus(
      String name,
      RaftMember self,
      String zone,
      int changeBytesMax,
      Optional<DiskStatus> disk,
      Optional<Cluster> cluster,
      List<GroupStatus> parts,
      Set<Integer> quarantined,
      Map<Integer, KnownLeader> leaders,
      int contacts) {
    NodeStatus with(Map<Integer, KnownLeader> known, int contactCount) {
      return new NodeStatus(
          name, self, zone, changeBytesMax, disk, cluster, parts, quarantined, known, contactCount);
    }
  }

  /** The leader of a group in a term. */
  record KnownLeader(RaftMember member, long term) {}

  /**
   * The status of a node's disk.
   *
   * @param reserveBytes the space that the node keeps free
   * @param takesTopics whether the disk is healthy, so that topics can fail over to this node
   */
  record DiskStatus(long freeBytes, long reserveBytes, boolean takesTopics) {}

  /**
   * The status of one replica of a group.
   *
   * @param self the member that holds the replica
   * @param committed its commit index
   * @param members the members in its latest configuration
   * @param joining the members being added by a configuration change in progress
   * @param since the index of that configuration
   * @param confirmed the last entry that each member is known to have stored
   */
  record GroupStatus(
      int number,
      RaftMember self,
      long committed,
      boolean leads,
      List<RaftMember> members,
      List<RaftMember> joining,
      long since,
      Map<String, Long> confirmed) {
    /** Whether a committed configuration has removed a member that is not yet aware of it. */
    boolean excludes(RaftMember member, GroupStatus its) {
      return since > its.since() && since <= committed && !members.contains(member);
    }

    /**
     * Whether the given member belongs to the group. A pending change that adds a member may be
     * lost if the leader fails.
     */
    boolean hasMember(RaftMember member) {
      return members.contains(member) && !joining.contains(member);
    }

    /**
     * Whether this leader no longer depends on a member's entries or votes, and no future leader
     * will.
     */
    boolean hasReleased(RaftMember member) {
      return since <= committed
          && !members.contains(member)
          && !confirmed.containsKey(member.disk());
    }

    /** Whether a member is known to have stored an entry. */
    boolean hasConfirmed(RaftMember member, long entry) {
      return confirmed.getOrDefault(member.disk(), -1L) >= entry;
    }
  }

  /** The statuses of the replicas of one group. */
  static List<GroupStatus> parts(Map<Endpoint, NodeStatus> answers, int number) {
    return answers.values().stream()
        .flatMap(answer -> answer.parts().stream())
        .filter(part -> part.number() == number)
        .toList();
  }

  StatusExchange(RaftConnections connections) {
    this.connections = connections;
  }

  /** The response to {@link #ask}. */
  static BytesValue answer(NodeStatus own) {
    return BytesValue.of(ByteString.copyFrom(Json.write(own)));
  }

  /** Polls nodes concurrently. Nodes that do not respond in time are omitted from the result. */
  Map<Endpoint, NodeStatus> ask(Collection<Endpoint> nodes) {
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
  Map<Endpoint, NodeStatus> pollTransitively(Endpoint self, Collection<Endpoint> nodes) {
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
