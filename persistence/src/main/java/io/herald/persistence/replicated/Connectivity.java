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

  /** A longer time between two polls was a pause of this node, and says nothing about links. */
  private static final Duration STEP_MAX = Duration.ofSeconds(1);

  /** A loading node waits this many times as long, because its successor would have to load too. */
  private static final int LOADING_FACTOR = 3;

  /**
   * A link becomes unstable when this many polls have seen a break within {@link #BREAKS_WINDOW}.
   * It stays so until a whole window has had none, or leadership would move back and forth.
   */
  static final int BREAKS_MIN = 4;

  static final Duration BREAKS_WINDOW = Duration.ofSeconds(30);

  private record Break(Endpoint node, long nanos) {}

  private final List<Break> breaks = new ArrayList<>();
  private Set<Endpoint> unstable = Set.of();
  private long polledNanos;

  /** For how many nanoseconds each node has had more contacts than this one in every poll. */
  private Map<Endpoint, Long> leads = Map.of();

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
  List<Endpoint> onPoll(int own, Map<Endpoint, Integer> others, boolean isLoading, long nowNanos) {
    long step =
        Math.min(nowNanos - polledNanos, STEP_MAX.toNanos()) / (isLoading ? LOADING_FACTOR : 1);
    polledNanos = nowNanos;
    Map<Endpoint, Long> next = new HashMap<>();
    others.forEach(
        (node, contacts) -> {
          if (contacts > own) {
            next.put(node, leads.containsKey(node) ? leads.get(node) + step : 0);
          }
        });
    leads = next;
    return next.keySet().stream()
        .filter(node -> next.get(node) >= LEAD_MIN.toNanos())
        .sorted(Comparator.<Endpoint, Integer>comparing(others::get).reversed())
        .toList();
  }
}
