package io.herald.cluster.placement;

import io.herald.cluster.placement.PlacementRule.Limits;
import io.herald.cluster.placement.PlacementRule.Move;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.function.IntToDoubleFunction;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Collects the nodes' load reports for each round, and applies the {@link PlacementRule}. A node
 * takes part only if it also reported in the previous round, and if it reported exactly the shards
 * that it now leads. An unresponsive node or a leaderless shard delays balancing by only one round.
 * Not thread-safe.
 */
final class BalancingRounds {
  private final IntFunction<Limits> limitsByShardCount;
  private final boolean countsEmptyShards;
  private final Map<Integer, Double> measured = new HashMap<>(); // load by shard, this round
  private final Map<String, Map<Integer, List<String>>> reports = new HashMap<>(); // this round
  private Limits limits; // null until the first round
  private PlacementRule rule;
  private ShardLoads loads;
  private Set<String> nodesBefore = Set.of();
  private long leaderlessBefore;
  private boolean hasWaited;

  /**
   * The result of a balancing round.
   *
   * @param chains the sequences of shard moves to perform; see {@link PlacementRule#round}
   * @param nodeLoads each node's load before the moves, in messages per second
   */
  record Decision(List<List<Move>> chains, Map<String, Double> nodeLoads) {}

  BalancingRounds(IntFunction<Limits> limitsByShardCount, boolean countsEmptyShards) {
    this.limitsByShardCount = limitsByShardCount;
    this.countsEmptyShards = countsEmptyShards;
  }

  /** Records a node's report. {@code candidates} has the possible leaders of each of its shards. */
  void report(String node, Map<Integer, Double> shardLoads, Map<Integer, List<String>> candidates) {
    measured.putAll(shardLoads);
    reports.put(node, candidates);
  }

  /** Ends a round, given each shard's leader. Unless {@code mayMove}, it only updates the loads. */
  Decision end(List<Optional<String>> leaders, boolean mayMove) {
    if (limits == null || limits.shardCount() != leaders.size()) { // first round, or shards split
      limits = limitsByShardCount.apply(leaders.size());
      rule = new PlacementRule(limits);
      loads = new ShardLoads();
    }
    loads.observe(measured);
    long leaderless = leaders.stream().filter(Optional::isEmpty).count();
    // Skip one round after a node joins or leaves, because the store is already moving shards.
    boolean mustWait =
        !hasWaited && (!reports.keySet().equals(nodesBefore) || leaderless > leaderlessBefore);
    Decision decision = mayMove && !mustWait ? decide(leaders) : new Decision(List.of(), Map.of());
    hasWaited = mustWait;
    leaderlessBefore = leaderless;
    nodesBefore = Set.copyOf(reports.keySet());
    reports.clear();
    measured.clear();
    return decision;
  }

  private Decision decide(List<Optional<String>> leaders) {
    Map<String, Set<Integer>> led =
        IntStream.range(0, leaders.size())
            .boxed()
            .filter(shard -> leaders.get(shard).isPresent())
            .collect(
                Collectors.groupingBy(
                    shard -> leaders.get(shard).orElseThrow(), Collectors.toSet()));
    Set<Integer> used = loads.shards();
    IntToDoubleFunction load = shard -> used.contains(shard) ? loads.of(shard) : limits.idleLoad();
    Map<Integer, List<String>> candidates = new HashMap<>();
    Predicate<Integer> counts =
        shard -> used.contains(shard) || (countsEmptyShards && !candidates.get(shard).isEmpty());
    Map<String, List<Integer>> nodes = new HashMap<>();
    Map<String, Double> nodeLoads = new HashMap<>();
    reports.forEach(
        (node, report) -> {
          if (nodesBefore.contains(node)
              && report.keySet().equals(led.getOrDefault(node, Set.of()))) {
            candidates.putAll(report);
            nodes.put(node, report.keySet().stream().filter(counts).toList());
            nodeLoads.put(node, nodes.get(node).stream().mapToDouble(load::applyAsDouble).sum());
          }
        });
    return new Decision(rule.round(nodes, load, candidates::get), nodeLoads);
  }
}
