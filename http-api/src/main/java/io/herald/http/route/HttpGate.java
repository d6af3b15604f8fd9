package io.herald.http.route;

import akka.actor.typed.ActorSystem;
import akka.actor.typed.DispatcherSelector;
import akka.http.javadsl.model.AttributeKey;
import akka.http.javadsl.model.AttributeKeys;
import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpProtocols;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.RemoteAddress;
import akka.http.javadsl.model.SslSessionInfo;
import akka.http.javadsl.model.headers.RawHeader;
import akka.stream.javadsl.Flow;
import akka.util.ByteString;
import io.herald.broker.auth.AuthGrant;
import io.herald.broker.auth.AuthServers.AuthFailure;
import io.herald.broker.auth.Authenticator;
import io.herald.broker.auth.Authenticator.Credentials;
import io.herald.broker.auth.Caller;
import io.herald.broker.auth.DefaultAccess;
import io.herald.broker.auth.Role;
import io.herald.broker.auth.TokenProof;
import io.herald.broker.connection.LocalPeer;
import io.herald.broker.redrive.DeadLetterGuard;
import io.herald.broker.request.Cancellation.Signal;
import io.herald.broker.tls.CertificateSubject;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.config.AuthSettings.Auth;
import io.herald.config.Settings;
import io.herald.http.operation.Access;
import io.herald.http.response.HttpError;
import io.herald.http.response.Responses;
import io.herald.http.server.HttpConnection;
import io.herald.http.server.HttpPort.Scheme;
import io.herald.http.server.HttpRuntime;
import io.herald.http.server.HttpSite;
import io.herald.protocol.deadletter.DeadLetterTopic;
import io.herald.protocol.name.TopicName;
import io.netty.util.NetUtil;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.IntSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import javax.net.ssl.SSLSession;
import javax.security.auth.x500.X500Principal;

/**
 * Authenticates and authorizes callers: 401 for a missing or invalid token, 403 for a missing role
 * or a forbidden topic. TLS has already verified client certificates, so only their subject is
 * looked up here. Without {@code --auth}, {@link DefaultAccess} decides, and a guest that lacks a
 * role gets 401, because the admin token would help.
 */
public final class HttpGate {
  /** What the auth servers have granted for a request's bearer token. */
  public static final AttributeKey<Granted> GRANTED =
      AttributeKey.create("herald-granted", Granted.class);

  /** The caller for whom the console asks its own node, which has no {@code --auth}. */
  public static final AttributeKey<Caller> ON_BEHALF =
      AttributeKey.create("herald-on-behalf", Caller.class);

  /**
   * The admin token of a node that forwards an administrator's request. The Authorization header
   * keeps the user's own token, which the other node may already need while --auth is rolled out.
   * The name does not begin with "Herald-", because a publish rejects unknown headers that do.
   */
  private static final String VOUCHER = "X-Herald-Admin-Token";

  private static final Pattern CONSUMING =
      Pattern.compile("/channel/(receive|finish|requeue|touch)");

  /** The bearer token about which no auth server could decide. */
  private static final AttributeKey<Undecided> UNDECIDED =
      AttributeKey.create("herald-undecided", Undecided.class);

  private static final String BEARER = "Bearer ";
  private static final String CHALLENGE = "Bearer realm=\"herald\"";

  /** The protocol name that Java reports for a session without a handshake. */
  private static final String NO_PROTOCOL = "NONE";

  /** A caller from an auth server, which is valid only together with its secret. */
  public record Granted(String secret, Caller caller) {
    /** Omits the secret. */
    @Override
    public String toString() {
      return caller.name();
    }
  }

  private record Undecided(String secret) {
    /** Omits the secret. */
    @Override
    public String toString() {
      return "undecided";
    }
  }

  private final AllowedHosts names;
  private final Authenticator authenticator;
  private final IntSupplier httpsPort;
  private final Scheme scheme;
  private final Predicate<InetAddress> isNsqd;

  private HttpGate(
      AllowedHosts names,
      Authenticator authenticator,
      IntSupplier httpsPort,
      Scheme scheme,
      Predicate<InetAddress> isNsqd) {
    this.names = names;
    this.authenticator = authenticator;
    this.httpsPort = httpsPort;
    this.scheme = scheme;
    this.isNsqd = isNsqd;
  }

