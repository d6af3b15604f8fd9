package io.herald.console;

import static io.herald.broker.stats.Count.*;
import static io.herald.broker.stats.Count.BLOCKED_DEPTH;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.databind.JsonNode;
import io.herald.broker.Broker;
import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.ChannelStats;
import io.herald.broker.stats.Counts;
import io.herald.broker.stats.DiskStats;
import io.herald.broker.stats.TopicStats;
import io.herald.config.HeraldVersion;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/**
 * The counters of a node, read from its {@code /stats?format=json}. The local node's counters are
 * read directly, because the JSON is large with thousands of topics. Counters that an nsqd lacks
 * are 0. Topics and channels with invalid names are omitted, because anyone can register as an
 * nsqd.
 *
 * @param startTime when the node started, in Unix seconds
 * @param archiveError why requests to the archive are failing; empty if they are not
 * @param incomplete why topics may be missing; empty if none are
 */
record NodeCounters(
    String version,
    String health,
    long startTime,
    List<TopicCounters> topics,
    Connections connections,
    Disk disk,
    String archiveError,
    String incomplete) {
  NodeCounters {
    version = version == null ? "" : version;
    archiveError = archiveError == null ? "" : archiveError;
    incomplete = incomplete == null ? "" : incomplete;
    health = health == null ? "OK" : health;
    topics = named(topics, TopicCounters::topicName);
    connections = connections == null ? new Connections(0) : connections;
    disk = disk == null ? new Disk(0, 0) : disk;
  }

  private static <T> List<T> named(List<T> nodeCounters, Function<T, String> name) {
    return nodeCounters == null
        ? List.of()
        : nodeCounters.stream()
            .filter(each -> name.apply(each) != null && TopicName.isValid(name.apply(each)))
            .toList();
  }

  /** Open connections on all ports. */
  record Connections(long open) {}

  /** The disk of the data directory; 0 if unknown. */
  record Disk(long freeBytes, long minFreeBytes) {}

  /** Reads the counters of a topic or channel from its object in {@code /stats}. */
  static Counts counts(JsonNode json) {
    Counts counts = Counts.of(count -> json.path(count.field()).asLong());
    counts.set(DEPTH, counts.value(DEPTH) + counts.value(BLOCKED_DEPTH));
    return counts;
  }

  /** A topic on one node. */
  record TopicCounters(
      String topicName,
      boolean isPaused,
      boolean isOrdered,
      Counts counts,
      long partitions,
      List<ChannelCounters> channels) {
    TopicCounters {
      channels = named(channels, ChannelCounters::channelName);
    }

    static TopicCounters of(TopicStats topic) {
      List<ChannelCounters> channels = new ArrayList<>();
      topic.channels().values().forEach(channel -> channels.add(ChannelCounters.of(channel)));
      return new TopicCounters(
          topic.name().value(),
          topic.paused(),
          topic.ordered(),
          Counts.of(topic::total),
          topic.partitionCount(),
          channels);
    }

    @JsonCreator(mode = JsonCreator.Mode.DELEGATING)
    static TopicCounters read(JsonNode topic) {
      List<ChannelCounters> channels = new ArrayList<>();
      topic.path("channels").forEach(channel -> channels.add(ChannelCounters.read(channel)));
      return new TopicCounters(
          topic.path("topic_name").textValue(),
          topic.path("paused").asBoolean(),
          topic.path("ordered").asBoolean(),
          NodeCounters.counts(topic),
          topic.path("partitions").asLong(),
          channels);
    }
  }

  /** A channel on one node; {@code orderBy} is empty if it is not ordered. */
  record ChannelCounters(
      String channelName, boolean isPaused, String orderBy, Counts counts, int clientCount) {
    static ChannelCounters of(ChannelStats channel) {
      return new ChannelCounters(
          channel.name().value(),
          channel.paused(),
          channel.orderBy().toString(),
          Counts.of(channel::total),
          channel.clientCount());
    }

    static ChannelCounters read(JsonNode channel) {
      Counts counts = NodeCounters.counts(channel);
      if (!channel.hasNonNull(FINISHED.field())) {
        // nsqd does not count FINs. This value differs from the FIN count by a constant, so the
        // rates match.
        long unfinished = counts.value(DEPTH) + counts.value(IN_FLIGHT) + counts.value(DEFERRED);
        counts.set(FINISHED, counts.value(MESSAGES) - unfinished);
      }
      return new ChannelCounters(
          channel.path("channel_name").textValue(),
          channel.path("paused").asBoolean(),
          channel.path("order_by").asText(""),
          counts,
          channel.path("client_count").asInt());
    }
  }

  static NodeCounters of(Broker broker) {
    String incomplete = broker.incompleteReason(Optional.empty()).orElse("");
    BrokerStats stats = broker.stats();
    DiskStats disk = stats.disk();
    return new NodeCounters(
        HeraldVersion.NSQ_VERSION,
        broker.rejectionReason().map(reason -> "NOK - " + reason).orElse("OK"),
        stats.startedAt().getEpochSecond(),
        stats.loadedTopics().stream().map(TopicCounters::of).toList(),
        new Connections(stats.connectionCounters().open()),
        new Disk(disk.freeBytes(), disk.minFreeBytes()),
        stats.archive().error().orElse(""),
        incomplete);
  }
}
