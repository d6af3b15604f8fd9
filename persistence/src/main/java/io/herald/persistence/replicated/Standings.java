package io.herald.persistence.replicated;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.LeaderPolicy.Standing;
import io.herald.persistence.replicated.membership.Admission;
import io.herald.persistence.replicated.membership.ClusterMap;
import io.herald.persistence.replicated.membership.Latencies;
import io.herald.persistence.replicated.membership.NodeHealth;
import io.herald.persistence.replicated.membership.NodeStatus;
import io.herald.persistence.replicated.membership.RaftMember;
import io.herald.persistence.replicated.peer.LinkProbes;
import io.herald.persistence.replicated.peer.LinkProbes.Request;
import io.herald.persistence.replicated.replica.LocalReplica;
import java.util.Collections;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Collects the input of the {@link LeaderPolicy}: the health and round-trip times of each group's
 * members. One thread calls {@link #round}; the other methods are thread-safe. None of them blocks.
 */
final class Standings {
  private final Endpoint self;
  private final LinkProbes probes;
  private final Supplier<NodeHealth> health;
  private final Supplier<Map<Endpoint, NodeStatus>> statuses;
  private final Map<Integer, History> histories = new ConcurrentHashMap<>(); // by group

  /** A group's standings, newest first, and its commit index if a later entry was uncommitted. */
  private record History(List<Map<Endpoint, Standing>> rounds, OptionalLong uncommittedAfter) {
    static final History NONE = new History(List.of(), OptionalLong.empty());
  }

  Standings(
      Endpoint self,
      LinkProbes probes,
      Supplier<NodeHealth> health,
      Supplier<Map<Endpoint, NodeStatus>> statuses) {
    this.self = self;
    this.probes = probes;
    this.health = health;
    this.statuses = statuses;
  }

  NodeHealth ownHealth() {
    return health.get();
  }

  /** A group with this node as its leader; empty unless this node is one of several members. */
  Optional<LeaderPolicy.Group> of(LocalReplica replica, boolean isLoading) {
    List<RaftMember> members = replica.group().isVoter() ? replica.members() : List.of();
    Map<Endpoint, Standing> now = measure(replica, members);
    if (!now.containsKey(self)) {
      return Optional.empty();
    }
    List<Endpoint> assigned =
        replica.group().keys().identity().map().assignment().of(replica.number());
    return Optional.of(
        new LeaderPolicy.Group(
            self,
            members.size(),
            now,
            histories.getOrDefault(replica.number(), History.NONE).rounds(),
            isLoading,
            Admission.surplus(members, assigned).stream()
                .anyMatch(member -> member.node().equals(self))));
  }

  private Map<Endpoint, Standing> measure(LocalReplica replica, List<RaftMember> members) {
    ClusterMap map = replica.group().keys().identity().map();
    List<Endpoint> nodes = members.stream().map(RaftMember::node).toList();
    Map<Endpoint, NodeStatus> reported = statuses.get();
    Map<Endpoint, Latencies> latencies = probes.reports(self);
    Map<Endpoint, Standing> standings = new HashMap<>();
    for (RaftMember member : members) {
      Endpoint node = member.node();
      Optional<NodeHealth> known =
          node.equals(self)
              ? Optional.of(ownHealthIn(replica))
              : Optional.ofNullable(reported.get(node))
                  .filter(status -> status.self().equals(member))
                  .map(status -> status.healthIn(replica.group().definition()));
      OptionalLong quorumMillis = Latencies.quorumMillis(node, nodes, latencies);
      boolean isAssigned = map.wants(replica.number(), member);
      known.ifPresent(its -> standings.put(node, new Standing(its, quorumMillis, isAssigned)));
    }
    return standings;
  }

  /** This node's health, including damage to its replica of a group. */
  NodeHealth ownHealthIn(LocalReplica replica) {
    return replica.machine().filter(own -> own.isIntact() && !own.isCopying()).isPresent()
        ? health.get()
        : health.get().damaged();
  }

  /** Records the standings of all groups, and sends the probes that are due. Call once a second. */
  void round(List<LocalReplica> groups) {
    Set<Endpoint> peers = new HashSet<>();
    Set<Request> requests = EnumSet.of(Request.NOTHING);
    for (LocalReplica replica : groups) {
      Optional<LeaderPolicy.Group> group = of(replica, false);
      if (group.isPresent()) {
        peers.addAll(replica.nodes());
        requests.add(record(replica, group.get().now()));
      } else {
        histories.remove(replica.number());
      }
    }
    peers.remove(self);
    probes.round(self, peers, Collections.max(requests));
  }

  /** Adds a round to a group's history. Returns which measurement the next round needs. */
  private Request record(LocalReplica replica, Map<Endpoint, Standing> now) {
    History before = histories.getOrDefault(replica.number(), History.NONE);
    OptionalLong uncommittedAfter = replica.group().uncommittedAfter();
    List<Map<Endpoint, Standing>> rounds =
        Stream.concat(Stream.of(now), before.rounds().stream())
            .limit(LeaderPolicy.ROUNDS_WHILE_LOADING)
            .toList();
    histories.put(replica.number(), new History(rounds, uncommittedAfter));
    if (replica.leads()
        && now.values().stream().anyMatch(it -> it.isMuchFasterThan(now.get(self)))) {
      return Request.LOADED_ROUND_TRIPS;
    }
    boolean isCommitStuck =
        uncommittedAfter.isPresent() && uncommittedAfter.equals(before.uncommittedAfter());
    return isCommitStuck ? Request.ROUND_TRIPS : Request.NOTHING;
  }
}
