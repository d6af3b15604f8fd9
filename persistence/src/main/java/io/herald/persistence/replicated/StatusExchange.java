package io.herald.persistence.replicated;

import static io.herald.persistence.replicated.RaftConnections.ANSWER_LIMIT;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.Identity.Cluster;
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
 * Exchanges the identity and replica status of nodes at Raft's port, also before they share a
 * cluster.
 */
final class StatusExchange {
  private static final Logger LOG = LoggerFactory.getLogger(StatusExchange.class);

  private final RaftConnections connections;

  /**
   * The status that a node reports.
   *
   * @param name of the cluster, by its settings
   * @param zone its failure domain; empty if it has none
   * @param disk empty if its data directory is gone
   * @param cluster empty as long as it has no data of one
   * @param parts the groups of which it has a replica
   * @param quarantined the groups whose replica on this node is damaged and has no vote
   */
  record NodeStatus(
      String name,
      Member self,
      String zone,
      int changeBytesMax,
      Optional<DiskStatus> disk,
      Optional<Cluster> cluster,
      List<GroupStatus> parts,
      Set<Integer> quarantined) {}

  /**
   * The status of a node's disk.
   *
   * @param reserveBytes what the node keeps free
   * @param takesTopics whether other nodes may count on its space
   */
  record DiskStatus(long freeBytes, long reserveBytes, boolean takesTopics) {}

  /**
   * The status of one replica of a group.
   *
   * @param self the disk that has it
   * @param committed its commit index
   * @param members the members in its latest configuration
   * @param joining those of the members that a configuration change in progress is adding
   * @param since the index of that configuration
   * @param confirmed the last entry that each disk is known to have had, by disk
   */
  record GroupStatus(
      int number,
      Member self,
      long committed,
      boolean leads,
      List<Member> members,
      List<Member> joining,
      long since,
      Map<String, Long> confirmed) {
    /** Whether a committed configuration has removed a member that does not know it yet. */
    boolean excludes(Member member, GroupStatus its) {
      return since > its.since() && since <= committed && !members.contains(member);
    }

    /** Whether a disk is a member. The change that adds one may be lost with its leader. */
    boolean hasMember(Member member) {
      return members.contains(member) && !joining.contains(member);
    }

    /** Whether this leader counts on no entry or vote of a disk, now or after a failover. */
    boolean hasReleased(Member member) {
      return since <= committed
          && !members.contains(member)
          && !confirmed.containsKey(member.disk());
    }

    /** Whether a disk is known to have had an entry. */
    boolean hasConfirmed(Member member, long entry) {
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

  /** The answer to {@link #ask}. */
  static BytesValue answer(NodeStatus own) {
    return BytesValue.of(ByteString.copyFrom(Json.write(own)));
  }

  /** Asks some nodes at the same time; those that do not answer in time are not in the result. */
  Map<Endpoint, NodeStatus> ask(Collection<Endpoint> nodes) {
    Map<Endpoint, Future<byte[]>> asked = new HashMap<>();
    for (Endpoint node : nodes) {
      asked.put(
          node,
          connections
              .async(
                  () ->
                      connections.call(
                          node, Kind.STATUS, BytesValue.getDefaultInstance(), ANSWER_LIMIT))
              .orTimeout(ANSWER_LIMIT.toMillis(), TimeUnit.MILLISECONDS));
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
            LOG.debug("{} does not report its status", node, silent);
          }
        });
    return answers;
  }

  /** Asks also those nodes that the first ones know: not all need to be seeds. */
  Map<Endpoint, NodeStatus> askAround(Endpoint self, Collection<Endpoint> nodes) {
    Map<Endpoint, NodeStatus> answers = ask(nodes);
    Set<Endpoint> more =
        answers.values().stream()
            .flatMap(answer -> answer.parts().stream())
            .flatMap(part -> part.members().stream().map(Member::node))
            .filter(node -> !nodes.contains(node) && !node.equals(self))
            .collect(Collectors.toSet());
    answers.putAll(ask(more));
    return answers;
  }
}