  /**
   * Creates a gate.
   *
   * @param httpsPort the port to report in the error when a client certificate, and therefore TLS,
   *     is required
   */
  public static HttpGate of(
      ActorSystem<?> system,
      Settings settings,
      Authenticator authenticator,
      IntSupplier httpsPort) {
    Executor blocking = system.dispatchers().lookup(DispatcherSelector.blocking());
    return new HttpGate(
        AllowedHosts.of(settings, blocking), authenticator, httpsPort, Scheme.HTTP, any -> false);
  }

  /** Creates the gate of a standalone nsqlookupd or nsqadmin. */
  public static HttpGate open(ActorSystem<?> system, Settings settings) {
    return of(system, settings, Authenticator.standalone(settings), () -> 0);
  }

  /**
   * The same gate for the lookup endpoints.
   *
   * @param lookups the scheme of the lookup port, which says which requests require TLS
   * @param port the port to report in the error for such a request without TLS
   * @param isRegistered whether an nsqd at this address is registered; see {@link
   *     Access#FIND_CHANNELS}
   */
  public HttpGate forLookups(
      Scheme lookups, IntSupplier port, Predicate<InetAddress> isRegistered) {
    return new HttpGate(names, authenticator, port, lookups, isRegistered);
  }

  public boolean isOpen() {
    return authenticator.auth() == Auth.NONE;
  }

  public boolean wantsTokens() {
    return authenticator.auth() == Auth.TOKEN;
  }

  /**
   * The caller of a request, for sites that have no {@link Access}; empty if the caller is unknown.
   * A known caller also authenticates the connection.
   */
  public Optional<Caller> callerOf(HttpRequest request) {
    Optional<Caller> granted =
        request
            .getAttribute(GRANTED)
            .filter(each -> each.secret.equals(tokenOf(request)))
            .map(Granted::caller);
    if (isOpen()) {
      return request.getAttribute(ON_BEHALF).or(() -> Optional.of(byDefault(request, granted)));
    }
    Optional<Caller> caller = authenticator.listed(credentialsOf(request)).or(() -> granted);
    if (caller.isPresent()) {
      request.getAttribute(HttpConnection.OF_REQUEST).ifPresent(HttpConnection::authenticated);
    }
    return caller;
  }

  private Caller byDefault(HttpRequest request, Optional<Caller> granted) {
    DefaultAccess defaults = authenticator.defaults();
    Optional<HttpConnection> connection = request.getAttribute(HttpConnection.OF_REQUEST);
    Optional<InetSocketAddress> reached = connection.map(HttpConnection::reached);
    if (request.getHeader(VOUCHER).filter(it -> defaults.isAdminToken(it.value())).isPresent()
        || reached.filter(address -> defaults.isProof(tokenOf(request), address)).isPresent()) {
      return Caller.ANONYMOUS;
    }
    return defaults.overHttp(
        credentialsOf(request),
        connection.filter(it -> it.localPeer().isTrusted()).isPresent(),
        isRelayed(request),
        reached.map(InetSocketAddress::getAddress).orElse(null),
        granted);
  }

  /**
   * Handles a request once it is known whether its sender is a trusted {@link LocalPeer}, and
   * offers a rejected guest a {@link TokenProof}.
   */
  public CompletionStage<HttpResponse> identifying(
      HttpRequest request, HttpRuntime runtime, Supplier<CompletionStage<HttpResponse>> handler) {
    if (!isOpen() || !callerOf(request).orElseThrow().isGuest()) {
      return handler.get();
    }
    return request
        .getAttribute(HttpConnection.OF_REQUEST)
        .map(HttpConnection::localPeer)
        .filter(LocalPeer::needsLookup)
        .map(peer -> peer.lookUp().thenComposeAsync(done -> handler.get(), runtime.executor()))
        .orElseGet(handler)
        .thenApply(this::withChallenge);
  }

  private HttpResponse withChallenge(HttpResponse answer) {
    return answer.status().intValue() != 401
        ? answer
        : authenticator
            .defaults()
            .challenge()
            .map(it -> answer.addHeader(RawHeader.create(TokenProof.HEADER, it)))
            .orElse(answer);
  }

