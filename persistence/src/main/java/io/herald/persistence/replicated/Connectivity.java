package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Decides which nodes are better connected than this one. Raft keeps a leader that reaches a
 * majority, even if a cut link or a blocked port separates it from a healthy node, whose clients
 * then cannot use its topics. Each node therefore counts its contacts: the nodes that it reaches on
 * both the cluster port and the Raft port. A dead node lowers all counts equally. Not thread-safe.
 */
final class Connectivity {
  /** Longer than the time between two nodes noticing the same failure. */
  static final Duration LEAD_MIN = Duration.ofSeconds(5);

  /** On a starved machine, a single pause can outlast {@link #LEAD_MIN}. */
  static final int POLLS_MIN = 3;

  /** A node that has had more contacts than this one in every poll since the given time. */
  private record Lead(long sinceNanos, int polls) {}

  private Map<Endpoint, Lead> leads = Map.of();

  /**
   * Records a poll.
   *
   * @param own this node's number of contacts
   * @param others the numbers of the nodes that responded
   * @return the nodes that should lead instead of this one, best first
   */
  List<Endpoint> onPoll(int own, Map<Endpoint, Integer> others, long nowNanos) {
    Map<Endpoint, Lead> next = new HashMap<>();
    others.forEach(
        (node, contacts) -> {
          if (contacts > own) {
            Lead before = leads.getOrDefault(node, new Lead(nowNanos, 0));
            next.put(node, new Lead(before.sinceNanos(), before.polls() + 1));
          }
        });
    leads = next;
    return next.keySet().stream()
        .filter(node -> next.get(node).polls() >= POLLS_MIN)
        .filter(node -> nowNanos - next.get(node).sinceNanos() >= LEAD_MIN.toNanos())
        .sorted(Comparator.<Endpoint, Integer>comparing(others::get).reversed())
        .toList();
  }
}
