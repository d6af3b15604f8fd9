package io.herald.console;

import static java.util.concurrent.CompletableFuture.completedFuture;

import akka.http.javadsl.model.HttpEntities;
import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.MediaTypes;
import akka.http.javadsl.model.headers.RawHeader;
import akka.stream.javadsl.Source;
import akka.util.ByteString;
import io.herald.broker.Broker;
import io.herald.broker.tls.ClientTls;
import io.herald.config.ClientMemory;
import io.herald.config.HttpSettings;
import io.herald.config.Settings;
import io.herald.http.answer.Answer;
import io.herald.http.answer.ClusterAnswer;
import io.herald.http.answer.HeraldJson;
import io.herald.http.answer.HttpError;
import io.herald.http.route.Exchange;
import io.herald.http.route.HttpGate;
import io.herald.http.route.QueryParameters;
import io.herald.http.route.RouteTable;
import io.herald.http.server.HttpPort;
import io.herald.http.server.HttpRuntime;
import io.herald.http.server.HttpSite;
import io.herald.lookup.registry.LookupRegistry;
import io.herald.lookup.registry.ProducerInfo;
import java.net.http.HttpClient;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.zip.CRC32C;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Everything behind the console's port.
 *
 * <pre>
 * GET  /static/…      scripts and styles
 * GET  /view/NAME     what a page shows; with Accept: text/event-stream as long as it is open
 * POST /do/ENDPOINT   a change, by a node's endpoint of this name
 * POST /login /logout
 * any  /api/… /config/…   as in nsqadmin, for scripts
 * GET  /render?…      Graphite's, if --proxy-graphite is set
 * GET  anything else  the page
 * </pre>
 *
 * <p>Names of topics and clients and bodies of messages are other people's text. So the page may
 * load scripts from here only, and no script is part of a page. Changes must come from a page of
 * this site, or from a program that is no browser.
 */
public final class ConsoleSite implements HttpSite {
  private static final Logger LOG = LoggerFactory.getLogger(ConsoleSite.class);

  private static final List<HttpHeader> SAFETY =
      List.of(
          RawHeader.create(
              "Content-Security-Policy",
              "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:;"
                  + " connect-src 'self'; base-uri 'self'; form-action 'self';"
                  + " frame-ancestors 'none'"),
          RawHeader.create("X-Content-Type-Options", "nosniff"),
          RawHeader.create("Referrer-Policy", "same-origin"));

  private static final Duration EVERY = Duration.ofSeconds(2);

  /** While a view takes longer, the page receives heartbeats at this interval. */
  private static final Duration ALIVE_EVERY = Duration.ofSeconds(3);

  /** Largest body of {@code /do/pub}; the node that gets it checks its own limit. */
  private static final long MESSAGE_BYTES_MAX = 16L << 20;

  private static final long TOKEN_BYTES_MAX = 4L << 10;

  /** Largest body of any other change. Parsed JSON can take fifty times as much as its text. */
  private static final long BODY_BYTES_MAX = 64L << 10;

  private final HttpRuntime runtime;
  private final HttpGate gate;
  private final Sessions sessions;
  private final String root;
  private final Assets assets;
  private final Views views;
  private final Changes changes;
  private final AllNodes allNodes;
  private final Nodes.Place place;
  private final AdminUsers users;
  private final Notifications notifications;
  private final Graphite graphite;
  private final NsqadminApi nsqadmin;

  /**
   * Creates the console of a node.
   *
   * @param self how the node announces itself
   * @param tls trusted CAs and the client certificate for requests to other nodes
   */
  public ConsoleSite(
      HttpRuntime runtime,
      HttpGate gate,
      Settings settings,
      Broker broker,
      LookupRegistry registry,
      Supplier<ProducerInfo> self,
      Supplier<ClusterAnswer> cluster,
      Supplier<RouteTable> nsqd,
      Supplier<RouteTable> nsqlookupd,
      Supplier<ClientTls> tls) {
    this(
        runtime,
        gate,
        settings,
        new Nodes.Place(
            Optional.of(self),
            request -> nsqd.get().handle(request),
            request -> nsqlookupd.get().handle(request),
            new Forwarding(List.of(nsqd, nsqlookupd)),
            registry,
            cluster,
            () -> settings.store().store().isShared()),
        Optional.of(broker),
        new TrustedClient(tls, Nodes.SHORT_TIMEOUT, runtime.executor()));
  }

