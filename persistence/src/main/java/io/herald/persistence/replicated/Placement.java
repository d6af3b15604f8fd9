package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Calculates which nodes should have a replica of which group. The first group, which has the
 * leases, is on all nodes; each other one is on three. Every node comes to the same result, and
 * acts on what concerns it.
 *
 * @param members the nodes that have a replica now, by group; empty if that is not known
 * @param leaving nodes that are marked for removal
 * @param expected nodes that are about to join
 */
record Placement(List<Set<Endpoint>> members, Set<Endpoint> leaving, Set<Endpoint> expected) {
  static final int COPIES = 3;

  private static final Comparator<Endpoint> BY_NAME = Comparator.comparing(Endpoint::toString);

  /**
   * How many groups a new cluster has. Each of them has a log and fsyncs of its own, so three nodes
   * have no more than three, and the first one has messages, too.
   */
  static int groups(int nodes) {
    return nodes <= COPIES ? COPIES : nodes + 1;
  }

  /** The group of a partition, or of what belongs to a whole topic. */
  static int groupOf(int hash, int groups) {
    return groups == COPIES ? Math.floorMod(hash, groups) : 1 + Math.floorMod(hash, groups - 1);
  }

  static boolean hasMessages(int group, int groups) {
    return group > 0 || groups == COPIES;
  }

  /** The first members of a group in a new cluster. */
  static List<Endpoint> founders(int group, List<Endpoint> nodes) {
    List<Endpoint> sorted = nodes.stream().sorted(BY_NAME).toList();
    return group == 0 || nodes.size() <= COPIES
        ? sorted
        : IntStream.range(group, group + COPIES)
            .mapToObj(next -> sorted.get(next % sorted.size()))
            .toList();
  }

  boolean isKnown() {
    return members.stream().noneMatch(Set::isEmpty);
  }

  /** The nodes that should have copies. */
  private Set<Endpoint> nodes() {
    Set<Endpoint> nodes = new TreeSet<>(BY_NAME);
    Stream.of(members.get(0), expected).forEach(nodes::addAll);
    nodes.removeAll(leaving);
    return nodes;
  }

  /** The number of replicas on each node, without the first group. */
  private Map<Endpoint, Integer> loads() {
    Map<Endpoint, Integer> loads = new HashMap<>();
    members.stream()
        .skip(1)
        .flatMap(Set::stream)
        .forEach(member -> loads.merge(member, 1, Integer::sum));
    return loads;
  }

  private static Comparator<Endpoint> by(Map<Endpoint, Integer> counts) {
    return Comparator.<Endpoint>comparingInt(node -> counts.getOrDefault(node, 0))
        .thenComparing(BY_NAME);
  }

  /** The under-replicated groups that a node should join. */
  Set<Integer> missing(Endpoint node) {
    Set<Integer> missing = new HashSet<>();
    Set<Endpoint> nodes = nodes();
    Map<Endpoint, Integer> loads = loads();
    for (int group = 1; group < members.size() && isKnown(); group++) {
      Set<Endpoint> assigned = new HashSet<>(members.get(group));
      assigned.removeAll(leaving);
      while (assigned.size() < Math.min(COPIES, nodes.size())) {
        Endpoint next =
            nodes.stream().filter(Predicate.not(assigned::contains)).min(by(loads)).orElseThrow();
        assigned.add(next);
        loads.merge(next, 1, Integer::sum);
        if (next.equals(node)) {
          missing.add(group);
        }
      }
    }
    return missing;
  }

  /**
   * The group that a node should join because it has fewer replicas than others; empty while any
   * group has too few or too many members.
   */
  Optional<Integer> groupToRebalance(Endpoint node) {
    Set<Endpoint> nodes = nodes();
    if (!isKnown()
        || nodes.size() <= COPIES
        || !members.get(0).contains(node)
        || members.stream()
            .skip(1)
            .anyMatch(all -> all.size() != COPIES || !nodes.containsAll(all))) {
      return Optional.empty();
    }
    Map<Endpoint, Integer> loads = loads();
    Endpoint least = nodes.stream().min(by(loads)).orElseThrow();
    Endpoint most = nodes.stream().max(by(loads)).orElseThrow();
    return least.equals(node) && loads.get(most) - loads.getOrDefault(least, 0) > 1
        ? IntStream.range(1, members.size())
            .boxed()
            .filter(group -> members.get(group).contains(most))
            .filter(group -> !members.get(group).contains(least))
            .findFirst()
        : Optional.empty();
  }

  /** The member to remove from a group that has enough replicas without it. */
  Optional<Endpoint> surplus(int group) {
    Set<Endpoint> all = members.get(group);
    Map<Endpoint, Integer> loads = loads();
    if (!isKnown()) {
      return Optional.empty();
    } else if (group == 0) {
      return leaving.stream()
          .filter(all::contains)
          .filter(gone -> !loads.containsKey(gone))
          .min(BY_NAME);
    }
    long staying = all.stream().filter(member -> !leaving.contains(member)).count();
    return all.size() > COPIES && staying >= COPIES
        ? all.stream()
            .max(
                Comparator.<Endpoint, Boolean>comparing(leaving::contains).thenComparing(by(loads)))
        : Optional.empty();
  }

  /** The preferred leader of a group, chosen so that all nodes lead about equally many. */
  Endpoint preferredLeader(int group) {
    Map<Endpoint, Integer> led = new HashMap<>();
    Endpoint leader = null;
    for (int each = 0; each <= group; each++) {
      Optional<Endpoint> surplus = surplus(each);
      leader =
          members.get(each).stream()
              .min(
                  Comparator.<Endpoint, Boolean>comparing(
                          member -> leaving.contains(member) || surplus.equals(Optional.of(member)))
                      .thenComparing(by(led)))
              .orElseThrow();
      led.merge(leader, 1, Integer::sum);
    }
    return leader;
  }
}
