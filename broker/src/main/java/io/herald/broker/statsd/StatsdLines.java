package io.herald.broker.statsd;

import static io.herald.broker.stats.Count.*;

import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.ChannelStats;
import io.herald.broker.stats.Count;
import io.herald.broker.stats.Counts;
import io.herald.broker.stats.LatencyWindow;
import io.herald.broker.stats.PartitionedCounts;
import io.herald.broker.stats.TopicStats;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Builds statsd lines with nsqd's names and order (nsqd, statsd.go). Each line is {@code
 * PREFIX.NAME:VALUE|TYPE}. Gauges ({@code g}) are current values. Counters ({@code c}) are
 * increases since the previous round, so each receiver needs a separate instance.
 *
 * <p>A topic that is deleted and re-created has new {@link Counts}, which start at zero and are
 * never compared with the old ones. A counter that has decreased was reset, so its entire value is
 * the increase.
 */
final class StatsdLines {
  private final String prefix;
  private final boolean excludeEphemeral;
  private IdentityHashMap<Counts, Counts> before = new IdentityHashMap<>();
  private IdentityHashMap<Counts, Counts> now = new IdentityHashMap<>();
  private long collectionsBefore;
  private List<String> lines = new ArrayList<>();

  /** The {@code prefix} starts each metric name, and is either empty or ends in a dot. */
  StatsdLines(String prefix, boolean excludeEphemeral) {
    this.prefix = prefix;
    this.excludeEphemeral = excludeEphemeral;
  }

  /** Builds the next round's lines. Each topic is followed by its channels, all sorted by name. */
  List<String> next(BrokerStats stats) {
    lines = new ArrayList<>();
    now = new IdentityHashMap<>();
    for (TopicStats topic : stats.loadedTopics()) {
      if (!(excludeEphemeral && topic.name().isEphemeral())) {
        addTopic(topic);
      }
    }
    before = now;
    return lines;
  }

  List<String> next(BrokerStats stats, Map<String, Long> memory) {
    next(stats);
    Map<String, Long> gauges = new LinkedHashMap<>(memory);
    long collections = gauges.remove("gc_total_runs");
    gauges.forEach((name, value) -> gauge("mem." + name, value));
    count("mem.gc_runs", collections - collectionsBefore);
    collectionsBefore = collections;
    return lines;
  }

  private void addTopic(TopicStats topic) {
    String name = "topic." + topic.name() + ".";
    counters(name, topic, MESSAGES, MESSAGE_BYTES);
    gauges(name, topic, DEPTH);
    gauge(name + "backend_depth", topic.backendDepth());
    latency(name, topic.latency());
    for (ChannelStats channel : topic.channels().values()) {
      if (!(excludeEphemeral && channel.name().isEphemeral())) {
        addChannel(name + "channel." + channel.name() + ".", channel);
      }
    }
  }

  private void addChannel(String name, ChannelStats channel) {
    counters(name, channel, MESSAGES);
    gauges(name, channel, DEPTH);
    gauge(name + "backend_depth", channel.backendDepth());
    gauges(name, channel, IN_FLIGHT, DEFERRED);
    CHANNEL_COUNTERS.forEach(count -> counters(name, channel, count));
    gauge(name + "clients", channel.clients().size());
    latency(name, channel.latency());
    if (channel.orderBy().isSet()) {
      OF_ORDERING.forEach(count -> gauges(name, channel, count));
      counters(name, channel, UNKEYED);
    }
  }

  /** Adds one gauge per percentile, in ns. As in nsqd, the gauge for 0.999 is named 100. */
  private void latency(String name, LatencyWindow.Summary latency) {
    for (LatencyWindow.Percentile percentile : latency.percentiles()) {
      long percent = Math.round(100 * percentile.quantile());
      gauge(name + "e2e_processing_latency_" + percent, percentile.nanos());
    }
  }

  private void gauges(String name, PartitionedCounts of, Count... counts) {
    for (Count count : counts) {
      gauge(name + count.field(), of.value(count));
    }
  }

  private void counters(String name, PartitionedCounts of, Count... counts) {
    for (Count count : counts) {
      count(name + count.field(), added(of, count));
    }
  }

  /**
   * The increase of a counter. Computed per partition, because the sum drops when a partition
   * leaves the node.
   */
  private long added(PartitionedCounts of, Count count) {
    long added = 0;
    for (Counts part : of.parts()) {
      long value = now.computeIfAbsent(part, Counts::copy).value(count);
      long reported = before.containsKey(part) ? before.get(part).value(count) : 0;
      added += value < reported ? value : value - reported;
    }
    return added;
  }

  private void gauge(String name, long value) {
    lines.add(prefix + name + ":" + value + "|g");
  }

  private void count(String name, long value) {
    lines.add(prefix + name + ":" + value + "|c");
  }
}
