package io.herald.console;

import static io.herald.broker.stats.Count.*;
import static io.herald.broker.stats.Count.BACKEND_DEPTH;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toList;

import com.fasterxml.jackson.annotation.JsonAnyGetter;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonPropertyOrder;
import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.annotation.Nulls;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.broker.stats.Counts;
import io.herald.http.diagnosis.ChannelPart;
import io.herald.http.response.HeraldJson;
import io.herald.http.stats.ChannelSum;
import io.herald.http.stats.TopicPart;
import io.herald.http.stats.TopicSum;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * The responses of the nsqadmin API. Has no side effects.
 *
 * <p>A record's components are the JSON fields. Go serializes a list that was never appended to as
 * null, and scripts rely on that.
 */
final class NsqadminResponses {
  /** The node name that nsqadmin uses for the aggregate of all nodes. */
  private static final String ALL = "*";

  private NsqadminResponses() {}

  /**
   * A response with only a message.
   *
   * @param message a warning that data is missing, or empty; the same applies to the other
   *     responses
   */
  record Done(String message) {}

  /** {@code GET /api/topics}. */
  record Topics(List<String> topics, String message) {}

  /** {@code GET /api/topics?inactive=true}: the channels of topics that no node has. */
  record InactiveTopics(Map<String, List<String>> topics, String message) {}

  /** {@code GET /api/topics/TOPIC}. */
  record Topic(@JsonUnwrapped TopicStats stats, String message) {}

  /** {@code GET /api/topics/TOPIC/CHANNEL}; only the message if no node has the channel. */
  record Channel(@JsonUnwrapped ChannelStats stats, String message) {}

  /** {@code GET /api/nodes}. */
  record NodeList(List<ListedNode> nodes, String message) {}

  /** {@code GET /api/nodes/NODE}. */
  record NodeTopics(
      String node, List<TopicStats> topics, long totalMessages, long totalClients, String message) {
    static NodeTopics of(String node, List<TopicStats> topics) {
      return new NodeTopics(
          node,
          orNull(topics),
          topics.stream().mapToLong(TopicStats::messageCount).sum(),
          topics.stream()
              .flatMap(topic -> each(topic.channels()))
              .mapToLong(channel -> each(channel.clients()).count())
              .sum(),
          "");
    }
  }

  /** {@code GET /api/counter}, by {@code topic:channel:node}. */
  record Counters(Map<String, Counter> stats, String message) {}

  /** The number of messages that a channel has received on a node. */
  record Counter(String node, String topicName, String channelName, long messageCount) {
    String key() {
      return String.join(":", topicName, channelName, node);
    }
  }

  /** {@code GET /api/graphite}. */
  record Rate(String rate) {}

  /**
   * A node in the node list.
   *
   * @param remoteAddresses {@code lookup address/remote address}
   * @param isOutOfDate whether another node has a newer version
   */
  record ListedNode(
      List<String> remoteAddresses,
      String remoteAddress,
      String hostname,
      String broadcastAddress,
      int tcpPort,
      int httpPort,
      String version,
      List<ListedTopic> topics,
      boolean isOutOfDate) {}

  record ListedTopic(String topic, boolean isTombstoned) {}

  /** The mapper for statistics. It treats a string field that an nsqd omits as empty. */
  private static final ObjectMapper STATS = HeraldJson.MAPPER.copy();

  static {
    STATS
        .configOverride(String.class)
        .setSetterInfo(JsonSetter.Value.forValueNulls(Nulls.AS_EMPTY));
  }

  /**
   * The topics in a node's {@code /stats?format=json} response, reduced to the fields that nsqadmin
   * shows and tagged with the node's name.
   */
  static List<TopicStats> topics(JsonNode stats, String node, String hostname, long nowSeconds) {
    for (JsonNode topic : stats.path("topics")) {
      completeLatency(topic);
      for (JsonNode channel : topic.path("channels")) {
        completeLatency(channel);
        for (JsonNode client : channel.path("clients")) {
          long seconds = nowSeconds - client.path("connect_ts").asLong();
          ((ObjectNode) client)
              .put("node", node)
              .put("connected", TimeUnit.SECONDS.toNanos(seconds));
        }
      }
    }
    List<TopicStats> topics = new ArrayList<>();
    stats.path("topics").forEach(topic -> topics.add(TopicStats.read(topic, node, hostname)));
    return topics;
  }