  /**
   * Whether a request is allowed even for a guest, and is not audited, which saves the cost of
   * {@link #identifying}.
   */
  boolean needsNoMoreRights(Exchange exchange, Access access) {
    return !isOpen()
        || (!access.isAudited()
            && !(access == Access.CONSUME && hasDeadLetterName(exchange))
            && isGranted(
                callerOf(exchange.request()).orElseThrow(), exchange, needed(exchange, access)));
  }

  /**
   * Whether a proxy may have passed a request on. By default, nginx adds no header, but it uses
   * HTTP/1.0, which no browser and none of Herald's commands does.
   */
  private static boolean isRelayed(HttpRequest request) {
    for (HttpHeader header : request.getHeaders()) {
      if (isAddedByProxy(header.lowercaseName())) {
        return true;
      }
    }
    return request.protocol().equals(HttpProtocols.HTTP_1_0);
  }

  private static boolean isAddedByProxy(String header) {
    return header.equals("forwarded")
        || header.equals("via")
        || header.startsWith("x-forwarded-")
        || header.startsWith("x-envoy-")
        || header.endsWith("-real-ip")
        || header.endsWith("-client-ip")
        || header.endsWith("-connecting-ip");
  }

  /**
   * The headers that give a forwarded request the rights of its caller, whatever the address from
   * which this server connects.
   *
   * @param isMember whether the request goes to a node of this cluster, which may see secrets
   */
  public Map<String, String> headersToForward(Caller caller, boolean isMember) {
    if (caller.isGuest()) {
      return Map.of("Forwarded", "for=unknown");
    }
    return isMember ? Map.of(VOUCHER, authenticator.defaults().token()) : Map.of();
  }

  /** The file with the admin token; empty if this server has none. */
  public Optional<Path> adminTokenFile() {
    return authenticator.defaults().tokenFile();
  }

  /** Whether a request has a token with which a user can log in. */
  public boolean hasValidToken(HttpRequest request) {
    return isOpen()
        ? authenticator.defaults().isAdminToken(tokenOf(request))
        : callerOf(request).isPresent();
  }

  /** The error for a caller that lacks a role. */
  public HttpError denial(Caller caller, Role lacking) {
    return caller.isGuest()
        ? new HttpError(401, "ADMIN_TOKEN_REQUIRED", authenticator.defaults().advice(lacking))
        : new HttpError(403, "FORBIDDEN");
  }

  /**
   * Wraps a site so that the auth servers are asked about each request whose bearer token is not in
   * the callers file. Their responses are not cached, because HTTP has no session to store them in.
   */
  public HttpSite askingAuthServers(HttpSite site, HttpRuntime runtime) {
    if (!authenticator.hasServers()) {
      return site;
    }
    return request -> {
      Optional<CompletableFuture<AuthGrant>> query =
          needsGrant(request) ? authenticator.query(credentialsOf(request)) : Optional.empty();
      if (query.isEmpty()) {
        return site.handle(request);
      }
      CompletableFuture<AuthGrant> asked = query.get();
      request
          .getAttribute(HttpConnection.CANCELLATION)
          .ifPresent(client -> client.during(asked, Signal.CLOSED, () -> asked.cancel(false)));
      return asked
          .handleAsync(
              (grant, failure) ->
                  failure == null || AuthFailure.isDenial(failure)
                      ? handle(site, request, grant, runtime)
                      : site.handle(
                          request.addAttribute(UNDECIDED, new Undecided(tokenOf(request)))),
              runtime.executor())
          .thenCompose(response -> response);
    };
  }

  /** Without {@code --auth}, only a guest's consuming depends on the auth servers. */
  private boolean needsGrant(HttpRequest request) {
    if (tokenOf(request).isEmpty()) {
      return false;
    }
    return isOpen()
        ? CONSUMING.matcher(request.getUri().getPathString()).matches()
            && callerOf(request).orElseThrow().isGuest()
        : callerOf(request).isEmpty();
  }