  /**
   * Creates a console on its own, for the nsqds that {@link Settings#upstream} names.
   *
   * @param config answers for this process's log level
   */
  public static ConsoleSite alone(
      HttpRuntime runtime, Settings settings, HttpSite config, ClientTls tls) {
    Supplier<HttpClient> client =
        new TrustedClient(
            () -> tls, settings.auth().httpClientConnectTimeout(), runtime.executor());
    Upstream upstream = new Upstream(settings.upstream(), client, runtime.executor());
    ConsoleSite site =
        new ConsoleSite(
            runtime,
            HttpGate.start(runtime.system(), settings, Optional.empty(), () -> 0),
            settings,
            new Nodes.Place(
                Optional.empty(),
                config,
                upstream,
                new Forwarding(List.of()),
                upstream,
                upstream::cluster,
                () -> !upstream.cluster().leader().isEmpty()),
            Optional.empty(),
            client);
    checkPeriodically(runtime, () -> site);
    return site;
  }

  /**
   * Lets the console check the nodes periodically, even if nobody has opened it; see {@link
   * ConcernAges}.
   *
   * @param site is first called well after the node has started
   */
  public static void checkPeriodically(HttpRuntime runtime, Supplier<ConsoleSite> site) {
    runtime
        .system()
        .scheduler()
        .scheduleWithFixedDelay(
            ConcernAges.CHECK_INTERVAL,
            ConcernAges.CHECK_INTERVAL,
            () -> runtime.executor().execute(() -> site.get().checkNodes()),
            runtime.system().executionContext());
  }

  private void checkNodes() {
    fresh()
        .thenCompose(
            known ->
                metered(HttpRequest.create(), own -> views.checkNodes(own, !gate.wantsTokens())))
        .whenComplete(
            (done, failure) -> {
              if (failure != null) {
                LOG.debug("cannot check the nodes; trying again soon", failure);
              }
            });
  }

  private ConsoleSite(
      HttpRuntime runtime,
      HttpGate gate,
      Settings settings,
      Nodes.Place place,
      Optional<Broker> broker,
      Supplier<HttpClient> client) {
    this.runtime = runtime;
    this.gate = gate;
    this.place = place;
    boolean isSecure = HttpPort.CONSOLE.demands(settings).scheme() == HttpPort.Scheme.HTTPS;
    this.sessions = new Sessions(settings.console(), isSecure, System::nanoTime);
    boolean isAlone = settings.http().httpAuth() == HttpSettings.Auth.CERTIFICATE;
    Nodes nodes = new Nodes(runtime, place, isAlone, client);
    Watch watch = new Watch(nodes, broker);
    this.root = settings.console().root();
    this.assets = new Assets(root);
    this.users = new AdminUsers(settings.console(), runtime);
    this.views = new Views(nodes, watch, place.cluster(), users);
    this.changes = new Changes(nodes, watch, place.lookups(), place.cluster());
    this.allNodes = new AllNodes(nodes, changes);
    this.notifications = new Notifications(runtime, settings, users, client);
    this.graphite = new Graphite(settings, client);
    this.nsqadmin =
        new NsqadminApi(
            nodes,
            place,
            watch,
            changes,
            users,
            notifications,
            graphite,
            settings.console().allowConfigFromCidr());
  }

  @Override
  public CompletionStage<HttpResponse> handle(HttpRequest request) {
    return fresh()
        .thenCompose(known -> metered(request, this::route))
        .whenComplete((made, failure) -> expire(request))
        .exceptionally(failure -> refusal(request, failure))
        .thenApply(made -> made.addHeaders(SAFETY));
  }