  /** Adds the fields that nsqadmin derives from a topic's or channel's latency. */
  private static void completeLatency(JsonNode of) {
    ObjectNode latency = ((ObjectNode) of).withObject("/e2e_processing_latency");
    for (JsonNode percentile : latency.path("percentiles")) {
      long nanos = percentile.path("value").asLong();
      ((ObjectNode) percentile)
          .put("min", nanos)
          .put("max", nanos)
          .put("average", nanos)
          .put("count", latency.path("count").asLong());
    }
  }

  /**
   * A topic on one node or across all nodes.
   *
   * @param nodes the per-node parts of an aggregate
   */
  record TopicStats(
      String node,
      String hostname,
      String topicName,
      long depth,
      long memoryDepth,
      long backendDepth,
      long messageCount,
      List<TopicStats> nodes,
      List<ChannelStats> channels,
      boolean isPaused,
      Latency e2eProcessingLatency,
      @JsonIgnore TopicSum counted) {

    private static TopicStats of(
        String node,
        String hostname,
        TopicSum sum,
        List<TopicStats> nodes,
        List<ChannelStats> channels,
        Latency latency) {
      long depth = sum.counts().value(DEPTH);
      long onDisk = sum.counts().value(BACKEND_DEPTH);
      return new TopicStats(
          node,
          hostname,
          sum.topic(),
          depth,
          depth - onDisk,
          onDisk,
          sum.messages(),
          nodes,
          channels,
          sum.isPaused(),
          latency,
          sum);
    }

    private static TopicStats read(JsonNode topic, String node, String hostname) {
      List<ChannelStats> channels = new ArrayList<>();
      topic
          .path("channels")
          .forEach(each -> channels.add(ChannelStats.read(topic, each, node, hostname)));
      return of(
          node,
          hostname,
          TopicSum.of(node, TopicPart.read(topic)),
          null,
          topic.path("channels").isArray() ? channels : null,
          Latency.read(topic));
    }

    static TopicStats sum(String topic, List<TopicStats> parts) {
      Map<String, List<ChannelStats>> channels =
          parts.stream()
              .flatMap(part -> each(part.channels))
              .collect(groupingBy(ChannelStats::channelName, LinkedHashMap::new, toList()));
      TopicPart empty = new TopicPart(topic, false, false, new Counts(), 0, List.of());
      return of(
          parts.isEmpty() ? "" : ALL,
          "",
          parts.stream().map(TopicStats::counted).reduce(TopicSum.of(ALL, empty), TopicSum::plus),
          byHost(parts, TopicStats::hostname),
          orNull(
              channels.values().stream()
                  .map(same -> same.size() == 1 ? same.get(0) : ChannelStats.sum(same))
                  .toList()),
          Latency.sum(topic, "", parts.stream().map(TopicStats::e2eProcessingLatency).toList()));
    }
  }

  /**
   * A channel on one node or across all nodes.
   *
   * @param sources the channel's object in each node's response
   */
  record ChannelStats(
      String node,
      String hostname,
      String topicName,
      String channelName,
      @JsonUnwrapped ChannelCounts counts,
      List<ChannelStats> nodes,
      List<ClientStats> clients,
      boolean isPaused,
      Latency e2eProcessingLatency,
      @JsonIgnore List<JsonNode> sources) {

    private static ChannelStats read(
        JsonNode topic, JsonNode channel, String node, String hostname) {
      String topicName = topic.path("topic_name").asText("");
      ChannelPart part = ChannelPart.read(topic, channel);
      return new ChannelStats(
          node,
          hostname,
          topicName,
          channel.path("channel_name").asText(""),
          new ChannelCounts(ChannelSum.of(node, topicName, part)),
          null,
          channel.path("clients").isArray() ? clients(List.of(channel)) : null,
          part.isPaused(),
          Latency.read(channel),
          List.of(channel));
    }

    private static List<ClientStats> clients(List<JsonNode> channels) {
      return List.of(STATS.convertValue(ChannelSum.clients(channels), ClientStats[].class));
    }

    /** Adds up a channel's parts; there must be at least one. */
    static ChannelStats sum(List<ChannelStats> parts) {
      ChannelStats any = parts.get(0);
      ChannelSum sum =
          parts.stream().map(part -> part.counts.sum).reduce(ChannelSum::plus).orElseThrow();
      List<JsonNode> sources = parts.stream().flatMap(part -> part.sources.stream()).toList();
      return new ChannelStats(
          ALL,
          "",
          any.topicName,
          any.channelName,
          new ChannelCounts(sum),
          byHost(parts, ChannelStats::hostname),
          byHost(clients(sources), ClientStats::hostname),
          sum.isPaused(),
          Latency.sum(
              any.topicName,
              any.channelName,
              parts.stream().map(ChannelStats::e2eProcessingLatency).toList()),
          sources);
    }
  }

