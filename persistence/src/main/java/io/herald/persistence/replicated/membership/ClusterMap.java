package io.herald.persistence.replicated.membership;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.cluster.membership.ClusterLayout.NodeState;
import io.herald.config.Endpoint;
import io.herald.persistence.serialization.Json;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The groups and nodes of a cluster. Every node stores a copy, and {@linkplain #merge merges} the
 * other nodes' copies into it. A copy contains only what a Raft group has committed or a recovery
 * has decided, so it can be outdated but never wrong.
 *
 * @param initialGroups see {@link KeySpace}
 * @param groups by number
 * @param removed the disks that have been permanently removed from the cluster, sorted
 */
public record ClusterMap(
    int initialGroups, List<Group> groups, List<RaftMember> removed, Assignment assignment) {
  /**
   * One Raft group. A recovery replaces it with a new one that has the same number.
   *
   * @param generation 0 at bootstrap, or 1 if the cluster starts from a backup point; a group
   *     created by a split or recovery has a higher generation than its predecessor
   * @param founders the initial members
   * @param recoveredMillis when its data was last recovered, in epoch milliseconds; 0 = never
   */
  public record Group(
      int number, UUID id, int generation, List<RaftMember> founders, long recoveredMillis) {
    /** Turns a Raft term into an epoch, which keeps increasing across splits and recoveries. */
    public long epoch(long term) {
      return (long) generation << Integer.SIZE | term;
    }

    /** The inverse of {@link #epoch}. */
    public static long term(long epoch) {
      return Integer.toUnsignedLong((int) epoch);
    }

    /** Whether this group starts with data that its founders already have in their stores. */
    public boolean inheritsData() {
      return generation > 0 || founders.size() == 1;
    }

    private Group successor(int itsNumber, List<RaftMember> members, long millis) {
      UUID next = UUID.nameUUIDFromBytes((id + "/" + itsNumber + members).getBytes(UTF_8));
      return new Group(itsNumber, next, generation + 1, members, millis);
    }
  }

  public KeySpace keys() {
    return new KeySpace(initialGroups, groups.size());
  }

  public Group group(int number) {
    return groups.get(number);
  }

  public List<Assignment.Node> nodes() {
    return assignment.nodes().stream().filter(node -> !removed.contains(node.member())).toList();
  }

  /** The addresses of the registered nodes, or of the initial members if none is registered yet. */
  Stream<Endpoint> addresses() {
    return nodes().isEmpty()
        ? group(KeySpace.METADATA).founders().stream().map(RaftMember::node)
        : nodes().stream().map(Assignment.Node::address);
  }

  /** The addresses of the nodes that are neither leaving nor replaced. */
  public Set<Endpoint> activeNodes() {
    return nodes().stream()
        .filter(node -> node.state() == NodeState.ACTIVE)
        .map(Assignment.Node::address)
        .collect(Collectors.toSet());
  }

  public Optional<Assignment.Node> node(Endpoint address) {
    return nodes().stream().filter(node -> node.address().equals(address)).findFirst();
  }

  public boolean hasRegistered(RaftMember member) {
    return !removed.contains(member)
        && assignment.nodes().stream().anyMatch(node -> node.member().equals(member));
  }

  /** Whether a node should have a replica of a group. */
  public boolean wants(int group, RaftMember member) {
    List<Endpoint> assigned = assignment.of(group);
    return assigned.isEmpty()
        ? group(group).founders().contains(member)
        : assigned.contains(member.node());
  }

  boolean hasRecovered() {
    return groups.stream().anyMatch(group -> group.recoveredMillis() > 0);
  }

  public boolean wantsSplit(int group) {
    return assignment.groups() > groups.size() && keys().nextToSplit() == group;
  }

  /** A hash of this map, which lets two nodes check whether their copies are equal. */
  public String digest() {
    return UUID.nameUUIDFromBytes(Json.write(this)).toString();
  }

  /** Combines two copies of the cluster map, taking the newer version of each part. */
  public ClusterMap merge(ClusterMap other) {
    List<Group> newest = new ArrayList<>(groups);
    for (Group theirs : other.groups) {
      if (theirs.number() == newest.size()) {
        newest.add(theirs);
      } else if (theirs.generation() > group(theirs.number()).generation()) {
        newest.set(theirs.number(), theirs);
      }
    }
    Assignment latest =
        other.assignment.version() > assignment.version() ? other.assignment : assignment;
    return new ClusterMap(initialGroups, List.copyOf(newest), removed, latest)
        .without(other.removed);
  }

  /** Returns a copy with one more group, which is split off an existing group. */
  public ClusterMap split(List<RaftMember> members) {
    Group parent = group(keys().nextToSplit());
    Group child = parent.successor(groups.size(), members, parent.recoveredMillis());
    return new ClusterMap(
        initialGroups,
        Stream.concat(groups.stream(), Stream.of(child)).toList(),
        removed,
        assignment);
  }

  ClusterMap recovered(int number, RaftMember founder, long millis) {
    List<Group> next = new ArrayList<>(groups);
    long later = Math.max(millis, group(number).recoveredMillis() + 1); // clocks may differ
    next.set(number, group(number).successor(number, List.of(founder), later));
    return new ClusterMap(initialGroups, List.copyOf(next), removed, assignment);
  }

  ClusterMap without(Collection<RaftMember> disks) {
    List<RaftMember> all =
        Stream.concat(removed.stream(), disks.stream())
            .distinct()
            .sorted(Comparator.comparing(RaftMember::toString))
            .toList();
    return new ClusterMap(initialGroups, groups, all, assignment);
  }

  /**
   * Returns this map with a new assignment, whose version increases only if something has changed.
   * After a recovery of the metadata group, the version jumps above any version that the old group
   * may have committed.
   */
  ClusterMap assigned(List<Assignment.Node> nodes, List<List<Endpoint>> replicas, int count) {
    if (assignment.equals(new Assignment(assignment.version(), nodes, replicas, count))) {
      return this;
    }
    long version = Math.max(assignment.version(), group(KeySpace.METADATA).epoch(0)) + 1;
    return new ClusterMap(
        initialGroups, groups, removed, new Assignment(version, nodes, replicas, count));
  }
}
