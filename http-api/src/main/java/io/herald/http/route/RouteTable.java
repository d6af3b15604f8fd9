package io.herald.http.route;

import akka.Done;
import akka.http.javadsl.model.HttpEntity;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.headers.RawHeader;
import akka.http.javadsl.model.headers.TimeoutAccess;
import akka.util.ByteString;
import io.herald.broker.auth.Caller;
import io.herald.broker.request.BrokerException;
import io.herald.cluster.runtime.ClientMemory;
import io.herald.config.Secrets;
import io.herald.http.operation.Access;
import io.herald.http.operation.MonitorOperations;
import io.herald.http.operation.NodeOperations;
import io.herald.http.operation.Operation;
import io.herald.http.operation.Operation.Part;
import io.herald.http.operation.TopicOperations;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.HttpError;
import io.herald.http.response.Responses;
import io.herald.http.server.HttpRuntime;
import io.herald.http.server.HttpSite;
import io.herald.http.server.QueryTime;
import io.herald.http.server.RoutedRequest;
import io.herald.protocol.name.TopicName;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Routes requests by path and method, as nsqd's router does: unknown paths are 404, other methods
 * 405 with Allow, OPTIONS is supported, and a path that differs only in slashes or case is
 * redirected. {@link HttpGate} checks the caller first.
 */
public class RouteTable implements HttpSite {
  private static final Logger LOG = LoggerFactory.getLogger(RouteTable.class);

  /** The memory that a message query may need, because the log is read ahead in large chunks. */
  private static final long SCAN_BYTES = 10 << 20;

  /** The number of copies of a response in memory while it is built. */
  private static final int COPIES = 4;

  /** The maximum body size for a route that references other topics. */
  private static final int NAMING_BODY_BYTES_MAX = 64 << 10;

  private static final int FORBIDDEN = 403;
  private static final OtherTopics NO_OTHERS = (exchange, body) -> Stream.empty();

  /** Errors with a lower status are about the request, and do not quote the store. */
  private static final int CONFLICT = 409;

  /** The endpoints that report errors of the archive in a successful response. */
  private static final Set<String> REPORTS =
      Set.of(MonitorOperations.VERIFY.path, TopicOperations.SKIP_LOST.path);

  /**
   * Handles a request; an {@link HttpError}, whether thrown or failing the stage, becomes the
   * response.
   */
  private interface Handler {
    CompletionStage<HttpResponse> handle(Exchange exchange);
  }

  /** Finds the topics that a request uses in addition to those in the {@code topic} parameter. */
  public interface OtherTopics {
    /** The topics; throws an {@link HttpError} if the request is invalid. */
    Stream<TopicName> of(Exchange exchange, byte[] body);
  }

  /**
   * One endpoint.
   *
   * @param wanted the memory that a recent large response needed while it was built
   * @param wantedForBodies the same for requests with {@code body=full}, whose size must not make
   *     the others wait
   */
  private record Route(
      Operation operation,
      Access access,
      Handler handler,
      boolean readsBody,
      OtherTopics others,
      AtomicLong wanted,
      AtomicLong wantedForBodies) {
    /** Handles a query once memory for its response is reserved. */
    CompletionStage<HttpResponse> answer(Exchange exchange) {
      if (!isQuery(exchange)) {
        return exchange.withMemory(exchange.fanOutBytes(), () -> begin(exchange));
      }
      boolean hasBodies =
          access == Access.SEARCH_TOPIC && exchange.queryOrEmpty("body").equals("full");
      AtomicLong estimate = hasBodies ? wantedForBodies : wanted;
      return exchange
          .spend(
              exchange.runtime().memory().responses(),
              Math.max(estimate.get(), exchange.fanOutBytes()),
              place -> begin(exchange))
          .thenApply(
              answer -> {
                long bytes = answer.entity().getContentLengthOption().orElse(0);
                long wantedAtLeast = Math.max(COPIES * bytes, wantedAtLeast(access));
                estimate.updateAndGet(before -> Math.max(wantedAtLeast, before - before / 8));
                return answer;
              });
    }

    /** Runs the handler. Queries that may be expensive are subject to {@link QueryTime}. */
    private CompletionStage<HttpResponse> begin(Exchange exchange) {
      boolean isLimited =
          isQuery(exchange)
              ? access != Access.OPEN
                  && access != Access.FIND_TOPIC
                  && access != Access.FIND_CHANNELS
              : exchange.path().startsWith("/debug/");
      if (!isLimited) {
        return handler.handle(exchange);
      }
      QueryTime.Account time = exchange.account();
      time.admit();
      return time.count(() -> handler.handle(exchange));
    }

    private static long wantedAtLeast(Access access) {
      return access == Access.SEARCH_TOPIC ? SCAN_BYTES : 0;
    }
  }

