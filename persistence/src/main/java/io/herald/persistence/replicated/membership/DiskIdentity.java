package io.herald.persistence.replicated.membership;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.config.Endpoint;
import io.herald.persistence.journal.RestoreMark;
import io.herald.persistence.serialization.Json;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * This node's member ID, its cluster and its replicas. They share one file alongside the Raft logs,
 * so that a split can move topics and partitions from one replica to another atomically.
 *
 * @param changeBytesMax the size of the largest replicated write that this node must be able to
 *     read, regardless of the current settings
 * @param cluster empty until the node has bootstrapped or discovered a cluster
 * @param map this node's copy of the cluster map; present if and only if {@code cluster} is
 * @param claims by group, the topics and partitions that the local replica may change. A claim is
 *     added before the replica's files are created, and removed when its data is deleted
 * @param recovering the groups that this node must restart for a recovery and has not yet claimed
 * @param contactedBy cluster nodes that contacted this node before it joined a cluster, or that it
 *     knew under an earlier member ID
 * @param copiedMillis when a node of this cluster last detected that its data directory is a copy;
 *     0 = never. All nodes adopt the highest value. A new value changes the owner ID that they use
 *     for archive objects
 * @param restored present if the store has exactly the data of a backup point. That ends when the
 *     node joins a cluster, because only then can a replica change the store
 */
