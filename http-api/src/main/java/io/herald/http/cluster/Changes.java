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
import io.herald.http.operation.ClusterOperations;
import io.herald.http.operation.Operation;
import io.herald.http.operation.Operations;
import io.herald.http.operation.Reach;
import io.herald.http.operation.TopicOperations;
import io.herald.http.response.BeforeRetained;
import io.herald.http.response.HttpError;
import io.herald.http.route.QueryParameters;
import java.net.URLEncoder;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Applies changes for a user, on the nodes that the {@link Reach} of their operations names. */
public record Changes(Nodes nodes, CounterPoller watch) {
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

  /** A request that is the same for all nodes. */
  private record Call(Sender user, String method, String path, String raw, byte[] body) {
    QueryParameters query() {
      return QueryParameters.parse(raw);
    }

    String target() {
      return path + "?" + raw;
    }

    Call without(String name) {
      return new Call(user, method, path, Changes.without(raw, name), body);
    }

    Call with(String name, String value) {
      return new Call(user, method, path, without(name).raw + "&" + name + "=" + value, body);
    }
  }

  /** Applies a change, with the parameters of the user's request. */
  public CompletionStage<Outcome> make(Sender user, String method, String path, byte[] body) {
    Call call = new Call(user, method, path, user.rawQuery(), body);
    Optional<Operation> operation = Operations.find(method, path);
    CompletionStage<Gathered<Reply>> change =
        switch (operation.map(it -> it.reach).orElse(Reach.NONE)) {
          case CLIENTS -> onConnection(call);
          case REGISTRY ->
              nodes.isStandalone() && path.equals(ClusterOperations.RECOVER.path)
                  ? on(List.of(nodes.self()), call) // not once per nsqlookupd
                  : inRegistry(call);
          case NAMED_REGISTRY -> inNamedRegistry(call);
          case MEMBERS, EVERY_NODE ->
              on(named(call).map(List::of).orElseGet(nodes::heralds), call.without("node"));
          default -> onTopic(call, operation);
        };
    return change.thenApply(Changes::outcome).whenComplete((outcome, failure) -> watch.expire());
  }

  private Optional<Node> named(Call call) {
    return call.query().find("node").map(nodes::named);
  }

  /** Changes a connection on the specified node, or on whichever node has it. */
  private CompletionStage<Gathered<Reply>> onConnection(Call call) {
    Optional<Node> named = named(call);
    if (named.isPresent() && !named.get().isHerald()) { // it would not check the caller's topics
      throw AllNodes.onlyStatistics();
    }
    return named.isPresent()
        ? on(List.of(named.get()), call.without("node"))
        : on(nodes.heralds(), call).thenApply(nodes::withAbsent);
  }

  /** Changes a topic or one of its channels. */
  private CompletionStage<Gathered<Reply>> onTopic(Call call, Optional<Operation> operation) {
    QueryParameters query = call.query();
    List<Node> of = nodes.of(query.require("topic", "MISSING_ARG_TOPIC"));
    Reach reach = operation.map(it -> it.reach).orElse(Reach.NONE);
    if (reach == Reach.NONE || (reach == Reach.MESSAGE && query.find("id").isEmpty())) {
      throw new HttpError(404, "NOT_FOUND", "no such endpoint can be forwarded to other nodes");
    }
    // IDs, offsets and schedules belong to one independent node. NSQ's endpoints ignore the name.
    Optional<Node> named = operation.get().isOwn() ? named(call) : Optional.empty();
    if (named.isPresent()) {
      return on(List.of(named.get()), call.without("node"));
    }
    return switch (reach) {
      case DELETION -> delete(of, call);
      case SETTINGS -> configure(of, call);
      case SEEK -> seek(of, call, position(operation.get()));
      case ONE_OF_TOPIC -> onOne(of, call);
      default -> on(of, guarded(call));
    };
  }

  /** Asked to empty a topic, a node of 1.0 would empty its channels. This makes it refuse. */
  private static Call guarded(Call call) {
    boolean sparesChannels =
        call.path.equals(TopicOperations.EMPTY.path) && !call.query().isTrue("channels");
    return sparesChannels && call.query().find("dry_run").isEmpty()
        ? call.with("dry_run", "false")
        : call;
  }

  private CompletionStage<Gathered<Reply>> delete(List<Node> of, Call call) {
    return call.path.equals(TopicOperations.DELETE.path) && call.query().isTrue("name_only")
        ? inRegistry(call) // only its name is left
        : askRegistry(call).thenCompose(done -> on(of, call));
  }