  private final HttpRuntime runtime;
  private final HttpGate gate;
  private final Map<String, Map<String, Route>> byPath = new HashMap<>();
  private final Map<String, Boolean> isOwnBySegment = new HashMap<>();

  private final ToLongFunction<Exchange> fanOutBytes;
  private boolean isDescribed;

  /** Creates a table whose routes do not query partitions. */
  public RouteTable(HttpRuntime runtime, HttpGate gate) {
    this(runtime, gate, exchange -> 0);
  }

  /**
   * Creates a table whose topic queries and changes wait for memory.
   *
   * @param fanOutBytes the heap for the partitions and channels that a request involves
   */
  public RouteTable(HttpRuntime runtime, HttpGate gate, ToLongFunction<Exchange> fanOutBytes) {
    this.fanOutBytes = fanOutBytes;
    this.runtime = runtime;
    this.gate = gate;
  }

  /** Serves the description at {@code /openapi.json}, and checks query parameters against it. */
  public final RouteTable describedBy(ApiDescription port) {
    isDescribed = true;
    Map<Boolean, byte[]> documents = new ConcurrentHashMap<>();
    return addNow(
        NodeOperations.OPENAPI,
        exchange ->
            Responses.json(
                documents.computeIfAbsent(
                    exchange.query().either("scope").equals("cluster"),
                    isForCluster -> HeraldJson.write(port.openApi(isForCluster)))));
  }

  /**
   * Adds a route. If its operation has a body, the responder reads it.
   *
   * @param responder returns a complete response, a record to serialize as JSON, or {@link Done}
   *     for an empty response. It may complete on any thread, except that one of NSQ's endpoints
   *     with a body completes on the HTTP threads, which saves a publish a thread switch
   */
  public final RouteTable add(
      Operation operation, Function<Exchange, CompletionStage<?>> responder) {
    boolean hasBody = operation.has(Part.BODY);
    Handler handler =
        hasBody && !operation.isOwn()
            ? exchange -> responder.apply(exchange).thenApply(RouteTable::response)
            : answering(responder);
    return add(operation, handler, hasBody, NO_OTHERS);
  }

  /** Adds a route without a body that responds synchronously. */
  public final RouteTable addNow(Operation operation, Function<Exchange, ?> responder) {
    return add(
        operation,
        it -> CompletableFuture.completedFuture(response(responder.apply(it))),
        false,
        NO_OTHERS);
  }

  /**
   * Adds one of Herald's own routes whose settings or body reference other topics. The caller needs
   * access to all of them before the request is handled or forwarded.
   *
   * @param action receives the request and its body, which is at most 64 KiB
   */
  public final RouteTable addNaming(
      Operation operation,
      OtherTopics others,
      BiFunction<Exchange, byte[], CompletionStage<?>> action) {
    Handler handler =
        answering(
            exchange ->
                exchange
                    .body(NAMING_BODY_BYTES_MAX, new HttpError(413, "BODY_TOO_BIG"))
                    .thenCompose(
                        body -> {
                          authorize(exchange, others, body);
                          return exchange.withMemory(
                              exchange.fanOutBytes(),
                              () -> action.apply(exchange, body).thenApply(Object.class::cast));
                        }));
    return add(operation, handler, true, others);
  }

  private static void authorize(Exchange exchange, OtherTopics others, byte[] body) {
    Caller caller = exchange.caller().orElse(Caller.ANONYMOUS);
    if (caller.isLimited()) {
      Optional<TopicName> denied =
          others.of(exchange, body).filter(topic -> !caller.mayUse(topic.value())).findFirst();
      if (denied.isPresent()) {
        throw HttpGate.forbidden(denied.get());
      }
    }
  }

  /** The broker completes on its event loop, so the response is built on the HTTP threads. */
  private Handler answering(Function<Exchange, CompletionStage<?>> responder) {
    return exchange ->
        responder
            .apply(exchange)
            .handleAsync(
                (answer, failure) -> failure == null ? response(answer) : reject(exchange, failure),
                exchange.routed().map(RoutedRequest::executor).orElseGet(exchange::account));
  }

