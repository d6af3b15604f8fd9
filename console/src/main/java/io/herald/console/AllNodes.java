package io.herald.console;

import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.StatusCodes;
import akka.http.javadsl.model.Uri;
import io.herald.cluster.runtime.Timeouts;
import io.herald.console.Changes.Outcome;
import io.herald.console.Nodes.Node;
import io.herald.console.Nodes.Problem;
import io.herald.http.response.HttpError;
import io.herald.http.response.Responses;
import io.herald.http.route.QueryParameters;
import io.herald.http.server.EventHeaders;
import io.herald.http.server.FastPath;
import io.herald.http.server.HttpSite;
import io.herald.protocol.command.PublishParameters;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * The nsqd API across all nodes. A request with {@code cluster=true} in its query is sent to every
 * relevant node on the caller's behalf. The response contains each node's response and lists the
 * nodes that did not respond or know that topics are missing, in which case its status is 207. With
 * {@code node=HOST:PORT}, only that node gets the request. The CLI uses this API.
 */
public final class AllNodes {
  private static final String FOR_ALL = "cluster";
  private static final String ONE = "node";
  private static final String STATS = "stats";
  private static final String REPLICAS = "verify/replicas";
  private static final String PUBLISHERS = "topic/publishers";
  private static final String AUDIT = "audit";
  private static final String CONNECTIONS = "connections";

  /** The lists to which every node contributes its own clients or requests. */
  private static final Set<String> OF_EVERY_NODE = Set.of(PUBLISHERS, AUDIT, CONNECTIONS);

  private final Nodes nodes;
  private final Changes changes;

  AllNodes(Nodes nodes, Changes changes) {
    this.nodes = nodes;
    this.changes = changes;
  }

  /**
   * Wraps a node's endpoints so that they can also respond for all nodes.
   *
   * @param own the endpoints for this node
   * @param console tracks the other nodes; created on the first request that needs them
   * @param runsElsewhere whether only other nodes can have statistics for a topic that this node
   *     serves; see {@link LeaderStats}
   */
  public static HttpSite besides(
      HttpSite own, Supplier<ConsoleSite> console, Predicate<TopicName> runsElsewhere) {
    return new HttpSite() {
      @Override
      public CompletionStage<HttpResponse> handle(HttpRequest request) {
        // OTLP rejects the parameter itself, in its own error format.
        if (isForAll(request) && !request.getUri().getPathString().startsWith("/v1/")) {
          return console.get().askAll(request);
        }
        if (isDiagnosisOfAll(request)) {
          return own.handle(request)
              .thenCompose(answer -> console.get().diagnoseAll(request, answer));
        }
        return topicOfStats(request).filter(runsElsewhere).isPresent()
            ? own.handle(request)
                .thenCompose(answer -> console.get().addLeaderStats(request, answer))
            : own.handle(request);
      }

      @Override
      public Optional<FastPath> fastPath() {
        return own.fastPath();
      }
    };
  }

  /**
   * Whether a request is for all nodes. Matches only the parameter that {@link #ask} removes;
   * otherwise nodes would forward a request in a loop.
   */
  private static boolean isForAll(HttpRequest request) {
    String query = request.getUri().rawQueryString().orElse("");
    return ("&" + query + "&").contains("&" + FOR_ALL + "=true&");
  }

  private static boolean isDiagnosisOfAll(HttpRequest request) {
    try {
      return request.getUri().getPathString().equals("/diagnosis")
          && !QueryParameters.parse(request.getUri().rawQueryString().orElse(""))
              .isTrue(LeaderStats.LOCAL);
    } catch (HttpError malformed) {
      return false; // the endpoint rejects it
    }
  }

  /** The topic of a request for {@code /stats} that is not limited to this node. */
  private static Optional<TopicName> topicOfStats(HttpRequest request) {
    if (!request.getUri().getPathString().equals(LeaderStats.PATH)) {
      return Optional.empty();
    }
    try {
      QueryParameters query = QueryParameters.parse(request.getUri().rawQueryString().orElse(""));
      return query
          .find("topic")
          .filter(topic -> TopicName.isValid(topic) && !query.isTrue(LeaderStats.LOCAL))
          .map(TopicName::new);
    } catch (HttpError malformed) {
      return Optional.empty(); // the endpoint rejects it
    }
  }

  CompletionStage<HttpResponse> addLeaderStats(ConsoleUser caller, HttpResponse own) {
    return nodes
        .read(caller.memory(), own)
        .thenCompose(reply -> LeaderStats.add(nodes, caller, reply));
  }

