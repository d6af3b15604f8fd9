package io.herald.cluster.membership;

import io.herald.cluster.node.NodeId;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * Decides which Akka cluster a gossip system (the actor system that gossips the lookup registry)
 * joins, which members it downs, and when it restarts, so that connected nodes end up in one
 * cluster. An instance lasts as long as its gossip system. Reads no clock: callers pass monotonic
 * nanoseconds. Not thread-safe.
 *
 * <ul>
 *   <li><b>Joining.</b> Clusters are ordered by their lowest member address. A new system joins the
 *       lowest cluster among the reachable nodes. If there is none, the node with the lowest
 *       address bootstraps one.
 *   <li><b>Downing.</b> A member is downed once no other member receives its heartbeats. Members
 *       relay each other's heartbeat counters, so a single cut link downs neither end.
 *   <li><b>Merging.</b> A system can join only once, so it restarts when it has steady contact with
 *       a lower cluster. The lowest cluster never restarts for this reason, so merging terminates.
 * </ul>
 */
final class GossipRules {
  /** The extra wait, after the heartbeat timeout, before a silent member is marked as down. */
  static final Duration DOWN_MARGIN = Duration.ofSeconds(2);

  private static final Duration STEADY_CONTACT = Duration.ofSeconds(1);

  /**
   * How long to try to join an Akka cluster before restarting the actor system. Akka would retry
   * forever if the cluster admitted this node and removed it before the confirmation arrived.
   */
  private static final Duration JOIN_TIMEOUT = Duration.ofSeconds(30);

  /**
   * The state of a node's gossip actor system, as sent in its heartbeats.
   *
   * @param uid the actor system's incarnation; 0 if it is not running
   * @param lowest the lowest member address in its Akka cluster; empty if it has not joined one
   * @param counters by UID, the highest heartbeat counter that the node has seen for each member,
   *     including itself
   */
  record Status(long uid, String lowest, Map<Long, Long> counters) {
    static final Status STOPPED = new Status(0, "", Map.of());

    boolean hasJoined() {
      return !lowest.isEmpty();
    }

    boolean hasSameMembers(Status other) {
      return hasJoined() == other.hasJoined() && counters.keySet().equals(other.counters.keySet());
    }

    boolean lists(long member) {
      return counters.containsKey(member);
    }

    /** The members' heartbeat counters, ordered by UID. Heartbeats send them without the UIDs. */
    List<Long> counterValues() {
      return List.copyOf(new TreeMap<>(counters).values());
    }

    /** Returns a copy with new counters, given in UID order. Missing values become 0. */
    Status withCounters(List<Long> values) {
      Map<Long, Long> replaced = new TreeMap<>(counters);
      Iterator<Long> next = values.iterator();
      replaced.replaceAll((member, old) -> next.hasNext() ? next.next() : 0);
      return new Status(uid, lowest, replaced);
    }
  }

  /** What the gossip system does next. */
  sealed interface Plan {}

  /** Joins through the node at this address. This node's own address bootstraps a new cluster. */
  record Join(String address) implements Plan {}

  /** Keeps running, counts the {@code alive} members as reachable, and downs the {@code lost}. */
  record Stay(Set<NodeId> alive, Set<NodeId> lost) implements Plan {}

  /** Restarts the actor system that runs the gossip. The reason is logged. */
  record Restart(String reason) implements Plan {}

  private static final class Liveness {
    long counter;
    long aliveUntil;
    boolean hasListedSelf;

    Liveness(long aliveUntil) {
      this.aliveUntil = aliveUntil;
    }
  }

  private final NodeId self;
  private final long timeoutNanos;
  private final Map<NodeId, Liveness> others = new HashMap<>();
  private String lowest = "";
  private long counter;
  private long joiningSince;
  private long lowerClusterSince;

  /** {@code self} is this node's address with the UID of its gossip actor system. */
  GossipRules(NodeId self, Duration timeout, long now) {
    this.self = self;
    this.timeoutNanos = timeout.toNanos();
    this.joiningSince = now;
    this.lowerClusterSince = now;
  }

