package io.herald.persistence.replicated.membership;

import io.herald.config.Endpoint;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Decides which nodes to ask for their status, at a rate that does not grow with the cluster.
 * Elections and changes of the map are announced, so this only has to notice silence and lost
 * announcements. Reads no clock: callers pass monotonic nanoseconds. Not thread-safe.
 */
public final class PollSchedule {
  /** The time between two calls of {@link #due}. */
  public static final Duration TICK = Duration.ofMillis(500);

  /** The time between two routine requests to the same node, at least. */
  static final Duration INTERVAL = Duration.ofSeconds(3);

  /** The number of nodes other than neighbors that are asked per tick. */
  static final int DISTANT_PER_TICK = 2;

  private final Map<Endpoint, Long> askedNanos = new HashMap<>();

  /** Records a request, whatever has caused it. */
  public void onAsked(Endpoint node, long nanos) {
    askedNanos.put(node, nanos);
  }

  /**
   * The nodes to ask now. A node that has never been asked is always due.
   *
   * @param neighbors those that share a group with this node; all of them for the controller
   */
  public List<Endpoint> due(Set<Endpoint> others, Set<Endpoint> neighbors, long nanos) {
    askedNanos.keySet().retainAll(others);
    Map<Boolean, List<Endpoint>> stale =
        others.stream()
            .filter(
                node ->
                    !askedNanos.containsKey(node)
                        || nanos - askedNanos.get(node) >= INTERVAL.toNanos())
            .collect(
                Collectors.partitioningBy(
                    node -> neighbors.contains(node) || !askedNanos.containsKey(node)));
    return Stream.concat(
            stale.get(true).stream(),
            stale.get(false).stream()
                .sorted(Comparator.comparingLong(node -> askedNanos.get(node) - nanos))
                .limit(DISTANT_PER_TICK))
        .toList();
  }
}