  /** Queries the nodes; fails if none responds. */
  CompletionStage<HttpResponse> ask(ConsoleUser caller, byte[] body) {
    String method = caller.request().method().value();
    String path = caller.request().getUri().getPathString().substring(1);
    for (HttpHeader header : caller.request().getHeaders()) {
      boolean isOfMessage =
          header.is("idempotency-key")
              || header.lowercaseName().startsWith(FastPath.HEADER_PREFIX)
              || header.lowercaseName().startsWith("herald-");
      if (isOfMessage && path.contains("pub")) {
        throw HttpError.invalid(
            header.name() + ": not forwarded with cluster=true; use key=, once= or header.NAME=");
      }
    }
    if (path.contains("pub")
        && (EventHeaders.contentType(caller.request()).isPresent()
            || caller.query().isTrue(PublishParameters.SKIP_OVERSIZED))) {
      throw HttpError.invalid("cluster: not supported with CloudEvents or skip_oversized; omit it");
    }
    Optional<String> one = caller.query().find(ONE);
    String rest = Changes.without(Changes.without(caller.rawQuery(), FOR_ALL), ONE);
    HttpRequest request = caller.request().withUri(Uri.create("/" + path + "?" + rest));
    ConsoleUser user = new ConsoleUser(request, caller.caller());
    QueryParameters query = QueryParameters.parse(rest);
    CompletionStage<Outcome> outcome;
    if (one.isPresent()) {
      outcome = ask(List.of(nodes.named(one.get())), user, method, path, body);
    } else if (method.equals("GET") && path.equals(STATS)) {
      List<Node> asked = nodes.all();
      outcome = ask(asked, user, method, path, new byte[0]).thenApply(it -> withJoined(it, asked));
    } else if (method.equals("GET")) {
      outcome = ask(concerned(path, query), user, method, path, new byte[0]);
    } else {
      outcome = changes.make(user, method, path, query, body);
    }
    boolean needsAll = one.isEmpty() && OF_EVERY_NODE.contains(path);
    return outcome.thenApplyAsync(done -> answer(done, needsAll), nodes.account(user));
  }

  private CompletionStage<Outcome> ask(
      List<Node> of, ConsoleUser user, String method, String path, byte[] body) {
    String target = "/" + path + "?" + user.rawQuery();
    return nodes
        .gather(
            user,
            of,
            node ->
                node.isHerald() || path.equals(STATS)
                    ? nodes.ask(node, user, method, target, body, Timeouts.CLIENT_REQUEST)
                    : CompletableFuture.failedStage(onlyStatistics()))
        .thenApply(Changes::outcome);
  }

  /** The problem that is reported for a registered nsqd. */
  static HttpError onlyStatistics() {
    return new HttpError(501, "NSQD", "it is an nsqd, which offers only statistics");
  }

  /** A starting node delays its statistics. Meanwhile, another may join and take over topics. */
  private Outcome withJoined(Outcome outcome, List<Node> asked) {
    List<Problem> problems = new ArrayList<>(outcome.problems());
    List<String> names = asked.stream().map(Node::name).toList();
    nodes.all().stream()
        .filter(node -> !names.contains(node.name()))
        .forEach(node -> problems.add(new Problem(node.name(), "it joined during the request")));
    return new Outcome(outcome.answers(), problems);
  }

  /**
   * The nodes that must receive a request. Replicas, connections and settings are per node; any
   * node that hosts the topic can serve everything else.
   */
  private List<Node> concerned(String path, QueryParameters query) {
    if (path.equals(REPLICAS) || path.equals(CONNECTIONS) || path.startsWith(Changes.CONFIG)) {
      return nodes.all();
    }
    if (path.equals(AUDIT)) {
      return nodes.heralds();
    }
    return query
        .find("topic")
        .map(path.equals(PUBLISHERS) ? this::receivers : nodes::of)
        .orElseGet(
            () ->
                nodes.all().stream()
                    .filter(node -> node.isSelf() || (node.isHerald() && nodes.haveOwnTopics()))
                    .toList());
  }

  private List<Node> receivers(String topic) {
    List<Node> heralds = nodes.receivers(topic);
    return heralds.isEmpty() ? nodes.of(topic) : heralds; // nsqds respond with the reason
  }

  private HttpResponse answer(Outcome outcome, boolean needsAll) {
    List<Problem> problems =
        new ArrayList<>(needsAll ? nodes.withAbsent(outcome.problems()) : outcome.problems());
    outcome
        .answers()
        .forEach(
            (node, answer) -> {
              if (answer.path("incomplete").isTextual()) {
                problems.add(
                    new Problem(node, Nodes.INCOMPLETE, answer.get("incomplete").asText()));
              }
            });
    problems.addAll(nodes.hidden());
    HttpResponse answer = Responses.json(new Outcome(outcome.answers(), problems));
    return problems.isEmpty() ? answer : answer.withStatus(StatusCodes.MULTI_STATUS);
  }
}