  private CompletionStage<Gathered<Reply>> onOne(List<Node> of, Call call) {
    List<Node> one =
        List.of(of.stream().filter(it -> !nodes.isUnresponsive(it)).findFirst().orElse(of.get(0)));
    if (!nodes.isStandalone() || !call.path.equals(TopicOperations.CREATE.path)) {
      return on(one, call);
    }
    String topic = "topic=" + URLEncoder.encode(call.query().find("topic").orElseThrow(), UTF_8);
    return askRegistry(
            new Call(call.user, call.method, call.path, topic, call.body)) // lists it now
        .thenCompose(done -> on(one, call));
  }

  private CompletionStage<Reply> askRegistry(Call call) {
    return nodes.ask(nodes.place().lookups(), call.user.ask(call.method, call.target(), call.body));
  }

  private CompletionStage<Gathered<Reply>> inRegistry(Call call) {
    return nodes.gather(call.user, List.of(nodes.self()), self -> askRegistry(call));
  }

  private CompletionStage<Gathered<Reply>> on(List<Node> of, Call call) {
    return nodes.gather(call.user, of, node -> ask(node, call));
  }

  private CompletionStage<Reply> ask(Node node, Call call) {
    return nodes.ask(
        node, call.user, call.method, call.target(), call.body, Timeouts.CLIENT_REQUEST);
  }

  /** Changes settings on all nodes, or on none if any of them asks for a confirmation. */
  private CompletionStage<Gathered<Reply>> configure(List<Node> of, Call call) {
    if (of.size() == 1 || call.query().discardPolicy() != DiscardPolicy.REJECT) {
      return on(of, call);
    }
    return on(of, call.with("dry_run", "true"))
        .thenCompose(
            preview -> {
              DiscardPolicy.REJECT.check(DiscardPolicy.ofNodes(outcome(preview).texts("discards")));
              return on(of, call.without("dry_run"));
            });
  }

  private static String position(Operation seek) {
    return seek.query().stream()
        .filter(it -> it.type().equals("Position"))
        .findFirst()
        .orElseThrow()
        .name();
  }

  /** Seeks or creates a channel on all nodes, or on none if any of them asks for a confirmation. */
  private CompletionStage<Gathered<Reply>> seek(List<Node> of, Call call, String position) {
    QueryParameters query = call.query();
    if (of.size() == 1
        || query.find(position).isEmpty()
        || query.discardPolicy() != DiscardPolicy.REJECT) {
      return move(of, call, position);
    }
    return move(of, call.with("dry_run", "true"), position)
        .thenApply(Changes::outcome)
        .thenCompose(
            preview -> {
              long skipped = skipped(preview);
              String undo = DiscardPolicy.ofNodes(preview.texts("undo")).orElse(Undo.UNKNOWN);
              DiscardPolicy.REJECT.check(
                  Optional.of(DiscardPolicy.describe(skipped) + "; " + undo)
                      .filter(any -> skipped > 0));
              return move(of, call, position);
            });
  }

  private static long skipped(Outcome preview) {
    return preview.answers().values().stream()
        .flatMap(answer -> answer.path("partitions").findValues("skipped").stream())
        .mapToLong(JsonNode::asLong)
        .sum();
  }

  /**
   * As with the partitions of one node, a node whose log starts after the target seeks to its
   * beginning, unless that is true of all nodes.
   */
  private CompletionStage<Gathered<Reply>> move(List<Node> of, Call call, String position) {
    return on(of, call)
        .thenCompose(
            first -> {
              List<Node> younger =
                  first.answers().keySet().stream()
                      .filter(it -> isBeforeHistory(first.answers().get(it)))
                      .toList();
              return younger.size() == first.answers().size()
                  ? CompletableFuture.completedFuture(first)
                  : on(younger, call.with(position, "beginning")).thenApply(it -> merge(first, it));
            });
  }

  private static boolean isBeforeHistory(Reply reply) {
    return reply.status() == 400 && BeforeRetained.of(reply.json()) != null;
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

  /** Uses a node's lookup port, or its HTTP port if it has none. */
  private CompletionStage<Gathered<Reply>> inNamedRegistry(Call call) {
    String name = call.query().require("node", "MISSING_ARG_NODE");
    Node node = nodes.named(name);
    if (node.isSelf()) {
      return inRegistry(call.without("node"));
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
    return nodes.gather(call.user, List.of(node), any -> ask(atLookup, call.without("node")));
  }

  /** Removes a parameter from a raw query. */
  public static String without(String query, String parameter) {
    return Stream.of(query.split("&", -1))
        .filter(pair -> !pair.startsWith(parameter + "="))
        .collect(Collectors.joining("&"));
  }
}
