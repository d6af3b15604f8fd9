package io.herald.http.answer;

import java.util.List;

/**
 * A node in the answer of {@code /cluster}. Fields that only the node itself knows are empty until
 * it has sent them.
 *
 * @param name its {@code --node-name}
 * @param address where other nodes reach it, {@code host:port}; empty if it is on its own
 * @param status membership status: joining, weaklyup, up, leaving, exiting or down; lost if it has
 *     ended without leaving, until it returns or is forgotten; away if it holds replicas but was
 *     stopped, or has never joined
 * @param reachable whether all other nodes can reach it
 * @param tcpAddress for NSQ clients
 * @param httpAddress for nsqd's HTTP API
 * @param lookupTcpAddress at which nsqd processes register
 * @param lookupHttpAddress at which consumers look up topics
 * @param partitions number of partitions on the node; -1 if unknown
 * @param load of these partitions, in messages per second: one for each publish, each finish in a
 *     channel and each KiB; -1 if unknown
 * @param replicas one for each Raft group that the node belongs to; empty if the store is not
 *     replicated, or if they are unknown
 */
public record MemberAnswer(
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
    List<ReplicaAnswer> replicas) {
  public MemberAnswer {
    roles = List.copyOf(roles);
    replicas = List.copyOf(replicas);
  }

  /** Whether the node is reachable and has replicas, all of which are in sync. */
  public boolean allReplicasInSync() {
    return reachable && !replicas.isEmpty() && replicas.stream().allMatch(ReplicaAnswer::inSync);
  }

  /** The node's name, or its address if the name is unknown. */
  public String displayName() {
    return name.isEmpty() ? address : name;
  }

  static MemberAnswer away(String address) {
    return new MemberAnswer(
        "", address, "away", List.of(), false, "", "", "", "", "", -1, -1, List.of());
  }
}
