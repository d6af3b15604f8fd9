package io.herald.lookup.tcp;

import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;

/**
 * The connections that have not authenticated or sent a command yet, and may be closed to make room
 * for others. The source that has the most loses its oldest, so that a flood from one source closes
 * only its own connections. Thread-safe.
 *
 * @param <S> the source of a connection, such as its address
 * @param <C> a connection
 */
public final class PendingConnections<S, C> {
  private final Map<S, Set<C>> bySource = new LinkedHashMap<>(); // no set is empty

  public synchronized void add(S source, C connection) {
    bySource.computeIfAbsent(source, any -> new LinkedHashSet<>()).add(connection);
  }

  public synchronized void remove(S source, C connection) {
    Set<C> connections = bySource.get(source);
    if (connections != null && connections.remove(connection) && connections.isEmpty()) {
      bySource.remove(source);
    }
  }

  /**
   * Removes and returns the connection to close next; empty if the eligible sources have none.
   *
   * @param spared a connection that is never returned; may be null
   */
  public synchronized Optional<C> take(Predicate<S> isEligible, C spared) {
    return bySource.entrySet().stream()
        .filter(each -> isEligible.test(each.getKey()))
        .filter(each -> each.getValue().size() > 1 || !each.getValue().contains(spared))
        .max(Comparator.comparingInt(each -> each.getValue().size()))
        .map(
            most -> {
              C oldest =
                  most.getValue().stream()
                      .filter(it -> !it.equals(spared))
                      .findFirst()
                      .orElseThrow();
              remove(most.getKey(), oldest);
              return oldest;
            });
  }
}
