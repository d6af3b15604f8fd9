package io.herald.http.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.broker.request.DiscardPolicy;
import io.herald.broker.seek.Undo;
import io.herald.cluster.runtime.Timeouts;
import io.herald.config.Endpoint;
import io.herald.http.cluster.Nodes.Gathered;
import io.herald.http.cluster.Nodes.Node;
import io.herald.http.cluster.Nodes.Problem;
import io.herald.http.cluster.Nodes.Reply;
import io.herald.http.response.HttpError;
import io.herald.http.route.QueryParameters;
import java.net.URLEncoder;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Applies changes for a user by calling the endpoints of all affected nodes on the user's behalf.
 */
public record Changes(Nodes nodes, CounterPoller watch) {
  /** The path prefix of node settings, which are changed on all nodes unless one is specified. */
  static final String CONFIG = "config/";

  /** Topic changes, which every node that has the topic must apply. */
  private static final Set<String> OF_TOPIC =
      Set.of(
          "topic/empty",
          "topic/skip-lost",
          "topic/partition/expand",
          "topic/pause",
          "topic/schedule/delete",
          "topic/schedule/run",
          "topic/unpause",
          "channel/cancel",
          "channel/empty",
          "channel/pause",
          "channel/redrive",
          "channel/replay",
          "channel/unblock",
          "channel/unpause",
          "message/cancel",
          "message/trace/enable",
          "message/trace/disable");

  /** Topic changes that need a confirmation if a new setting would discard messages. */
  private static final Set<String> OF_SETTINGS =
      Set.of("topic/apply", "topic/config", "channel/config");

  /**
   * Changes that {@code node} may limit to one node, because IDs, offsets and schedules belong to a
   * single independent node.
   */
  private static final Set<String> BY_NODE =
      Set.of(
          "channel/redrive",
          "channel/replay",
          "channel/seek",
          "channel/unblock",
          "topic/schedule",
          "topic/schedule/delete",
          "topic/schedule/run");

  /** Changes that a single node applies, preferably this one. */
  private static final Set<String> ON_ONE = Set.of("pub", "topic/create", "topic/schedule");

  /** Cluster or registry changes, which any node can apply for all. */
  private static final Set<String> OF_CLUSTER =
      Set.of("cluster/remove", "cluster/removal/cancel", "cluster/recover", "topic/tombstone");

  private static final int NOT_FOUND = 404;

  /**
   * The outcome of a change. Success on one node is enough, because the others may not have the
   * topic or channel.
   */
  public record Outcome(Map<String, JsonNode> answers, List<Problem> problems) {
    /** A text field of the answers that have it, by node. */
    Map<String, String> texts(String field) {
      Map<String, String> texts = new TreeMap<>();
      answers.forEach((node, answer) -> texts.put(node, answer.path(field).asText()));
      texts.values().removeIf(String::isEmpty);
      return texts;
    }
  }

  /**
   * Applies a change.
   *
   * @param path the endpoint path, without the leading slash
   */
  public CompletionStage<Outcome> make(
      Sender user, String method, String path, QueryParameters query, byte[] body) {
    CompletionStage<Outcome> change =
        path.equals("connection/close") && method.equals("POST")
            ? close(user, query)
            : ask(user, method, path, query, body);
    return change.whenComplete((outcome, failure) -> watch.expire());
  }

  /** Closes a connection on the specified node, or on whichever node has it. */
  private CompletionStage<Outcome> close(Sender user, QueryParameters query) {
    String target = "/connection/close?" + without(user.rawQuery(), "node");
    Optional<Node> named = query.find("node").map(nodes::named);
    if (named.isPresent() && !named.get().isHerald()) { // it would not check the caller's topics
      throw AllNodes.onlyStatistics();
    }
    return named
        .map(node -> gather(List.of(node), user, target))
        .orElseGet(() -> gather(nodes.heralds(), user, target).thenApply(nodes::withAbsent))
        .thenApply(Changes::outcome);
  }

  private CompletionStage<Outcome> ask(
      Sender user, String method, String path, QueryParameters query, byte[] body) {
    String raw = user.rawQuery();
    String target = "/" + path + "?" + raw;
    if (path.equals("cluster/recover") && nodes.isStandalone()) { // not once per nsqlookupd
      return all(List.of(nodes.self()), user, method, target, body);
    }
    if (OF_CLUSTER.contains(path)) {
      return inRegistry(user, method, target, body);
    }
    if (path.equals("cluster/drain")) {
      return drain(user, query.require("node", "MISSING_ARG_NODE"), without(raw, "node"));
    }
    if (path.startsWith(CONFIG)) {
      List<Node> of =
          query.find("node").map(node -> List.of(nodes.named(node))).orElseGet(nodes::heralds);
      return all(of, user, method, "/" + path + "?" + without(raw, "node"), body);
    }
    return changeTopic(user, method, path, query, body);
  }

