package io.herald.broker.cluster;

import akka.actor.ActorRef;
import akka.actor.Address;
import akka.cluster.Cluster;
import akka.cluster.ClusterEvent.CurrentClusterState;
import akka.cluster.Member;
import akka.cluster.MemberStatus;
import akka.cluster.sharding.ShardCoordinator;
import io.herald.broker.placement.PlacementRule;
import io.herald.broker.placement.PlacementRule.Limits;
import io.herald.broker.placement.PlacementRule.Move;
import io.herald.broker.placement.ShardLoads;
import io.herald.broker.placement.ShardReport;
import io.herald.lookup.actor.NodeActors;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.StreamSupport;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import scala.collection.immutable.IndexedSeq;
import scala.concurrent.Future;
import scala.jdk.javaapi.CollectionConverters;
import scala.jdk.javaapi.FutureConverters;

/**
 * Selects nodes for shards, for the shard coordinator on the oldest node. Answers without waiting:
 * otherwise the coordinator would place several shards at once, all on the same node.
 *
 * <p>Nodes that are unreachable, joining or leaving get no shards. While there is such a node or a
 * shard is moving, no shard is moved because of its load.
 */
final class LoadAllocation extends ShardCoordinator.AbstractShardAllocationStrategy {
  private static final Logger LOG = LoggerFactory.getLogger(LoadAllocation.class);
  private static final Set<MemberStatus> STAYING =
      Set.of(MemberStatus.up(), MemberStatus.weaklyUp(), MemberStatus.joining());

  private record Region(ActorRef actor, Member member, Set<Integer> shards) {
    String node() {
      return NodeActors.endpoint(member.address());
    }
  }

  private final Cluster cluster;
  private final NodeNotes notes;
  private final PlacementRule rule;
  private final ShardLoads loads;

  /**
   * The nodes to which shards are moving. A shard without load starts on its new node only when it
   * is used; until then it counts as if it were running there.
   */
  private final Map<Integer, String> destinations = new HashMap<>();

  LoadAllocation(Cluster cluster, NodeNotes notes, Limits limits) {
    this.cluster = cluster;
    this.notes = notes;
    this.rule = new PlacementRule(limits);
    this.loads = new ShardLoads(limits.idleLoad());
  }

  @Override
  public synchronized Future<ActorRef> allocateShard(
      ActorRef requester, String shardId, Map<ActorRef, IndexedSeq<String>> current) {
    int shard = Integer.parseInt(shardId);
    notes.all().values().forEach(note -> loads.adopt(ShardReport.read(note)));
    String destination = destinations.remove(shard);
    List<Region> available = available(regions(current));
    if (available.isEmpty()) {
      return Future.successful(current.keySet().iterator().next()); // better than no node at all
    }
    String node =
        available.stream().anyMatch(region -> region.node().equals(destination))
            ? destination
            : rule.place(shard, shardsByNode(available), loads::of);
    return Future.successful(
        available.stream()
            .filter(region -> region.node().equals(node))
            .findFirst()
            .orElseThrow()
            .actor());
  }

  @Override
  public Future<Set<String>> rebalance(
      Map<ActorRef, IndexedSeq<String>> current, Set<String> inProgress) {
    return FutureConverters.asScala(
        LivingRegions.ifAllLive(current.keySet(), () -> moves(current, inProgress)));
  }

  private synchronized Set<String> moves(
      Map<ActorRef, IndexedSeq<String>> current, Set<String> inProgress) {
    List<Region> regions = regions(current);
    observe(regions);
    if (!inProgress.isEmpty() || !isQuiet()) {
      return Set.of();
    }
    Set<Integer> placed = new HashSet<>();
    regions.forEach(region -> placed.addAll(region.shards()));
    destinations.keySet().removeAll(placed);
    Map<String, Set<Integer>> before = shardsByNode(regions);
    List<Move> moves =
        rule.round(before, loads::of).stream()
            .filter(move -> placed.contains(move.shard()))
            .toList();
    moves.forEach(move -> destinations.put(move.shard(), move.to()));
    if (!moves.isEmpty()) {
      LOG.info("{}", reason(moves, before));
    }
    return moves.stream().map(move -> Integer.toString(move.shard())).collect(Collectors.toSet());
  }

  private void observe(List<Region> regions) {
    Set<Integer> placed = new HashSet<>();
    Map<Integer, Double> reports = new HashMap<>();
    for (Region region : regions) {
      placed.addAll(region.shards());
      Map<Integer, Double> report =
          notes.of(region.member().uniqueAddress()).map(ShardReport::read).orElse(Map.of());
      report.forEach(
          (shard, load) -> {
            if (region.shards().contains(shard)) {
              reports.put(shard, load);
            }
          });
    }
    loads.observe(placed, reports);
  }

  /** Returns the regions on reachable, full members; possibly none. */
  private List<Region> available(List<Region> regions) {
    Set<Member> unreachable = cluster.state().getUnreachable();
    Predicate<Member> isFit =
        member -> member.status() == MemberStatus.up() && !unreachable.contains(member);
    List<Region> best = only(regions, isFit);
    return best.isEmpty() ? only(regions, member -> STAYING.contains(member.status())) : best;
  }

  private static List<Region> only(List<Region> regions, Predicate<Member> condition) {
    return regions.stream().filter(region -> condition.test(region.member())).toList();
  }

  private boolean isQuiet() {
    CurrentClusterState state = cluster.state();
    return state.getUnreachable().isEmpty()
        && StreamSupport.stream(state.getMembers().spliterator(), false)
            .allMatch(member -> member.status() == MemberStatus.up());
  }

  private List<Region> regions(Map<ActorRef, IndexedSeq<String>> current) {
    List<Region> regions = new ArrayList<>();
    current.forEach(
        (actor, shardIds) ->
            member(actor)
                .ifPresent(member -> regions.add(new Region(actor, member, shards(shardIds)))));
    return regions;
  }

  private static Set<Integer> shards(IndexedSeq<String> ids) {
    return CollectionConverters.asJava(ids).stream()
        .map(Integer::valueOf)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  /** Empty if this node does not know the member yet. */
  private Optional<Member> member(ActorRef region) {
    Address address = region.path().address();
    Address node = address.hasLocalScope() ? cluster.selfAddress() : address;
    return StreamSupport.stream(cluster.state().getMembers().spliterator(), false)
        .filter(member -> member.address().equals(node))
        .findFirst();
  }

  private Map<String, Set<Integer>> shardsByNode(List<Region> regions) {
    Map<String, Set<Integer>> nodes = new TreeMap<>();
    regions.forEach(region -> nodes.put(region.node(), new TreeSet<>(region.shards())));
    destinations.forEach((shard, node) -> nodes.getOrDefault(node, new TreeSet<>()).add(shard));
    return nodes;
  }

  private String reason(List<Move> moves, Map<String, Set<Integer>> before) {
    String moving =
        moves.stream()
            .map(move -> move.shard() + " (" + Math.round(move.load()) + "/s) to " + move.to())
            .collect(Collectors.joining(", "));
    String uneven =
        before.entrySet().stream()
            .map(each -> each.getKey() + " has " + load(each.getValue()) + "/s")
            .collect(Collectors.joining(", "));
    return "moving shards of partitions: " + moving + ", because " + uneven;
  }

  private long load(Set<Integer> shards) {
    return Math.round(shards.stream().mapToDouble(loads::of).sum());
  }
}
