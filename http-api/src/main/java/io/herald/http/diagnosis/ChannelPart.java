package io.herald.http.diagnosis;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectReader;
import io.herald.broker.stats.Backlog;
import io.herald.broker.stats.Backlog.Trend;
import io.herald.broker.stats.ChannelStats;
import io.herald.broker.stats.Count;
import io.herald.broker.stats.Counts;
import io.herald.broker.stats.Obstacle;
import io.herald.broker.stats.TopicStats;
import io.herald.http.response.HeraldJson;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * What one node reports about a channel.
 *
 * @param orderBy empty if the channel is not ordered
 * @param consumerIds identifies the consumers across the nodes of a shared store; otherwise empty
 * @param heldByTopic the messages that the topic holds back, because it is paused
 * @param partitions the number of the topic's partitions on this node, including the overflow
 * @param totalPartitions the same on all nodes of a shared store; 0 if nodes have their own topics
 * @param backlog empty if the channel is idle, or the node is an nsqd or an older version
 */
public record ChannelPart(
    String channel,
    boolean isPaused,
    String orderBy,
    Counts counts,
    int consumers,
    List<Long> consumerIds,
    long heldByTopic,
    int partitions,
    int totalPartitions,
    Optional<Backlog> backlog) {
  /** The field of a channel in {@code /stats} that has the {@link #consumerIds}. */
  public static final String CLIENT_IDS = "client_ids";

  private static final ObjectReader BACKLOG =
      HeraldJson.MAPPER
          .readerFor(Backlog.class)
          .without(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES);

  /** Reads this node's counters. */
  public static ChannelPart of(TopicStats topic, ChannelStats channel) {
    List<Long> ids =
        topic.totalPartitions() > 0 ? List.copyOf(channel.clientsById().keySet()) : List.of();
    return new ChannelPart(
        channel.name().value(),
        channel.paused(),
        channel.orderBy().toString(),
        channel.totals(),
        topic.totalPartitions() > 0 ? ids.size() : channel.clientCount(),
        ids,
        topic.paused() ? topic.value(Count.DEPTH) : 0,
        (int) channel.partitions().count(),
        topic.totalPartitions(),
        channel.backlog());
  }

  /**
   * Reads a channel of a topic in {@code /stats?format=json}. The depth includes the messages
   * behind blocked keys.
   */
  public static ChannelPart read(JsonNode topic, JsonNode channel) {
    List<Long> ids = new ArrayList<>();
    channel.path(CLIENT_IDS).forEach(id -> ids.add(id.asLong()));
    Counts counts = Counts.of(count -> channel.path(count.field()).asLong());
    counts.add(Count.DEPTH, counts.value(Count.BLOCKED_DEPTH));
    if (!channel.hasNonNull(Count.FINISHED.field())) {
      // nsqd does not count FINs. This value differs from the FIN count by a constant, so the
      // rates match.
      long unfinished =
          counts.value(Count.DEPTH) + counts.value(Count.IN_FLIGHT) + counts.value(Count.DEFERRED);
      counts.set(Count.FINISHED, counts.value(Count.MESSAGES) - unfinished);
    }
    return new ChannelPart(
        channel.path("channel_name").textValue(),
        channel.path("paused").asBoolean(),
        channel.path("order_by").asText(""),
        counts,
        channel.path("client_count").asInt(),
        ids,
        topic.path("paused").asBoolean() ? topic.path("depth").asLong() : 0,
        topic.path("partitions").asInt() + (channel.has(Count.OVERFLOW_DEPTH.field()) ? 1 : 0),
        topic.path("total_partitions").asInt(),
        backlog(channel.path("backlog")));
  }

  private static Optional<Backlog> backlog(JsonNode json) {
    try {
      return json.path("obstacles").isArray()
          ? Optional.of(BACKLOG.<Backlog>readValue(json))
          : Optional.empty();
    } catch (IOException ofNewerVersion) {
      return Optional.empty(); // the diagnosis then says that the cause is unknown
    }
  }

  long waiting() {
    return counts.value(Count.DEPTH) + heldByTopic;
  }

  long inFlight() {
    return counts.value(Count.IN_FLIGHT);
  }

  boolean hasActiveConsumer() {
    return inFlight() > 0 || isPolled() || backlog.map(Backlog::readyCount).orElse(0L) > 0;
  }

  boolean isPolled() {
    return backlog.filter(Backlog::isPolled).isPresent();
  }

  boolean has(Obstacle obstacle) {
    return backlog.filter(known -> known.obstacles().contains(obstacle)).isPresent();
  }

  Optional<Trend> trend() {
    return backlog.flatMap(Backlog::trend);
  }
}
