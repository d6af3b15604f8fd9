package io.herald.http.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import akka.http.javadsl.model.HttpResponse;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.http.cluster.Nodes.Gathered;
import io.herald.http.cluster.Nodes.Node;
import io.herald.http.cluster.Nodes.Reply;
import io.herald.http.response.Responses;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;

/**
 * Handles {@code /stats?topic=T} on a node that serves the topic but runs none of its partitions,
 * with one entry from each node that does. Without {@code topic}, or with {@code local=true}, a
 * node reports only its own partitions, so that sums over all nodes count each partition once.
 */
final class LeaderStats {
  static final String PATH = "/stats";
  static final String LOCAL = "local";

  private static final String TOPICS = "\nTopics:";
  private static final String NO_TOPICS = TOPICS + " None\n";
  private static final String PRODUCERS = "\nProducers:";

  private static final String SILENT_LEADER = "partitions on unresponsive nodes are missing";

  private LeaderStats() {}

  /**
   * Adds the leaders' statistics to this node's response. Fails with 502 if no leader responds,
   * because a missing topic would look deleted.
   */
  static CompletionStage<HttpResponse> add(Nodes nodes, Sender user, Reply own) {
    Set<String> leaders = nodes.namesWith(user.query().find("topic").orElseThrow());
    List<Node> asked = // the registry may not list a new topic yet
        nodes.heralds().stream()
            .filter(node -> !node.isSelf() && (leaders.isEmpty() || leaders.contains(node.name())))
            .toList();
    String target = PATH + "?" + user.rawQuery();
    return nodes
        .gather(
            user,
            asked,
            node ->
                nodes.ask(node, user, "GET", target, Nodes.SHORT_TIMEOUT).thenApply(Reply::orThrow))
        .thenApply(
            gathered -> {
              if (!leaders.isEmpty() && gathered.answers().isEmpty() && !asked.isEmpty()) {
                return Responses.problem(Nodes.silent(gathered.problems().get(0)));
              }
              return user.query().find("format").orElse("").equals("json")
                  ? json((ObjectNode) own.json(), gathered)
                  : text(new String(own.body(), UTF_8), gathered);
            });
  }

  private static HttpResponse json(ObjectNode own, Gathered<Reply> leaders) {
    for (Map.Entry<Node, Reply> leader : leaders.answers().entrySet()) {
      JsonNode stats = leader.getValue().json();
      JsonNode topics = stats.path("topics");
      if (topics.isArray()) { // null if the node does not have the topic
        ArrayNode all = own.get("topics") instanceof ArrayNode some ? some : own.putArray("topics");
        topics.forEach(topic -> all.add(leader.getKey().mark(topic)));
      }
      stats.path("unreadable").forEach(it -> own.withArray("unreadable").add(it));
    }
    Stream.concat(
            leaders.problems().stream().map(any -> SILENT_LEADER),
            leaders.answers().values().stream().map(it -> it.json().path("incomplete").textValue()))
        .filter(Objects::nonNull)
        .findFirst()
        .ifPresent(reason -> own.put("incomplete", reason));
    return Responses.json(own);
  }

  private static HttpResponse text(String own, Gathered<Reply> leaders) {
    StringBuilder topics = new StringBuilder();
    for (Reply leader : leaders.answers().values()) {
      String text = new String(leader.body(), UTF_8);
      if (!text.contains(NO_TOPICS)) {
        topics.append(text, text.indexOf(TOPICS) + TOPICS.length(), text.lastIndexOf(PRODUCERS));
      }
    }
    String notice = leaders.problems().isEmpty() ? "" : "\nIncomplete: " + SILENT_LEADER + "\n";
    return Responses.text(
        own.replace(NO_TOPICS, notice + (topics.isEmpty() ? NO_TOPICS : TOPICS + topics)));
  }
}
