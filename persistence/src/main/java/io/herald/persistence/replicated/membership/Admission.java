package io.herald.persistence.replicated.membership;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.DiskIdentity.Cluster;
import io.herald.persistence.replicated.membership.DiskIdentity.Restored;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The rules for adding replicas to and removing them from the Raft groups. They depend only on the
 * status that each node reports, never on a clock.
 *
 * <ul>
 *   <li>In a new cluster, no node has data. The first seed bootstraps the cluster once it has
 *       responses from all seeds and from every cluster node that has ever contacted a seed. A
 *       second cluster is therefore never created while the disks of the first are merely offline.
 *   <li>A seed that already has a store needs the same responses, and then bootstraps a cluster
 *       alone. The other seeds copy its store. It does not respond to polls until then, so they
 *       cannot bootstrap a cluster without it.
 *   <li>Seeds that have the unchanged data of the same backup point do respond, and report that
 *       point. They are the initial members, so they copy nothing, and the first of them
 *       bootstraps. Any other node with that point joins like one with a new disk.
 *   <li>A node with a new disk copies the data from the existing members and then joins through a
 *       configuration change, which removes the member for its old disk, if any. Until then it has
 *       no vote and does not count toward a quorum.
 *   <li>A member that has lost its replica of a group is first removed from that group and then
 *       rejoins as a new member, so no node relies on the entries and votes that were lost.
 * </ul>
 */
public final class Admission {
  private Admission() {}

  /**
   * The decision for a node that has no cluster yet: it joins one, waits or refuses to start.
   *
   * @param cluster the cluster to join; empty otherwise
   * @param isFatal whether waiting would not help, so that the node refuses to start
   * @param reason tells the operator why the node does not join
   */
  public record Entry(Optional<Cluster> cluster, boolean isFatal, String reason) {
    private static Entry into(Cluster cluster) {
      return new Entry(Optional.of(cluster), false, "");
    }

    private static Entry fatal(String reason) {
      return new Entry(Optional.empty(), true, reason);
    }

    private static Entry waiting(String reason) {
      return new Entry(Optional.empty(), false, reason);
    }
  }

  /** A node's next step for its replica of a group. */
  public enum Step {
    /** The node is already a member. */
    STAY,
    /** The node has not found a leader for the group. */
    WAIT,
    /** The node copies the data and asks the leader to add it as a member. */
    COPY,
    /** The node has lost its replica and asks the leader to remove it from the group. */
    RESIGN,
    /** The group has enough replicas on other nodes. */
    PASS,
    /** A committed configuration no longer includes the node. */
    LEAVE
  }

  /**
   * The additional nodes, besides the seeds, that must respond before this node bootstraps a
   * cluster. Empty if this node may not bootstrap, or if a node in {@code answers} already has a
   * cluster.
   */
  public static List<Endpoint> contacts(
      NodeStatus own, List<Endpoint> seeds, Map<Endpoint, NodeStatus> answers) {
    return mayBootstrap(own, seeds)
            && answers.values().stream().allMatch(other -> other.cluster().isEmpty())
        ? own.nodes().filter(node -> !answers.containsKey(node)).sorted(Placement.BY_NAME).toList()
        : List.of();
  }

  private static boolean mayBootstrap(NodeStatus own, List<Endpoint> seeds) {
    return seeds.size() >= Placement.REPLICATION_FACTOR && seeds.contains(own.self().node());
  }

