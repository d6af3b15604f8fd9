package io.herald.broker.cluster;

import akka.actor.ActorRef;
import akka.actor.Address;
import akka.cluster.sharding.ShardCoordinator;
import io.herald.persistence.lease.StoreParts;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import scala.collection.immutable.IndexedSeq;
import scala.concurrent.Future;
import scala.jdk.javaapi.CollectionConverters;
import scala.jdk.javaapi.FutureConverters;

/**
 * Runs topics, or partitions, on the home node of their part of the store ({@link StoreParts}).
 * Topics and partitions each need an instance of their own, because it remembers since when a shard
 * has been on another node.
 */
final class HomeAllocation extends ShardCoordinator.AbstractShardAllocationStrategy {
  private static final Logger LOG = LoggerFactory.getLogger(HomeAllocation.class);

  /**
   * How long a shard must be away from home before it moves. A dead node loses its parts of the
   * store some seconds before the cluster notices its death. Moving its shards in this time would
   * wait for an answer of the dead node.
   */
  private static final long MISPLACED_NANOS_MIN = TimeUnit.SECONDS.toNanos(15);

  private final Address self;
  private final StoreParts parts;
  private final LongSupplier nanoTime;
  private final Map<String, Long> misplacedSince = new HashMap<>(); // shards

  HomeAllocation(Address self, StoreParts parts, LongSupplier nanoTime) {
    this.self = self;
    this.parts = parts;
    this.nanoTime = nanoTime;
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
    return Stream.concat(parts.home(part).stream(), parts.users(part).stream())
        .filter(nodes::contains)
        .findFirst();
  }

  @Override
  public Future<Set<String>> rebalance(
      Map<ActorRef, IndexedSeq<String>> current, Set<String> inProgress) {
    Map<String, Collection<String>> shards = new HashMap<>();
    current.forEach(
        (region, hosted) -> shards.put(node(region), CollectionConverters.asJava(hosted)));
    return LivingRegions.ifAllLive(current.keySet(), () -> shardsToMove(shards, inProgress));
  }

  /** Returns the shards to move home. */
  synchronized Set<String> shardsToMove(
      Map<String, ? extends Collection<String>> shards, Set<String> inProgress) {
    Set<String> misplaced = new HashSet<>();
    shards.forEach(
        (node, hosted) ->
            hosted.stream()
                .filter(
                    shard ->
                        parts
                            .home(Integer.parseInt(shard))
                            .filter(home -> !home.equals(node) && shards.containsKey(home))
                            .isPresent())
                .forEach(misplaced::add));
    long now = nanoTime.getAsLong();
    misplacedSince.keySet().retainAll(misplaced);
    misplaced.forEach(shard -> misplacedSince.putIfAbsent(shard, now));
    misplaced.removeIf(
        shard ->
            inProgress.contains(shard) || now - misplacedSince.get(shard) < MISPLACED_NANOS_MIN);
    if (!misplaced.isEmpty()) {
      LOG.info("Moving the topics of Raft groups {} to the nodes that lead them", misplaced);
    }
    return misplaced;
  }

  private String node(ActorRef region) {
    Address address = region.path().address();
    Address node = address.hasLocalScope() ? self : address;
    return node.getHost().orElse("") + ":" + node.getPort().orElse(0);
  }
}
