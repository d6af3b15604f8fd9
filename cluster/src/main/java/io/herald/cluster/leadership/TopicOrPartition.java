package io.herald.cluster.leadership;

import io.herald.protocol.name.TopicName;

/**
 * The unit that is assigned to a shard: a topic, or a partition with its channels.
 *
 * @param partition the zero-based index; {@link #NONE} for the topic itself
 */
public record TopicOrPartition(String topic, int partition) {
  public static final int NONE = -1;

  private static final String TOPIC = "topic|";
  private static final String PARTITION = "partition|";

  public static TopicOrPartition of(TopicName topic) {
    return of(topic, NONE);
  }

  public static TopicOrPartition of(TopicName topic, int partition) {
    return new TopicOrPartition(topic.value(), partition);
  }

  /** Parses {@code topic|orders}, {@code partition|orders/0} or {@code segment|orders|1f|0|7}. */
  public static TopicOrPartition of(String key) {
    int name = key.indexOf('|') + 1;
    if (key.startsWith(TOPIC)) {
      return new TopicOrPartition(key.substring(name), NONE);
    } else if (key.startsWith(PARTITION)) {
      int slash = key.indexOf('/', name);
      return new TopicOrPartition(
          key.substring(name, slash), Integer.parseInt(key.substring(slash + 1)));
    }
    int incarnation = key.indexOf('|', name) + 1;
    int partition = key.indexOf('|', incarnation) + 1;
    int end = key.indexOf('|', partition);
    return new TopicOrPartition(
        key.substring(name, incarnation - 1),
        Integer.parseInt(key, partition, end < 0 ? key.length() : end, 10));
  }

  public boolean isTopic() {
    return partition == NONE;
  }

  /**
   * The hash that determines the shard. It must never change, because stored data depends on it. A
   * topic and its first partition have the same hash, and further partitions have consecutive
   * hashes.
   */
  public int shardHash() {
    return topic.hashCode() + Math.max(0, partition);
  }

  @Override
  public String toString() {
    return isTopic() ? "topic " + topic : "topic " + topic + ", partition " + partition;
  }
}
