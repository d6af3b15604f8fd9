package io.herald.console;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.config.Endpoint;
import io.herald.console.Nodes.Gathered;
import io.herald.console.Nodes.Node;
import io.herald.console.Nodes.Problem;
import io.herald.console.Nodes.Reply;
import io.herald.http.answer.ClusterAnswer;
import io.herald.http.answer.HttpError;
import io.herald.http.answer.MemberAnswer;
import io.herald.http.route.QueryParameters;
import io.herald.http.server.HttpSite;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Makes changes for a visitor of the console: calls the nodes' own endpoints in the visitor's name,
 * on all nodes that a change concerns.
 */
record Changes(Nodes nodes, Watch watch, HttpSite lookup, Supplier<ClusterAnswer> cluster) {
  /** Settings of a node, which change on all unless one is named. */
  static final String CONFIG = "config/";

  /** Changes of a topic, which every node that has it must make. */
  private static final Set<String> OF_TOPIC =
      Set.of(
          "topic/apply",
          "topic/config",
          "topic/empty",
          "topic/partition/expand",
          "topic/pause",
          "topic/unpause",
          "channel/cancel",
          "channel/config",
          "channel/create",
          "channel/empty",
          "channel/pause",
          "channel/redrive",
          "channel/unpause",
          "message/trace/enable",
          "message/trace/disable");

  /** Changes that one node makes, preferably this one. */
  private static final Set<String> ON_ONE = Set.of("pub", "topic/create");

  /** Changes of the cluster or the registry, which any node can make for all. */
  private static final Set<String> OF_CLUSTER = Set.of("cluster/forget", "topic/tombstone");

  private static final int NOT_FOUND = 404;

  /**
   * The outcome. One node that made the change is enough, because the others may not have the topic
   * or channel.
   */
  record Outcome(Map<String, JsonNode> answers, List<Problem> problems) {}

  /**
   * Makes a change.
   *
   * @param path of the endpoint, without the first slash
   */
  CompletionStage<Outcome> make(
      Visitor visitor, String method, String path, QueryParameters query, byte[] body) {
    return ask(visitor, method, path, query, body)
        .whenComplete((outcome, failure) -> watch.expire());
  }

  private CompletionStage<Outcome> ask(
      Visitor visitor, String method, String path, QueryParameters query, byte[] body) {
    String raw = visitor.rawQuery();
    String target = "/" + path + "?" + raw;
    if (OF_CLUSTER.contains(path)) {
      return one(nodes.self(), nodes.ask(lookup, visitor.ask(method, target, body)));
    }
    if (path.equals("cluster/drain")) {
      return drain(visitor, query.require("node", "MISSING_ARG_NODE"), without(raw, "node"));
    }
    if (path.startsWith(CONFIG)) {
      List<Node> of =
          query.find("node").map(node -> List.of(nodes.named(node))).orElseGet(nodes::heralds);
      return all(of, visitor, method, "/" + path + "?" + without(raw, "node"), body);
    }
    String topic = query.require("topic", "MISSING_ARG_TOPIC");
    if (path.equals("topic/delete") && query.isTrue("name_only")) { // only its name is left
      return one(nodes.self(), nodes.ask(lookup, visitor.ask(method, target, body)));
    }
    List<Node> holders = nodes.of(topic);
    if (path.equals("topic/delete") || path.equals("channel/delete")) {
      return nodes // the registry first, so that it sends no consumer to a node that deletes
          .ask(lookup, visitor.ask(method, target, body))
          .thenCompose(done -> all(holders, visitor, method, target, body));
    }
    if (path.equals("channel/seek")) {
      return seek(holders, visitor, raw);
    }
    if (OF_TOPIC.contains(path)) {
      return all(holders, visitor, method, target, body);
    }
    if (ON_ONE.contains(path)) {
      Node one =
          holders.stream().filter(each -> !nodes.isSilent(each)).findFirst().orElse(holders.get(0));
      if (nodes.isSelfElsewhere() && path.equals("topic/create")) { // so that it is listed at once
        return nodes
            .ask(lookup, visitor.ask(method, target, body))
            .thenCompose(done -> all(List.of(one), visitor, method, target, body));
      }
      return all(List.of(one), visitor, method, target, body);
    }
    throw new HttpError(404, "NOT_FOUND");
  }

