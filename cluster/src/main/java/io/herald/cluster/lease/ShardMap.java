package io.herald.cluster.lease;

import static java.util.stream.Collectors.joining;

import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;

/**
 * Records which node's session holds the lease of each shard. The map is stored as one row, so one
 * transaction can move any number of shards, and one read finds all leaders. Immutable: its methods
 * return a changed copy, which any node may propose as the next version.
 *
 * @param version increases with each stored change; a lease's epoch is the version that granted it
 * @param nodes the sessions of the nodes that have joined, ordered by address
 * @param leases indexed by shard
 */
public record ShardMap(long version, SortedMap<String, Status> nodes, List<Lease> leases) {
  /** The number of shards, which must never change. It divides evenly among up to 6 nodes. */
  public static final int SHARDS = 60;

  private static final String NONE = "";

  /** Whether a node accepts shards, from most to least willing. */
  enum Status {
    ACTIVE,
    /** The node cannot reach some other node. It leads only if no node is fully connected. */
    PARTLY_CONNECTED,
    /** The node is on the smaller side of a network partition. It leads only if no other can. */
    CUT_OFF,
    LEAVING
  }

  /**
   * The lease of one shard. It changes hands only if its holder releases it or its session ends.
   *
   * @param session the holder; empty if there is none
   * @param preferred the session that should hold it, as soon as the holder has released it
   * @param isPinned whether an explicit transfer placed the shard, so that it stays when a node
   *     joins
   */
  record Lease(String session, long epoch, String preferred, boolean isPinned) {
    private Lease preferring(String other) {
      return new Lease(session, epoch, other, false);
    }

    private Lease released() {
      return new Lease(NONE, epoch, preferred, isPinned);
    }
  }

  /** A map without nodes, whose leases will have epochs above {@code version}. */
  static ShardMap empty(long version) {
    return new ShardMap(
        version, new TreeMap<>(), Collections.nCopies(SHARDS, new Lease(NONE, 0, NONE, false)));
  }

  /** Removes a session that has ended, and frees its leases. */
  ShardMap without(String session) {
    SortedMap<String, Status> rest = new TreeMap<>(nodes);
    rest.remove(session);
    return new ShardMap(version, rest, leases)
        .changed(lease -> lease.session.equals(session) ? lease.released() : lease)
        .notPreferring(session);
  }

  /** Adds a session or changes its status. When a node becomes active, shards are rebalanced. */
  ShardMap with(String session, Status status) {
    if (nodes.get(session) == status) {
      return this;
    }
    SortedMap<String, Status> all = new TreeMap<>(nodes);
    all.put(session, status);
    ShardMap next = new ShardMap(version, all, leases);
    return status == Status.ACTIVE ? next.roundRobin() : next.notPreferring(session);
  }

  /**
   * Assigns the preferred holders round-robin among the active nodes. This puts the partitions of a
   * topic on different nodes, and gives a restarted node the shards that it had before.
   */
  private ShardMap roundRobin() {
    List<String> active = having(Status.ACTIVE);
    List<Lease> next = new ArrayList<>();
    for (Lease lease : leases) {
      next.add(lease.isPinned ? lease : lease.preferring(active.get(next.size() % active.size())));
    }
    return new ShardMap(version, nodes, next);
  }

  private ShardMap notPreferring(String session) {
    return changed(
        lease -> lease.preferred.equals(session) ? lease.preferring(lease.session) : lease);
  }

  /**
   * Frees a lease. Only its holder may do this, after it has stopped using it.
   *
   * @param to the session that the shard is transferred to; null to leave the choice to the map
   */
  ShardMap released(int shard, String to) {
    Lease lease = leases.get(shard);
    boolean isTransfer = to != null && nodes.containsKey(to);
    return with(shard, isTransfer ? new Lease(NONE, lease.epoch, to, true) : lease.released());
  }