  /**
   * Chooses the cluster for a node that has not joined one yet.
   *
   * @param hasStore whether it has data from a backup or from running as a single node
   * @param seeds this node's seeds. It bootstraps a cluster only if it is one of at least three
   * @param others the status of each other node that has responded
   */
  public static Entry enter(
      NodeStatus own, boolean hasStore, List<Endpoint> seeds, Map<Endpoint, NodeStatus> others) {
    Optional<Entry> foreignCluster = otherCluster(own.name(), Optional.empty(), others);
    if (foreignCluster.isPresent()) {
      return foreignCluster.get();
    }
    Optional<NodeStatus> clustered =
        others.values().stream().filter(other -> other.cluster().isPresent()).findFirst();
    if (clustered.isPresent()) {
      Cluster cluster = clustered.get().cluster().orElseThrow();
      Endpoint node = clustered.get().self().node();
      if (point(own).isPresent() && cluster.point().isPresent()) {
        if (!point(own).equals(cluster.point())) {
          return Entry.fatal(otherPointThanCluster(own, node, cluster));
        }
      } else if (hasStore) {
        return Entry.fatal(bothHaveData(node));
      }
      return cluster.founders().contains(own.self())
              || replicas(cluster, others.values())
                  .anyMatch(replica -> replica.leads() && replica.number() == KeySpace.METADATA)
          ? Entry.into(cluster)
          : Entry.waiting(
              "This node will join once the cluster that %s belongs to has a leader. %s"
                  .formatted(node, whyNoLeader(own, KeySpace.METADATA, List.of(), seeds, others)));
    } else if (!mayBootstrap(own, seeds)) {
      String bootstrap =
          "To bootstrap a new cluster, list at least three seeds, including this node";
      return hasStore && own.restored().isEmpty()
          ? Entry.fatal("this node has data, so it cannot join another cluster. " + bootstrap)
          : Entry.waiting(
              "Waiting to join the cluster of %s. %s".formatted(names(seeds, " or "), bootstrap));
    }
    return conflict(own, hasStore, restoredSeeds(own, seeds, others))
        .orElseGet(() -> bootstrap(own, hasStore, seeds, others));
  }

  private static Optional<String> point(NodeStatus node) {
    return node.restored().map(Restored::point);
  }

  /** The responding seeds that have the data of a backup point, which may include this node. */
  private static List<NodeStatus> restoredSeeds(
      NodeStatus own, List<Endpoint> seeds, Map<Endpoint, NodeStatus> others) {
    return seeds.stream()
        .map(seed -> seed.equals(own.self().node()) ? own : others.get(seed))
        .filter(status -> status != null && status.restored().isPresent())
        .toList();
  }

  /** Prevents a bootstrap if seeds have different data, because only the operator can choose. */
  private static Optional<Entry> conflict(
      NodeStatus own, boolean hasStore, List<NodeStatus> restored) {
    if (hasStore && own.restored().isEmpty() && !restored.isEmpty()) {
      return Optional.of(Entry.fatal(bothHaveData(restored.get(0).self().node())));
    } else if (restored.stream().map(Admission::point).distinct().count() <= 1) {
      return Optional.empty();
    }
    String reason =
        ("the seeds were restored from different backup points: %s. No data has been changed."
                + " Choose one point, and restart each node that has another with a new data"
                + " directory: either restore the chosen point into it, or leave it empty")
            .formatted(
                restored.stream()
                    .map(seed -> seed.self().node() + " has " + point(seed).orElseThrow())
                    .collect(Collectors.joining(", ")));
    return Optional.of(
        hasStore ? Entry.fatal(reason) : Entry.waiting("Waiting, because " + reason));
  }

  /** Decides whether to bootstrap a new cluster, given that no responding node belongs to one. */
  private static Entry bootstrap(
      NodeStatus own, boolean hasStore, List<Endpoint> seeds, Map<Endpoint, NodeStatus> others) {
    List<Endpoint> missing =
        seeds.stream()
            .filter(seed -> !seed.equals(own.self().node()) && !others.containsKey(seed))
            .toList();
    if (!missing.isEmpty()) {
      return Entry.waiting(
          "Waiting for "
              + names(missing, " and ")
              + ": a new cluster needs a response from every seed"
              + (hasStore
                  ? ". This node has data, so the others must start with empty data directories"
                      + point(own).map(" or be restored from backup point "::concat).orElse("")
                  : ""));
    }
    List<Endpoint> uncertain = mayHaveData(own, others);
    if (!uncertain.isEmpty()) {
      return Entry.waiting(
          ("Waiting for %s, whose cluster includes this node's seeds."
                  + " To abandon that cluster and bootstrap a new one, stop all of its nodes,"
                  + " and then give the seeds new data directories")
              .formatted(names(uncertain, " or ")));
    }
    List<RaftMember> founders =
        seeds.stream()
            .map(seed -> seed.equals(own.self().node()) ? own.self() : others.get(seed).self())
            .toList();
    if (Set.copyOf(founders).size() < founders.size()) { // DNS may still return old addresses
      return Entry.waiting(
          "Waiting until " + names(seeds, " and ") + " resolve to different nodes");
    }
    if (hasStore && own.restored().isEmpty()) {
      return Entry.into(Cluster.begin(own.name(), own.self(), List.of(own.self()), seeds.size()));
    }
    return bootstrapIfFirst(own, founders, restoredSeeds(own, seeds, others), others.values());
  }