  /** Applies a change to a topic or to one of its channels. */
  private CompletionStage<Outcome> changeTopic(
      Sender user, String method, String path, QueryParameters query, byte[] body) {
    String raw = user.rawQuery();
    String target = "/" + path + "?" + raw;
    String topic = query.require("topic", "MISSING_ARG_TOPIC");
    if (path.equals("topic/delete") && query.isTrue("name_only")) { // only its name is left
      return inRegistry(user, method, target, body);
    }
    if (BY_NODE.contains(path) && query.find("node").isPresent()) {
      Node one = nodes.named(query.require("node", "MISSING_ARG_NODE"));
      return all(List.of(one), user, method, "/" + path + "?" + without(raw, "node"), body);
    }
    List<Node> topicNodes = nodes.of(topic);
    if (path.equals("topic/delete") || path.equals("channel/delete")) {
      // The registry goes first, so that it stops sending consumers to a node that is deleting.
      return nodes
          .ask(nodes.place().lookups(), user.ask(method, target, body))
          .thenCompose(done -> all(topicNodes, user, method, target, body));
    }
    if (path.equals("channel/seek") || path.equals("channel/create")) {
      return seek(topicNodes, user, path, path.equals("channel/seek") ? "to" : "from");
    }
    if (OF_SETTINGS.contains(path)) {
      return configure(topicNodes, user, method, path, body);
    }
    // Of the messages that have the ID on different nodes, the timestamp selects one.
    boolean isRequeueById = path.equals("channel/requeue") && query.find("id").isPresent();
    if (OF_TOPIC.contains(path) || isRequeueById) {
      return all(topicNodes, user, method, target, body);
    }
    if (!ON_ONE.contains(path)) {
      throw new HttpError(404, "NOT_FOUND", "no such endpoint can be forwarded to other nodes");
    }
    List<Node> one = List.of(firstResponsive(topicNodes));
    if (nodes.isStandalone() && path.equals("topic/create")) { // so that it is listed immediately
      return nodes
          .ask(
              nodes.place().lookups(),
              user.ask(method, "/topic/create?topic=" + URLEncoder.encode(topic, UTF_8), body))
          .thenCompose(done -> all(one, user, method, target, body));
    }
    return all(one, user, method, target, body);
  }

  private Node firstResponsive(List<Node> of) {
    return of.stream().filter(each -> !nodes.isUnresponsive(each)).findFirst().orElse(of.get(0));
  }

  private CompletionStage<Outcome> inRegistry(
      Sender user, String method, String target, byte[] body) {
    return one(
        user, nodes.self(), nodes.ask(nodes.place().lookups(), user.ask(method, target, body)));
  }

  private CompletionStage<Outcome> all(
      List<Node> of, Sender user, String method, String target, byte[] body) {
    return nodes
        .gather(
            user, of, node -> nodes.ask(node, user, method, target, body, Timeouts.CLIENT_REQUEST))
        .thenApply(Changes::outcome);
  }

  /** Changes settings on all nodes, or on none if any of them asks for a confirmation. */
  private CompletionStage<Outcome> configure(
      List<Node> topicNodes, Sender user, String method, String path, byte[] body) {
    String raw = user.rawQuery();
    String target = "/" + path + "?" + without(raw, "dry_run");
    if (topicNodes.size() == 1
        || QueryParameters.parse(raw).discardPolicy() != DiscardPolicy.REJECT) {
      return all(topicNodes, user, method, "/" + path + "?" + raw, body);
    }
    return all(topicNodes, user, method, target + "&dry_run=true", body)
        .thenCompose(
            preview -> {
              DiscardPolicy.REJECT.check(DiscardPolicy.ofNodes(preview.texts("discards")));
              return all(topicNodes, user, method, target, body);
            });
  }