  /** Answers a request to nsqd's API for all nodes; see {@link AllNodes}. */
  CompletionStage<HttpResponse> askAll(HttpRequest request) {
    if (gate.callerOf(request).isEmpty()) {
      return place.own().handle(request); // which refuses and records it
    }
    CompletionStage<HttpResponse> answer;
    try {
      check(gate.foreignPage(request));
      // A query must not hold memory for a body while it waits for that of its answer.
      long bytesMax = request.method().value().equals("GET") ? TOKEN_BYTES_MAX : BODY_BYTES_MAX;
      answer =
          withBody(
              Visitor.of(request, gate),
              bytesMax,
              (visitor, body) ->
                  metered(
                      visitor.request(),
                      once -> allNodes.ask(new Visitor(once, visitor.caller()), body)));
    } catch (RuntimeException refusal) {
      request.discardEntityBytes(runtime.materializer());
      answer = CompletableFuture.failedStage(refusal);
    }
    return answer.exceptionally(failure -> Answer.problem(audited(request, HttpError.of(failure))));
  }

  /** Completes this node's answer to {@code /stats} for a topic that runs on other nodes. */
  CompletionStage<HttpResponse> addOwnerStats(HttpRequest request, HttpResponse own) {
    return own.status().isFailure()
        ? completedFuture(own)
        : metered(request, once -> allNodes.addOwnerStats(Visitor.of(once, gate), own))
            .exceptionally(failure -> Answer.problem(HttpError.of(failure)));
  }

  /** Runs work that asks nodes; their answers count as memory of clients until it is done. */
  private <T> CompletionStage<T> metered(
      HttpRequest request, Function<HttpRequest, CompletionStage<T>> work) {
    return AnswerMemory.during(request, runtime.memory().budget(), work);
  }

  /** Refreshes the list of nodes of a standalone console. */
  private CompletionStage<?> fresh() {
    return completedFuture(place.directory())
        .thenCompose(
            known ->
                known instanceof Upstream upstream ? upstream.refresh() : completedFuture(null));
  }

  /** Expires that list after a change. */
  private void expire(HttpRequest request) {
    if (place.directory() instanceof Upstream upstream && !request.method().value().equals("GET")) {
      upstream.expire();
    }
  }

  private HttpResponse refusal(HttpRequest request, Throwable failure) {
    request.discardEntityBytes(runtime.materializer()); // or the connection would wait for the body
    HttpError error = HttpError.of(failure);
    Throwable cause = HttpError.rootOf(failure);
    if (error.status() == 500 && cause != error) { // else it is nsqadmin's answer
      LOG.error("{} {} failed", request.method(), request.getUri(), cause);
    }
    if (error.code().startsWith("FOREIGN_")) { // a person needs the explanation
      return Answer.problem(audited(request, error));
    }
    String path = request.getUri().getPathString();
    return path.startsWith(root + "api/") || path.startsWith(root + "config/")
        ? Answer.error(new HttpError(error.status(), error.code()))
        : Answer.problem(error);
  }

  /** Audits the refusal of another site's page; routes audit their refusals themselves. */
  private HttpError audited(HttpRequest request, HttpError error) {
    if (error.code().startsWith("FOREIGN_")) {
      HttpGate.refused("", request, runtime, error.status());
    }
    return error;
  }

  /** The path below the console's root. */
  private String path(HttpRequest request) {
    String path = request.getUri().getPathString();
    if (path.startsWith(root)) {
      return path.substring(root.length());
    }
    if (root.equals(path + "/")) {
      return "";
    }
    throw new HttpError(404, "NOT_FOUND", "the console is at " + root);
  }

  private CompletionStage<HttpResponse> route(HttpRequest request) {
    String method = request.method().value();
    String path = path(request);
    String first = path.replaceAll("/.*", "");
    String rest = path.substring(Math.min(path.length(), first.length() + 1));
    if (method.equals("GET") || method.equals("HEAD")) {
      return shortBody(request) // there is none, but clients may send one
          .thenComposeAsync(body -> answer(request, first, rest), runtime.executor());
    }
    check(gate.foreignPage(request));
    switch (first) {
      case "login":
        return shortBody(request)
            .thenApplyAsync(
                token -> login(request, new String(token, StandardCharsets.UTF_8).strip()),
                runtime.executor());
      case "logout":
        return shortBody(request)
            .thenApply(body -> Answer.json(new byte[0]).addHeader(sessions.end(request)));
      default:
        Visitor visitor = visitor(request); // strangers cannot fill the memory with their bodies
        long bytesMax = path.equals("do/pub") ? MESSAGE_BYTES_MAX : BODY_BYTES_MAX;
        return withBody(visitor, bytesMax, (sender, body) -> change(sender, first, rest, body));
    }
  }

