package io.herald.http.route;

import akka.actor.Cancellable;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.DispatcherSelector;
import akka.http.javadsl.model.AttributeKeys;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.SslSessionInfo;
import akka.http.javadsl.model.headers.RawHeader;
import io.herald.broker.tls.CertificateSubject;
import io.herald.config.HttpSettings;
import io.herald.config.Settings;
import io.herald.http.access.Caller;
import io.herald.http.access.CallerFile;
import io.herald.http.access.Role;
import io.herald.http.response.HttpError;
import io.herald.http.response.Responses;
import io.herald.http.server.HttpRuntime;
import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.IntSupplier;
import javax.net.ssl.SSLSession;
import javax.security.auth.x500.X500Principal;
import scala.concurrent.ExecutionContextExecutor;

/**
 * Authenticates and authorizes callers: 401 for an unknown token, 403 for a missing role or a
 * forbidden topic. TLS has already verified client certificates, so only their subject is looked up
 * here.
 */
public final class HttpGate implements AutoCloseable {
  private static final String INTERVAL = "herald.http.auth-file-interval";
  private static final String SCHEME = "Bearer ";

  /** The protocol name that Java reports for a session without a handshake. */
  private static final String NO_PROTOCOL = "NONE";

  private final AllowedHosts names;
  private final CallerFile file;
  private final IntSupplier httpsPort;
  private final boolean needsTlsToChange;
  private final Cancellable watch;

  private HttpGate(
      AllowedHosts names,
      CallerFile file,
      IntSupplier httpsPort,
      boolean needsTlsToChange,
      Cancellable watch) {
    this.names = names;
    this.file = file;
    this.httpsPort = httpsPort;
    this.needsTlsToChange = needsTlsToChange;
    this.watch = watch;
  }

  /**
   * Starts a gate for the callers in a file, which it watches for changes. Without a file, it
   * admits every caller.
   *
   * @param httpsPort the port to report in the error when a client certificate, and therefore TLS,
   *     is required
   */
  public static HttpGate start(
      ActorSystem<?> system,
      Settings settings,
      Optional<CallerFile> callers,
      IntSupplier httpsPort) {
    ExecutionContextExecutor blockingExecutor =
        system.dispatchers().lookup(DispatcherSelector.blocking());
    AllowedHosts names = AllowedHosts.of(settings, blockingExecutor);
    Duration interval = system.settings().config().getDuration(INTERVAL);
    Cancellable watch =
        callers
            .map(
                file ->
                    system
                        .scheduler()
                        .scheduleWithFixedDelay(
                            interval, interval, file::reloadIfChanged, blockingExecutor))
            .orElseGet(Cancellable::alreadyCancelled);
    return new HttpGate(names, callers.orElse(null), httpsPort, false, watch);
  }

  /**
   * The same gate for a port with {@code HttpPort.Scheme.HTTPS_TO_CHANGE}.
   *
   * @param port the port to report in the error for a change without TLS
   */
  public HttpGate needingTlsToChange(IntSupplier port) {
    return new HttpGate(names, file, port, true, Cancellable.alreadyCancelled());
  }

  @Override
  public void close() {
    watch.cancel();
  }

  public boolean isOpen() {
    return file == null;
  }

  public boolean wantsTokens() {
    return !isOpen() && file.auth() == HttpSettings.Auth.TOKEN;
  }

  /**
   * The caller of a request, for sites that have no {@link Access}; empty if the caller is unknown.
   */
  public Optional<Caller> callerOf(HttpRequest request) {
    if (isOpen()) {
      return Optional.of(Caller.ANONYMOUS);
    }
    return wantsTokens()
        ? tokenOf(request).flatMap(file.callers()::ofToken)
        : subjectOf(request).flatMap(file.callers()::ofSubject);
  }

  /**
   * The error for a page request if authentication is disabled and the browser addresses this node
   * by another site's name; otherwise empty.
   */
  public Optional<HttpError> foreignHost(HttpRequest request) {
    return isOpen() ? names.foreignHost(request) : Optional.empty();
  }

  /**
   * The error for a cross-site browser request. Empty if the request comes from one of this node's
   * pages, or from a non-browser client, which sends no Origin.
   */
  public Optional<HttpError> foreignPage(HttpRequest request) {
    return names
        .foreignPage(request)
        .or(
            () ->
                request.getHeader("origin").isPresent() ? foreignHost(request) : Optional.empty());
  }