  private CompletionStage<Outcome> all(
      List<Node> of, Visitor visitor, String method, String target, byte[] body) {
    return nodes
        .gather(of, node -> nodes.ask(node, visitor, method, target, body, Nodes.LONG_TIMEOUT))
        .thenApply(Changes::outcome);
  }

  /**
   * Moves a channel on all nodes. As with the partitions of one node, those whose history begins
   * after the wanted time go to its beginning, unless that holds for all.
   */
  private CompletionStage<Outcome> seek(List<Node> holders, Visitor visitor, String query) {
    return gather(holders, visitor, query)
        .thenCompose(
            gathered -> {
              List<Node> younger =
                  gathered.answers().entrySet().stream()
                      .filter(each -> isBeforeHistory(each.getValue()))
                      .map(Map.Entry::getKey)
                      .toList();
              return younger.size() == gathered.answers().size()
                  ? CompletableFuture.completedFuture(gathered)
                  : gather(younger, visitor, without(query, "to") + "&to=beginning")
                      .thenApply(again -> merge(gathered, again));
            })
        .thenApply(Changes::outcome);
  }

  private CompletionStage<Gathered<Reply>> gather(List<Node> of, Visitor visitor, String seek) {
    String target = "/channel/seek?" + seek;
    return nodes.gather(of, node -> nodes.ask(node, visitor, "POST", target, Nodes.LONG_TIMEOUT));
  }

  private static boolean isBeforeHistory(Reply reply) {
    return reply.status() == 400
        && reply.json().path("message").asText().contains("is before history");
  }

  private static Gathered<Reply> merge(Gathered<Reply> first, Gathered<Reply> again) {
    Map<Node, Reply> answers = new LinkedHashMap<>(first.answers());
    again
        .problems()
        .forEach(silent -> answers.keySet().removeIf(n -> n.name().equals(silent.node())));
    answers.putAll(again.answers());
    List<Problem> problems = new ArrayList<>(first.problems());
    problems.addAll(again.problems());
    return new Gathered<>(answers, problems);
  }

  /** Sorts the nodes' answers; fails if all are refusals. */
  static Outcome outcome(Gathered<Reply> gathered) {
    Map<String, JsonNode> answers = new TreeMap<>();
    List<Problem> problems = new ArrayList<>(gathered.problems());
    HttpError refusal = null;
    for (Map.Entry<Node, Reply> each : gathered.answers().entrySet()) {
      String node = each.getKey().name();
      try {
        answers.put(node, each.getValue().orRefusal().json());
      } catch (HttpError refused) {
        if (refused.status() != NOT_FOUND) { // a node without the channel has nothing to do
          problems.add(new Problem(node, refused.sentence()));
        }
        refusal = refusal == null || refusal.status() == NOT_FOUND ? refused : refusal;
      }
    }
    boolean isUnknown = refusal == null || refusal.status() == NOT_FOUND;
    if (answers.isEmpty() && isUnknown && !problems.isEmpty()) { // as far as the others know
      throw Nodes.silent(problems.get(0));
    } else if (answers.isEmpty()) {
      throw refusal;
    }
    return new Outcome(answers, problems);
  }

  private CompletionStage<Outcome> one(Node node, CompletionStage<Reply> reply) {
    return nodes.gather(List.of(node), any -> reply).thenApply(Changes::outcome);
  }

  /** Drains a node by its lookup port, which serves the cluster's endpoints. */
  private CompletionStage<Outcome> drain(Visitor visitor, String name, String query) {
    Node node = nodes.named(name);
    String target = "/cluster/drain?" + query;
    if (node.isSelf()) {
      return one(node, nodes.ask(lookup, visitor.ask("POST", target, new byte[0])));
    }
    Endpoint port =
        cluster.get().members().stream()
            .filter(member -> member.httpAddress().equals(name))
            .map(MemberAnswer::lookupHttpAddress)
            .filter(address -> !address.isEmpty())
            .map(Endpoint::parse)
            .findFirst()
            .orElseThrow(() -> new HttpError(409, "NOT_HERALD", "the console cannot stop an nsqd"));
    Node atLookup =
        new Node(port.toString(), port.host(), port.port(), node.version(), false, true);
    return one(node, nodes.ask(atLookup, visitor, "POST", target, Nodes.LONG_TIMEOUT));
  }

  /** A raw query without a parameter. */
  static String without(String query, String parameter) {
    return Stream.of(query.split("&", -1))
        .filter(pair -> !pair.startsWith(parameter + "="))
        .collect(Collectors.joining("&"));
  }
}
