package io.herald.broker.cluster;

import akka.actor.ActorRef;
import akka.actor.Address;
import akka.actor.typed.ActorSystem;
import akka.cluster.sharding.ShardCoordinator;
import akka.cluster.sharding.typed.ClusterShardingSettings;
import com.typesafe.config.ConfigFactory;
import io.herald.lookup.actor.NodeActors;
import io.herald.persistence.lease.RaftGroups;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import scala.collection.immutable.IndexedSeq;
import scala.concurrent.Future;
import scala.jdk.javaapi.CollectionConverters;
import scala.jdk.javaapi.FutureConverters;

/**
 * Runs topics, or partitions, on the home node of their part of the store ({@link RaftGroups}).
 * Topics and partitions each need a separate instance, because it tracks how long a shard has been
 * on another node.
 */
final class HomeAllocation extends ShardCoordinator.AbstractShardAllocationStrategy {
  private static final Logger LOG = LoggerFactory.getLogger(HomeAllocation.class);

  /**
   * How long partitions may stay away from home. After an election on a busy machine, the preferred
   * leader is back within 20 s, and its topics need not move twice.
   */
  static final Duration PARTITIONS_AWAY_MAX = Duration.ofSeconds(25);

  /** Topics go first, as in {@link TopicSharding#handOver}. */
  static final Duration TOPICS_AWAY_MAX = PARTITIONS_AWAY_MAX.minusSeconds(3);

  private final Address self;
  private final RaftGroups parts;
  private final Duration awayMax;
  private final LongSupplier nanoTime;
  private final Map<String, Long> misplacedSince = new HashMap<>(); // shards
  private CompletionStage<Set<String>> round = CompletableFuture.completedFuture(Set.of());

  HomeAllocation(Address self, RaftGroups parts, Duration awayMax, LongSupplier nanoTime) {
    this.self = self;
    this.parts = parts;
    this.awayMax = awayMax;
    this.nanoTime = nanoTime;
  }

  /** Checks each second, whatever {@code --rebalance-interval} says. */
  static ClusterShardingSettings settings(ActorSystem<?> system) {
    return ClusterShardingSettings.fromConfig(
        ConfigFactory.parseString("rebalance-interval = 1s")
            .withFallback(system.settings().config().getConfig("akka.cluster.sharding")));
  }

  /** Fails if no node that can use the shard has started yet; the requester asks again. */
  @Override
  public Future<ActorRef> allocateShard(
      ActorRef requester, String shard, Map<ActorRef, IndexedSeq<String>> current) {
    Map<String, ActorRef> regions = new HashMap<>();
    current.keySet().forEach(region -> regions.put(node(region), region));
    return FutureConverters.asScala(
        choose(shard, regions.keySet())
            .map(regions::get)
            .map(CompletableFuture::completedFuture)
            .orElseGet(() -> CompletableFuture.failedFuture(new NoSuchElementException(shard))));
  }

  /** Chooses the home, or else another node that can use the shard. */
  Optional<String> choose(String shard, Set<String> nodes) {
    int part = Integer.parseInt(shard);
    return Stream.concat(parts.leaderOf(part).stream(), parts.eligibleNodes(part).stream())
        .filter(nodes::contains)
        .findFirst();
  }

  /** One round at a time: a late answer would move a shard that has arrived at home meanwhile. */
  @Override
  public synchronized Future<Set<String>> rebalance(
      Map<ActorRef, IndexedSeq<String>> current, Set<String> inProgress) {
    if (!round.toCompletableFuture().isDone()) {
      return Future.successful(Set.of());
    }
    Map<String, Collection<String>> shards = new HashMap<>();
    current.forEach(
        (region, hosted) -> shards.put(node(region), CollectionConverters.asJava(hosted)));
    round =
        shardsToMove(shards, inProgress)
            .thenCompose(
                due ->
                    due.isEmpty()
                        ? CompletableFuture.completedFuture(due)
                        : LivingRegions.ifAllLive(current.keySet(), () -> logged(due)));
    return FutureConverters.asScala(round);
  }

  private Set<String> logged(Set<String> shards) {
    for (String shard : shards) {
      String home = parts.leaderOf(Integer.parseInt(shard)).orElse("the node");
      LOG.info("Moving the topics of Raft group {} to {}, which leads it", shard, home);
    }
    return shards;
  }

  /** The shards that have been away from home for long, or are on a node that is not fit. */
  synchronized CompletionStage<Set<String>> shardsToMove(
      Map<String, ? extends Collection<String>> shards, Set<String> inProgress) {
    Map<String, String> misplaced = new HashMap<>(); // with their nodes
    shards.forEach(
        (node, hosted) ->
            hosted.stream()
                .filter(
                    shard ->
                        parts
                            .leaderOf(Integer.parseInt(shard))
                            .filter(home -> !home.equals(node) && shards.containsKey(home))
                            .isPresent())
                .forEach(shard -> misplaced.put(shard, node)));
    misplaced.keySet().removeAll(inProgress);
    misplacedSince.keySet().retainAll(misplaced.keySet());
    long now = nanoTime.getAsLong();
    CompletionStage<Set<String>> due = CompletableFuture.completedFuture(new HashSet<>());
    for (String shard : misplaced.keySet()) {
      CompletionStage<Boolean> mayStay =
          now - misplacedSince.computeIfAbsent(shard, first -> now) < awayMax.toNanos()
              ? parts.isFit(misplaced.get(shard), Integer.parseInt(shard))
              : CompletableFuture.completedFuture(false);
      due =
          due.thenCombine(
              mayStay,
              (all, stays) -> {
                if (!stays) {
                  all.add(shard);
                }
                return all;
              });
    }
    return due;
  }

  private String node(ActorRef region) {
    Address address = region.path().address();
    return NodeActors.endpoint(address.hasLocalScope() ? self : address);
  }
}