  private static HttpResponse response(Object answer) {
    if (answer instanceof HttpResponse made) {
      return made;
    }
    return answer instanceof Done ? Responses.done() : Responses.json(answer);
  }

  private RouteTable add(
      Operation operation, Handler handler, boolean readsBody, OtherTopics others) {
    long bytes = Route.wantedAtLeast(operation.access);
    var route =
        new Route(
            operation,
            operation.access,
            handler,
            readsBody,
            others,
            new AtomicLong(bytes),
            new AtomicLong(bytes));
    int brace = operation.path.indexOf('{');
    String path = brace < 0 ? operation.path : operation.path.substring(0, brace) + ":";
    byPath.computeIfAbsent(path, any -> new HashMap<>()).put(operation.method, route);
    isOwnBySegment.merge(firstSegment(path), operation.isOwn(), Boolean::logicalAnd);
    return this;
  }

  /** The access that each route requires, keyed by method and path, such as {@code GET /ping}. */
  public final SortedMap<String, Access> accessByRoute() {
    SortedMap<String, Access> all = new TreeMap<>();
    byPath.forEach(
        (path, byMethod) ->
            byMethod.forEach((method, route) -> all.put(method + " " + path, route.access)));
    return all;
  }

  @Override
  public final CompletionStage<HttpResponse> handle(HttpRequest request) {
    Exchange exchange = exchange(request);
    Route route = routeOf(exchange.method(), exchange.path());
    answerInTime(exchange);
    // unauthenticated callers must not discover which paths exist
    Access access = route == null ? Access.KNOWN : route.access;
    return gate.needsNoMoreRights(exchange, access)
        ? handle(exchange, route, access)
        : gate.identifying(request, runtime, () -> handle(exchange, route, access));
  }

  private CompletionStage<HttpResponse> handle(Exchange exchange, Route route, Access access) {
    Optional<HttpResponse> rejection = gate.rejection(exchange, access);
    if (rejection.isPresent()) {
      return exchange.drainRest().handle((done, failure) -> rejection.get());
    }
    return answer(exchange, route)
        .thenApply(
            answer -> {
              audit(exchange, access, answer.status().intValue());
              return disclosed(exchange, exchange.isOwn() ? Responses.own(answer) : answer);
            });
  }

  /** Masks the paths in the errors for a caller that is limited to some topics. */
  private static HttpResponse disclosed(Exchange exchange, HttpResponse answer) {
    if (exchange.isRestricted()
        && !exchange.isOtlp() // masked before it is encoded
        && (answer.status().intValue() >= CONFLICT || REPORTS.contains(exchange.path()))
        && answer.entity() instanceof HttpEntity.Strict body) {
      return answer.withEntity(
          body.getContentType(),
          ByteString.fromString(Secrets.maskPaths(body.getData().utf8String())));
    }
    return answer;
  }

  /**
   * The site for plain HTTP when TLS is required: every request, including /ping, gets 403 with the
   * HTTPS port (nsqd, http.go, ServeHTTP).
   *
   * @param httpsPort supplies the port on each request, because it is known only once it is bound
   */
  public final HttpSite requiringTls(IntSupplier httpsPort) {
    return request -> {
      Exchange exchange = exchange(request);
      return exchange
          .drainRest()
          .handle((done, failure) -> exchange.tlsRequired(httpsPort.getAsInt()));
    };
  }

  /** Responds to a request with an error, whatever its route and caller. */
  public final CompletionStage<HttpResponse> reject(HttpRequest request, HttpError error) {
    Exchange exchange = exchange(request);
    return exchange.drainRest().handle((done, failure) -> exchange.rejection(error));
  }

  /**
   * Whether a path belongs to Herald, rather than to NSQ or Youzan's NSQ. An unknown path does if
   * only Herald's routes begin with its first segment, as with {@code /message/}.
   */
  public final boolean isOwn(String path) {
    Map<String, Route> byMethod = byPath.get(patternOf(path));
    return byMethod != null
        ? byMethod.values().stream().anyMatch(route -> route.operation.isOwn())
        : isOwnBySegment.getOrDefault(firstSegment(path), false);
  }

  private static String firstSegment(String path) {
    int end = path.indexOf('/', 1);
    return end < 0 ? path : path.substring(0, end);
  }

