package io.herald.cluster.membership;

import akka.actor.Address;
import akka.actor.AddressFromURIString;
import akka.actor.typed.ActorSystem;
import akka.cluster.Cluster;
import akka.cluster.ClusterEvent.CurrentClusterState;
import akka.cluster.Member;
import akka.cluster.MemberStatus;
import io.herald.cluster.node.NodeId;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * This node's membership in the Akka cluster in which nodes with a shared store gossip the lookup
 * registry. Nothing waits for it, and it decides nothing. Nodes that are not in the same Akka
 * cluster exchange the registry through {@link Peers}, so a second Akka cluster is harmless.
 *
 * <p>There is no downing provider. A member is downed only if it has announced that it stops, has
 * been replaced by its next incarnation, or was removed by an operator. If it is alive after all,
 * it continues outside the Akka cluster. Not thread-safe; owned by {@link Peers}.
 */
final class LookupGossip {
  private static final Set<MemberStatus> GOSSIPING =
      Set.of(MemberStatus.up(), MemberStatus.weaklyUp());

  private final Cluster cluster;
  private List<String> contacts = List.of();
  private boolean hasBootstrapped;

  /** Does not join yet. */
  LookupGossip(ActorSystem<?> system) {
    cluster = Cluster.get(system);
  }

  /** Whether this node belongs to an Akka cluster, which others can then join through it. */
  boolean hasJoined() {
    return !cluster.isTerminated()
        && (hasBootstrapped || !cluster.selfMember().status().equals(MemberStatus.removed()));
  }

  /**
   * Joins through the peers that have joined already. If there are none, the node with the lowest
   * address bootstraps a cluster.
   *
   * @param peers the latest heartbeats of the nodes that this one hears
   * @param mayBootstrap whether the seeds have responded or are known to be down
   */
  void join(Collection<Peers.Greeting> peers, boolean mayBootstrap) {
    if (hasJoined() || cluster.isTerminated()) {
      return;
    }
    String self = cluster.selfAddress().toString();
    List<String> joined = addresses(peers.stream().filter(Peers.Greeting::hasJoined));
    if (!joined.isEmpty()) {
      if (!joined.equals(contacts)) { // Akka retries by itself
        contacts = joined;
        cluster.joinSeedNodes(joined.stream().<Address>map(AddressFromURIString::parse).toList());
      }
    } else if (mayBootstrap
        && addresses(peers.stream()).stream().allMatch(other -> self.compareTo(other) < 0)) {
      hasBootstrapped = true;
      cluster.join(cluster.selfAddress());
    }
  }

  private static List<String> addresses(Stream<Peers.Greeting> peers) {
    return peers.map(peer -> peer.from().address()).toList();
  }

  /** Whether Distributed Data currently sends changes to this node. */
  boolean reaches(NodeId node) {
    CurrentClusterState state = cluster.state();
    return !cluster.isTerminated()
        && members(state, node::equals)
            .anyMatch(
                member ->
                    GOSSIPING.contains(member.status())
                        && !state.getUnreachable().contains(member));
  }

  /** Downs members that are gone, because an unreachable member keeps restarted nodes out. */
  void down(Predicate<NodeId> isGone) {
    members(cluster.state(), isGone)
        .map(Member::address)
        .filter(address -> !address.equals(cluster.selfAddress()))
        .forEach(cluster::down);
  }

  private static Stream<Member> members(CurrentClusterState state, Predicate<NodeId> isMeant) {
    return StreamSupport.stream(state.getMembers().spliterator(), false)
        .filter(
            member ->
                isMeant.test(
                    new NodeId(member.address().toString(), member.uniqueAddress().longUid())));
  }
}
