package io.herald.persistence.replicated.membership;

import io.herald.config.Endpoint;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;

/**
 * The disk and network latencies that a node has measured.
 *
 * @param fsyncMillis the longest recent wait for an fsync of a Raft log; 0 while nothing is written
 * @param roundTrips the round-trip times to the nodes that answered their last probe
 */
public record Latencies(long fsyncMillis, List<RoundTrip> roundTrips) {
  public record RoundTrip(Endpoint node, long millis) {}

  /**
   * How long a node would take to commit an entry as the leader of a group. It waits for its own
   * disk, and for the fastest followers that complete a majority.
   *
   * @param members all members of the group, including {@code leader}
   * @param reports by node
   * @return milliseconds; empty if too few members have been measured
   */
  public static OptionalLong commitMillis(
      Endpoint leader, Collection<Endpoint> members, Map<Endpoint, Latencies> reports) {
    Latencies own = reports.get(leader);
    if (own == null || members.size() < 2) {
      return OptionalLong.empty();
    }
    int followersNeeded = members.size() / 2;
    return own.roundTrips().stream()
        .filter(link -> members.contains(link.node()) && reports.containsKey(link.node()))
        .mapToLong(link -> link.millis() + reports.get(link.node()).fsyncMillis())
        .map(followerMillis -> Math.max(followerMillis, own.fsyncMillis()))
        .sorted()
        .skip(followersNeeded - 1L)
        .findFirst();
  }
}