  /** Whether there is a route for the method and exact path of a request. */
  public final boolean has(HttpRequest request) {
    return routeOf(request) != null;
  }

  /**
   * Authorizes a request without handling it, before it is forwarded. A rejection is audited.
   *
   * @param request a request that this table {@link #has} a route for
   * @return the error response; empty if the request may be forwarded
   */
  public final Optional<HttpResponse> rejection(HttpRequest request, Caller caller, byte[] body) {
    Route route = routeOf(request);
    Exchange exchange = exchange(request);
    try {
      Optional<HttpResponse> rejection =
          gate.rejectionWithoutTls(exchange, route.access)
              .or(() -> gate.rejectionOf(caller, exchange, route.access));
      if (rejection.isEmpty()) {
        authorize(exchange, route.others, body);
        if (route.access.isAudited()) {
          AuditLog.requireRoom();
        }
      }
      return rejection;
    } catch (HttpError rejected) {
      audit(exchange, route.access, rejected.status());
      return Optional.of(exchange.rejection(rejected));
    }
  }

  /**
   * Audits a request that was forwarded to a server without an audit log.
   *
   * @param request a request that this table {@link #has} a route for
   * @param status the status of that server's response
   */
  public final void auditForwarded(HttpRequest request, Caller caller, int status) {
    Route route = routeOf(request);
    if (route.access.isAudited()) {
      AuditLog.acted(AuditLog.who(caller), exchange(request), status);
    }
  }

  /** The route of a request; null if there is none. */
  private Route routeOf(HttpRequest request) {
    return routeOf(request.method().value(), request.getUri().getPathString());
  }

  private Route routeOf(String method, String path) {
    return byPath.getOrDefault(patternOf(path), Map.of()).get(method);
  }

  private Exchange exchange(HttpRequest request) {
    String path = request.getUri().getPathString();
    Exchange exchange =
        new Exchange(request, runtime, path, path.substring(path.lastIndexOf('/') + 1));
    if (isOwn(path) || exchange.queryOrEmpty("cluster").equals("true")) {
      exchange.markOwn();
    }
    return exchange;
  }

  private CompletionStage<HttpResponse> answer(Exchange exchange, Route route) {
    if (route == null) {
      HttpResponse answer = unrouted(exchange, patternOf(exchange.path()));
      return run(any -> exchange.drain().thenApply(done -> answer), exchange);
    }
    exchange.serve(route.operation);
    String topic = route.access.isForTopic() ? exchange.queryOrEmpty("topic") : "";
    ClientMemory memory = runtime.memory();
    exchange.chargeTo(TopicName.isValid(topic) ? memory.of(new TopicName(topic)) : memory);
    if (route.access.mayFanOut()) {
      exchange.fanOutBytes(fanOutBytes.applyAsLong(exchange));
    }
    if (!route.readsBody) {
      return run(
              any -> exchange.drain().thenCompose(done -> route.answer(checked(any, route))),
              exchange)
          .thenApply(answer -> route.access.isAudited() ? answer : logged(exchange, answer));
    }
    return run(any -> route.handler.handle(checked(any, route)), exchange)
        .thenCompose( // only now, because the body may have to wait for memory
            answer -> exchange.drainRest().handle((done, failure) -> answer));
  }

  /**
   * Rejects unknown query parameters, and changes that cannot be audited. The publish endpoints
   * check their own, with the rules that they share with TCP.
   */
  private Exchange checked(Exchange exchange, Route route) {
    if (route.access.isAudited()) {
      AuditLog.requireRoom();
    }
    OwnHeaders.check(exchange, route.access);
    if (!isDescribed || route.access == Access.PUBLISH) {
      return exchange;
    }
    Operation operation = route.operation;
    ApiDescription.check(
        operation, operation.isOwn() ? exchange.query().toMap() : beyondNsq(exchange));
    return exchange;
  }

  /** The parameters without the two most common ones, which spares a lookup the check. */
  private static Map<String, String> beyondNsq(Exchange exchange) {
    try {
      Map<String, String> query = exchange.query().toMap();
      query.keySet().removeAll(Set.of("topic", "channel"));
      return query;
    } catch (HttpError malformed) {
      return Map.of(); // as in nsqd, only endpoints that read the query reject it
    }
  }

