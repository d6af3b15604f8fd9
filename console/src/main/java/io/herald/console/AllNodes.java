package io.herald.console;

import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.StatusCodes;
import akka.http.javadsl.model.Uri;
import io.herald.console.Changes.Outcome;
import io.herald.console.Nodes.Node;
import io.herald.console.Nodes.Problem;
import io.herald.http.answer.Answer;
import io.herald.http.answer.HttpError;
import io.herald.http.route.QueryParameters;
import io.herald.http.server.FastPath;
import io.herald.http.server.HttpSite;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * nsqd's API for all nodes: a request with {@code cluster=true} in its query goes to each node that
 * it concerns, in the caller's name. The response contains the nodes' answers, and names nodes that
 * did not answer; its status is 207 then. With {@code node=HOST:PORT}, only that node gets the
 * request. The command line uses this.
 */
public final class AllNodes {
  private static final String FOR_ALL = "cluster";
  private static final String ONE = "node";
  private static final String FIGURES = "stats";
  private static final String COPIES = "verify/copies";
  private static final String NSQD = "it is an nsqd, which offers only statistics";

  private final Nodes nodes;
  private final Changes changes;

  AllNodes(Nodes nodes, Changes changes) {
    this.nodes = nodes;
    this.changes = changes;
  }

  /**
   * The endpoints of a node that also answer for all nodes.
   *
   * @param own those that answer for this node
   * @param console knows the other nodes; created at the first request for them
   * @param runsElsewhere whether only other nodes can have statistics of a topic that this one
   *     serves; see {@link OwnerStats}
   */
  public static HttpSite besides(
      HttpSite own, Supplier<ConsoleSite> console, Predicate<TopicName> runsElsewhere) {
    return new HttpSite() {
      @Override
      public CompletionStage<HttpResponse> handle(HttpRequest request) {
        if (isForAll(request)) {
          return console.get().askAll(request);
        }
        return topicOfStats(request).filter(runsElsewhere).isPresent()
            ? own.handle(request)
                .thenCompose(answer -> console.get().addOwnerStats(request, answer))
            : own.handle(request);
      }

      @Override
      public Optional<FastPath> fastPath() {
        return own.fastPath();
      }
    };
  }

  /** Matches only what {@link #ask} removes, or nodes would forward a request to each other. */
  private static boolean isForAll(HttpRequest request) {
    String query = request.getUri().rawQueryString().orElse("");
    return ("&" + query + "&").contains("&" + FOR_ALL + "=true&");
  }

  /** The topic of a request for {@code /stats} that is not limited to this node. */
  private static Optional<TopicName> topicOfStats(HttpRequest request) {
    if (!request.getUri().getPathString().equals(OwnerStats.PATH)) {
      return Optional.empty();
    }
    try {
      QueryParameters query = QueryParameters.parse(request.getUri().rawQueryString().orElse(""));
      return query
          .find("topic")
          .filter(topic -> TopicName.isValid(topic) && !query.isTrue(OwnerStats.LOCAL))
          .map(TopicName::new);
    } catch (HttpError malformed) {
      return Optional.empty(); // the endpoint refuses it
    }
  }

  CompletionStage<HttpResponse> addOwnerStats(Visitor caller, HttpResponse own) {
    return nodes
        .read(caller.memory(), own)
        .thenCompose(reply -> OwnerStats.add(nodes, caller, reply));
  }

  /** Asks the nodes; fails if none has an answer. */
  CompletionStage<HttpResponse> ask(Visitor caller, byte[] body) {
    String method = caller.request().method().value();
    String path = caller.request().getUri().getPathString().substring(1);
    Optional<String> one = caller.query().find(ONE);
    String rest = Changes.without(Changes.without(caller.rawQuery(), FOR_ALL), ONE);
    HttpRequest request = caller.request().withUri(Uri.create("/" + path + "?" + rest));
    Visitor visitor = new Visitor(request, caller.caller());
    QueryParameters query = QueryParameters.parse(rest);
    CompletionStage<Outcome> outcome;
    if (one.isPresent()) {
      outcome = ask(List.of(nodes.named(one.get())), visitor, method, path);
    } else if (method.equals("GET")) {
      outcome = ask(concerned(path, query), visitor, method, path);
    } else {
      outcome = changes.make(visitor, method, path, query, body);
    }
    return outcome.thenApplyAsync(this::answer, nodes.executor());
  }

  private CompletionStage<Outcome> ask(List<Node> of, Visitor visitor, String method, String path) {
    String target = "/" + path + "?" + visitor.rawQuery();
    return nodes
        .gather(
            of,
            node ->
                node.isHerald() || path.equals(FIGURES)
                    ? nodes.ask(node, visitor, method, target, Nodes.LONG_TIMEOUT)
                    : CompletableFuture.failedStage(new HttpError(501, "NSQD", NSQD)))
        .thenApply(Changes::outcome);
  }

  /**
   * Counters, copies and settings are those of a node; everything else can be asked of any node
   * that hosts the topic.
   */
  private List<Node> concerned(String path, QueryParameters query) {
    if (path.equals(FIGURES) || path.equals(COPIES) || path.startsWith(Changes.CONFIG)) {
      return nodes.all();
    }
    return query
        .find("topic")
        .map(nodes::of)
        .orElseGet(
            () ->
                nodes.all().stream()
                    .filter(node -> node.isSelf() || (node.isHerald() && nodes.haveOwnTopics()))
                    .toList());
  }

  private HttpResponse answer(Outcome outcome) {
    List<Problem> problems = new ArrayList<>(outcome.problems());
    problems.addAll(nodes.hidden());
    HttpResponse answer = Answer.json(new Outcome(outcome.answers(), problems));
    return problems.isEmpty() ? answer : answer.withStatus(StatusCodes.MULTI_STATUS);
  }
}
