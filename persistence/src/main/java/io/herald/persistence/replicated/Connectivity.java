package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Decides which nodes are better connected than this one. Raft keeps a leader that reaches a
 * majority, even if a cut link or a blocked port separates it from a healthy node, whose clients
 * then cannot use its topics. Each node therefore counts its contacts: the nodes that it reaches on
 * both the cluster port and the Raft port. A link whose connections keep breaking counts for
 * neither end. A dead node lowers all counts equally. Not thread-safe.
 */
final class Connectivity {
  /** Longer than the time between two nodes noticing the same failure. */
  static final Duration LEAD_MIN = Duration.ofSeconds(5);

  /** On a starved machine, a single pause can outlast {@link #LEAD_MIN}. */
  static final int POLLS_MIN = 3;

  /**
   * A link becomes unstable when this many polls have seen a break within {@link #BREAKS_WINDOW}.
   * It stays so until a whole window has had none, or leadership would move back and forth.
   */
  static final int BREAKS_MIN = 4;

  static final Duration BREAKS_WINDOW = Duration.ofSeconds(30);

  private record Break(Endpoint node, long nanos) {}

  /** A node that has had more contacts than this one in every poll since the given time. */
  private record Lead(long sinceNanos, int polls) {}

  private final List<Break> breaks = new ArrayList<>();
  private Set<Endpoint> unstable = Set.of();
  private Map<Endpoint, Lead> leads = Map.of();

  /** Records the broken connections of one poll; returns the nodes with an unstable link. */
  Set<Endpoint> onBreaks(Set<Endpoint> broken, long nowNanos) {
    broken.forEach(node -> breaks.add(new Break(node, nowNanos)));
    breaks.removeIf(old -> nowNanos - old.nanos() > BREAKS_WINDOW.toNanos());
    List<Endpoint> nodes = breaks.stream().map(Break::node).toList();
    unstable =
        nodes.stream()
            .filter(
                node -> unstable.contains(node) || Collections.frequency(nodes, node) >= BREAKS_MIN)
            .collect(Collectors.toUnmodifiableSet());
    return unstable;
  }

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