  /**
   * Reads a body as soon as there is memory to publish it, and holds that until the work is done.
   * The work gets a visitor whose requests to this node use the same memory.
   */
  private CompletionStage<HttpResponse> withBody(
      Visitor visitor,
      long bytesMax,
      BiFunction<Visitor, byte[], CompletionStage<HttpResponse>> work) {
    Exchange exchange = exchange(visitor.request(), bytesMax);
    return exchange.spend(
        runtime.memory().publishes(),
        ClientMemory.ofPublish(exchange.contentLength().orElse(bytesMax), 1),
        memory -> {
          HttpRequest reserved = visitor.request().addAttribute(Exchange.BODY_MEMORY, memory);
          Visitor sender = new Visitor(reserved, visitor.caller());
          return exchange
              .body(bytesMax, bodyTooBig())
              .thenComposeAsync(body -> work.apply(sender, body), runtime.executor());
        });
  }

  private CompletionStage<HttpResponse> answer(HttpRequest request, String first, String rest) {
    return switch (first) {
      case "static" -> completedFuture(assets.file(request, rest));
      case "view" -> view(request, rest);
      case "api" -> api(visitor(request), rest, new byte[0]);
      case "config" -> nsqadmin.config(visitor(request), rest, new byte[0]);
      case "render" -> render(request);
      case "ping" -> completedFuture(Answer.plain(200, "OK"));
      default -> completedFuture(assets.page(request));
    };
  }

  private static void check(Optional<HttpError> refusal) {
    if (refusal.isPresent()) {
      throw refusal.get();
    }
  }

  private CompletionStage<byte[]> shortBody(HttpRequest request) {
    return exchange(request, TOKEN_BYTES_MAX).body(TOKEN_BYTES_MAX, bodyTooBig());
  }

  /** Refuses a request that declares too long a body, before any of it is read. */
  private Exchange exchange(HttpRequest request, long bytesMax) {
    if (request.entity().getContentLengthOption().orElse(0) > bytesMax) {
      throw bodyTooBig();
    }
    return new Exchange(request, runtime, "");
  }

  private static HttpError bodyTooBig() {
    return new HttpError(413, "BODY_TOO_BIG");
  }

  /**
   * Authenticates the sender of a request; all views and changes call this first. Other sites may
   * link to the console's pages, but not have a browser ask for what these show.
   */
  private Visitor visitor(HttpRequest request) {
    check(gate.foreignPage(request));
    check(gate.foreignHost(request));
    return Visitor.of(request, gate, sessions);
  }

  private CompletionStage<HttpResponse> change(
      Visitor visitor, String first, String rest, byte[] body) {
    return switch (first) {
      case "do" -> make(visitor, rest, body);
      case "api" -> api(visitor, rest, body);
      case "config" -> nsqadmin.config(visitor, rest, body);
      default -> throw new HttpError(405, "METHOD_NOT_ALLOWED");
    };
  }

  private CompletionStage<HttpResponse> make(Visitor visitor, String endpoint, byte[] body) {
    HttpRequest request = visitor.request();
    users.require(request);
    QueryParameters query = visitor.query();
    return changes
        .make(visitor, request.method().value(), endpoint, query, body)
        .thenApplyAsync(
            outcome -> {
              notifications.send(
                  visitor,
                  endpoint,
                  query.find("topic").orElse(""),
                  query.find("channel").orElse(""),
                  query.find("node").orElse(""));
              return Answer.json(outcome);
            },
            runtime.executor());
  }

  private CompletionStage<HttpResponse> api(Visitor visitor, String path, byte[] body) {
    return nsqadmin
        .answer(visitor, path, visitor.query(), body)
        .thenApplyAsync(Answer::json, runtime.executor());
  }

  private CompletionStage<HttpResponse> render(HttpRequest request) {
    Visitor visitor = visitor(request);
    visitor.requireReadAll(); // Graphite's expressions can name any topic
    return graphite.render(visitor.rawQuery());
  }

