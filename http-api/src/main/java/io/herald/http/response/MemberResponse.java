package io.herald.http.response;

import io.herald.cluster.membership.ReplicaSummary;
import java.util.List;

/**
 * A node in the {@code /cluster} response. Fields that the node reports itself are empty until they
 * have been received.
 *
 * @param name its {@code --node-name}
 * @param address its cluster address, {@code host:port}; empty if it is standalone
 * @param status up; unreachable if the responding node has no contact with it; lost if it stopped
 *     without leaving, until it returns or is removed; away if it has replicas or deferred messages
 *     but was stopped or has never joined
 * @param reachable whether the responding node has two-way contact with it
 * @param tcpAddress the address for NSQ clients
 * @param httpAddress the address of the nsqd HTTP API
 * @param lookupTcpAddress the address where nsqd processes register
 * @param lookupHttpAddress the address where consumers look up topics
 * @param partitions the number of partitions on the node; -1 if unknown
 * @param load the load of these partitions per second, counting one for each publish, each finish
 *     in a channel and each KiB; -1 if unknown
 * @param replicas the node's replicas, one for each Raft group that the node belongs to; empty if
 *     the store is not replicated, or if they are unknown
 */
public record MemberResponse(
    String name,
    String address,
    String status,
    List<String> roles,
    boolean reachable,
    String version,
    String tcpAddress,
    String httpAddress,
    String lookupTcpAddress,
    String lookupHttpAddress,
    int partitions,
    long load,
    List<ReplicaSummary> replicas) {
  public MemberResponse {
    roles = List.copyOf(roles);
    replicas = List.copyOf(replicas);
  }

  /** Whether the node is reachable, and none of its replicas is out of sync. */
  public boolean allReplicasInSync() {
    return reachable && replicas.stream().allMatch(ReplicaSummary::inSync);
  }

  /** The node's name, or its address if the name is unknown. */
  public String displayName() {
    return name.isEmpty() ? address : name;
  }

  /** Explains the status of a node that is not reachable, as a sentence. */
  public String absence(String shownName) {
    String meaning =
        switch (status) {
          case "lost" -> ": it has crashed or is cut off from the cluster";
          case "away" -> ": it is not running";
          default -> "";
        };
    return "Node %s is %s%s.".formatted(shownName, status, meaning);
  }

  static MemberResponse away(String address) {
    return new MemberResponse(
        "", address, "away", List.of(), false, "", "", "", "", "", -1, -1, List.of());
  }
}
