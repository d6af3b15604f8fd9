package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import java.util.ArrayList;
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
 * acts on what concerns it. A group's replicas are in as many zones as possible; within that, all
 * nodes have about equally many.
 *
 * @param members the nodes that have a replica now, by group; empty if that is not known
 * @param leaving nodes that are marked for removal
 * @param expected nodes that are about to join
 * @param zones the zone of each reachable node; the empty string if it has none
 */
record Placement(
    List<Set<Endpoint>> members,
    Set<Endpoint> leaving,
    Set<Endpoint> expected,
    Map<Endpoint, String> zones) {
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

  /** Orders the founders of a cluster so that neighbours are in different zones. */
  static List<Member> ring(List<Member> founders, Map<Member, String> zones) {
    Map<String, Integer> sizes = new HashMap<>();
    Map<Member, Integer> ranks = new HashMap<>(); // within the zone
    founders.stream()
        .sorted(Comparator.comparing(Member::node, BY_NAME))
        .forEach(founder -> ranks.put(founder, sizes.merge(zones.get(founder), 1, Integer::sum)));
    return founders.stream()
        .sorted(Comparator.<Member, Integer>comparing(ranks::get).thenComparing(zones::get))
        .toList();
  }

  /** The first members of a group in a new cluster, given the nodes of its {@link #ring}. */
  static List<Endpoint> founders(int group, List<Endpoint> ring) {
    return group == 0 || ring.size() <= COPIES
        ? ring
        : IntStream.range(group, group + COPIES)
            .mapToObj(next -> ring.get(next % ring.size()))
            .toList();
  }

  /** Whether the first group keeps its quorum if all leaving nodes are switched off at once. */
  static boolean keepsQuorum(long staying, int nodes) {
    return 2 * staying > nodes;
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

  /** The number of other members that are in a node's zone. */
  private long zoneMates(Endpoint node, Set<Endpoint> group) {
    String zone = zones.getOrDefault(node, "");
    return group.stream()
        .filter(other -> !zone.isEmpty() && !other.equals(node) && zone.equals(zones.get(other)))
        .count();
  }

  /** The groups that a node should join now, unless it is a member already. */
  Set<Integer> wanted(Endpoint node) {
    Set<Integer> wanted = missing(node);
    wanted.add(0);
    groupToRebalance(node).ifPresent(wanted::add);
    return wanted;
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
            nodes.stream()
                .filter(Predicate.not(assigned::contains))
                .min(
                    Comparator.<Endpoint, Boolean>comparing(any -> !zones.containsKey(any))
                        .thenComparingLong(any -> zoneMates(any, assigned))
                        .thenComparing(by(loads)))
                .orElseThrow();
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
   * A node joins a group, and its {@link #surplus} member leaves.
   *
   * @param zoneGain how many fewer pairs of members share a zone afterwards
   * @param loadGap how many more replicas the leaving member has than the joining one
   */
  private record Move(int group, Endpoint to, long zoneGain, int loadGap) {
    boolean isImprovement() {
      return zoneGain > 0 || (zoneGain == 0 && loadGap > 1);
    }
  }

  /**
   * The group that a node should join, to spread it over more zones or to even out the replicas.
   * One replica moves at a time: empty while any group has too few or too many members, or a node
   * is unreachable.
   */
  Optional<Integer> groupToRebalance(Endpoint node) {
    Set<Endpoint> nodes = nodes();
    if (!isKnown()
        || nodes.size() <= COPIES
        || !members.get(0).contains(node)
        || !zones.keySet().containsAll(nodes)
        || members.stream()
            .skip(1)
            .anyMatch(all -> all.size() != COPIES || !nodes.containsAll(all))) {
      return Optional.empty();
    }
    List<Move> moves = new ArrayList<>();
    for (int group = 1; group < members.size(); group++) {
      for (Endpoint to : nodes) {
        if (!members.get(group).contains(to)) {
          moves.add(move(group, to));
        }
      }
    }
    return moves.stream()
        .filter(Move::isImprovement)
        .max(Comparator.comparingLong(Move::zoneGain).thenComparingInt(Move::loadGap))
        .filter(best -> best.to().equals(node))
        .map(Move::group);
  }

  private Move move(int group, Endpoint to) {
    Set<Endpoint> all = new HashSet<>(members.get(group));
    all.add(to);
    Map<Endpoint, Integer> loads = loads();
    int before = loads.merge(to, 1, Integer::sum) - 1;
    Endpoint from = leastNeeded(all, loads);
    return new Move(group, to, zoneMates(from, all) - zoneMates(to, all), loads.get(from) - before);
  }

  private Endpoint leastNeeded(Set<Endpoint> group, Map<Endpoint, Integer> loads) {
    return group.stream()
        .max(
            Comparator.<Endpoint, Boolean>comparing(leaving::contains)
                .thenComparingLong(member -> zoneMates(member, group))
                .thenComparing(by(loads)))
        .orElseThrow();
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
        ? Optional.of(leastNeeded(all, loads))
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
