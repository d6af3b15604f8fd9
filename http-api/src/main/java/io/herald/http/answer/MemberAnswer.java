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
 * @param copyPercent how complete the node's replicas are, from 0 to 100; -1 if the store is not
 *     replicated, or if it is unknown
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
    int copyPercent) {
  public MemberAnswer {
    roles = List.copyOf(roles);
  }

  static MemberAnswer away(String address) {
    return new MemberAnswer("", address, "away", List.of(), false, "", "", "", "", "", -1, -1, -1);
  }
}
