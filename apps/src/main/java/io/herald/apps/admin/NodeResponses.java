package io.herald.apps.admin;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The responses to a request, by node. */
final class NodeResponses {
  private final NodeClient client;
  private final Map<String, JsonNode> byNode = new LinkedHashMap<>();
  private final List<String> problems = new ArrayList<>();

  /** Splits a cluster-wide response by node. Also accepts a single-node response, as from nsqd. */
  NodeResponses(NodeClient client, JsonNode answer) {
    this.client = client;
    answer
        .path("answers")
        .properties()
        .forEach(each -> byNode.put(each.getKey(), marked(each.getValue(), each.getKey())));
    if (byNode.isEmpty()) {
      byNode.put(client.node().toString(), answer);
    }
    for (JsonNode each : answer.path("problems")) {
      problems.add(each.path("node").asText() + ": " + each.path("message").asText());
    }
  }

  /** Adds the node's name to each object that describes a partition or a client. */
  private static JsonNode marked(JsonNode answer, String node) {
    if (answer instanceof ObjectNode fields
        && !fields.hasNonNull("node") // a replica mismatch may be on another node
        && (fields.has("partition") || fields.has("client_id"))) {
      fields.put("node", node);
    }
    answer.forEach(child -> marked(child, node));
    return answer;
  }

  Map<String, JsonNode> byNode() {
    return byNode;
  }

  /** The responses, deserialized into records; at least one. */
  <T> List<T> read(Class<T> type) throws NodeException {
    List<T> records = new ArrayList<>();
    for (JsonNode answer : byNode.values()) {
      records.add(client.read(answer, type));
    }
    return records;
  }

  /** Like {@link #requireAll}, but also fails if a node's {@code /stats} may omit topics. */
  void requireAllTopics() throws NodeException {
    requireAll();
    for (Map.Entry<String, JsonNode> stats : byNode.entrySet()) {
      if (stats.getValue().path("loading").asBoolean()) {
        throw NodeException.incomplete(stats.getKey() + ": still loading topics");
      }
    }
  }

  boolean isComplete() {
    return problems.isEmpty();
  }

  /** Fails the command with a one-line message if any node did not respond. */
  void requireAll() throws NodeException {
    if (!problems.isEmpty()) {
      throw NodeException.incomplete(String.join("; ", problems));
    }
  }
}
