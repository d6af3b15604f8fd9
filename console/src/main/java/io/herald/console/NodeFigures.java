package io.herald.console;

import static io.herald.broker.stats.Count.*;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.databind.JsonNode;
import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.ChannelStats;
import io.herald.broker.stats.Counts;
import io.herald.broker.stats.DiskStats;
import io.herald.broker.stats.TopicStats;
import io.herald.config.HeraldVersion;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/**
 * The counters of a node, read from its {@code /stats?format=json}. This node's are read directly,
 * because with thousands of topics that JSON is long. Counters that an nsqd lacks are 0. Topics and
 * channels with invalid names are omitted, because anybody can register as an nsqd.
 *
 * @param startTime in Unix seconds
 */
record NodeFigures(
    String version,
    String health,
    long startTime,
    List<TopicFigures> topics,
    Connections connections,
    Disk disk) {
  NodeFigures {
    version = version == null ? "" : version;
    health = health == null ? "OK" : health;
    topics = named(topics, TopicFigures::topicName);
    connections = connections == null ? new Connections(0) : connections;
    disk = disk == null ? new Disk(0, 0) : disk;
  }

  private static <T> List<T> named(List<T> figures, Function<T, String> name) {
    return figures == null
        ? List.of()
        : figures.stream()
            .filter(each -> name.apply(each) != null && TopicName.isValid(name.apply(each)))
            .toList();
  }

  /** Open connections on all ports. */
  record Connections(long open) {}

  /** The disk of the data directory; 0 if unknown. */
  record Disk(long freeBytes, long minFreeBytes) {}

  /** Reads the counters of a topic or channel from its object in {@code /stats}. */
  static Counts counts(JsonNode json) {
    return Counts.of(count -> json.path(count.field()).asLong());
  }

  /** A topic on one node. */
  record TopicFigures(
      String topicName,
      boolean isPaused,
      Counts counts,
      long partitions,
      List<ChannelFigures> channels) {
    TopicFigures {
      channels = named(channels, ChannelFigures::channelName);
    }

    static TopicFigures of(TopicStats topic) {
      List<ChannelFigures> channels = new ArrayList<>();
      topic.channels().values().forEach(channel -> channels.add(ChannelFigures.of(channel)));
      return new TopicFigures(
          topic.name().value(),
          topic.paused(),
          Counts.of(topic::total),
          topic.partitionCount(),
          channels);
    }

    @JsonCreator(mode = JsonCreator.Mode.DELEGATING)
    static TopicFigures read(JsonNode topic) {
      List<ChannelFigures> channels = new ArrayList<>();
      topic.path("channels").forEach(channel -> channels.add(ChannelFigures.read(channel)));
      return new TopicFigures(
          topic.path("topic_name").textValue(),
          topic.path("paused").asBoolean(),
          NodeFigures.counts(topic),
          topic.path("partitions").asLong(),
          channels);
    }
  }

  /** A channel on one node. */
  record ChannelFigures(String channelName, boolean isPaused, Counts counts, int clientCount) {
    static ChannelFigures of(ChannelStats channel) {
      return new ChannelFigures(
          channel.name().value(),
          channel.paused(),
          Counts.of(channel::total),
          channel.clientCount());
    }

    static ChannelFigures read(JsonNode channel) {
      Counts counts = NodeFigures.counts(channel);
      if (!channel.hasNonNull(FINISHED.field())) {
        // nsqd does not count FINs. This differs from their number by a constant, so rates agree.
        long unfinished = counts.value(DEPTH) + counts.value(IN_FLIGHT) + counts.value(DEFERRED);
        counts.set(FINISHED, counts.value(MESSAGES) - unfinished);
      }
      return new ChannelFigures(
          channel.path("channel_name").textValue(),
          channel.path("paused").asBoolean(),
          counts,
          channel.path("client_count").asInt());
    }
  }

  static NodeFigures of(BrokerStats stats, String health) {
    DiskStats disk = stats.disk();
    return new NodeFigures(
        HeraldVersion.NSQ_VERSION,
        health,
        stats.startedAt().getEpochSecond(),
        stats.topics().values().stream().map(TopicFigures::of).toList(),
        new Connections(stats.connectionCounters().open()),
        new Disk(disk.freeBytes(), disk.minFreeBytes()));
  }
}
