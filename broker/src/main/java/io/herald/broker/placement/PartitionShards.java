package io.herald.broker.placement;

import io.herald.protocol.name.TopicName;

/**
 * Maps partitions to shards. A topic's partitions map to adjacent shards, so that they can run on
 * different nodes.
 *
 * @param count number of shards; must be the same on all nodes
 */
public record PartitionShards(int count) {
  /** The zero-based shard index. */
  public int of(TopicName topic, int partition) {
    return Math.floorMod(topic.value().hashCode() + partition, count);
  }
}