  /**
   * Seeks or creates a channel on all nodes. As with the partitions of one node, a node whose log
   * starts after the target time seeks to its beginning, unless that is true of all nodes.
   */
  private CompletionStage<Outcome> seek(
      List<Node> topicNodes, Sender user, String path, String position) {
    String raw = user.rawQuery();
    QueryParameters query = QueryParameters.parse(raw);
    if (topicNodes.size() == 1
        || query.find(position).isEmpty()
        || query.discardPolicy() != DiscardPolicy.REJECT) {
      return seek(topicNodes, user, path, position, raw);
    }
    // Otherwise, some nodes could move while others ask for a confirmation.
    return seek(topicNodes, user, path, position, without(raw, "dry_run") + "&dry_run=true")
        .thenCompose(
            preview -> {
              long skipped = skipped(preview);
              String undo = DiscardPolicy.ofNodes(preview.texts("undo")).orElse(Undo.UNKNOWN);
              DiscardPolicy.REJECT.check(
                  Optional.of(DiscardPolicy.describe(skipped) + "; " + undo)
                      .filter(any -> skipped > 0));
              return seek(topicNodes, user, path, position, raw);
            });
  }

  private static long skipped(Outcome preview) {
    return preview.answers().values().stream()
        .flatMap(answer -> answer.path("partitions").findValues("skipped").stream())
        .mapToLong(JsonNode::asLong)
        .sum();
  }

  private CompletionStage<Outcome> seek(
      List<Node> topicNodes, Sender user, String path, String position, String query) {
    String fromOldest = without(query, position) + "&" + position + "=beginning";
    return gather(topicNodes, user, "/" + path + "?" + query)
        .thenCompose(
            gathered -> {
              List<Node> younger =
                  gathered.answers().entrySet().stream()
                      .filter(each -> isBeforeHistory(each.getValue()))
                      .map(Map.Entry::getKey)
                      .toList();
              return younger.size() == gathered.answers().size()
                  ? CompletableFuture.completedFuture(gathered)
                  : gather(younger, user, "/" + path + "?" + fromOldest)
                      .thenApply(again -> merge(gathered, again));
            })
        .thenApply(Changes::outcome);
  }

  private CompletionStage<Gathered<Reply>> gather(List<Node> of, Sender user, String target) {
    return nodes.gather(
        user, of, node -> nodes.ask(node, user, "POST", target, Timeouts.CLIENT_REQUEST));
  }

  private static boolean isBeforeHistory(Reply reply) {
    return reply.status() == 400
        && reply.json().path("message").asText().contains("is before the retained range");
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

  /** Classifies the nodes' responses; fails if all are errors. */
  public static Outcome outcome(Gathered<Reply> gathered) {
    Map<String, JsonNode> answers = new TreeMap<>();
    List<Problem> problems = new ArrayList<>(gathered.problems());
    HttpError error = null;
    for (Map.Entry<Node, Reply> each : gathered.answers().entrySet()) {
      String node = each.getKey().name();
      try {
        answers.put(node, each.getValue().orThrow().json());
      } catch (HttpError failure) {
        if (failure.status() != NOT_FOUND) { // a node without the channel has nothing to do
          problems.add(new Problem(node, failure));
        }
        error = error == null || error.status() == NOT_FOUND ? failure : error;
      }
    }
    boolean isUnknown = error == null || error.status() == NOT_FOUND;
    if (answers.isEmpty() && isUnknown && !problems.isEmpty()) { // according to the other nodes
      throw Nodes.silent(problems.get(0));
    } else if (answers.isEmpty()) {
      throw error;
    }
    return new Outcome(answers, problems);
  }

  private CompletionStage<Outcome> one(Sender user, Node node, CompletionStage<Reply> reply) {
    return nodes.gather(user, List.of(node), any -> reply).thenApply(Changes::outcome);
  }

  /** Drains a node through its lookup port, or through its HTTP port if it has none. */
  private CompletionStage<Outcome> drain(Sender user, String name, String query) {
    Node node = nodes.named(name);
    String target = "/cluster/drain?" + query;
    if (node.isSelf()) {
      return one(
          user, node, nodes.ask(nodes.place().lookups(), user.ask("POST", target, new byte[0])));
    }
    Endpoint port =
        nodes.place().cluster().get().members().stream()
            .filter(member -> member.httpAddress().equals(name) && node.isHerald())
            .map(member -> member.lookupHttpAddress().isEmpty() ? name : member.lookupHttpAddress())
            .map(Endpoint::parse)
            .findFirst()
            .orElseThrow(() -> new HttpError(409, "NOT_HERALD", "the console cannot stop an nsqd"));
    Node atLookup =
        new Node(port.toString(), port.host(), port.port(), node.version(), false, true);
    return one(user, node, nodes.ask(atLookup, user, "POST", target, Timeouts.CLIENT_REQUEST));
  }

  /** Removes a parameter from a raw query. */
  public static String without(String query, String parameter) {
    return Stream.of(query.split("&", -1))
        .filter(pair -> !pair.startsWith(parameter + "="))
        .collect(Collectors.joining("&"));
  }
}
