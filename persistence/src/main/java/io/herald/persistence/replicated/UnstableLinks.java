package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Finds the nodes to which connections keep breaking. They do not count as {@link Contacts},
 * because each break loses forwarded requests. Not thread-safe.
 */
final class UnstableLinks {
  /**
   * A link becomes unstable when this many polls have seen a broken connection within {@link
   * #BREAKS_WINDOW}. It stays so until a whole window has no break, to keep leaders from flapping.
   */
  static final int BREAKS_MIN = 4;

  static final Duration BREAKS_WINDOW = Duration.ofSeconds(30);

  private record Break(Endpoint node, long nanos) {}

  private final List<Break> breaks = new ArrayList<>();
  private Set<Endpoint> unstable = Set.of();

  /** Records the nodes whose connection broke since the last call; returns all unstable nodes. */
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
}