  /** Handles a request about which an auth server has decided; the grant is null after a denial. */
  private static CompletionStage<HttpResponse> handle(
      HttpSite site, HttpRequest request, AuthGrant grant, HttpRuntime runtime) {
    if (grant == null || grant.caller().permissions().isEmpty()) {
      return site.handle(request); // the site rejects and audits it
    }
    HeapBudget budget = runtime.memory().budget();
    if (!budget.tryTake(grant.heapBytes())) {
      request.discardEntityBytes(runtime.materializer());
      return CompletableFuture.completedFuture(Responses.problem(HttpError.lowOnMemory()));
    }
    return CompletableFuture.completedFuture(
            request.addAttribute(GRANTED, new Granted(tokenOf(request), grant.caller())))
        .thenCompose(site::handle)
        .whenComplete((response, failure) -> budget.add(-grant.heapBytes()));
  }

  private static boolean isUndecided(HttpRequest request) {
    return request.getAttribute(UNDECIDED).equals(Optional.of(new Undecided(tokenOf(request))));
  }

  /**
   * The error for an unknown caller: 401, which tells a missing token from an invalid one, or 503
   * if the auth servers are unavailable, because log shippers drop their batch after a 401.
   */
  public static HttpError unauthenticated(HttpRequest request) {
    if (isUndecided(request)) {
      return new HttpError(503, "NOT_AVAILABLE", "no auth server is available; try again later");
    }
    return new HttpError(401, tokenOf(request).isEmpty() ? "UNAUTHORIZED" : "INVALID_TOKEN");
  }

  /**
   * The error for a page request if authentication is disabled and the browser addresses this node
   * by another site's name; otherwise empty.
   */
  public Optional<HttpError> foreignHost(HttpRequest request) {
    return isOpen() ? names.foreignHost(request) : Optional.empty();
  }

  /**
   * The error for a request from another site's page. Empty if the request comes from one of this
   * node's pages, or not from a browser.
   *
   * @param isLinkable whether a GET is cheap and has no effect, so that any site may link to it
   */
  public Optional<HttpError> foreignPage(HttpRequest request, boolean isLinkable) {
    return names.foreignPage(request, isLinkable, isOpen());
  }

  /** A page cannot know a token, whereas browsers present certificates automatically. */
  private Optional<HttpError> foreignPage(HttpRequest request, Access access) {
    return wantsTokens() && !tokenOf(request).isEmpty()
        ? Optional.empty()
        : names.foreignPage(request, access.allowsCrossSite(), isOpen() || !isEncrypted(request));
  }

  /**
   * Records a request that a site rejected itself.
   *
   * @param who the caller's name; empty if unknown
   */
  public static void rejected(String who, HttpRequest request, HttpRuntime runtime, int status) {
    AuditLog.rejected(who, new Exchange(request, runtime, ""), status);
  }

  /**
   * Checks a request. Returns the error response, or sets the exchange's caller and returns empty.
   */
  Optional<HttpResponse> rejection(Exchange exchange, Access access) {
    Optional<HttpError> foreign = foreignPage(exchange.request(), access);
    if (foreign.isPresent()) {
      return reject("", exchange, Responses.problem(foreign.get()));
    }
    if (access == Access.FIND_CHANNELS && isFromRegisteredNsqd(exchange.request())) {
      return Optional.empty();
    }
    Optional<HttpResponse> plain = rejectionWithoutTls(exchange, access);
    if (plain.isPresent()) {
      return plain;
    }
    Optional<Caller> caller = callerOf(exchange.request());
    if (isOpen()) {
      return rejectionOf(caller.orElseThrow(), exchange, access);
    }
    if (access == Access.OPEN) {
      if (caller.filter(known -> known.may(Role.MONITOR) && !known.isLimited()).isEmpty()) {
        exchange.restrict();
      }
      return Optional.empty();
    }
    if (caller.isEmpty() && isUndecided(exchange.request())) {
      return Optional.of(exchange.rejection(unauthenticated(exchange.request())));
    }
    if (caller.isEmpty()) {
      return wantsTokens()
          ? reject("", exchange, challenge(exchange))
          : rejectUnknownCertificate(exchange);
    }
    exchange.admittedBy(new Admission(exchange, access));
    return rejectionOf(caller.get(), exchange, access);
  }

  /** A caller with credentials is not an nsqd, even if it shares a machine with one. */
  private boolean isFromRegisteredNsqd(HttpRequest request) {
    return !isOpen()
        && tokenOf(request).isEmpty()
        && subjectOf(request).isEmpty()
        && addressOf(request).filter(isNsqd).isPresent();
  }