  /**
   * Records a request that a site rejected itself.
   *
   * @param who the caller's name; empty if unknown
   */
  public static void refused(String who, HttpRequest request, HttpRuntime runtime, int status) {
    AuditLog.refused(who, new Exchange(request, runtime, ""), status);
  }

  /**
   * Checks a request. Returns the error response, or sets the exchange's caller and returns empty.
   */
  Optional<HttpResponse> refusal(Exchange exchange, Access access) {
    Optional<HttpResponse> plain = refusalWithoutTls(exchange, access);
    if (plain.isPresent()) {
      return plain;
    }
    if (!access.allowsCrossSite()
        && !wantsTokens()) { // browsers present certificates automatically
      Optional<HttpError> foreign = foreignPage(exchange.request());
      if (foreign.isPresent()) {
        return refuse("", exchange, Responses.problem(foreign.get()));
      }
    }
    if (isOpen()) {
      return Optional.empty();
    }
    Optional<Caller> caller = callerOf(exchange.request());
    if (access == Access.OPEN) {
      if (caller.filter(known -> known.may(Role.READ) && !known.isLimited()).isEmpty()) {
        exchange.restrict();
      }
      return Optional.empty();
    }
    return caller.isPresent()
        ? refusalOf(caller.get(), exchange, access)
        : wantsTokens()
            ? refuse("", exchange, unauthorized(exchange))
            : refuseUnknownCertificate(exchange);
  }

  /** Rejects a change that requires TLS but arrived without it, on any port. */
  Optional<HttpResponse> refusalWithoutTls(Exchange exchange, Access access) {
    return needsTlsToChange && access.isAudited() && !isEncrypted(exchange.request())
        ? refuse("", exchange, exchange.tlsRequired(httpsPort.getAsInt()))
        : Optional.empty();
  }

  private static HttpResponse unauthorized(Exchange exchange) {
    return exchange
        .refusal(new HttpError(401, "UNAUTHORIZED"))
        .addHeader(RawHeader.create("WWW-Authenticate", "Bearer realm=\"herald\""));
  }

  /** Rejects a request without a certificate, or with one that is not in the callers file. */
  private Optional<HttpResponse> refuseUnknownCertificate(Exchange exchange) {
    return subjectOf(exchange.request())
        .map(X500Principal::getName)
        .map(name -> refuse(name, exchange, exchange.refusal(new HttpError(403, "FORBIDDEN"))))
        .orElseGet(() -> refuse("", exchange, exchange.tlsRequired(httpsPort.getAsInt())));
  }

  /** Checks the roles and topics of an authenticated caller. */
  static Optional<HttpResponse> refusalOf(Caller caller, Exchange exchange, Access access) {
    exchange.caller(caller);
    List<String> topics = caller.isLimited() ? topics(exchange) : List.of("");
    return topics.stream().allMatch(topic -> access.isGranted(caller, topic))
        ? Optional.empty()
        : refuse(caller.name(), exchange, exchange.refusal(new HttpError(403, "FORBIDDEN")));
  }

  /**
   * Every value of the parameter, so that it does not matter which one a route or another server
   * uses; a single empty name if there is none.
   */
  private static List<String> topics(Exchange exchange) {
    try {
      List<String> topics = exchange.query().all("topic");
      return topics.isEmpty() ? List.of("") : topics;
    } catch (HttpError malformed) {
      return List.of("");
    }
  }

  /** The error for a request that also uses a forbidden topic that is not in its query. */
  static HttpError forbidden(TopicName topic) {
    return new HttpError(
        403,
        "FORBIDDEN",
        "the request also uses topic " + topic + ", to which this caller has no access");
  }

  private static Optional<HttpResponse> refuse(String who, Exchange exchange, HttpResponse answer) {
    AuditLog.refused(who, exchange, answer.status().intValue());
    return Optional.of(answer);
  }

  private static Optional<String> tokenOf(HttpRequest request) {
    return request
        .getHeader("authorization")
        .map(header -> header.value().strip())
        .filter(value -> value.regionMatches(true, 0, SCHEME, 0, SCHEME.length()))
        .map(value -> value.substring(SCHEME.length()).strip());
  }

  /**
   * Whether a request arrived over TLS. On a port that also accepts plain HTTP, unencrypted
   * requests have a session without a protocol.
   */
  private static boolean isEncrypted(HttpRequest request) {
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