public record DiskIdentity(
    RaftMember self,
    int changeBytesMax,
    Optional<Cluster> cluster,
    Optional<ClusterMap> map,
    Map<Integer, Claim> claims,
    Set<Integer> recovering,
    Optional<Set<Endpoint>> contactedBy,
    long copiedMillis,
    Optional<Restored> restored) {
  private static final String FILE = "membership.json";

  /**
   * What a node has taken over from its {@link RestoreMark}.
   *
   * @param point the ID of the backup point
   * @param millis the time of the restore, which differs between directories with the same point
   */
  public record Restored(String point, long millis) {}

  /**
   * A cluster's bootstrap configuration.
   *
   * @param id unique, even among clusters with the same name
   * @param parts the initial number of Raft groups
   * @param founders the initial members, in the order of {@link Placement#ring}
   * @param restoredMillis when the last of the initial members' stores was restored; see {@link
   *     RestoreMark}. All nodes need this time
   * @param point the backup point whose data all initial members had, if any
   */
  public record Cluster(
      String id,
      int parts,
      List<RaftMember> founders,
      long restoredMillis,
      Optional<String> point) {
    /** Creates a cluster. Its ID is unique, because each disk bootstraps at most one cluster. */
    static Cluster begin(String name, RaftMember first, List<RaftMember> founders, int nodes) {
      return new Cluster(
          name + "/" + first.disk(), KeySpace.initialGroups(nodes), founders, 0, Optional.empty());
    }

    public Cluster restoredAt(long millis) {
      return new Cluster(id, parts, founders, millis, point);
    }

    Cluster restoredFrom(Restored last) {
      return new Cluster(id, parts, founders, last.millis(), Optional.of(last.point()));
    }

    ClusterMap initialMap() {
      return new ClusterMap(
          parts,
          IntStream.range(0, parts).mapToObj(this::group).toList(),
          List.of(),
          Assignment.NONE);
    }

    private ClusterMap.Group group(int number) {
      UUID group = UUID.nameUUIDFromBytes((id + "/" + number).getBytes(UTF_8));
      int generation = point.isPresent() ? 1 : 0; // the backup is the group's predecessor
      return new ClusterMap.Group(
          number, group, generation, Placement.founders(number, founders), 0);
    }
  }

  /** The identity of a disk that has no cluster yet, but may have the data of a backup point. */
  public static DiskIdentity of(RaftMember self, int changeBytesMax, Optional<Restored> restored) {
    return new DiskIdentity(
        self,
        changeBytesMax,
        Optional.empty(),
        Optional.empty(),
        Map.of(),
        Set.of(),
        Optional.empty(),
        0,
        restored);
  }

  public static DiskIdentity read(Path directory) throws IOException {
    return Json.readFile(directory.resolve(FILE), DiskIdentity.class);
  }

  public void write(Path directory) throws IOException {
    Json.writeFile(directory.resolve(FILE), this);
  }

  /** The directory of this node's replica of each group, in group order; it may not exist. */
  public List<Path> directories(Path directory) {
    return map.stream()
        .flatMap(known -> known.groups().stream())
        .map(group -> claim(group.number()).map(Claim::id).orElse(group.id()))
        .map(id -> directory.resolve(id.toString()))
        .toList();
  }

  /** Joins a cluster, and records the groups that this node must bootstrap as an initial member. */
  public DiskIdentity in(Cluster found) {
    ClusterMap initial = found.initialMap();
    Map<Integer, Claim> founded =
        initial.groups().stream()
            .filter(group -> group.founders().contains(self))
            .collect(
                Collectors.toUnmodifiableMap(
                    ClusterMap.Group::number, group -> new Claim(group.id(), found.parts(), true)));
    return new DiskIdentity(
        self,
        changeBytesMax,
        Optional.of(found),
        Optional.of(initial),
        founded,
        Set.of(),
        contactedBy,
        copiedMillis,
        Optional.empty());
  }

  /**
   * The status to report to other nodes. The status invites new nodes to join the cluster only if
   * this node is bootstrapping the cluster, is a registered member, or stores cluster data.
   */
  public NodeStatus status(
      String name,
      String zone,
      Optional<DiskStatus> disk,
      List<ReplicaStatus> replicas,
      Set<Integer> quarantined) {
    boolean belongs =
        !quarantined.isEmpty()
            || bootstraps()
            || replicas.stream().anyMatch(replica -> !replica.members().isEmpty())
            || map.filter(known -> known.hasRegistered(self)).isPresent();
    return new NodeStatus(
        name,
        self,
        zone,
        changeBytesMax,
        disk,
        cluster.filter(found -> belongs),
        cluster.map(Cluster::id).orElse(""),
        map,
        claims,
        recovering,
        replicas,
        quarantined,
        NodeStatus.Activity.NONE,
        contactedBy.filter(nodes -> !belongs),
        copiedMillis,
        restored);
  }

  /**
   * Creates an identity with a new member ID and no cluster, for a node that discovered a cluster
   * but stores none of its data. The old ID must not be reused, because data stored under it may
   * have been lost.
   */
  public DiskIdentity alone(RandomGenerator random) {
    return alone(random, Optional.empty());
  }

  /** Like {@link #alone(RandomGenerator)}, for a store that may have a backup point's data. */
  public DiskIdentity alone(RandomGenerator random, Optional<Restored> kept) {
    Stream<Endpoint> known = map.stream().flatMap(ClusterMap::addresses);
    return of(RaftMember.create(self.node(), random), changeBytesMax, kept)
        .contacted(Stream.concat(known, contactedBy.stream().flatMap(Set::stream)).toList());
  }

  /** Records nodes that belong to a cluster, so that this disk does not bootstrap a second one. */
  public DiskIdentity contacted(Collection<Endpoint> nodes) {
    if (cluster.isPresent()) {
      return this;
    }
    Set<Endpoint> all = new HashSet<>(nodes);
    contactedBy.ifPresent(all::addAll);
    all.remove(self.node());
    return new DiskIdentity(
        self,
        changeBytesMax,
        cluster,
        map,
        claims,
        recovering,
        Optional.of(Set.copyOf(all)),
        copiedMillis,
        restored);
  }

  public DiskIdentity taking(int bytesMax) {
    return new DiskIdentity(
        self,
        Math.max(changeBytesMax, bytesMax),
        cluster,
        map,
        claims,
        recovering,
        contactedBy,
        copiedMillis,
        restored);
  }

  /**
   * Records that a node of this cluster detected a copied data directory at the given time. Ignores
   * older times. Does nothing if this disk has no cluster, and thus no objects in the archive.
   */
  public DiskIdentity copiedAt(long millis) {
    return cluster.isEmpty() || millis <= copiedMillis
        ? this
        : new DiskIdentity(
            self, changeBytesMax, cluster, map, claims, recovering, contactedBy, millis, restored);
  }

  /** A message for the operator if this disk has been removed from its cluster; otherwise empty. */
  public Optional<String> removalReason() {
    if (map.isEmpty() || !map.get().removed().contains(self)) {
      return Optional.empty();
    }
    String advice =
        map.get().hasRecovered()
            ? "A recovery has continued without this disk,"
                + " so it may have the only copy of some messages;"
                + " herald cluster recover --standalone makes them readable."
                + " To add the node again, start it with another data directory"
            : "To add it again, move its data directory aside and restart it";
    return Optional.of(
        "this node (%s) has been removed from the replicated store. %s"
            .formatted(self.node(), advice));
  }

  /**
   * Whether this disk has been removed from the cluster and its data is safe to delete. The disk
   * may have the only copy of some messages until all groups confirm the removal, or if the cluster
   * has been through a recovery.
   *
   * @param hasLogs whether the store contains any data. During a recovery, the store can contain
   *     data even though this node has no replica
   */
  public boolean obsoleteAmong(Collection<NodeStatus> others, boolean hasLogs) {
    Map<Endpoint, NodeStatus> trusted = new HashMap<>();
    others.stream().filter(this::trusts).forEach(other -> trusted.put(other.self().node(), other));
    if (removalReason().isEmpty() || trusted.isEmpty()) {
      return false;
    }
    var survey = new Survey(map.orElseThrow(), trusted);
    return (claims.isEmpty() && !hasLogs)
        || (survey.isReleased(self) && !survey.map().hasRecovered());
  }

  /** Whether a status comes from this cluster, and not from a disk that has been removed. */
  public boolean trusts(NodeStatus other) {
    return cluster.filter(own -> own.id().equals(other.clusterId())).isPresent()
        && !map.orElseThrow().removed().contains(other.self());
  }

  /**
   * Merges the cluster maps of this cluster's nodes, except nodes that any map lists as removed.
   */
  public DiskIdentity learning(Collection<NodeStatus> others) {
    List<NodeStatus> trusted =
        others.stream().filter(this::trusts).filter(other -> other.map().isPresent()).toList();
    DiskIdentity next = this;
    for (NodeStatus other : trusted) {
      if (trusted.stream()
          .noneMatch(any -> any.map().orElseThrow().removed().contains(other.self()))) {
        next = next.learning(other.map().orElseThrow()).copiedAt(other.copiedMillis());
      }
    }
    return next;
  }

  /**
   * Merges another copy of the cluster map. If the merge adds a group that this node must restart
   * for a recovery, the group is added to {@code recovering}. Groups that were already in the map
   * are not added, so that none is restarted twice.
   */
  public DiskIdentity learning(ClusterMap other) {
    ClusterMap before = map.orElseThrow();
    ClusterMap merged = before.merge(other);
    if (merged.equals(before)) {
      return this;
    }
    Set<Integer> mine =
        merged.groups().stream()
            .filter(group -> group.founders().size() == 1 && group.founders().contains(self))
            .filter(
                group -> recovering.contains(group.number()) || !before.groups().contains(group))
            .map(ClusterMap.Group::number)
            .collect(Collectors.toUnmodifiableSet());
    return new DiskIdentity(
        self,
        changeBytesMax,
        cluster,
        Optional.of(merged),
        claims,
        mine,
        contactedBy,
        copiedMillis,
        restored);
  }

  public Optional<Claim> claim(int group) {
    return Optional.ofNullable(claims.get(group));
  }

  /**
   * The mapping of topics and partitions to Raft groups as of the last split that a group's local
   * replica has applied. The latest mapping if there is no local replica.
   */
  public KeySpace keysFor(int group) {
    KeySpace newest = map.orElseThrow().keys();
    Claim claim = claims.get(group);
    return claim == null ? newest : newest.at(claim.groups());
  }

  /** Whether a persistence ID belongs to this node's replica of a group. */
  public boolean owns(int group, String id) {
    return keysFor(group).groupOf(id) == group;
  }

  /**
   * The parent that this group was split from, if the parent's replica has not applied the split.
   */
  public Optional<Integer> covering(int group) {
    return Claim.covering(claims, map.orElseThrow().keys(), group);
  }

  /** Whether this node has yet to bootstrap a group. */
  public boolean founds(int group) {
    return claim(group).filter(Claim::founds).isPresent();
  }

  /** Whether this node has yet to bootstrap any group. */
  public boolean bootstraps() {
    return !recovering.isEmpty() || claims.values().stream().anyMatch(Claim::founds);
  }

  /** Whether a recovery has replaced the group to which this node's replica belongs. */
  public boolean superseded(int group) {
    return claim(group)
        .filter(own -> !own.id().equals(map.orElseThrow().group(group).id()))
        .isPresent();
  }

  /** Whether this node may join or leave a group: no bootstrap, split or recovery is pending. */
  public boolean mayChange(int group) {
    return !founds(group)
        && !superseded(group)
        && !recovering.contains(group)
        && covering(group).isEmpty();
  }

  /**
   * Whether a persistence ID's data must be kept, because a recovery on this node starts from it.
   */
  public boolean recovers(String id) {
    return recovering.contains(map.orElseThrow().keys().groupOf(id));
  }

  /** Whether a group that this node is recovering takes its data from the given group's replica. */
  public boolean feedsRecovery(int group) {
    return recovering.stream().anyMatch(each -> keysFor(group).selfOrAncestor(each) == group);
  }

  /** Records that a new local replica takes over the group's current topics and partitions. */
  public DiskIdentity joining(ClusterMap.Group group) {
    return with(group.number(), new Claim(group.id(), map.orElseThrow().groups().size(), false));
  }

  /** Records that the group's local replica no longer controls any topics or partitions. */
  public DiskIdentity releasing(int group) {
    Map<Integer, Claim> next = new HashMap<>(claims);
    next.remove(group);
    return with(next, recovering);
  }

  /** Whether {@code entry}, from the group's Raft log, has a split that is not yet applied here. */
  public boolean splits(int group, ClusterMap entry) {
    return entry.keys().hasSplitSince(group, keysFor(group).groups());
  }

  /**
   * Passes topics and partitions from the parent's local replica to the group that is split off,
   * which is the last group in {@code entry}.
   *
   * @param hasData whether the store durably has all of their data. If not, this node joins the new
   *     group like a node that has lost its replica
   */
  public DiskIdentity splitting(int parent, ClusterMap entry, boolean hasData) {
    int groups = entry.groups().size();
    ClusterMap.Group child = entry.group(groups - 1);
    DiskIdentity next = skipping(parent, entry, groups);
    return hasData && child.founders().contains(self)
        ? next.with(child.number(), new Claim(child.id(), groups, true))
        : next;
  }

  /**
   * Records that a group's local replica has caught up from a snapshot instead of applying the
   * group's splits. The replica releases the topics and partitions that were split off. This node
   * does not bootstrap the new groups.
   */
  public DiskIdentity skipping(int group, ClusterMap theirs, int groups) {
    Claim own = claim(group).orElseThrow();
    return learning(theirs)
        .with(group, new Claim(own.id(), Math.max(own.groups(), groups), own.founds()));
  }

  /**
   * Claims the topics and partitions of each group that this node is recovering. A group is skipped
   * while an older local replica still controls its topics and partitions.
   */
  public DiskIdentity claimingRecovered() {
    DiskIdentity next = this;
    for (int group : recovering) {
      if (claim(group).isEmpty() && covering(group).isEmpty()) {
        ClusterMap known = map.orElseThrow();
        next =
            next.notRecovering(group)
                .with(group, new Claim(known.group(group).id(), known.groups().size(), true));
      }
    }
    return next;
  }

  /** Returns a copy in which this node no longer has to restart the group for a recovery. */
  public DiskIdentity notRecovering(int group) {
    Set<Integer> rest = new HashSet<>(recovering);
    rest.remove(group);
    return with(claims, rest);
  }

  /** Records that a group must not be bootstrapped again. */
  public DiskIdentity founded(int group) {
    return claim(group)
        .map(own -> with(group, new Claim(own.id(), own.groups(), false)))
        .orElse(this);
  }

  /** Returns a copy in which this node no longer has to bootstrap any group. */
  public DiskIdentity bootstrappingNothing() {
    DiskIdentity next = this;
    for (int group : claims.keySet()) {
      next = next.founded(group);
    }
    return next;
  }

  private DiskIdentity with(int group, Claim claim) {
    Map<Integer, Claim> next = new HashMap<>(claims);
    next.put(group, claim);
    return with(next, recovering);
  }

  private DiskIdentity with(Map<Integer, Claim> claimed, Set<Integer> restarting) {
    return new DiskIdentity(
        self,
        changeBytesMax,
        cluster,
        map,
        Map.copyOf(claimed),
        Set.copyOf(restarting),
        contactedBy,
        copiedMillis,
        restored);
  }
}
