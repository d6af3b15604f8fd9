package io.herald.http.stats;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The topics that the responding nodes have reported at one time.
 *
 * @param byNode also has the nodes that have responded without topics
 * @param nanos when the requests were sent, on the monotonic clock. Their end would include the
 *     wait for a silent node.
 */
public record StatsReading(Map<String, List<TopicPart>> byNode, long nanos) {
  /** Stands for the reading before the first. */
  public static final StatsReading NONE = new StatsReading(Map.of(), 0);

  /** Reads the responses to {@code /stats?format=json}, by node. */
  public static StatsReading of(Map<String, JsonNode> responses, long nanos) {
    Map<String, List<TopicPart>> byNode = new LinkedHashMap<>();
    responses.forEach(
        (node, stats) -> {
          byNode.putIfAbsent(node, new ArrayList<>());
          for (JsonNode topic : stats.path("topics")) {
            byNode
                .computeIfAbsent(leader(topic, node), any -> new ArrayList<>())
                .add(TopicPart.read(topic));
          }
        });
    return new StatsReading(byNode, nanos);
  }

  /**
   * The node that a topic's entry describes. One that leads no partition responds for the leaders.
   */
  public static String leader(JsonNode topic, String responder) {
    return topic.path("node").asText(responder);
  }

  /** The sums, sorted by topic. A rate is unknown unless all its nodes are in both readings. */
  public List<TopicSum> topics(StatsReading before) {
    List<List<TopicSum>> nodes = new ArrayList<>();
    byNode.forEach(
        (node, topics) -> {
          double seconds = before.byNode.containsKey(node) ? (nanos - before.nanos) / 1e9 : 0;
          nodes.add(
              TopicSum.of(node, topics, before.byNode.getOrDefault(node, List.of()), seconds));
        });
    return TopicSum.byName(nodes);
  }

  /** The channels of {@link #topics}. */
  public List<ChannelSum> channels(StatsReading before) {
    return topics(before).stream().flatMap(topic -> topic.channels().stream()).toList();
  }
}
