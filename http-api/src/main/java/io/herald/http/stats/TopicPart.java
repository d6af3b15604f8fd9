package io.herald.http.stats;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.databind.JsonNode;
import io.herald.broker.stats.Counts;
import io.herald.broker.stats.TopicStats;
import io.herald.http.diagnosis.ChannelPart;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.List;

/**
 * A topic on one node. Channels with invalid names are omitted, because anyone can register as an
 * nsqd.
 */
public record TopicPart(
    String topicName,
    boolean isPaused,
    boolean isOrdered,
    Counts counts,
    long partitions,
    List<ChannelPart> channels) {
  public TopicPart {
    channels =
        channels.stream()
            .filter(each -> each.channel() != null && TopicName.isValid(each.channel()))
            .toList();
  }

  /** Reads this node's counters. */
  public static TopicPart of(TopicStats topic) {
    List<ChannelPart> channels = new ArrayList<>();
    topic.channels().values().forEach(channel -> channels.add(ChannelPart.of(topic, channel)));
    return new TopicPart(
        topic.name().value(),
        topic.paused(),
        topic.ordered(),
        topic.totals(),
        topic.partitionCount(),
        channels);
  }

  /** Reads a topic in {@code /stats?format=json}. */
  @JsonCreator(mode = JsonCreator.Mode.DELEGATING)
  public static TopicPart read(JsonNode topic) {
    List<ChannelPart> channels = new ArrayList<>();
    topic.path("channels").forEach(channel -> channels.add(ChannelPart.read(topic, channel)));
    return new TopicPart(
        topic.path("topic_name").textValue(),
        topic.path("paused").asBoolean(),
        topic.path("ordered").asBoolean(),
        Counts.of(count -> topic.path(count.field()).asLong()),
        topic.path("partitions").asLong(),
        channels);
  }
}
