package io.herald.http.cluster;

import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.StatusCodes;
import akka.http.javadsl.model.Uri;
import com.fasterxml.jackson.databind.JsonNode;
import io.herald.broker.Broker;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.cluster.runtime.Timeouts;
import io.herald.common.http.WebClient;
import io.herald.config.AuthSettings;
import io.herald.config.Settings;
import io.herald.http.cluster.Changes.Outcome;
import io.herald.http.cluster.Nodes.Node;
import io.herald.http.cluster.Nodes.Problem;
import io.herald.http.operation.MonitorOperations;
import io.herald.http.operation.Operation;
import io.herald.http.operation.Operations;
import io.herald.http.operation.Reach;
import io.herald.http.response.HttpError;
import io.herald.http.response.Responses;
import io.herald.http.route.Exchange;
import io.herald.http.route.HttpGate;
import io.herald.http.route.QueryParameters;
import io.herald.http.server.EventHeaders;
import io.herald.http.server.FastPath;
import io.herald.http.server.HttpRuntime;
import io.herald.http.server.HttpSite;
import io.herald.protocol.command.PublishParameters;
import io.herald.protocol.name.TopicName;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * The nsqd API across all nodes. A request with {@code cluster=true} in its query is sent to every
 * relevant node on the caller's behalf. The response contains each node's response and lists the
 * nodes that did not respond or know that topics are missing, in which case its status is 207. With
 * {@code node=HOST:PORT}, only that node gets the request. The CLI uses this API.
 */
