package io.herald.apps.admin;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.broker.stats.Count;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Topics, or a topic's channels, from the {@code /stats} of the nodes. */
final class NodeStats {
  private final NodeResponses responses;
  private final Map<String, JsonNode> parts = new LinkedHashMap<>();

  private NodeStats(NodeResponses responses) {
    this.responses = responses;
  }

  static NodeStats ofAll(NodeOptions node) throws NodeException {
    NodeStats stats = new NodeStats(ask(node, RequestTarget.of("/stats")));
    stats.parts.putAll(stats.responses.byNode());
    return stats;
  }

  static NodeStats of(NodeOptions node, Subject subject) throws NodeException {
    NodeStats stats = new NodeStats(ask(node, subject.at("/stats")));
    String place = subject.channel().isEmpty() ? "/topics/0" : "/topics/0/channels/0";
    stats.responses.byNode().forEach((name, answer) -> stats.parts.put(name, answer.at(place)));
    stats.parts.values().removeIf(JsonNode::isMissingNode);
    if (stats.parts.isEmpty()) {
      stats.requireAll();
      throw new NodeException(node.client().node() + " has no " + subject);
    }
    return stats;
  }

  private static NodeResponses ask(NodeOptions node, RequestTarget target) throws NodeException {
    boolean isOfChannel = target.toString().contains("channel=");
    return node.ask(
        target
            .with("format", "json")
            .with("include_mem", "false")
            .with("include_clients", Boolean.toString(isOfChannel)));
  }

  Map<String, JsonNode> parts() {
    return parts;
  }

  SortedSet<String> topics() {
    return names("topics", "topic_name");
  }

  SortedSet<String> channels() {
    return names("channels", "channel_name");
  }

  private SortedSet<String> names(String list, String field) {
    SortedSet<String> names = new TreeSet<>();
    parts
        .values()
        .forEach(part -> part.path(list).forEach(each -> names.add(each.path(field).asText())));
    return names;
  }

  /**
   * The channel aggregated over all nodes: counters are summed and client lists are concatenated.
   */
  JsonNode sum() {
    ObjectNode sum = parts.values().iterator().next().deepCopy();
    parts.values().stream().skip(1).forEach(part -> add(sum, part));
    return sum;
  }

  /** Adds one node's statistics to the sum, skipping fields that cannot be summed. */
  private static void add(ObjectNode sum, JsonNode part) {
    for (Map.Entry<String, JsonNode> field : part.properties()) {
      String name = field.getKey();
      JsonNode value = field.getValue();
      if (name.matches(".*(_count|depth|_bytes)")) {
        sum.put(name, count(name).combine(sum.path(name).asLong(), value.asLong()));
      } else if (value.isBoolean()) {
        sum.put(name, sum.path(name).asBoolean() || value.asBoolean());
      } else if (sum.path(name) instanceof ArrayNode all && value instanceof ArrayNode more) {
        all.addAll(more);
      } else if (!value.isTextual()) {
        sum.remove(name);
      }
    }
  }

  /**
   * The counter for a field. Fields that are not counters, such as {@code client_count}, are summed
   * like the depth.
   */
  private static Count count(String field) {
    return Stream.of(Count.values())
        .filter(count -> count.field().equals(field))
        .findAny()
        .orElse(Count.DEPTH);
  }

  /** Fails the command with a one-line message if any node did not respond. */
  void requireAll() throws NodeException {
    responses.requireAll();
  }
}