  /** Checks an admitted request again, for requests that can outlast their caller's rights. */
  final class Admission {
    private final Exchange exchange;
    private final Access access;

    private Admission(Exchange exchange, Access access) {
      this.exchange = exchange;
      this.access = access;
    }

    private Optional<HttpError> revocation() {
      Optional<Caller> caller = callerOf(exchange.request());
      if (caller.isEmpty() && wantsTokens()) {
        return Optional.of(unauthenticated(exchange.request()));
      }
      caller.ifPresent(exchange::caller); // its topics may have changed, for later checks
      return caller.filter(known -> isGranted(known, exchange, access)).isPresent()
          ? Optional.empty()
          : Optional.of(new HttpError(403, "FORBIDDEN"));
    }

    /** Throws the 401 or 403 error if the caller has lost its access. */
    void require() {
      Optional<HttpError> revoked = revocation();
      if (revoked.isPresent()) {
        throw revoked.get();
      }
    }

    /**
     * Returns the result of the work. If the caller loses its access first, fails with 401 or 403
     * and runs {@code cancel}.
     */
    <T> CompletionStage<T> whileAuthorized(CompletionStage<T> work, Runnable cancel) {
      CompletableFuture<T> result = new CompletableFuture<>();
      Runnable check =
          () -> revocation().filter(result::completeExceptionally).ifPresent(error -> cancel.run());
      authenticator.addReloadListener(check);
      check.run(); // the file may have been reloaded since the request was admitted
      var unused =
          work.whenComplete(
              (value, failure) -> {
                authenticator.removeReloadListener(check);
                if (failure == null) {
                  result.complete(value);
                } else {
                  result.completeExceptionally(failure);
                }
              });
      return result;
    }

    /** Returns a streamed response that breaks off when the caller loses its access. */
    HttpResponse whileAuthorized(HttpResponse streamed) {
      return streamed.transformEntityDataBytes(
          Flow.of(ByteString.class)
              .map(
                  chunk -> {
                    require();
                    return chunk;
                  }));
    }
  }

  /** Rejects a request that requires TLS but arrived without it, on any port. */
  Optional<HttpResponse> rejectionWithoutTls(Exchange exchange, Access access) {
    boolean needsTls =
        (scheme == Scheme.HTTPS_TO_CHANGE && access.isAudited())
            || (scheme == Scheme.HTTPS_TO_AUTHENTICATE && access != Access.OPEN);
    return needsTls && !isEncrypted(exchange.request())
        ? reject("", exchange, exchange.tlsRequired(httpsPort.getAsInt()))
        : Optional.empty();
  }

  /** The 401 response, with the header of RFC 6750, section 3. */
  private static HttpResponse challenge(Exchange exchange) {
    String error = tokenOf(exchange.request()).isEmpty() ? "" : ", error=\"invalid_token\"";
    return exchange
        .rejection(unauthenticated(exchange.request()))
        .addHeader(RawHeader.create("WWW-Authenticate", CHALLENGE + error));
  }

  /** Rejects a request without a certificate, or with one that is not in the callers file. */
  private Optional<HttpResponse> rejectUnknownCertificate(Exchange exchange) {
    return subjectOf(exchange.request())
        .map(X500Principal::getName)
        .map(name -> reject(name, exchange, exchange.rejection(new HttpError(403, "FORBIDDEN"))))
        .orElseGet(() -> reject("", exchange, exchange.tlsRequired(httpsPort.getAsInt())));
  }

  /** Checks the roles and topics of an authenticated caller. */
  Optional<HttpResponse> rejectionOf(Caller caller, Exchange exchange, Access access) {
    exchange.caller(caller);
    Access needed = needed(exchange, access);
    if (isGranted(caller, exchange, needed)) {
      return Optional.empty();
    } else if (isUndecided(exchange.request())) {
      return Optional.of(exchange.rejection(unauthenticated(exchange.request())));
    }
    HttpError error = denial(caller, needed.role());
    if (!caller.isGuest()) {
      return reject(AuditLog.who(caller), exchange, exchange.rejection(error));
    }
    if (!tokenOf(exchange.request()).isEmpty()) {
      error = error.withMessage("the token does not grant this; " + error.sentence());
    }
    return reject( // in Herald's format on every route, because NSQ's has no room for the advice
        AuditLog.who(caller),
        exchange,
        Responses.problem(error).addHeader(RawHeader.create("WWW-Authenticate", CHALLENGE)));
  }

