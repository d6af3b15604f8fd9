package io.herald.persistence.replicated.membership;

import io.herald.config.Endpoint;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;

/**
 * The network latencies that a node has measured.
 *
 * @param roundTrips the round-trip times to the nodes that answered their last probe
 */
public record Latencies(List<RoundTrip> roundTrips) {
  public record RoundTrip(Endpoint node, long millis) {}

  /**
   * The round-trip time from a node to the nearest members that would complete its majority.
   *
   * @param members all members of the group, including {@code leader}
   * @param reports by node
   * @return milliseconds; empty if too few members have been measured
   */
  public static OptionalLong quorumMillis(
      Endpoint leader, Collection<Endpoint> members, Map<Endpoint, Latencies> reports) {
    Latencies own = reports.get(leader);
    if (own == null || members.size() < 2) {
      return OptionalLong.empty();
    }
    int followersNeeded = members.size() / 2;
    return own.roundTrips().stream()
        .filter(link -> members.contains(link.node()) && reports.containsKey(link.node()))
        .mapToLong(RoundTrip::millis)
        .sorted()
        .skip(followersNeeded - 1L)
        .findFirst();
  }
}