  /** Starts a session for a valid token; 404 if callers need no token. */
  private HttpResponse login(HttpRequest request, String token) {
    if (!gate.wantsTokens()) {
      throw new HttpError(404, "NOT_FOUND");
    }
    if (gate.callerOf(Visitor.withToken(request, token)).isEmpty()) {
      HttpGate.refused("", request, runtime, 401);
      throw new HttpError(401, "UNAUTHORIZED");
    }
    return Answer.json(new byte[0]).addHeader(sessions.begin(token));
  }

  private CompletionStage<HttpResponse> view(HttpRequest request, String name) {
    Visitor visitor = visitor(request);
    Views.View view = views.named(name);
    QueryParameters query = visitor.query();
    boolean isStream =
        request
            .getHeader("accept")
            .filter(it -> it.value().contains("text/event-stream"))
            .isPresent();
    if (!isStream) {
      return view.answer(visitor, query).thenApplyAsync(Answer::json, runtime.executor());
    }
    Source<ByteString, ?> events =
        Source.tick(Duration.ZERO, EVERY, name)
            .mapAsync(
                1,
                tick ->
                    runtime.memory().isShort()
                        ? completedFuture(event("alive", "{}"))
                        : event(request, view, query))
            .statefulMapConcat(ConsoleSite::changed)
            .keepAlive(ALIVE_EVERY, () -> event("alive", "{}"));
    return completedFuture(
        HttpResponse.create()
            .addHeader(RawHeader.create("Cache-Control", "no-store"))
            .addHeader(RawHeader.create("X-Accel-Buffering", "no"))
            .withEntity(
                HttpEntities.createChunked(MediaTypes.TEXT_EVENT_STREAM.toContentType(), events)));
  }

  /**
   * Replaces an answer that equals the previous one by a short event: answers can be long. So only
   * a checksum of the previous one is kept.
   */
  private static akka.japi.function.Function<ByteString, Iterable<ByteString>> changed() {
    AtomicLong last = new AtomicLong();
    return event -> {
      CRC32C sum = new CRC32C();
      event.getByteBuffers().forEach(sum::update);
      long next = (sum.getValue() << Integer.SIZE) + event.size();
      return List.of(last.getAndSet(next) == next ? event("same", "{}") : event);
    };
  }

  /**
   * One event with the newest answer. The visitor is checked each time, because sessions expire.
   */
  private CompletionStage<ByteString> event(
      HttpRequest request, Views.View view, QueryParameters query) {
    return fresh()
        .thenCompose(known -> metered(request, once -> view.answer(visitor(once), query)))
        .handleAsync(
            (record, failure) ->
                failure == null
                    ? event("answer", HeraldJson.text(record))
                    : event("refusal", HeraldJson.text(Refusal.of(HttpError.of(failure)))),
            runtime.executor());
  }

  private record Refusal(int status, String code, String message) {
    static Refusal of(HttpError error) {
      return new Refusal(error.status(), error.code(), error.sentence());
    }
  }

  private static ByteString event(String kind, String json) {
    return ByteString.fromString("event: " + kind + "\ndata: " + json + "\n\n");
  }

  /**
   * The client for other nodes, and for servers outside the cluster; made at the first request, and
   * anew when certificates are renewed.
   */
  private static final class TrustedClient implements Supplier<HttpClient> {
    private final Supplier<ClientTls> tls;
    private final Duration connectTimeout;
    private final Executor executor;
    private ClientTls trusted;
    private HttpClient client;

    TrustedClient(Supplier<ClientTls> tls, Duration connectTimeout, Executor executor) {
      this.tls = tls;
      this.connectTimeout = connectTimeout;
      this.executor = executor;
    }

    @Override
    public synchronized HttpClient get() {
      ClientTls newest = tls.get();
      if (!newest.equals(trusted)) {
        trusted = newest;
        client =
            HttpClient.newBuilder()
                .version(HttpClient.Version.HTTP_1_1)
                .connectTimeout(connectTimeout)
                .executor(executor)
                .sslContext(trusted.context())
                .sslParameters(trusted.parameters())
                .build();
      }
      return client;
    }
  }
}
