package io.herald.console;

import static java.nio.charset.StandardCharsets.UTF_8;

import akka.http.javadsl.model.HttpResponse;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.console.Nodes.Gathered;
import io.herald.console.Nodes.Node;
import io.herald.console.Nodes.Reply;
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

  private static final String SILENT_OWNER = "partitions on unresponsive nodes are missing";

  private LeaderStats() {}

  /**
   * Adds the owners' statistics to this node's response. Fails with 502 if no owner responds,
   * because a missing topic would look deleted.
   */
  static CompletionStage<HttpResponse> add(Nodes nodes, ConsoleUser user, Reply own) {
    Set<String> owners = nodes.holders(user.query().find("topic").orElseThrow());
    List<Node> asked = // the registry may not list a new topic yet
        nodes.heralds().stream()
            .filter(node -> !node.isSelf() && (owners.isEmpty() || owners.contains(node.name())))
            .toList();
    String target = PATH + "?" + user.rawQuery();
    return nodes
        .gather(
            user,
            asked,
            node ->
                nodes
                    .ask(node, user, "GET", target, Nodes.SHORT_TIMEOUT)
                    .thenApply(Reply::orRejection))
        .thenApply(
            gathered -> {
              if (!owners.isEmpty() && gathered.answers().isEmpty() && !asked.isEmpty()) {
                return Responses.problem(Nodes.silent(gathered.problems().get(0)));
              }
              return user.query().find("format").orElse("").equals("json")
                  ? json((ObjectNode) own.json(), gathered)
                  : text(new String(own.body(), UTF_8), gathered);
            });
  }

  private static HttpResponse json(ObjectNode own, Gathered<Reply> owners) {
    for (Map.Entry<Node, Reply> owner : owners.answers().entrySet()) {
      JsonNode topics = owner.getValue().json().path("topics");
      if (topics.isArray()) { // null if the node does not have the topic
        ArrayNode all = own.get("topics") instanceof ArrayNode some ? some : own.putArray("topics");
        topics.forEach(topic -> all.add(owner.getKey().mark(topic)));
      }
    }
    Stream.concat(
            owners.problems().stream().map(any -> SILENT_OWNER),
            owners.answers().values().stream().map(it -> it.json().path("incomplete").textValue()))
        .filter(Objects::nonNull)
        .findFirst()
        .ifPresent(reason -> own.put("incomplete", reason));
    return Responses.json(own);
  }

  private static HttpResponse text(String own, Gathered<Reply> owners) {
    StringBuilder topics = new StringBuilder();
    for (Reply owner : owners.answers().values()) {
      String text = new String(owner.body(), UTF_8);
      if (!text.contains(NO_TOPICS)) {
        topics.append(text, text.indexOf(TOPICS) + TOPICS.length(), text.lastIndexOf(PRODUCERS));
      }
    }
    String notice = owners.problems().isEmpty() ? "" : "\nIncomplete: " + SILENT_OWNER + "\n";
    return Responses.text(
        own.replace(NO_TOPICS, notice + (topics.isEmpty() ? NO_TOPICS : TOPICS + topics)));
  }
}
