package io.herald.broker.cluster;

import akka.actor.typed.ActorSystem;
import akka.cluster.Cluster;
import akka.cluster.sharding.ShardCoordinator.ShardAllocationStrategy;
import akka.cluster.sharding.typed.ShardingEnvelope;
import akka.cluster.sharding.typed.ShardingMessageExtractor;
import com.typesafe.config.Config;
import io.herald.broker.cluster.TopicSharding.PartitionKey;
import io.herald.broker.cluster.TopicSharding.ShardExtractor;
import io.herald.broker.placement.LoadMeter;
import io.herald.broker.placement.PartitionShards;
import io.herald.broker.placement.PlacementRule.Limits;
import io.herald.broker.placement.ShardReport;
import io.herald.broker.stats.BrokerStats;
import java.time.Duration;
import java.util.Optional;

/**
 * Load-based partition placement, as an Akka Cluster Sharding strategy.
 *
 * @param meter measures the load of the partitions on this node
 * @param strategy assigns shards to nodes
 */
public record LoadPlacement(
    PartitionShards shards, LoadMeter meter, ShardAllocationStrategy strategy) {
  private static final String NOTES = "herald-shard-loads";
  private static final double PERCENT = 100;

  /** Starts publishing this node's load to the other nodes. */
  public static LoadPlacement start(ActorSystem<?> system, BrokerStats stats) {
    Limits limits = limits(system.settings().config());
    LoadMeter meter = meter(system, stats);
    NodeNotes notes =
        new NodeNotes(system, NOTES, () -> ShardReport.write(meter.shardLoads()), Optional.empty());
    return new LoadPlacement(
        new PartitionShards(limits.shardCount()),
        meter,
        new LoadAllocation(Cluster.get(system), notes, limits));
  }

  /** Measures the load of the partitions on this node. */
  public static LoadMeter meter(ActorSystem<?> system, BrokerStats stats) {
    Config config = system.settings().config();
    Limits limits = limits(config);
    Duration round = config.getDuration("akka.cluster.sharding.rebalance-interval");
    Duration interval = round.dividedBy(2); // so that each round sees fresh data
    return new LoadMeter(
        stats,
        new PartitionShards(limits.shardCount()),
        limits.idleLoad(),
        interval,
        System::nanoTime);
  }

  /** Determines the shard of a partition. */
  public <C> ShardingMessageExtractor<ShardingEnvelope<C>, C> extractor() {
    return new ShardExtractor<>(
        id -> {
          PartitionKey partition = PartitionKey.parse(id);
          return shards.of(partition.topic(), partition.index());
        });
  }

  /** See reference.conf. */
  private static Limits limits(Config system) {
    Config placement = system.getConfig("herald.placement");
    return new Limits(
        placement.getInt("threshold-percent") / PERCENT,
        placement.getInt("moves-max"),
        placement.getInt("idle-load"),
        placement.getInt("rest-rounds"),
        system.getInt("akka.cluster.sharding.number-of-shards"));
  }
}