  /** A channel's counters, written with nsqadmin's names and in its order. */
  record ChannelCounts(@JsonIgnore ChannelSum sum) {
    @JsonAnyGetter
    Map<String, Long> fields() {
      Counts all = sum.counts();
      long onDisk = all.value(BACKEND_DEPTH);
      Map<String, Long> fields = new LinkedHashMap<>();
      fields.put(DEPTH.field(), all.value(DEPTH));
      fields.put("memory_depth", all.value(DEPTH) - onDisk);
      fields.put(BACKEND_DEPTH.field(), onDisk);
      Stream.of(List.of(IN_FLIGHT, DEFERRED), CHANNEL_COUNTERS, List.of(MESSAGES))
          .flatMap(List::stream)
          .forEach(count -> fields.put(count.field(), all.value(count)));
      fields.put("client_count", (long) sum.consumers());
      return fields;
    }
  }

  /**
   * A consumer.
   *
   * @param connectTs when it connected, in Unix seconds
   * @param connected how long it has been connected, in nanoseconds
   */
  record ClientStats(
      String node,
      String remoteAddress,
      String version,
      String clientId,
      String hostname,
      String userAgent,
      long connectTs,
      long connected,
      long inFlightCount,
      long readyCount,
      long finishCount,
      long requeueCount,
      long messageCount,
      int sampleRate,
      boolean isDeflate,
      boolean isSnappy,
      boolean isAuthed,
      String authIdentity,
      String authIdentityUrl,
      boolean isTls,
      String tlsCipherSuite,
      String tlsVersion,
      String tlsNegotiatedProtocol,
      boolean isTlsNegotiatedProtocolIsMutual) {}

  /**
   * End-to-end latency, from publish to finish.
   *
   * @param host empty if the latency is for a single node
   */
  record Latency(
      long count, List<Percentile> percentiles, String topic, String channel, String host) {
    private static Latency read(JsonNode of) {
      return STATS.convertValue(of.get("e2e_processing_latency"), Latency.class);
    }

    private static Latency sum(String topic, String channel, List<Latency> parts) {
      Map<Double, Percentile> percentiles = new LinkedHashMap<>();
      parts.stream()
          .flatMap(part -> each(part.percentiles))
          .forEach(
              each ->
                  percentiles.merge(each.quantile, each.withoutValue(), Percentile::averageWith));
      return parts.isEmpty()
          ? null
          : new Latency(
              parts.stream().mapToLong(Latency::count).sum(),
              orNull(List.copyOf(percentiles.values())),
              topic,
              channel,
              ALL);
    }
  }

  /**
   * A percentile in nanoseconds. For several nodes it is the average, for lack of a better measure.
   *
   * @param value the value for a single node
   */
  @JsonPropertyOrder(alphabetic = true) // a map in nsqadmin, which Go sorts
  record Percentile(
      double quantile,
      @JsonInclude(JsonInclude.Include.NON_NULL) Long value,
      long min,
      long max,
      long average,
      long count) {
    private Percentile withoutValue() {
      return new Percentile(quantile, null, min, max, count == 0 ? 0 : average, count);
    }

    private Percentile averageWith(Percentile other) {
      long all = count + other.count;
      double weight = all == 0 ? 0 : (double) other.count / all;
      return new Percentile(
          quantile,
          null,
          Math.min(min, other.min),
          Math.max(max, other.max),
          Math.round(average + (other.average - average) * weight),
          all);
    }
  }

  private static <T> Stream<T> each(List<T> list) {
    return list == null ? Stream.empty() : list.stream();
  }

  /** The list, or null if it is empty. */
  static <T> List<T> orNull(List<T> list) {
    return list.isEmpty() ? null : list;
  }

  private static <T> List<T> byHost(List<T> parts, Function<T, String> host) {
    return orNull(parts.stream().sorted(Comparator.comparing(host)).toList());
  }
}
