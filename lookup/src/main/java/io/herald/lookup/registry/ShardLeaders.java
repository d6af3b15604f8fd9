package io.herald.lookup.registry;

import akka.actor.Address;
import io.herald.cluster.leadership.Leadership;
import io.herald.cluster.leadership.SoleLeader;
import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.cluster.node.NodeActors;
import io.herald.cluster.node.NodeId;
import io.herald.config.Endpoint;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** The leaders of a shared store's shards, as lookup lists them. Thread-safe. */
final class ShardLeaders {
  private final Address self;
  private final Map<Integer, Endpoint> lastKnown = new ConcurrentHashMap<>();
  private volatile Leadership leadership = SoleLeader.INSTANCE; // which reports no leader

  ShardLeaders(Address self) {
    this.self = self;
  }

  void follow(Leadership elections) {
    leadership = elections;
  }

  /**
   * The {@link NodeId#address} of a partition's leader. During an election, this is the previous
   * leader, so that its consumers open no further connection.
   */
  Optional<String> of(TopicOrPartition key) {
    if (leadership.shards() == 0) {
      return Optional.empty();
    }
    int shard = shardOf(key);
    leadership.leader(shard).ifPresent(leader -> lastKnown.put(shard, leader.node()));
    return Optional.ofNullable(lastKnown.get(shard))
        .map(node -> NodeActors.address(self, node).toString());
  }

  /** Whether this node leads a topic now. */
  boolean leads(String topic) {
    return leadership.shards() > 0
        && isOwn(shardOf(new TopicOrPartition(topic, TopicOrPartition.NONE)));
  }

  /** The shards that this node leads now. */
  Set<Integer> ledShards() {
    return IntStream.range(0, leadership.shards())
        .filter(this::isOwn)
        .boxed()
        .collect(Collectors.toSet());
  }

  int shardCount() {
    return leadership.shards();
  }

  int shardOf(TopicOrPartition key) {
    return leadership.shardOf(key);
  }

  private boolean isOwn(int shard) {
    return leadership
        .leader(shard)
        .filter(leader -> NodeActors.address(self, leader.node()).equals(self))
        .isPresent();
  }
}