  /** The status as of the last {@link #plan}. */
  Status status() {
    Map<Long, Long> counters = new HashMap<>(Map.of(self.incarnation(), counter));
    others.forEach((member, known) -> counters.put(member.incarnation(), known.counter));
    return new Status(self.incarnation(), lowest, counters);
  }

  /**
   * Decides the next step. Call it at least once per heartbeat.
   *
   * @param members the members that are not downed, as this system sees them
   * @param contacts the nodes with which this one has two-way contact, by address
   */
  Plan plan(Set<NodeId> members, Map<String, Status> contacts, long now) {
    counter++;
    if (!members.contains(self)) {
      return lowest.isEmpty() ? join(contacts, now) : new Restart("the other nodes removed it");
    }
    lowest = Collections.min(members).address();
    others.keySet().retainAll(members);
    members.stream()
        .filter(member -> !member.equals(self))
        .forEach(member -> others.putIfAbsent(member, new Liveness(now + timeoutNanos)));
    for (var contact : contacts.entrySet()) {
      Status status = contact.getValue();
      Liveness sender = others.get(new NodeId(contact.getKey(), status.uid()));
      if (sender != null && (status.lists(self.incarnation()) || !status.hasJoined())) {
        heard(sender, status, now);
      } else if (sender != null && sender.hasListedSelf) {
        return new Restart("the other nodes removed it"); // Akka does not tell a removed member
      }
    }
    if (contacts.values().stream().noneMatch(this::isLowerCluster)) {
      lowerClusterSince = now;
    }
    return now - lowerClusterSince >= STEADY_CONTACT.toNanos()
        ? new Restart("it has found nodes that were separated from it")
        : stay(now);
  }

  private Plan join(Map<String, Status> contacts, long now) {
    lowerClusterSince = now;
    TreeMap<String, Status> sorted = new TreeMap<>(contacts);
    boolean isLowest = !sorted.isEmpty() && self.address().compareTo(sorted.firstKey()) < 0;
    Optional<String> member =
        sorted.entrySet().stream()
            .filter(contact -> contact.getValue().hasJoined())
            .min(Map.Entry.comparingByValue((one, two) -> one.lowest().compareTo(two.lowest())))
            .map(Map.Entry::getKey);
    if (member.isPresent() || isLowest) {
      return now - joiningSince < JOIN_TIMEOUT.toNanos()
          ? new Join(member.orElse(self.address()))
          : new Restart("the other nodes have not admitted it");
    }
    joiningSince = now;
    return stay(now);
  }

  private void heard(Liveness sender, Status status, long now) {
    sender.hasListedSelf |= status.hasJoined();
    sender.aliveUntil = Math.max(sender.aliveUntil, now); // any heartbeat shows it is alive
    others.forEach(
        (member, known) -> {
          long reported = status.counters().getOrDefault(member.incarnation(), 0L);
          if (reported > known.counter) {
            known.counter = reported;
            known.aliveUntil = now + timeoutNanos;
          }
        });
  }

  /**
   * Whether another node belongs to a separate Akka cluster whose lowest address is below this
   * cluster's. Two member lists that overlap count as one cluster, even if they still differ.
   */
  private boolean isLowerCluster(Status other) {
    return other.hasJoined()
        && other.lowest().compareTo(lowest) < 0
        && Collections.disjoint(other.counters().keySet(), status().counters().keySet());
  }

  private Stay stay(long now) {
    Set<NodeId> lost = new HashSet<>(others.keySet());
    lost.removeAll(aliveAt(now - DOWN_MARGIN.toNanos()));
    return new Stay(aliveAt(now), lost);
  }

  private Set<NodeId> aliveAt(long time) {
    return others.keySet().stream()
        .filter(member -> others.get(member).aliveUntil >= time)
        .collect(Collectors.toSet());
  }
}
