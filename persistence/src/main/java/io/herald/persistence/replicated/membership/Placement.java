package io.herald.persistence.replicated.membership;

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
 * Computes which nodes should hold a replica of each group. The first group, which stores the
 * removal markers, is on all nodes; every other group is on three. All nodes compute the same
 * result, and each node changes only its own replicas. A group's replicas are spread across as many
 * zones as possible; subject to that, replicas are balanced across nodes.
 *
 * @param members the nodes that currently have a replica, by group; empty if unknown
 * @param leaving nodes that are marked for removal
 * @param expected nodes that are about to join
 * @param zones the zone of each reachable node; the empty string if it has none
 */
public record Placement(
    List<Set<Endpoint>> members,
    Set<Endpoint> leaving,
    Set<Endpoint> expected,
    Map<Endpoint, String> zones) {
  public static final int REPLICATION_FACTOR = 3;

  private static final Comparator<Endpoint> BY_NAME = Comparator.comparing(Endpoint::toString);

  /**
   * The number of groups in a new cluster. Each group has a separate log and fsyncs, so a
   * three-node cluster gets only three groups, and its first group also stores messages.
   */
  static int groups(int nodes) {
    return nodes <= REPLICATION_FACTOR ? REPLICATION_FACTOR : nodes + 1;
  }

  /** The group that stores a partition or a topic's metadata. */
  public static int groupOf(int hash, int groups) {
    return groups == REPLICATION_FACTOR
        ? Math.floorMod(hash, groups)
        : 1 + Math.floorMod(hash, groups - 1);
  }

  public static boolean hasMessages(int group, int groups) {
    return group > 0 || groups == REPLICATION_FACTOR;
  }

  /** Orders a cluster's initial members so that neighbors are in different zones. */
  static List<RaftMember> ring(List<RaftMember> founders, Map<RaftMember, String> zones) {
    Map<String, Integer> sizes = new HashMap<>();
    Map<RaftMember, Integer> ranks = new HashMap<>(); // within the zone
    founders.stream()
        .sorted(Comparator.comparing(RaftMember::node, BY_NAME))
        .forEach(founder -> ranks.put(founder, sizes.merge(zones.get(founder), 1, Integer::sum)));
    return founders.stream()
        .sorted(Comparator.<RaftMember, Integer>comparing(ranks::get).thenComparing(zones::get))
        .toList();
  }

  /** The initial members of a group in a new cluster, given the nodes of its {@link #ring}. */
  static List<Endpoint> founders(int group, List<Endpoint> ring) {
    return group == 0 || ring.size() <= REPLICATION_FACTOR
        ? ring
        : IntStream.range(group, group + REPLICATION_FACTOR)
            .mapToObj(next -> ring.get(next % ring.size()))
            .toList();
  }

  /**
   * Whether the first group keeps its quorum if all leaving nodes are shut down at the same time.
   */
  public static boolean keepsQuorum(long staying, int nodes) {
    return 2 * staying > nodes;
  }

  public boolean isKnown() {
    return members.stream().noneMatch(Set::isEmpty);
  }

  /** The nodes that should hold replicas. */
  private Set<Endpoint> nodes() {
    Set<Endpoint> nodes = new TreeSet<>(BY_NAME);
    Stream.of(members.get(0), expected).forEach(nodes::addAll);
    nodes.removeAll(leaving);
    return nodes;
  }

  /** The number of replicas on each node, excluding the first group. */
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
  public Set<Integer> wanted(Endpoint node) {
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
      while (assigned.size() < Math.min(REPLICATION_FACTOR, nodes.size())) {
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
   * @param zoneGain the reduction in the number of member pairs that share a zone
   * @param loadGap the replica count of the departing node minus that of the joining node
   */
  private record Move(int group, Endpoint to, long zoneGain, int loadGap) {
    boolean isImprovement() {
      return zoneGain > 0 || (zoneGain == 0 && loadGap > 1);
    }
  }

  /**
   * The group that a node should join to improve zone spread or replica balance. One replica moves
   * at a time: empty while any group has too few or too many members, or a node is unreachable.
   */
  Optional<Integer> groupToRebalance(Endpoint node) {
    Set<Endpoint> nodes = nodes();
    if (!isKnown()
        || nodes.size() <= REPLICATION_FACTOR
        || !members.get(0).contains(node)
        || !zones.keySet().containsAll(nodes)
        || members.stream()
            .skip(1)
            .anyMatch(all -> all.size() != REPLICATION_FACTOR || !nodes.containsAll(all))) {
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
  public Optional<Endpoint> surplus(int group) {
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
    return all.size() > REPLICATION_FACTOR && staying >= REPLICATION_FACTOR
        ? Optional.of(leastNeeded(all, loads))
        : Optional.empty();
  }

  /** The preferred leader of a group, chosen so that leadership is balanced across nodes. */
  public Endpoint preferredLeader(int group) {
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
