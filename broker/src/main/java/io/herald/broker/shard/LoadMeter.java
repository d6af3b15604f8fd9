package io.herald.broker.shard;

import static io.herald.broker.stats.Count.*;

import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.ChannelStats;
import io.herald.broker.stats.TopicStats;
import io.herald.cluster.leadership.TopicOrPartition;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.LongSupplier;
import java.util.function.ToIntFunction;

/** Measures the load of this node's partitions from the growth of their counters. Thread-safe. */
public final class LoadMeter {
  private static final double BYTES_PER_MESSAGE = 1024;
  private static final double NANOS_PER_SECOND = 1e9;

  private final BrokerStats stats;
  private final ToIntFunction<TopicOrPartition> shards;
  private final double idleLoad; // load of an idle partition
  private final long intervalNanos; // minimum time between measurements
  private final LongSupplier nanoTime;
  private Map<TopicOrPartition, Double> work = Map.of(); // running totals, in messages
  private Map<Integer, Double> shardLoads = Map.of();
  private double load;
  private long measuredAt;

  public LoadMeter(
      BrokerStats stats,
      ToIntFunction<TopicOrPartition> shards,
      double idleLoad,
      Duration interval,
      LongSupplier nanoTime) {
    this.stats = stats;
    this.shards = shards;
    this.idleLoad = idleLoad;
    this.intervalNanos = interval.toNanos();
    this.nanoTime = nanoTime;
    this.measuredAt = nanoTime.getAsLong();
  }

  /** The node's load in messages per second, excluding the fixed per-partition load. */
  public synchronized double load() {
    measure();
    return load;
  }

  /** The loads of the shards that have been on this node long enough to be measured. */
  public synchronized Map<Integer, Double> shardLoads() {
    measure();
    return shardLoads;
  }

  private void measure() {
    long now = nanoTime.getAsLong();
    if (now - measuredAt < intervalNanos) {
      return;
    }
    double seconds = (now - measuredAt) / NANOS_PER_SECOND;
    Map<TopicOrPartition, Double> before = work;
    work = work();
    measuredAt = now;
    load = 0;
    Map<Integer, Double> loads = new HashMap<>();
    work.forEach(
        (partition, done) -> {
          Double doneBefore = before.get(partition);
          if (doneBefore != null) {
            double rate = Math.max(0, done - doneBefore) / seconds;
            load += rate;
            loads.merge(shards.applyAsInt(partition), rate + idleLoad, Double::sum);
          }
        });
    shardLoads = Map.copyOf(loads);
  }

  private Map<TopicOrPartition, Double> work() {
    Map<TopicOrPartition, Double> all = new HashMap<>();
    for (TopicStats topic : stats.topics().values()) {
      topic
          .partitions()
          .forEach(index -> all.put(TopicOrPartition.of(topic.name(), index), work(topic, index)));
    }
    return all;
  }

  private static double work(TopicStats topic, int index) {
    double sum =
        topic.value(index, MESSAGES) + topic.value(index, MESSAGE_BYTES) / BYTES_PER_MESSAGE;
    for (ChannelStats channel : topic.channels().values()) {
      sum += finished(channel, index);
    }
    return sum;
  }

  /**
   * A running count of the messages that have left a channel. It has an arbitrary starting value
   * and can be negative, so only the difference between two calls is meaningful.
   */
  private static long finished(ChannelStats channel, int index) {
    return channel.value(index, MESSAGES)
        - channel.value(index, DEPTH)
        - channel.value(index, IN_FLIGHT)
        - channel.value(index, DEFERRED);
  }
}