  /**
   * Two uses of NSQ's routes could reveal finished messages: starting a channel among them, and
   * deleting the channel by which {@link DeadLetterGuard} recognizes a dead-letter topic.
   */
  private static Access needed(Exchange exchange, Access access) {
    boolean reveals =
        switch (access == Access.MANAGE_TOPIC ? exchange.path() : "") {
          case "/channel/create" -> !exchange.queryOrEmpty("from").isEmpty();
          case "/channel/delete" ->
              hasDeadLetterName(exchange)
                  && values(exchange, "channel").contains(DeadLetterTopic.REDRIVE.value());
          default -> false;
        };
    return reveals ? Access.ADMIN_TOPIC : access;
  }

  private static boolean hasDeadLetterName(Exchange exchange) {
    return values(exchange, "topic").stream().anyMatch(DeadLetterTopic::hasDefaultForm);
  }

  private static boolean isGranted(Caller caller, Exchange exchange, Access access) {
    if (!access.dependsOnNames(caller)) {
      return access.isGranted(caller, "", "");
    }
    List<String> topics = values(exchange, "topic");
    List<String> channels = values(exchange, "channel");
    // Routes use the first pair. Checking all pairs would take quadratic time.
    return topics.stream().allMatch(topic -> access.isGranted(caller, topic, channels.get(0)))
        && channels.stream().allMatch(channel -> access.isGranted(caller, topics.get(0), channel));
  }

  /**
   * Every value of a parameter, so that it does not matter which one a route or another server
   * uses; a single empty value if there is none.
   */
  private static List<String> values(Exchange exchange, String parameter) {
    try {
      List<String> values = exchange.query().all(parameter);
      return values.isEmpty() ? List.of("") : values;
    } catch (HttpError malformed) {
      return List.of("");
    }
  }

  /** The error for a request that also uses a forbidden topic that is not in its query. */
  public static HttpError forbidden(TopicName topic) {
    return new HttpError(
        403,
        "FORBIDDEN",
        "the request also uses topic " + topic + ", to which this caller has no access");
  }

  private static Optional<HttpResponse> reject(String who, Exchange exchange, HttpResponse answer) {
    AuditLog.rejected(who, exchange, answer.status().intValue());
    return Optional.of(answer);
  }

  private static Credentials credentialsOf(HttpRequest request) {
    String remoteIp = addressOf(request).map(NetUtil::toAddressString).orElse("");
    byte[] secret = tokenOf(request).getBytes(StandardCharsets.UTF_8);
    return new Credentials(remoteIp, isEncrypted(request), secret, subjectOf(request));
  }

  private static Optional<InetAddress> addressOf(HttpRequest request) {
    return request.getAttribute(AttributeKeys.remoteAddress).flatMap(RemoteAddress::getAddress);
  }

  /** The bearer token; empty if there is none. */
  private static String tokenOf(HttpRequest request) {
    return request
        .getHeader("authorization")
        .map(header -> header.value().strip())
        .filter(value -> value.regionMatches(true, 0, BEARER, 0, BEARER.length()))
        .map(value -> value.substring(BEARER.length()).strip())
        .orElse("");
  }

  /**
   * Whether a request arrived over TLS. On a port that also accepts plain HTTP, unencrypted
   * requests have a session without a protocol.
   */
  public static boolean isEncrypted(HttpRequest request) {
    return session(request).filter(tls -> !tls.getProtocol().equals(NO_PROTOCOL)).isPresent();
  }

  /** The subject of the client's certificate; empty without TLS. */
  private static Optional<X500Principal> subjectOf(HttpRequest request) {
    return session(request).flatMap(CertificateSubject::of);
  }

  private static Optional<SSLSession> session(HttpRequest request) {
    return request.getAttribute(AttributeKeys.sslSession).map(SslSessionInfo::getSession);
  }
}
