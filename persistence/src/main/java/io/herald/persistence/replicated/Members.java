package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import io.herald.persistence.lease.LeaseTable;
import io.herald.persistence.replicated.StatusExchange.NodeStatus;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.function.ToIntFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The members of all Raft groups, and how nodes are added and removed ({@link Placement}).
 *
 * @param seeds the nodes that should keep copies, by the settings of this one
 * @param zones the zone of this node, and of each other one that answered the last poll;
 *     thread-safe
 */
record Members(
    Member self,
    List<Endpoint> seeds,
    List<Membership> groups,
    LeaseTable leases,
    ToIntFunction<String> partOf,
    Map<Endpoint, String> zones) {
  private static final Logger LOG = LoggerFactory.getLogger(Members.class);

  /** Instead of a session: the key of such a lease is a node that is to leave. */
  private static final String LEAVING = "leaving";

  private static final int REMOVAL_ATTEMPTS = 30;
  private static final long REMOVAL_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** All nodes that keep copies, reachable or not; empty if they are not known. */
  List<Endpoint> nodes() {
    return groups.isEmpty() ? List.of() : groups.get(0).nodes();
  }

  /** See {@link io.herald.persistence.journal.Replication#allIds}. */
  List<String> allIds(List<String> here) throws IOException {
    List<String> all = new ArrayList<>(here);
    for (Membership group : groups) {
      if (!group.isMember()) { // what is here may be incomplete or obsolete
        all.removeIf(left -> partOf.applyAsInt(left) == group.number());
        all.addAll(idsElsewhere(group));
      }
    }
    return all;
  }

  /** Asks the leader, or else any node with a replica. */
  private List<String> idsElsewhere(Membership group) throws IOException {
    var silent = new IOException("no node answers for a part of the store");
    for (Member node :
        Stream.concat(group.leader().stream(), groups.get(0).others().stream()).toList()) {
      try {
        return new RemoteReplica(group.group(), node).ids();
      } catch (IOException none) {
        silent.addSuppressed(none);
      }
    }
    if (canWait(group)) {
      return List.of(); // its topics cannot run, and must not keep the others from starting
    }
    throw silent;
  }

  /** Whether every group that this node needs has a leader. */
  boolean haveLeaders() {
    return !groups.isEmpty()
        && groups.stream().allMatch(group -> group.hasLeader() || canWait(group));
  }

  /**
   * Whether a group has no leader, which concerns only its own topics. Among three nodes, all
   * groups have the same members.
   */
  boolean canWait(Membership group) {
    return !group.hasLeader() && group.number() > 0 && nodes().size() > Placement.COPIES;
  }

  /** Removes a surplus member from a group, if all other replicas are intact. */
  void removeSurplus(Membership group, Placement placement) throws IOException {
    Optional<Endpoint> surplus = placement.surplus(group.number());
    boolean isOwn = surplus.equals(Optional.of(self.node()));
    if (surplus.isEmpty()
        || (isOwn
            ? group.number() == 0
            : !group.leads() || !placement.leaving().contains(surplus.get()))
        || !areIntact(group, surplus.get(), placement.leaving())) {
      return;
    }
    if (isOwn && group.leads()) {
      Member preferred = group.member(placement.preferredLeader(group.number()));
      if (!group.group().transferLeadershipTo(preferred)) {
        var unused = group.group().transferLeadershipToAny(group.others());
      }
    } else if (isOwn && !isUsed(group)) {
      group.remove(self.node());
      leave(group);
    } else if (!isOwn && !group.group().isResponsive(group.member(surplus.get()))) {
      group.remove(surplus.get()); // it has been switched off
    }
  }

  /** Other nodes that are leaving may have been switched off already. */
  private static boolean areIntact(Membership group, Endpoint except, Set<Endpoint> leaving)
      throws IOException {
    for (Member member : group.others()) {
      if (!member.node().equals(except)
          && !leaving.contains(member.node())
          && !new RemoteReplica(group.group(), member).fitness().countsAsCopy()) {
        return false;
      }
    }
    return true;
  }

  /** Deletes the removal marks of nodes that are no longer members. */
  void forgetRemoved(Placement placement) {
    if (groups.get(0).leads()) {
      placement.leaving().stream()
          .filter(gone -> !nodes().contains(gone))
          .forEach(gone -> leases.forget(gone.toString(), new LeaseTable.Owner(0, LEAVING)));
    }
  }

  /** Whether topics or partitions run on this node whose events are in a group. */
  private boolean isUsed(Membership group) {
    String own = "@" + self.node() + "#"; // see ClusterLease
    return leasesOf(session -> session.contains(own), true)
        .filter(key -> key.matches("(topic|partition)\\|.*"))
        .anyMatch(key -> partOf.applyAsInt(key) == group.number());
  }

  /** Deletes this node's replica of a group of which it is no longer a member. */
  private void leave(Membership group) {
    try {
      LOG.info(
          "This node is no longer a member of Raft group {}; deleting its copy", group.number());
      group.leave();
    } catch (IOException | RuntimeException e) {
      LOG.warn("Cannot delete the copy of Raft group {}: {}", group.number(), e.toString());
    }
  }

  /** Notes which other nodes are reachable, and their zones. */
  void noteZones(Map<Endpoint, NodeStatus> answers) {
    Set<Endpoint> reachable = new HashSet<>(Set.of(self.node()));
    for (NodeStatus other : answers.values()) {
      reachable.add(other.self().node());
      zones.put(other.self().node(), other.zone());
    }
    zones.keySet().retainAll(reachable);
  }

  /** Joins and leaves groups according to the statuses of the other nodes. */
  void update(Map<Endpoint, NodeStatus> answers) {
    noteZones(answers);
    Set<Integer> wanted = placement().wanted(self.node());
    for (Membership group : groups) {
      try {
        group.update(
            StatusExchange.parts(answers, group.number()), wanted.contains(group.number()));
        if (group.isExcluded() && group.number() > 0) {
          leave(group);
        }
      } catch (IOException | RuntimeException e) {
        LOG.debug("cannot become a full member of group {} yet", group.number(), e);
      }
    }
  }

  /** Why this node cannot be a member; empty if it can. */
  Optional<String> refusal() {
    return groups.get(0).isExcluded()
        ? Optional.of(
            ("this node (%s) has been removed from the nodes that keep copies. To add it again, move"
                    + " its data directory away and restart it")
                .formatted(self.node()))
        : Optional.empty();
  }

  /** What keeps this node from starting, in a sentence. */
  String obstacle(NodeStatus own, Map<Endpoint, NodeStatus> answers) {
    Membership group =
        groups.stream().filter(each -> !each.hasPlace()).findFirst().orElse(groups.get(0));
    Optional<Member> leader = group.leader();
    if (leader.equals(Optional.of(self))) { // and it is the group's only member
      List<Endpoint> others = new ArrayList<>(nodes().size() > 1 ? nodes() : seeds);
      others.remove(self.node());
      return "Waiting until "
          + Admission.names(others, " or ")
          + " has copied the store of this node; start them with empty data directories";
    }
    return leader
        .map(copied -> "Copying the store of " + copied.node())
        .orElseGet(
            () -> Admission.whyNoLeader(own, group.number(), group.members(), seeds, answers));
  }

  /** The current members of each group, from which the desired ones are calculated. */
  Placement placement() {
    boolean isNew = !nodes().contains(self.node());
    return new Placement(
        groups.stream().map(group -> Set.copyOf(group.nodes())).toList(),
        leaving(),
        isNew ? Set.copyOf(seeds) : Set.of(),
        Map.copyOf(zones));
  }

  /** The nodes that are marked for removal. */
  private Set<Endpoint> leaving() {
    return leasesOf(LEAVING::equals, false)
        .map(Endpoint::parse)
        .collect(Collectors.toUnmodifiableSet());
  }

  /** The keys of leases that certain sessions own, as far as this node knows. */
  private Stream<String> leasesOf(Predicate<String> session, boolean mustLive) {
    return groups.get(0).machine().stream()
        .flatMap(machine -> machine.leasesOf(session, mustLive).stream());
  }

  /**
   * Removes a node that is gone for good from all groups, so that a new one can replace it.
   *
   * <p>The first group is the last, so that the node stays listed until nothing is left to repeat.
   *
   * @return whether that node was a member
   * @throws IllegalStateException with a sentence for the operator, if a group has no leader
   */
  boolean free(Endpoint gone) {
    boolean wasMember = false;
    for (int number = groups.size() - 1; number >= 0; number--) {
      Membership group = groups.get(number);
      if (group.nodes().isEmpty()) {
        throw new IllegalStateException(
            "Raft group %d has no leader, so its members are unknown; try again".formatted(number));
      } else if (group.nodes().contains(gone)) {
        wasMember = true;
        removeWithRetries(group, gone);
      }
    }
    return wasMember;
  }

  /** Retries while a leader is being elected. */
  private static void removeWithRetries(Membership group, Endpoint gone) {
    for (int attempt = 1; group.nodes().contains(gone); attempt++) {
      try {
        group.remove(gone);
        return;
      } catch (IOException e) {
        if (attempt == REMOVAL_ATTEMPTS) {
          throw new CompletionException(e);
        }
        LockSupport.parkNanos(REMOVAL_PAUSE_NANOS);
      }
    }
  }

  /**
   * Marks a node for removal, so that other nodes take over its replicas.
   *
   * @return completes with the number of groups that may still need it
   * @throws IllegalStateException with a sentence for the operator, if it cannot leave
   */
  CompletionStage<Integer> remove(Endpoint node) {
    Set<Endpoint> leaving = leaving();
    checkMayLeave(node, leaving);
    CompletionStage<Boolean> noted =
        leaving.contains(node)
            ? CompletableFuture.completedFuture(true)
            : leases.change(node.toString(), Optional.empty(), new LeaseTable.Owner(0, LEAVING));
    return noted.thenApply(
        done -> (int) groups.stream().skip(1).filter(group -> mayNeed(group, node)).count());
  }

  /** Without a leader, the members of a group are not known for certain. */
  private static boolean mayNeed(Membership group, Endpoint node) {
    return group.leader().isEmpty() || group.nodes().contains(node);
  }

  private void checkMayLeave(Endpoint node, Set<Endpoint> leaving) {
    if (!nodes().contains(node)) {
      throw new IllegalStateException(
          node + " keeps no copies; herald cluster status lists the nodes that do");
    }
    long staying =
        nodes().stream().filter(each -> !each.equals(node) && !leaving.contains(each)).count();
    if (staying < Placement.COPIES) {
      throw new IllegalStateException(
          ("each message has to be on three nodes, and without %s there would be %d. Start another"
                  + " node first. If it is gone for good, herald cluster replace lets a new one take"
                  + " its place")
              .formatted(node, staying));
    } else if (!leaving.contains(node) && !Placement.keepsQuorum(staying, nodes().size())) {
      throw new IllegalStateException(
          ("a removed node counts for the quorum until it is switched off, and only %d of %d would"
                  + " be left. Switch off %s first, and repeat this command")
              .formatted(
                  staying,
                  nodes().size(),
                  Admission.names(nodes().stream().filter(leaving::contains).toList(), " and ")));
    }
  }
}
