package io.herald.apps.cluster;

import akka.Done;
import akka.actor.Address;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Props;
import akka.cluster.Cluster;
import akka.cluster.ClusterEvent.CurrentClusterState;
import akka.cluster.Member;
import akka.cluster.MemberStatus;
import akka.cluster.UniqueAddress;
import io.herald.broker.cluster.NodeNotes;
import io.herald.config.Settings;
import io.herald.http.NodeStatus.RemovalResult;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.MemberResponse;
import io.herald.lookup.actor.NodeActors;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.NodeId;
import io.herald.lookup.registry.RegistryRules;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * The Akka cluster of nodes that share a store. They must agree on membership because they share
 * partitions.
 */
final class SharedStoreCluster implements ClusterView {
  private static final String DATA_CENTRE = "dc-";
  private static final String PROFILES = "herald-node-profiles";
  private static final String LOST = "cluster-lost"; // file name
  private static final Set<MemberStatus> STAYING =
      Set.of(MemberStatus.up(), MemberStatus.weaklyUp());

  private final ActorSystem<?> system;
  private final Cluster cluster;
  private final LookupRegistry lookup;
  private final String name;
  private final Path directory;
  private volatile Optional<NodeNotes> profiles = Optional.empty();

  /** Joins; returns when this node is a full member. */
  SharedStoreCluster(ActorSystem<?> system, Settings settings, RegistryRules rules)
      throws InterruptedException {
    ClusterMembership.join(system, settings);
    this.system = system;
    this.cluster = Cluster.get(system);
    this.lookup = LookupRegistry.start(system, rules.withSharedStore());
    this.name = settings.cluster().clusterName();
    this.directory = settings.node().dataPath();
    UniqueAddress self = cluster.selfMember().uniqueAddress();
    NodeActors.start(
        system,
        Peers.refusing(new NodeId(self.address().toString(), self.longUid())),
        Peers.NAME,
        Props.empty().withDispatcherFromConfig(LookupRegistry.DISPATCHER));
  }

  @Override
  public LookupRegistry lookup() {
    return lookup;
  }

  @Override
  public CompletionStage<Done> syncRegistry() {
    return lookup.fetchAll();
  }

  @Override
  public void announce(Supplier<NodeProfile> own) {
    Optional<String> before = KnownMembers.moved(directory, cluster.selfAddress().toString());
    profiles =
        Optional.of(
            new NodeNotes(
                system,
                PROFILES,
                () -> {
                  before.filter(lost()::containsKey).ifPresent(this::forgetLost);
                  return own.get().toJson();
                },
                Optional.of(directory.resolve(LOST))));
  }

  /** The last profiles of nodes that stopped without leaving, by address. */
  private Map<String, String> lost() {
    return profiles.map(NodeNotes::lost).orElse(Map.of());
  }

  private void forgetLost(String address) {
    profiles.ifPresent(notes -> notes.forget(address));
  }

  @Override
  public Optional<String> notJoinedBecause() {
    MemberStatus status = cluster.selfMember().status();
    return status == MemberStatus.up()
        ? Optional.empty()
        : Optional.of("is " + word(status) + " in the cluster");
  }

  @Override
  public boolean isAlone() {
    return cluster.state().members().size() <= 1;
  }

  @Override
  public boolean hasSuccessor() {
    CurrentClusterState state = cluster.state();
    for (Member member : state.getMembers()) {
      if (!member.uniqueAddress().equals(cluster.selfMember().uniqueAddress())
          && STAYING.contains(member.status())
          && !state.getUnreachable().contains(member)) {
        return true;
      }
    }
    return false;
  }

  @Override
  public ClusterResponse answer() {
    CurrentClusterState state = cluster.state();
    List<MemberResponse> members = new ArrayList<>();
    for (Member member : state.getMembers()) {
      members.add(answer(member, !state.getUnreachable().contains(member)));
    }
    lost()
        .forEach(
            (address, profile) ->
                members.add(NodeProfile.fromJson(profile).lost(ClusterView.endpoint(address))));
    members.sort(Comparator.comparing(MemberResponse::address));
    Address leader = state.getLeader();
    return new ClusterResponse(
        name,
        NodeActors.endpoint(cluster.selfAddress()),
        leader == null ? "" : NodeActors.endpoint(leader),
        members);
  }

  /**
   * Downs unreachable nodes, so the others need not wait for the split brain resolver, and removes
   * former members from the lists.
   */
  @Override
  public CompletionStage<RemovalResult> forget(String node) {
    CompletionStage<RemovalResult> result =
        CompletableFuture.completedFuture(RemovalResult.UNKNOWN);
    boolean isRemoving = false;
    CurrentClusterState state = cluster.state();
    for (Member member : state.getMembers()) {
      if (NodeActors.endpoint(member.address()).equals(node)
          || profile(member).name().equals(node)) {
        if (state.getUnreachable().contains(member)) {
          isRemoving = true;
          result = remove(member);
        } else if (!isRemoving) {
          result = CompletableFuture.completedFuture(RemovalResult.REACHABLE);
        }
      }
    }
    for (Map.Entry<String, String> lost : lost().entrySet()) {
      if (ClusterView.endpoint(lost.getKey()).equals(node)
          || NodeProfile.fromJson(lost.getValue()).name().equals(node)) {
        forgetLost(lost.getKey());
        result = result.thenApply(any -> RemovalResult.DONE);
      }
    }
    return result;
  }

  private CompletionStage<RemovalResult> remove(Member member) {
    return ClusterLease.remove(system, member, () -> true)
        .thenApply(
            isRemoved -> {
              if (isRemoved) {
                forgetLost(member.address().toString()); // before other nodes report the removal
              }
              return isRemoved ? RemovalResult.DONE : RemovalResult.REACHABLE;
            });
  }

  private MemberResponse answer(Member member, boolean reachable) {
    return profile(member)
        .answer(
            NodeActors.endpoint(member.address()),
            word(member.status()),
            member.getRoles().stream()
                .filter(role -> !role.startsWith(DATA_CENTRE))
                .sorted()
                .toList(),
            reachable,
            member.appVersion().version());
  }

  private NodeProfile profile(Member member) {
    return profiles
        .flatMap(notes -> notes.of(member.uniqueAddress()))
        .map(NodeProfile::fromJson)
        .orElse(NodeProfile.UNKNOWN);
  }

  private static String word(MemberStatus status) {
    return status.toString().toLowerCase(Locale.ROOT);
  }
}