  /** The known nodes that have not responded, or that report at least part of a replica. */
  private static List<Endpoint> mayHaveData(NodeStatus own, Map<Endpoint, NodeStatus> others) {
    return Stream.of(
            own.nodes(),
            others.keySet().stream(),
            others.values().stream().flatMap(NodeStatus::nodes))
        .flatMap(nodes -> nodes)
        .filter(node -> !node.equals(own.self().node()))
        .filter(node -> !others.containsKey(node) || !others.get(node).claims().isEmpty())
        .distinct()
        .sorted(Placement.BY_NAME)
        .toList();
  }

  /** The initial members are the restored seeds if there are any, and otherwise all seeds. */
  private static Entry bootstrapIfFirst(
      NodeStatus own,
      List<RaftMember> seeds,
      List<NodeStatus> restored,
      Collection<NodeStatus> others) {
    List<RaftMember> founders =
        restored.isEmpty() ? seeds : restored.stream().map(NodeStatus::self).toList();
    // Compare the addresses that the nodes report, because seed lists may spell them differently.
    RaftMember first =
        founders.stream().min(Comparator.comparing(each -> each.node().toString())).orElseThrow();
    if (!first.equals(own.self())) {
      return Entry.waiting("Waiting for " + first.node() + " to bootstrap the cluster");
    }
    Map<RaftMember, String> zones = new HashMap<>(Map.of(own.self(), own.zone()));
    others.forEach(other -> zones.put(other.self(), other.zone()));
    Cluster cluster =
        Cluster.begin(own.name(), first, Placement.ring(founders, zones), seeds.size());
    return Entry.into(
        restored.stream()
            .flatMap(seed -> seed.restored().stream())
            .max(Comparator.comparingLong(Restored::millis))
            .map(cluster::restoredFrom)
            .orElse(cluster));
  }

  private static String otherPointThanCluster(NodeStatus own, Endpoint other, Cluster cluster) {
    return ("this node (%s) was restored from backup point %s, but the cluster of %s started from"
            + " %s. No data has been changed. To join that cluster, give this node an empty data"
            + " directory. To use this node's point instead, stop the other nodes, and restore it"
            + " into new data directories for them")
        .formatted(
            own.self().node(), point(own).orElseThrow(), other, cluster.point().orElseThrow());
  }

  private static String bothHaveData(Endpoint other) {
    return ("this node and %s both have data, and only one node can bring data into a"
            + " cluster, unless all are unused restores of the same backup point."
            + " No data has been changed. To keep this node's data, stop the"
            + " other nodes, and restart them after this node with new data directories. To keep"
            + " their data, give this node a new one. Neither side has the other's messages")
        .formatted(other);
  }

  /** Returns a fatal decision if one of {@code others} has another cluster name or ID. */
  public static Optional<Entry> otherCluster(
      String name, Optional<Cluster> cluster, Map<Endpoint, NodeStatus> others) {
    Optional<Cluster> known =
        cluster.or(
            () -> others.values().stream().flatMap(each -> each.cluster().stream()).findFirst());
    return others.entrySet().stream()
        .filter(
            other ->
                !other.getValue().name().equals(name)
                    || other
                        .getValue()
                        .cluster()
                        .filter(theirs -> !theirs.id().equals(known.orElseThrow().id()))
                        .isPresent())
        .findFirst()
        .map(
            other ->
                Entry.fatal(
                    ("%s belongs to another cluster (%s instead of %s). Check --cluster-name and"
                            + " --cluster-seed. Two clusters cannot be merged, and each may have the only copy"
                            + " of some messages")
                        .formatted(
                            other.getKey(),
                            other
                                .getValue()
                                .cluster()
                                .map(Cluster::id)
                                .orElse(other.getValue().name()),
                            known.map(Cluster::id).orElse(name))));
  }