public record AllNodes(
    HttpRuntime runtime, HttpGate gate, Nodes nodes, ClusterState state, Changes changes) {
  private static final String FOR_ALL = "cluster";
  private static final String ONE = "node";

  /** The maximum body of a change. Parsed JSON can be fifty times as large as its text. */
  public static final long BODY_BYTES_MAX = 64L << 10;

  private static final long SHORT_BODY_BYTES_MAX = 4L << 10;

  /**
   * Starts to track the nodes.
   *
   * @param broker this node's broker; empty for a standalone console
   * @param client sends requests to the other nodes
   */
  public static AllNodes of(
      HttpRuntime runtime,
      HttpGate gate,
      Settings settings,
      Nodes.Place place,
      Optional<Broker> broker,
      Supplier<WebClient> client) {
    boolean isAlone = settings.auth().auth() == AuthSettings.Auth.CERTIFICATE;
    Nodes nodes = new Nodes(runtime, gate, place, isAlone, client);
    CounterPoller poller = new CounterPoller(nodes, broker);
    return new AllNodes(
        runtime, gate, nodes, new ClusterState(nodes, poller), new Changes(nodes, poller));
  }

  /**
   * Wraps a node's endpoints so that they can also respond for all nodes.
   *
   * @param own the endpoints for this node
   * @param all tracks the other nodes; created on the first request that needs them
   * @param runsElsewhere whether only other nodes can have statistics for a topic that this node
   *     serves; see {@link LeaderStats}
   */
  public static HttpSite besides(
      HttpSite own, Supplier<AllNodes> all, Predicate<TopicName> runsElsewhere) {
    return new HttpSite() {
      @Override
      public CompletionStage<HttpResponse> handle(HttpRequest request) {
        // OTLP rejects the parameter itself, in its own error format.
        if (isForAll(request) && !request.getUri().getPathString().startsWith("/v1/")) {
          return all.get().handle(request);
        }
        if (beyondThisNode(request, MonitorOperations.DIAGNOSIS).isPresent()) {
          return own.handle(request).thenCompose(answer -> all.get().diagnose(request, answer));
        }
        return beyondThisNode(request, MonitorOperations.STATS)
                .flatMap(query -> query.find("topic"))
                .filter(
                    topic -> TopicName.isValid(topic) && runsElsewhere.test(new TopicName(topic)))
                .isPresent()
            ? own.handle(request).thenCompose(answer -> all.get().addLeaderStats(request, answer))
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

  /** The query of a request for this operation, unless it is limited to this node. */
  private static Optional<QueryParameters> beyondThisNode(HttpRequest request, Operation asked) {
    if (!request.getUri().getPathString().equals(asked.path)) {
      return Optional.empty();
    }
    try {
      return Optional.of(QueryParameters.parse(request.getUri().rawQueryString().orElse("")))
          .filter(query -> !query.isTrue(LeaderStats.LOCAL));
    } catch (HttpError malformed) {
      return Optional.empty(); // the endpoint rejects it
    }
  }

  /** Completes this node's response to {@code /stats} for a topic that runs on other nodes. */
  private CompletionStage<HttpResponse> addLeaderStats(HttpRequest request, HttpResponse own) {
    return unlessRejected(
        request,
        own,
        user ->
            nodes
                .read(user.memory(), own)
                .thenCompose(reply -> LeaderStats.add(nodes, user, reply)));
  }

  private CompletionStage<HttpResponse> diagnose(HttpRequest request, HttpResponse own) {
    return unlessRejected(
        request,
        own,
        user -> state.diagnoses(user).thenApply(all -> Responses.own(Responses.json(all))));
  }

  /** Replaces this node's response, unless it has rejected the request. */
  private CompletionStage<HttpResponse> unlessRejected(
      HttpRequest request, HttpResponse own, Function<Sender, CompletionStage<HttpResponse>> work) {
    return own.status().isFailure()
        ? CompletableFuture.completedFuture(own)
        : metered(request, once -> work.apply(Sender.of(once, gate)))
            .exceptionally(failure -> Responses.problem(HttpError.of(failure)));
  }

  private CompletionStage<HttpResponse> handle(HttpRequest request) {
    return gate.identifying(request, runtime, () -> handleIdentified(request));
  }

  private CompletionStage<HttpResponse> handleIdentified(HttpRequest request) {
    if (gate.callerOf(request).isEmpty()) {
      return nodes.place().own().handle(request); // the endpoint rejects and audits it
    }
    CompletionStage<HttpResponse> answer;
    try {
      Optional<HttpError> foreign =
          gate.foreignPage(request, request.getUri().getPathString().equals(LeaderStats.PATH));
      if (foreign.isPresent()) {
        throw foreign.get();
      }
      // A query must not keep memory for a body while it waits for response memory.
      long bytesMax =
          request.method().value().equals("GET") ? SHORT_BODY_BYTES_MAX : BODY_BYTES_MAX;
      answer =
          withBody(
              Sender.of(request, gate),
              bytesMax,
              (user, body) ->
                  metered(user.request(), once -> ask(new Sender(once, user.caller()), body)));
    } catch (RuntimeException rejection) {
      request.discardEntityBytes(runtime.materializer());
      answer = CompletableFuture.failedStage(rejection);
    }
    return answer
        .thenApply(Responses::own)
        .exceptionally(failure -> Responses.problem(audited(request, HttpError.of(failure))));
  }

  /**
   * Runs work that queries nodes, and charges their responses to the client budget until it is
   * done.
   */
  public <T> CompletionStage<T> metered(
      HttpRequest request, Function<HttpRequest, CompletionStage<T>> work) {
    return ResponseMemory.during(request, runtime.memory().budget(), work);
  }

  /** Audits a rejected cross-site request; routes audit their own rejections. */
  public HttpError audited(HttpRequest request, HttpError error) {
    if (error.code().startsWith("FOREIGN_")) {
      HttpGate.rejected("", request, runtime, error.status());
    }
    return error;
  }

  /**
   * Reads a body as soon as there is memory to publish it, and keeps that memory until the work is
   * done. {@code work} receives a user whose requests to this node share the same reservation.
   */
  public CompletionStage<HttpResponse> withBody(
      Sender user, long bytesMax, BiFunction<Sender, byte[], CompletionStage<HttpResponse>> work) {
    Exchange exchange = exchange(user.request(), bytesMax);
    return exchange.spend(
        runtime.memory().publishes(),
        ClientMemory.ofPublish(exchange.expectedBytes(bytesMax), 1),
        memory -> {
          HttpRequest reserved = user.request().addAttribute(Exchange.BODY_MEMORY, memory);
          return exchange
              .body(bytesMax, bodyTooBig())
              .thenComposeAsync( // the caller may have lost rights while the body arrived
                  body -> work.apply(Sender.of(reserved, gate), body), runtime.executor());
        });
  }

  /** Reads a body that is a token at most. */
  public CompletionStage<byte[]> shortBody(HttpRequest request) {
    return exchange(request, SHORT_BODY_BYTES_MAX).body(SHORT_BODY_BYTES_MAX, bodyTooBig());
  }

  /** Rejects a request whose declared body is too large, before reading any of it. */
  private Exchange exchange(HttpRequest request, long bytesMax) {
    if (request.entity().getContentLengthOption().orElse(0) > bytesMax) {
      throw bodyTooBig();
    }
    return new Exchange(request, runtime, "");
  }

  private static HttpError bodyTooBig() {
    return new HttpError(413, "BODY_TOO_BIG");
  }

  /** Queries the nodes; fails if none responds. */
  private CompletionStage<HttpResponse> ask(Sender caller, byte[] body) {
    String method = caller.request().method().value();
    String path = caller.request().getUri().getPathString();
    if (path.contains("pub")) {
      requireForwardable(caller);
    }
    Optional<String> one = caller.query().find(ONE);
    String rest = Changes.without(Changes.without(caller.rawQuery(), FOR_ALL), ONE);
    HttpRequest request = caller.request().withUri(Uri.create(path + "?" + rest));
    Sender user = new Sender(request, caller.caller());
    Reach reach = Operations.find(method, path).map(it -> it.reach).orElse(Reach.NONE);
    CompletionStage<Outcome> outcome;
    if (one.isPresent()) {
      outcome = ask(List.of(nodes.named(one.get())), user, method, path, body);
    } else if (method.equals("GET")) {
      List<Node> asked = reached(reach, user.query().find("topic"));
      outcome =
          ask(asked, user, method, path, new byte[0])
              .thenApply(it -> path.equals(LeaderStats.PATH) ? withJoined(it, asked) : it);
    } else {
      outcome = changes.make(user, method, path, body);
    }
    // Every node contributes its own clients or requests to these, even with a shared store.
    boolean needsAll =
        one.isEmpty()
            && method.equals("GET")
            && Set.of(Reach.RECEIVERS, Reach.MEMBERS, Reach.CLIENTS).contains(reach);
    return outcome.thenApplyAsync(done -> answer(done, needsAll), nodes.account(user));
  }

  /** Rejects a publish that would lose its headers. */
  private static void requireForwardable(Sender caller) {
    for (HttpHeader header : caller.request().getHeaders()) {
      String name = header.lowercaseName();
      if (name.equals("idempotency-key")
          || name.startsWith(FastPath.HEADER_PREFIX)
          || name.startsWith("herald-")) {
        throw HttpError.invalid(
            header.name() + ": not forwarded with cluster=true; use key=, once= or header.NAME=");
      }
    }
    if (EventHeaders.contentType(caller.request()).isPresent()
        || caller.query().isTrue(PublishParameters.SKIP_OVERSIZED)) {
      throw HttpError.invalid("cluster: not supported with CloudEvents or skip_oversized; omit it");
    }
  }

  private CompletionStage<Outcome> ask(
      List<Node> of, Sender user, String method, String path, byte[] body) {
    String target = path + "?" + user.rawQuery();
    return nodes
        .gather(
            user,
            of,
            node ->
                node.isHerald() || path.equals(LeaderStats.PATH)
                    ? nodes.ask(node, user, method, target, body, Timeouts.CLIENT_REQUEST)
                    : CompletableFuture.failedStage(onlyStatistics()))
        .thenApply(Changes::outcome);
  }

  /** The problem that is reported for a registered nsqd. */
  public static HttpError onlyStatistics() {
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

  /** The nodes that get a query. */
  private List<Node> reached(Reach reach, Optional<String> topic) {
    if (reach == Reach.EVERY_NODE || reach == Reach.CLIENTS) {
      return nodes.all();
    } else if (reach == Reach.MEMBERS) {
      return nodes.heralds();
    } else if (topic.isEmpty()) {
      return nodes.heralds().stream().filter(it -> it.isSelf() || nodes.haveOwnTopics()).toList();
    }
    List<Node> receivers = reach == Reach.RECEIVERS ? nodes.receivers(topic.get()) : List.of();
    return receivers.isEmpty() ? nodes.of(topic.get()) : receivers; // nsqds respond with the reason
  }

  private HttpResponse answer(Outcome outcome, boolean needsAll) {
    List<Problem> problems =
        new ArrayList<>(needsAll ? nodes.withAbsent(outcome.problems()) : outcome.problems());
    for (Map.Entry<String, JsonNode> each : outcome.answers().entrySet()) {
      String reason = each.getValue().path("incomplete").textValue();
      if (reason != null) {
        problems.add(new Problem(each.getKey(), Nodes.INCOMPLETE, reason));
      }
    }
    problems.addAll(nodes.hidden());
    HttpResponse answer = Responses.json(new Outcome(outcome.answers(), problems));
    return problems.isEmpty() ? answer : answer.withStatus(StatusCodes.MULTI_STATUS);
  }
}
