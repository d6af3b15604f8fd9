package io.herald.persistence.replicated.membership;

import io.herald.config.Endpoint;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Decides which nodes to poll for their status, at a rate that does not grow with the cluster.
 * Elections and cluster map changes are announced, so polling only has to detect unresponsive nodes
 * and lost announcements. Reads no clock: callers pass monotonic nanoseconds. Not thread-safe.
 */
public final class PollSchedule {
  /** The time between two calls of {@link #due}. */
  public static final Duration TICK = Duration.ofMillis(500);

  /** The minimum time between two routine polls of the same node. */
  static final Duration INTERVAL = Duration.ofSeconds(3);

  /** The number of nodes polled per tick among those that share no Raft group with this node. */
  static final int DISTANT_PER_TICK = 2;

  private final Map<Endpoint, Long> askedNanos = new LinkedHashMap<>(); // oldest first

  public void onAsked(Endpoint node, long nanos) {
    askedNanos.remove(node);
    askedNanos.put(node, nanos);
  }

  /**
   * The nodes to poll now. A node that has never been polled is always due.
   *
   * @param neighbors the nodes that share a Raft group with this node. On the controller, these are
   *     all other nodes
   */
  public List<Endpoint> due(Set<Endpoint> others, Set<Endpoint> neighbors, long nanos) {
    askedNanos.keySet().retainAll(others);
    List<Endpoint> due = new ArrayList<>();
    if (askedNanos.size() < others.size()) {
      others.stream().filter(node -> !askedNanos.containsKey(node)).forEach(due::add);
    }
    int distant = 0;
    for (Map.Entry<Endpoint, Long> last : askedNanos.entrySet()) {
      if (nanos - last.getValue() >= INTERVAL.toNanos()
          && (neighbors.contains(last.getKey()) || distant++ < DISTANT_PER_TICK)) {
        due.add(last.getKey());
      }
    }
    return due;
  }
}