  /**
   * Decides a node's next step for its replica of a group.
   *
   * @param own the status of its replica; empty if it has none
   * @param others the statuses of the replicas on other nodes
   * @param isWanted whether it should have a replica according to the cluster map
   */
  public static Step next(
      RaftMember self,
      Optional<ReplicaStatus> own,
      Collection<ReplicaStatus> others,
      boolean isWanted) {
    if (own.isPresent() && own.get().hasMember(self)) {
      return others.stream().anyMatch(other -> other.excludes(self, own.get()))
          ? Step.LEAVE
          : Step.STAY;
    }
    long term = own.map(replica -> replica.content().lastTerm()).orElse(0L);
    // Ignore a leader from an older term. It cannot know whether the current leader
    // relies on this replica.
    Optional<ReplicaStatus> leader =
        leader(others).filter(replica -> replica.content().lastTerm() >= term);
    if (leader.isEmpty()) {
      return Step.WAIT;
    } else if (own.isEmpty() && !leader.get().hasReleased(self)) {
      return leader.get().members().contains(self) ? Step.RESIGN : Step.WAIT;
    }
    if (isWanted || replacesLostDisk(self, leader.get().members())) {
      return Step.COPY;
    }
    return leader.get().hasReleased(self)
        ? Step.PASS
        : Step.WAIT; // WAIT while the leader may still rely on this replica
  }

  /**
   * The members that are no longer assigned to a group; empty until all assigned nodes have joined
   * it. These members may be removed once the assigned nodes' replicas are known to be intact.
   */
  public static List<RaftMember> surplus(List<RaftMember> members, List<Endpoint> assigned) {
    boolean isComplete =
        assigned.size() >= Placement.REPLICATION_FACTOR
            && members.stream().map(RaftMember::node).toList().containsAll(assigned);
    return members.stream()
        .filter(member -> isComplete && !assigned.contains(member.node()))
        .toList();
  }

  /**
   * Whether a member is missing entries that it acknowledged, because its disk was restored from a
   * backup or writes were lost. The other members may rely on these entries.
   *
   * @param last the index of its last entry; −1 if it has none
   */
  public static boolean hasLostEntries(
      RaftMember self, Predicate<UUID> group, long last, Collection<NodeStatus> others) {
    return others.stream()
        .flatMap(other -> other.replicas().stream())
        .anyMatch(replica -> group.test(replica.id()) && replica.hasConfirmed(self, last + 1));
  }

  private static Stream<ReplicaStatus> replicas(Cluster cluster, Collection<NodeStatus> others) {
    return others.stream()
        .filter(other -> other.cluster().equals(Optional.of(cluster)))
        .flatMap(other -> other.replicas().stream());
  }

  /**
   * Whether the cluster that this node was about to join no longer exists. That is the case if this
   * node has no data yet, all seeds have responded, and no responding node belongs to that cluster.
   */
  public static boolean isGone(
      NodeStatus own, List<Endpoint> seeds, Map<Endpoint, NodeStatus> others) {
    return own.cluster().isEmpty()
        && seeds.stream()
            .allMatch(seed -> seed.equals(own.self().node()) || others.containsKey(seed))
        && others.values().stream()
            .flatMap(other -> other.cluster().stream())
            .noneMatch(offered -> offered.id().equals(own.clusterId()));
  }

  /** The leader of a group. If two nodes claim to lead, the one with the higher commit index. */
  public static Optional<ReplicaStatus> leader(Collection<ReplicaStatus> replicas) {
    return replicas.stream()
        .filter(ReplicaStatus::leads)
        .max(Comparator.comparingLong(ReplicaStatus::committed));
  }