  private static CompletionStage<HttpResponse> run(Handler handler, Exchange exchange) {
    return CompletableFuture.completedFuture(exchange)
        .thenCompose(handler::handle)
        .exceptionally(failure -> reject(exchange, failure));
  }

  /** Replaces the default response for a request that times out. */
  private static void answerInTime(Exchange exchange) {
    Supplier<HttpResponse> late =
        () -> {
          exchange.cancellation().cancel(); // no further step may begin
          return exchange.rejection(HttpError.timedOut(isQuery(exchange)));
        };
    exchange
        .routed()
        .ifPresentOrElse(
            routed -> routed.ifLate(late),
            () ->
                exchange
                    .request()
                    .getHeader(TimeoutAccess.class)
                    .ifPresent(header -> header.timeoutAccess().updateHandler(any -> late.get())));
  }

  private static boolean isQuery(Exchange exchange) {
    return exchange.method().equals("GET");
  }

  /**
   * Logs a request as nsqd does, but at debug level, because scrapers and consumers poll
   * constantly.
   */
  private static HttpResponse logged(Exchange exchange, HttpResponse answer) {
    LOG.debug("{} {}", answer.status().intValue(), exchange);
    return answer;
  }

  private static void audit(Exchange exchange, Access access, int status) {
    String who = exchange.caller().map(AuditLog::who).orElse("");
    if (status == FORBIDDEN) {
      AuditLog.rejected(who, exchange, status);
    } else if (access.isAudited()) {
      AuditLog.acted(who, exchange, status);
    }
  }

  private static HttpResponse reject(Exchange exchange, Throwable failure) {
    Throwable cause = HttpError.rootOf(failure);
    HttpError error = HttpError.of(cause);
    boolean isGone = cause instanceof CancellationException; // the client is no longer waiting
    if (error.status() == 500 && !isGone) {
      LOG.error("{} failed", exchange, cause);
    }
    boolean isAnswer = cause instanceof HttpError || cause instanceof BrokerException;
    boolean mayBeDone = error.status() == 503 && !isAnswer && !isQuery(exchange);
    return exchange.rejection(mayBeDone ? HttpError.timedOut(false) : error);
  }

  private HttpResponse unrouted(Exchange exchange, String pattern) {
    String path = exchange.path();
    String method = exchange.method();
    Optional<String> better = canonicalPath(path).filter(right -> allows(patternOf(right), method));
    if (better.isPresent() && !path.equals("/")) {
      String query = exchange.request().getUri().rawQueryString().map(raw -> "?" + raw).orElse("");
      return Responses.redirect(method.equals("GET") ? 301 : 307, better.get() + query);
    }
    if (!byPath.containsKey(pattern)) {
      return exchange.rejection(new HttpError(404, "NOT_FOUND"));
    }
    Set<String> methods = new TreeSet<>(byPath.get(pattern).keySet());
    methods.add("OPTIONS");
    RawHeader allow = RawHeader.create("Allow", String.join(", ", methods));
    return method.equals("OPTIONS")
        ? HttpResponse.create().addHeader(allow)
        : exchange.rejection(new HttpError(405, "METHOD_NOT_ALLOWED")).addHeader(allow);
  }

  private boolean allows(String pattern, String method) {
    return byPath.getOrDefault(pattern, Map.of()).containsKey(method);
  }

  /** The route's path, with {@code :} in place of a parameter. */
  private String patternOf(String path) {
    int lastSlash = path.lastIndexOf('/');
    String withParameter = path.substring(0, lastSlash + 1) + ":";
    return lastSlash + 1 < path.length() && byPath.containsKey(withParameter)
        ? withParameter
        : path;
  }

  /** The canonical spelling of the path, if a route matches it. */
  private Optional<String> canonicalPath(String path) {
    String clean = path.replaceAll("/{2,}", "/");
    String bare = clean.endsWith("/") ? clean.substring(0, clean.length() - 1) : clean;
    int lastSlash = bare.lastIndexOf('/');
    String parameter = bare.substring(lastSlash + 1);
    String folder = bare.substring(0, lastSlash + 1).toLowerCase(Locale.ROOT);
    if (byPath.containsKey(folder + ":") && !parameter.isEmpty()) {
      return Optional.of(folder + parameter);
    }
    String low = bare.toLowerCase(Locale.ROOT);
    return byPath.containsKey(low)
        ? Optional.of(low)
        : Optional.of(low + "/").filter(byPath::containsKey);
  }
}
