package io.herald.console;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.databind.JsonNode;
import io.herald.broker.Broker;
import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.Counts;
import io.herald.broker.stats.DiskStats;
import io.herald.broker.stats.TopicStats;
import io.herald.config.HeraldVersion;
import io.herald.http.diagnosis.ChannelPart;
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

  /** A topic on one node. */
  record TopicCounters(
      String topicName,
      boolean isPaused,
      boolean isOrdered,
      Counts counts,
      long partitions,
      List<ChannelPart> channels) {
    TopicCounters {
      channels = named(channels, ChannelPart::channel);
    }

    static TopicCounters of(TopicStats topic) {
      List<ChannelPart> channels = new ArrayList<>();
      topic.channels().values().forEach(channel -> channels.add(ChannelPart.of(topic, channel)));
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
      List<ChannelPart> channels = new ArrayList<>();
      topic.path("channels").forEach(channel -> channels.add(ChannelPart.read(topic, channel)));
      return new TopicCounters(
          topic.path("topic_name").textValue(),
          topic.path("paused").asBoolean(),
          topic.path("ordered").asBoolean(),
          Counts.of(count -> topic.path(count.field()).asLong()),
          topic.path("partitions").asLong(),
          channels);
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
