package io.herald.apps.admin;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.broker.stats.Count;
import io.herald.http.diagnosis.Diagnosis;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** A channel's counters and clients, from the {@code /stats} of the nodes. */
final class NodeStats {
  private final NodeResponses responses;
  private final Map<String, JsonNode> parts = new LinkedHashMap<>();

  private NodeStats(NodeResponses responses) {
    this.responses = responses;
  }

  static NodeStats of(NodeOptions node, Subject subject) throws NodeException {
    NodeStats stats =
        new NodeStats(
            node.ask(subject.at("/stats").with("format", "json").with("include_mem", false)));
    String place = "/topics/0/channels/0";
    stats.responses.byNode().forEach((name, answer) -> stats.parts.put(name, answer.at(place)));
    stats.parts.values().removeIf(JsonNode::isMissingNode);
    if (stats.parts.isEmpty()) {
      stats.responses.requireAll();
      throw node.missing(subject);
    }
    return stats;
  }

  Optional<Diagnosis> diagnosis(NodeOptions node) {
    return Diagnosis.of(responses.channels(node.isThisNode(), Map.of()), Instant.now()).stream()
        .findFirst();
  }

  Map<String, JsonNode> parts() {
    return parts;
  }

  /** The channel's stats over all nodes: counters are summed, and client lists are joined. */
  ObjectNode sum() {
    ObjectNode sum = parts.values().iterator().next().deepCopy();
    sum.remove("backlog"); // applies to a single node and cannot be summed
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
   * Returns the {@code Count} that defines how a stats field is combined across nodes. Fields
   * without a {@code Count}, such as {@code client_count}, are summed, like the depth.
   */
  private static Count count(String field) {
    return Stream.of(Count.values())
        .filter(count -> count.field().equals(field))
        .findAny()
        .orElse(Count.DEPTH);
  }

  void requireAll() throws NodeException {
    responses.requireAll();
  }
}
