package io.herald.http.response;

import io.herald.cluster.membership.ReplicaSummary;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.stream.Stream;

/**
 * The cluster as a node sees it.
 *
 * @param self address of the responding node; empty if it is standalone
 * @param leader with a shared store, the lowest address of a reachable node, which cleans up the
 *     lookup registry; otherwise empty. Shards have their own leaders
 */
public record ClusterResponse(
    String cluster, String self, String leader, List<MemberResponse> members) {
  private static final int REPLICATION_FACTOR = 3;
  private static final int STALLED_SECONDS = 60;

  public ClusterResponse {
    members = List.copyOf(members);
  }

  /**
   * Adds the nodes that hold replicas but have left the cluster for a planned stop, and omits lost
   * nodes that hold none, such as a removed node that was powered off.
   *
   * @param replicaNodes the nodes that hold replicas; empty if they are unknown or the store is not
   *     replicated
   */
  public ClusterResponse withAway(List<String> replicaNodes) {
    if (replicaNodes.isEmpty()) {
      return this;
    }
    Stream<MemberResponse> relevant =
        members.stream()
            .filter(node -> !node.status().equals("lost") || replicaNodes.contains(node.address()));
    List<String> present = members.stream().map(MemberResponse::address).toList();
    Stream<MemberResponse> away =
        replicaNodes.stream().filter(node -> !present.contains(node)).map(MemberResponse::away);
    return new ClusterResponse(cluster, self, leader, Stream.concat(relevant, away).toList());
  }

  /**
   * A lower bound on the number of in-sync replicas of any message; empty if the store is not
   * replicated. Any node with out-of-sync replicas may hold one of a message's three replicas.
   */
  public OptionalInt inSyncReplicas() {
    int complete = (int) members.stream().filter(MemberResponse::allReplicasInSync).count();
    return members.stream().allMatch(member -> member.replicas().isEmpty())
        ? OptionalInt.empty()
        : OptionalInt.of(
            Math.max(0, Math.min(complete, REPLICATION_FACTOR - (members.size() - complete))));
  }

  /** A warning while some messages may be under-replicated. */
  public Optional<String> underReplicationWarning() {
    OptionalInt complete = inSyncReplicas();
    return complete.isEmpty() || complete.getAsInt() >= REPLICATION_FACTOR
        ? Optional.empty()
        : Optional.of(
            "Some messages may have only %d of %d replicas: do not stop another node."
                .formatted(complete.getAsInt(), REPLICATION_FACTOR));
  }

  /** A warning for each replica that is out of sync and has made no progress for a minute. */
  public List<String> stallWarnings() {
    List<String> warnings = new ArrayList<>();
    for (MemberResponse member : members) {
      for (ReplicaSummary replica : member.replicas()) {
        if (member.reachable() && replica.stalledSeconds() >= STALLED_SECONDS) {
          warnings.add(
              "The replica of Raft group %d on node %s has made no progress for %d s (%s): see its log."
                  .formatted(
                      replica.group(),
                      member.displayName(),
                      replica.stalledSeconds(),
                      replica.leader().isEmpty()
                          ? "no leader"
                          : "lag: " + replica.lag() + " entries"));
        }
      }
    }
    return warnings;
  }
}