  /**
   * Grants each free lease to its preferred node, or else to the node with the fewest shards.
   *
   * @param isReachable whether a session's node responds. An unreachable node may be dead, so it is
   *     chosen only if no candidate is reachable
   */
  ShardMap granted(Predicate<String> isReachable) {
    Status best = nodes.values().stream().min(Comparator.naturalOrder()).orElse(Status.LEAVING);
    List<String> willing = best == Status.LEAVING ? List.of() : having(best);
    List<String> reachable = willing.stream().filter(isReachable).toList();
    List<String> candidates = reachable.isEmpty() ? willing : reachable;
    ShardMap next = this;
    for (int shard = 0; shard < SHARDS && !candidates.isEmpty(); shard++) {
      Lease lease = leases.get(shard);
      if (lease.session.isEmpty()) {
        boolean isPreferred = candidates.contains(lease.preferred);
        String to = isPreferred ? lease.preferred : next.leastUsed(candidates, shard);
        next = next.with(shard, new Lease(to, version + 1, to, isPreferred && lease.isPinned));
      }
    }
    return next;
  }

  /**
   * The candidate with the fewest shards. On a tie, prefers a node that does not lead the
   * neighboring shard numbers, because a topic's partitions are in consecutive shards.
   */
  private String leastUsed(List<String> candidates, int shard) {
    List<Lease> adjacent =
        List.of(leases.get((shard + 1) % SHARDS), leases.get(Math.floorMod(shard - 1, SHARDS)));
    return Collections.min(
        candidates,
        Comparator.comparingLong((String session) -> count(leases, session))
            .thenComparingLong(session -> count(adjacent, session)));
  }

  private static long count(List<Lease> leases, String session) {
    return leases.stream().filter(lease -> lease.preferred.equals(session)).count();
  }

  /** Whether another node has a better status for leading shards, such as active versus leaving. */
  boolean hasSuccessor(String session, Status status) {
    return nodes.entrySet().stream()
        .anyMatch(node -> !node.getKey().equals(session) && node.getValue().compareTo(status) < 0);
  }

  /** The epoch of a shard's current or last leader; 0 if it never had one. */
  public long epoch(int shard) {
    return leases.get(shard).epoch;
  }

  List<String> having(Status status) {
    return nodes.keySet().stream().filter(session -> nodes.get(session) == status).toList();
  }

  ShardMap nextVersion() {
    return new ShardMap(version + 1, nodes, leases);
  }

  private ShardMap with(int shard, Lease lease) {
    List<Lease> next = new ArrayList<>(leases);
    next.set(shard, lease);
    return new ShardMap(version, nodes, next);
  }

  private ShardMap changed(UnaryOperator<Lease> change) {
    return new ShardMap(version, nodes, leases.stream().map(change).toList());
  }

  /**
   * The stored form: a line for each node, and a last line with all leases. A lease refers to nodes
   * by their zero-based line, or -1 for none.
   *
   * <pre>
   * session status
   * holder,epoch,preferred,pinned holder,epoch,preferred,pinned ...
   * </pre>
   */
  public String format() {
    List<String> sessions = List.copyOf(nodes.keySet());
    return sessions.stream().map(each -> each + " " + nodes.get(each) + "\n").collect(joining())
        + leases.stream().map(lease -> format(lease, sessions)).collect(joining(" "));
  }

  private static String format(Lease lease, List<String> sessions) {
    int holder = sessions.indexOf(lease.session);
    int preferred = sessions.indexOf(lease.preferred);
    return holder + "," + lease.epoch + "," + preferred + "," + (lease.isPinned ? 1 : 0);
  }

  /** Parses the output of {@link #format}; throws a RuntimeException for any other text. */
  public static ShardMap parse(long version, String text) {
    List<String> lines = text.lines().toList();
    SortedMap<String, Status> nodes = new TreeMap<>();
    List<String> sessions = new ArrayList<>(List.of(NONE));
    for (String line : lines.subList(0, lines.size() - 1)) {
      String[] node = line.split(" ", -1);
      nodes.put(node[0], Status.valueOf(node[1]));
      sessions.add(node[0]);
    }
    List<Lease> leases = new ArrayList<>();
    for (String each : lines.get(lines.size() - 1).split(" ", -1)) {
      String[] lease = each.split(",", -1);
      leases.add(
          new Lease(
              sessions.get(Integer.parseInt(lease[0]) + 1),
              Long.parseLong(lease[1]),
              sessions.get(Integer.parseInt(lease[2]) + 1),
              lease[3].equals("1")));
    }
    return new ShardMap(version, nodes, leases);
  }
}
