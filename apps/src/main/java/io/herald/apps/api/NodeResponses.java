package io.herald.apps.api;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.broker.stats.UnreadableTopic;
import io.herald.http.diagnosis.ChannelState;
import io.herald.http.diagnosis.ChannelState.Coverage;
import io.herald.http.stats.ChannelSum;
import io.herald.http.stats.StatsReading;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The responses to a request, by node. */
public final class NodeResponses {
  /** How many unreadable topics an error message names. {@code herald status} has the others. */
  private static final int NAMED_MAX = 3;

  private final NodeClient client;
  private final Map<String, JsonNode> byNode = new LinkedHashMap<>();
  private final Map<String, List<String>> nodesByProblem = new LinkedHashMap<>();
  private final boolean hasHiddenNodes;

  /** Splits a cluster-wide response by node. Also accepts a single-node response, as from nsqd. */
  public NodeResponses(NodeClient client, JsonNode answer) {
    this.client = client;
    this.hasHiddenNodes = answer.path("problems").findValuesAsText("code").contains("NODE_HIDDEN");
    answer
        .path("answers")
        .properties()
        .forEach(each -> byNode.put(each.getKey(), marked(each.getValue(), each.getKey())));
    if (byNode.isEmpty()) {
      byNode.put(client.node().toString(), answer);
      if (answer.path("incomplete").isTextual()) {
        addProblem(client.node().toString(), answer.get("incomplete").asText());
      }
    }
    for (JsonNode each : answer.path("problems")) {
      addProblem(each.path("node").asText(), each.path("message").asText());
    }
  }

  private void addProblem(String node, String problem) {
    nodesByProblem.computeIfAbsent(problem, any -> new ArrayList<>()).add(node);
  }

  /** Adds the node's name to each object that describes a partition or a client. */
  private static JsonNode marked(JsonNode answer, String node) {
    if (answer instanceof ObjectNode fields
        && !fields.hasNonNull("node") // replica mismatch reports already have a node
        && (fields.has("partition") || fields.has("client_id"))) {
      fields.put("node", node);
    }
    answer.forEach(child -> marked(child, node));
    return answer;
  }

  public Map<String, JsonNode> byNode() {
    return byNode;
  }

  public JsonNode first() {
    return byNode.values().iterator().next();
  }

  /**
   * Groups these {@code /stats} responses by channel, sorted by topic and channel name.
   *
   * @param isOneNode whether the request was for one node only
   * @param names the names of the nodes by address, as far as they are known
   */
  public List<ChannelState> channels(boolean isOneNode, Map<String, String> names) {
    Coverage coverage = Coverage.of(isOneNode || hasHiddenNodes, isComplete());
    return sums().stream().map(sum -> sum.state(names, coverage)).toList();
  }

  /** The channels in these {@code /stats} responses, without rates. */
  public List<ChannelSum> sums() {
    return StatsReading.of(byNode, 0).channels(StatsReading.NONE);
  }

  /** A text field of the responses that have it, by node. */
  public Map<String, String> texts(String field) {
    Map<String, String> texts = new LinkedHashMap<>();
    byNode.forEach((node, answer) -> texts.put(node, answer.path(field).asText()));
    texts.values().removeIf(String::isEmpty);
    return texts;
  }

  /** Deserializes the responses into records. The list is never empty. */
  public <T> List<T> read(Class<T> type) throws NodeException {
    List<T> records = new ArrayList<>();
    for (JsonNode answer : byNode.values()) {
      records.add(client.read(answer, type));
    }
    return records;
  }

  /** The topics that a node cannot read, according to its {@code /stats} response. */
  public List<UnreadableTopic> unreadable(String node) {
    List<UnreadableTopic> all = new ArrayList<>();
    if (byNode.containsKey(node)) {
      for (JsonNode each : byNode.get(node).path("unreadable")) {
        all.add(
            new UnreadableTopic(each.path("topic_name").asText(), each.path("reason").asText()));
      }
    }
    return all;
  }

  public boolean isComplete() {
    return nodesByProblem.isEmpty();
  }

  /** Why the result is incomplete: one entry per distinct reason, with the affected nodes. */
  public List<String> problems() {
    return problems(Map.of());
  }

  /** Like {@link #problems()}, but shows these node names instead of their HTTP addresses. */
  public List<String> problems(Map<String, String> names) {
    List<String> problems = new ArrayList<>();
    nodesByProblem.forEach(
        (problem, nodes) -> {
          List<String> shown = nodes.stream().map(node -> names.getOrDefault(node, node)).toList();
          problems.add(String.join(", ", shown) + ": " + problem);
        });
    return problems;
  }

  /** Fails the command with a one-line message if the result is incomplete. */
  public void requireAll() throws NodeException {
    if (!isComplete()) {
      List<String> problems = new ArrayList<>(problems());
      byNode.keySet().stream()
          .flatMap(node -> unreadable(node).stream())
          .limit(NAMED_MAX)
          .forEach(topic -> problems.add(topic.reason()));
      throw NodeException.incomplete(String.join("; ", problems));
    }
  }
}
