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
import io.herald.broker.tls.ClientTls;
import io.herald.broker.tls.TrustedClient;
import io.herald.common.http.WebClient;
import io.herald.common.http.WebClient.Servers;
import io.herald.config.Settings;
import io.herald.http.cluster.AllNodes;
import io.herald.http.cluster.Forwarding;
import io.herald.http.cluster.Nodes;
import io.herald.http.cluster.Sender;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.HttpError;
import io.herald.http.response.Responses;
import io.herald.http.route.Exchange;
import io.herald.http.route.HttpGate;
import io.herald.http.route.QueryParameters;
import io.herald.http.server.HttpRuntime;
import io.herald.http.server.HttpSite;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.zip.CRC32C;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Everything served on the console port.
 *
 * <pre>
 * GET  /static/…      scripts and styles
 * GET  /view/NAME     a page's data; streamed with Accept: text/event-stream
 * POST /do/ENDPOINT   a change, through the node endpoint with this name
 * POST /login /logout
 * any  /api/… /config/…   as in nsqadmin, for scripts
 * GET  /render?…      proxied to Graphite, if --proxy-graphite is set
 * GET  anything else  the page
 * </pre>
 *
 * <p>Topic names, client names and message bodies are untrusted input, so the page may load scripts
 * only from this site and has no inline scripts. Changes must come from a page on this site or from
 * a non-browser client.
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

  /** The interval at which the page receives heartbeats while a view is being computed. */
  private static final Duration ALIVE_EVERY = Duration.ofSeconds(3);

  /** The maximum body size for {@code /do/pub}; the receiving node also applies its own limit. */
  private static final long MESSAGE_BYTES_MAX = 16L << 20;

  private final HttpRuntime runtime;
  private final HttpGate gate;
  private final Sessions sessions;
  private final String root;
  private final Assets assets;
  private final Views views;
  private final AllNodes cluster;
  private final Nodes.Place place;
  private final AdminUsers users;
  private final Notifications notifications;
  private final Graphite graphite;
  private final NsqadminApi nsqadmin;

  /**
   * Creates a standalone console for the nsqds in {@link Settings#upstream}.
   *
   * @param config the endpoints for this process's log level
   */
  public static ConsoleSite alone(
      HttpRuntime runtime, Settings settings, HttpSite config, Supplier<ClientTls> tls) {
    Duration timeout = settings.auth().httpClientConnectTimeout();
    Function<Servers, Supplier<WebClient>> clients =
        servers -> new TrustedClient(tls, servers, timeout, runtime.executor());
    Upstream upstream =
        new Upstream(settings.upstream(), clients.apply(Servers.NODES), runtime.executor());
    HttpGate gate = HttpGate.open(runtime.system(), settings);
    Nodes.Place place =
        new Nodes.Place(
            Optional.empty(),
            config,
            upstream,
            new Forwarding(List.of()),
            upstream,
            upstream::cluster,
            () -> !upstream.cluster().leader().isEmpty());
    AllNodes cluster =
        AllNodes.of(runtime, gate, settings, place, Optional.empty(), clients.apply(Servers.NODES));
    return new ConsoleSite(runtime, gate, settings, cluster, clients.apply(Servers.CONFIGURED));
  }

  /**
   * Creates a console.
   *
   * @param client sends requests to the servers that the settings name
   */
  public ConsoleSite(
      HttpRuntime runtime,
      HttpGate gate,
      Settings settings,
      AllNodes cluster,
      Supplier<WebClient> client) {
    this.runtime = runtime;
    this.gate = gate;
    this.cluster = cluster;
    this.place = cluster.nodes().place();
    this.sessions = new Sessions(settings.console(), System::nanoTime);
    this.root = settings.console().root();
    this.assets = new Assets(root);
    this.users = new AdminUsers(settings.console(), runtime);
    this.views = new Views(gate, cluster.nodes(), cluster.state(), users);
    this.notifications = new Notifications(runtime, settings, users, client);
    this.graphite = new Graphite(settings, client);
    String configFrom = settings.console().allowConfigFromCidr();
    this.nsqadmin =
        new NsqadminApi(
            cluster.nodes(), place, cluster.changes(), users, notifications, graphite, configFrom);
  }

  @Override
  public CompletionStage<HttpResponse> handle(HttpRequest request) {
    return fresh()
        .thenCompose(
            known ->
                gate.identifying(request, runtime, () -> cluster.metered(request, this::route)))
        .whenComplete((made, failure) -> expire(request))
        .exceptionally(failure -> rejection(request, failure))
        .thenApply(made -> isNsqadmins(request) ? made : Responses.own(made))
        .thenApply(made -> made.addHeaders(SAFETY));
  }

  /** Whether a request is for one of nsqadmin's endpoints, which keep nsqadmin's format. */
  private boolean isNsqadmins(HttpRequest request) {
    String path = request.getUri().getPathString();
    return path.startsWith(root + "api/") || path.startsWith(root + "config/");
  }

  /** Refreshes a standalone console's node list. */
  private CompletionStage<?> fresh() {
    return completedFuture(place.directory())
        .thenCompose(
            known ->
                known instanceof Upstream upstream ? upstream.refresh() : completedFuture(null));
  }

  /** Invalidates the node list after a change. */
  private void expire(HttpRequest request) {
    if (place.directory() instanceof Upstream upstream && !request.method().value().equals("GET")) {
      upstream.expire();
    }
  }

  private HttpResponse rejection(HttpRequest request, Throwable failure) {
    request.discardEntityBytes(
        runtime.materializer()); // otherwise the connection would wait for the body
    HttpError error = HttpError.of(failure);
    Throwable cause = HttpError.rootOf(failure);
    if (error.status() == 500
        && cause != error) { // otherwise it is an intentional nsqadmin response
      LOG.error("{} failed", new Exchange(request, runtime, ""), cause);
    }
    if (error.code().startsWith("FOREIGN_")) { // the user needs the explanation
      return Responses.problem(cluster.audited(request, error));
    }
    return isNsqadmins(request)
        ? Responses.error(new HttpError(error.status(), error.code()))
        : Responses.problem(error);
  }

  /** The path relative to the console's root. */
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
      return cluster
          .shortBody(request) // no body is expected, but clients may send one
          .thenComposeAsync(body -> answer(request, first, rest), runtime.executor());
    }
    check(gate.foreignPage(request, false));
    switch (first) {
      case "login":
        return cluster
            .shortBody(request)
            .thenApplyAsync(
                token -> login(request, new String(token, StandardCharsets.UTF_8).strip()),
                runtime.executor());
      case "logout":
        return cluster
            .shortBody(request)
            .thenApply(body -> Responses.json(new byte[0]).addHeader(sessions.end(request)));
      default:
        Sender user = user(request); // first, so that unknown clients cannot fill the memory
        long bytesMax = path.equals("do/pub") ? MESSAGE_BYTES_MAX : AllNodes.BODY_BYTES_MAX;
        return cluster.withBody(
            user, bytesMax, (sender, body) -> change(sender, first, rest, body));
    }
  }

  private CompletionStage<HttpResponse> answer(HttpRequest request, String first, String rest) {
    return switch (first) {
      case "static" -> completedFuture(assets.file(request, rest));
      case "view" -> view(request, rest);
      case "api" -> api(querying(request), rest, new byte[0]);
      case "config" -> nsqadmin.config(user(request), rest, new byte[0]);
      case "render" -> render(request);
      case "ping" -> completedFuture(Responses.plain(200, "OK"));
      case "openapi.json" ->
          throw new HttpError(
              404,
              "NOT_FOUND",
              "the console has no OpenAPI description; get /openapi.json from a node's HTTP port"
                  + " (4151 by default) or its lookup HTTP port (4161)");
      default -> completedFuture(assets.page(request));
    };
  }

  private static void check(Optional<HttpError> rejection) {
    if (rejection.isPresent()) {
      throw rejection.get();
    }
  }

  /**
   * Authenticates the sender of a request; all views and changes call this first. Other sites may
   * link to the console's pages, but may not make a browser request their data.
   */
  private Sender user(HttpRequest request) {
    boolean isForScripts = isNsqadmins(request);
    check(gate.foreignPage(request, isForScripts));
    if (!isForScripts) {
      check(gate.foreignHost(request));
    }
    try { // a session takes precedence over the Authorization header, which may be for a proxy
      return Sender.of(
          sessions.token(request).map(it -> Sender.withToken(request, it)).orElse(request), gate);
    } catch (HttpError unknown) {
      sessions.end(request); // its caller may have been removed
      throw unknown;
    }
  }

  /**
   * Like {@link #user}, for a query that is rejected while the user is over its share of the HTTP
   * threads.
   */
  private Sender querying(HttpRequest request) {
    Sender user = user(request);
    user.account(runtime).admit();
    return user;
  }

  private CompletionStage<HttpResponse> change(
      Sender user, String first, String rest, byte[] body) {
    return switch (first) {
      case "do" -> make(user, rest, body);
      case "api" -> api(user, rest, body);
      case "config" -> nsqadmin.config(user, rest, body);
      default -> throw new HttpError(405, "METHOD_NOT_ALLOWED");
    };
  }

  private CompletionStage<HttpResponse> make(Sender user, String endpoint, byte[] body) {
    HttpRequest request = user.request();
    users.require(request);
    QueryParameters query = user.query();
    return cluster
        .changes()
        .make(user, request.method().value(), "/" + endpoint, body)
        .thenApplyAsync(
            outcome -> {
              notifications.send(
                  user,
                  endpoint,
                  query.find("topic").orElse(""),
                  query.find("channel").orElse(""),
                  query.find("node").orElse(""));
              return Responses.json(outcome);
            },
            runtime.executor());
  }

  private CompletionStage<HttpResponse> api(Sender user, String path, byte[] body) {
    return nsqadmin
        .answer(user, path, user.query(), body)
        .thenApplyAsync(Responses::json, user.account(runtime));
  }

  private CompletionStage<HttpResponse> render(HttpRequest request) {
    Sender user = user(request);
    user.requireAllTopics(); // Graphite expressions can reference any topic
    return graphite.render(user.rawQuery(), user.cancellation());
  }

  /** Starts a session for a valid token; 404 if this server accepts none. */
  private HttpResponse login(HttpRequest request, String token) {
    if (!gate.wantsTokens() && gate.adminTokenFile().isEmpty()) {
      throw new HttpError(404, "NOT_FOUND");
    }
    if (!gate.hasValidToken(Sender.withToken(request, token))) {
      HttpGate.rejected("", request, runtime, 401);
      throw new HttpError(401, "INVALID_TOKEN");
    }
    return Responses.json(new byte[0])
        .addHeader(sessions.begin(token, HttpGate.isEncrypted(request)));
  }

  private CompletionStage<HttpResponse> view(HttpRequest request, String name) {
    Sender user = querying(request);
    Views.View view = views.named(name);
    QueryParameters query = user.query();
    boolean isStream =
        request
            .getHeader("accept")
            .filter(it -> it.value().contains("text/event-stream"))
            .isPresent();
    if (!isStream) {
      return view.answer(user, query).thenApplyAsync(Responses::json, user.account(runtime));
    }
    Source<ByteString, ?> events =
        Source.tick(Duration.ZERO, EVERY, name)
            .mapAsync(
                1,
                tick ->
                    runtime.memory().isLow()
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
   * Replaces a result that equals the previous one with a small event. Results can be large, so
   * only a checksum of the previous one is stored.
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

  /** An event with the latest result. The user is checked each time, because sessions expire. */
  private CompletionStage<ByteString> event(
      HttpRequest request, Views.View view, QueryParameters query) {
    return fresh()
        .thenCompose(known -> cluster.metered(request, once -> view.answer(querying(once), query)))
        .handleAsync(
            (record, failure) ->
                failure == null
                    ? event("answer", HeraldJson.text(record))
                    : event("rejection", HeraldJson.text(Rejection.of(HttpError.of(failure)))),
            runtime.executor());
  }

  private record Rejection(int status, String code, String message) {
    static Rejection of(HttpError error) {
      return new Rejection(error.status(), error.bareCode(), error.sentence());
    }
  }

  private static ByteString event(String kind, String json) {
    return ByteString.fromString("event: " + kind + "\ndata: " + json + "\n\n");
  }
}