  /** Whether the group's configuration still lists this node under its old disk ID. */
  static boolean replacesLostDisk(RaftMember self, List<RaftMember> members) {
    return !members.contains(self)
        && members.stream().anyMatch(member -> member.node().equals(self.node()));
  }

  /** The members plus {@code self}, which replaces any member that has the same address. */
  public static List<RaftMember> with(RaftMember self, List<RaftMember> members) {
    List<RaftMember> all =
        members.stream()
            .filter(member -> !member.node().equals(self.node()))
            .collect(Collectors.toList());
    all.add(self);
    return all;
  }

  /**
   * Explains why a group has no leader, so that the operator does not delete the best replica.
   *
   * @param known the members of the group; empty if this node does not know them
   * @param answers the statuses of the reachable nodes
   */
  public static String whyNoLeader(
      NodeStatus own,
      int number,
      List<RaftMember> known,
      List<Endpoint> seeds,
      Map<Endpoint, NodeStatus> answers) {
    List<RaftMember> members = presumedMembers(number, known, seeds, answers);
    List<Endpoint> silent = new ArrayList<>();
    List<Endpoint> renewed = new ArrayList<>();
    List<Endpoint> suspect = new ArrayList<>();
    for (RaftMember member : members) {
      NodeStatus answer =
          member.node().equals(own.self().node()) ? own : answers.get(member.node());
      if (answer == null) {
        silent.add(member.node());
      } else if (answer.quarantined().contains(number)
          || (!member.disk().isEmpty() && !member.equals(answer.self()))) {
        renewed.add(member.node());
      } else if (answer.activity().suspectTails().contains(number)) {
        suspect.add(member.node());
      }
    }
    int voters = members.size() - silent.size() - renewed.size() - suspect.size();
    if (!silent.isEmpty() && !suspect.isEmpty() && 2 * voters <= members.size()) {
      return "Waiting for %s, which may have data that the running nodes lack: the end of the Raft log is unreadable on %s"
          .formatted(names(silent, " and "), names(suspect, " and "));
    }
    return whyNoLeader(members.size(), silent, renewed);
  }

  private static List<RaftMember> presumedMembers(
      int number, List<RaftMember> known, List<Endpoint> seeds, Map<Endpoint, NodeStatus> answers) {
    return Stream.concat(
            Stream.of(known),
            answers.values().stream()
                .flatMap(answer -> answer.replicas().stream())
                .filter(replica -> replica.number() == number)
                .map(ReplicaStatus::members))
        .filter(each -> !each.isEmpty())
        .findFirst()
        .orElseGet(() -> seeds.stream().map(seed -> new RaftMember("", seed)).toList());
  }

  private static String whyNoLeader(int members, List<Endpoint> silent, List<Endpoint> renewed) {
    int quorum = members / 2 + 1;
    int missing = quorum - (members - silent.size() - renewed.size());
    if (missing <= 0) {
      return "Waiting for the replicas to elect a leader";
    }
    String lost =
        "%s came back with a new or damaged disk and cannot vote. Do not delete any data directory"
            .formatted(names(renewed, " and "));
    if (missing > silent.size()) {
      return "No leader can be elected: %s; see herald cluster recover".formatted(lost);
    }
    String howMany = missing > 1 && missing < silent.size() ? missing + " of " : "";
    String awaited = howMany + names(silent, missing == 1 ? " or " : " and ");
    return renewed.isEmpty()
        ? "Waiting for %s: a leader needs the votes of %d of the %d replicas"
            .formatted(awaited, quorum, members)
        : "Waiting for %s, which may have data that the running nodes lack: %s"
            .formatted(awaited, lost);
  }

  public static String names(Collection<Endpoint> nodes, String last) {
    String all = nodes.stream().map(Endpoint::toString).collect(Collectors.joining(", "));
    int comma = all.lastIndexOf(", ");
    return comma < 0 ? all : all.substring(0, comma) + last + all.substring(comma + 2);
  }
}
