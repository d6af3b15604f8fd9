package io.herald.persistence.replicated;

import io.herald.common.file.IoCallable;
import io.herald.config.Endpoint;
import io.herald.persistence.journal.EmbeddedStore;
import io.herald.persistence.replicated.disk.Detachment;
import io.herald.persistence.replicated.disk.ReplicaRestarter;
import io.herald.persistence.replicated.membership.Admission;
import io.herald.persistence.replicated.membership.Assignment;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.DiskIdentity;
import io.herald.persistence.replicated.membership.KeySpace;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.membership.Placement;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.membership.ReplicaStatus;
import io.herald.persistence.replicated.membership.Survey;
import io.herald.persistence.replicated.raft.RaftLogFiles;
import io.herald.persistence.replicated.replica.GroupKeys;
import io.herald.persistence.replicated.replica.LocalReplica;
import io.herald.persistence.replicated.replica.RemoteReplica;
import io.herald.persistence.replicated.replica.ReplicaStateMachine;
import io.herald.persistence.replicated.replica.StoredIdentity;
import io.herald.persistence.replicated.settings.ReplicaSettings;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Creates, moves and deletes this node's replicas as its {@link ClusterMap} requires. One thread
 * calls {@link #update}; the other methods are thread-safe.
 */
record GroupMembership(
    ReplicaSettings settings,
    EmbeddedStore store,
    RaftLogFiles raftFiles,
    StoredIdentity identity,
    List<LocalReplica> groups,
    RaftLeadership leadership,
    PeerStatuses statuses,
    ReplicaRestarter restarter) {

  private RaftMember self() {
    return identity.current().self();
  }

  /**
   * All registered nodes, reachable or not. If none is registered yet, the Raft groups' members.
   */
  List<Endpoint> nodes() {
    List<Assignment.Node> registered =
        identity.current().map().map(ClusterMap::nodes).orElse(List.of());
    return registered.isEmpty()
        ? groups.stream().flatMap(group -> group.nodes().stream()).distinct().toList()
        : registered.stream().map(Assignment.Node::address).toList();
  }

  /** The seeds and all known nodes, except this one. */
  List<Endpoint> otherNodes() {
    return Stream.concat(settings.seeds().stream(), nodes().stream())
        .distinct()
        .filter(each -> !each.equals(settings.self()))
        .toList();
  }

  /** The other nodes that share a group with this node, now or according to the assignment. */
  Set<Endpoint> neighbors() {
    Set<Endpoint> all = new HashSet<>();
    for (LocalReplica group : groups) {
      if (identity.current().claim(group.number()).isPresent() || isWanted(group)) {
        all.addAll(group.nodes());
        all.addAll(identity.map().assignment().of(group.number()));
      }
    }
    all.remove(settings.self());
    return all;
  }

  boolean isWanted(LocalReplica group) {
    return identity.map().wants(group.number(), self());
  }

  /** See {@link io.herald.persistence.journal.Replication#allIds}. */
  List<String> allIds(IoCallable<List<String>> here) throws IOException {
    if (leadership.shards() == 0) {
      return here.run();
    }
    KeySpace keys = identity.map().keys().at(leadership.shards());
    List<String> all = new ArrayList<>();
    Map<Integer, ReplicaStateMachine> local = new HashMap<>();
    for (int number : IntStream.range(0, keys.groups()).filter(KeySpace::hasMessages).toArray()) {
      LocalReplica group = groups.get(number);
      Optional<ReplicaStateMachine> own = group.machine().filter(any -> group.isWhole());
      if (own.isPresent()) {
        local.put(number, own.get());
      } else { // local data may be incomplete or stale
        idsElsewhere(group).stream().filter(id -> keys.groupOf(id) == number).forEach(all::add);
      }
    }
    here.run().stream().filter(id -> local.containsKey(keys.groupOf(id))).forEach(all::add);
    for (ReplicaStateMachine machine : local.values()) {
      machine.replica().checkHasAll(keys.groups());
    }
    if (!identity.map().keys().equals(keys)) {
      throw new GroupKeys.SplitException();
    }
    return all;
  }

  /** Fetches a group's persistence IDs from its leader, or else from any member that responds. */
  private List<String> idsElsewhere(LocalReplica group) throws IOException {
    var silent = new IOException("no replica of one of the Raft groups is responding");
    List<ReplicaStatus> known = replicas(statuses.trusted(), group);
    if (known.isEmpty()) { // poll again, so that stale statuses cannot hide a group
      known = replicas(statuses.fetch(identity.map().assignment().of(group.number())), group);
    }
    Stream<RaftMember> members =
        known.stream()
            .filter(replica -> replica.hasMember(replica.self()))
            .map(ReplicaStatus::self);
    for (RaftMember node : Stream.concat(group.leader().stream(), members).distinct().toList()) {
      try {
        return new RemoteReplica(group.group(), node).ids();
      } catch (IOException none) {
        silent.addSuppressed(none);
      }
    }
    if (canWait(group)
        && leadership.unavailableReason(group.number()).isPresent()
        && !isRestarting(group)) {
      return List.of(); // this group's topics cannot run, but must not block other topics
    }
    throw silent;
  }

  /**
   * Whether {@code herald cluster recover} is restarting the group from a single replica on a
   * running node, so that the group will soon be available.
   */
  private boolean isRestarting(LocalReplica group) {
    ClusterMap.Group latest = identity.map().group(group.number());
    RaftMember founder = latest.founders().get(0);
    return latest.recoveredMillis() > 0
        && latest.founders().size() == 1
        && identity.map().wants(group.number(), founder)
        && (founder.equals(self())
            || Optional.ofNullable(statuses.trusted().get(founder.node()))
                .filter(status -> status.self().equals(founder) && !status.isDown())
                .isPresent());
  }

  private static List<ReplicaStatus> replicas(
      Map<Endpoint, NodeStatus> answers, LocalReplica group) {
    return NodeStatus.replicas(answers, group.group().definition().id());
  }

  /** Whether every group that this node needs has a leader. */
  boolean haveLeaders() {
    return !groups.isEmpty()
        && groups.stream().allMatch(group -> group.hasLeader() || canWait(group));
  }

  /**
   * Whether this node may start without waiting for a leaderless group. That requires more than
   * three nodes, because otherwise every group is on every node.
   */
  private boolean canWait(LocalReplica group) {
    return !group.hasLeader() && hasSpareNodes();
  }

  private boolean hasSpareNodes() {
    return nodes().size() > Placement.REPLICATION_FACTOR;
  }

  /**
   * This node's startup progress in a Raft group. Startup does not wait for a replica that is being
   * moved to this node.
   */
  StartupProgress.Group progress(LocalReplica group) {
    boolean isKnown =
        identity.map().hasRegistered(self())
            || (!identity.map().nodes().isEmpty() && !identity.current().claims().isEmpty());
    boolean isNeedless = group.isCompleteElsewhere() || (group.isElsewhere() && hasSpareNodes());
    return new StartupProgress.Group(
        isKnown && group.hasPlace(), group.isMember() || isNeedless, canWait(group));
  }

  /** Tells each local replica what the other nodes report about its group. Does not block. */
  void observe() {
    if (!groups.isEmpty()) {
      var survey = new Survey(identity.map(), statuses.trusted());
      groups.stream()
          .limit(survey.map().groups().size())
          .forEach(
              group -> {
                group.observe(survey.replicas(group.number()));
                group
                    .group()
                    .observe(
                        group.hasSuspectTail()
                            ? survey.mostRecentLog(group.number(), group.otherVoters())
                            : Optional.empty());
              });
    }
  }

  /**
   * Creates, joins or deletes local replicas as needed. A failure affects only its own group.
   *
   * @param defersDeletion see {@link LocalReplica#update}
   */
  void update(boolean defersDeletion) {
    for (LocalReplica group : groups) {
      try {
        if (group.isSuperseded()) {
          group.switchToRecoveredGroup();
        }
        restarter.maintain(group);
        DiskIdentity own = identity.current();
        // If a recovery has replaced the group, delete the old Raft log. Keep the log if this
        // disk was declared lost, because it may be the only copy of the newest entries.
        if (own.superseded(group.number()) && own.removalReason().isEmpty() && !group.isJoined()) {
          Detachment.release(store, raftFiles, settings.directory(), identity, group.number());
        }
        if (identity.current().recovering().contains(group.number())) {
          store.syncAll(); // the recovered group has no Raft log to replay after a crash
          identity.update(DiskIdentity::claimingRecovered);
        }
        group.bootstrap();
        List<ReplicaStatus> others = replicas(statuses.trusted(), group);
        group.update(
            others,
            () ->
                replicas(
                    statuses.fetch(others.stream().map(replica -> replica.self().node()).toList()),
                    group),
            defersDeletion);
        if (group.isMember()) {
          removeSurplus(group);
        }
        group.onUpdated();
      } catch (IOException | RuntimeException e) {
        group.onUpdateFailed(e);
      }
    }
  }

  /**
   * Removes a member that is no longer assigned to the group. Such a member normally removes
   * itself; the leader removes it only if it does not respond.
   */
  private void removeSurplus(LocalReplica group) throws IOException {
    List<Endpoint> assigned = identity.map().assignment().of(group.number());
    List<RaftMember> members = group.members();
    List<RaftMember> surplus = Admission.surplus(members, assigned);
    List<RaftMember> staying = members.stream().filter(each -> !surplus.contains(each)).toList();
    if (surplus.contains(self())) {
      // The LeaderPolicy makes a leader transfer its leadership first.
      if (!group.leads() && areIntact(group, staying)) {
        group.remove(members, settings.self());
        group.leave();
      }
      return;
    }
    for (RaftMember other : surplus) {
      if (group.leads() && !group.group().isResponsive(other) && areIntact(group, staying)) {
        group.remove(members, other.node());
        return;
      }
    }
  }

  /** Whether all these members confirm now that they have a complete replica on a working disk. */
  private boolean areIntact(LocalReplica group, List<RaftMember> members) {
    List<RaftMember> others = members.stream().filter(each -> !each.equals(self())).toList();
    List<Endpoint> nodes = others.stream().map(RaftMember::node).toList();
    if (!statuses.trusted().keySet().containsAll(nodes)
        || (members.contains(self()) && !leadership.canLead(group))) {
      return false;
    }
    Map<Endpoint, NodeStatus> answers = statuses.fetch(nodes);
    return replicas(answers, group).stream().map(ReplicaStatus::self).toList().containsAll(others)
        && answers.values().stream()
            .allMatch(its -> its.healthIn(group.group().definition()).condition().canLead());
  }

  String obstacle(NodeStatus own, Map<Endpoint, NodeStatus> answers) {
    Optional<LocalReplica> awaited =
        groups.stream()
            .filter(each -> !each.hasPlace() || !progress(each).isJoined())
            .min(Comparator.comparing(LocalReplica::hasPlace));
    if (awaited.isEmpty()) {
      return "Waiting for the metadata group to register this node";
    }
    LocalReplica group = awaited.get();
    Optional<RaftMember> leader = group.leader();
    if (leader.equals(Optional.of(self()))) { // this node is the group's only member
      List<Endpoint> others = new ArrayList<>(nodes().size() > 1 ? nodes() : settings.seeds());
      others.remove(settings.self());
      return "Waiting until "
          + Admission.names(others, " or ")
          + " has copied this node's store; start them with empty data directories";
    }
    return leader
        .map(copied -> "Copying the store from " + copied.node())
        .orElseGet(
            () ->
                Admission.whyNoLeader(
                    own, group.number(), group.members(), settings.seeds(), answers));
  }
}
