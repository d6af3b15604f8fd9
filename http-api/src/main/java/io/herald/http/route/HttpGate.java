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
import io.herald.http.answer.Answer;
import io.herald.http.answer.HttpError;
import io.herald.http.server.HttpRuntime;
import io.herald.http.server.HttpSite;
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
 * foreign topic. TLS has verified client certificates before, so only their subject is looked up
 * here.
 */
public final class HttpGate implements AutoCloseable {
  private static final String INTERVAL = "herald.http.auth-file-interval";
  private static final String SCHEME = "Bearer ";

  /** The protocol name that Java reports for a session without a handshake. */
  private static final String NO_PROTOCOL = "NONE";

  private final OwnNames names;
  private final CallerFile file;
  private final IntSupplier httpsPort;
  private final boolean needsTlsToChange;
  private final Cancellable watch;

  private HttpGate(
      OwnNames names,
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
   * Starts a gate for the callers of a file, which it watches for changes; without a file, it
   * admits every caller.
   *
   * @param httpsPort named in the refusal if a client certificate, and so TLS, is required
   */
  public static HttpGate start(
      ActorSystem<?> system,
      Settings settings,
      Optional<CallerFile> callers,
      IntSupplier httpsPort) {
    ExecutionContextExecutor patient = system.dispatchers().lookup(DispatcherSelector.blocking());
    OwnNames names = OwnNames.of(settings, patient);
    Duration interval = system.settings().config().getDuration(INTERVAL);
    Cancellable watch =
        callers
            .map(
                file ->
                    system
                        .scheduler()
                        .scheduleWithFixedDelay(interval, interval, file::reloadIfChanged, patient))
            .orElseGet(Cancellable::alreadyCancelled);
    return new HttpGate(names, callers.orElse(null), httpsPort, false, watch);
  }

  /**
   * The same gate for a port with {@code HttpPort.Scheme.HTTPS_TO_CHANGE}.
   *
   * @param port named in the refusal of changes without TLS
   */
  public HttpGate needingTlsToChange(IntSupplier port) {
    return new HttpGate(names, file, port, true, Cancellable.alreadyCancelled());
  }

  /**
   * Plain HTTP where TLS is required: every request, /ping too, is 403 with the port of HTTPS
   * (nsqd, http.go, ServeHTTP).
   *
   * @param httpsPort asked at each request, because it is known only when it is bound
   */
  public static HttpSite requiringTls(HttpRuntime runtime, IntSupplier httpsPort) {
    return request ->
        new Exchange(request, runtime, "")
            .drainRest()
            .handle((done, failure) -> Answer.tlsRequired(httpsPort.getAsInt()));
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

  /** The caller of a request, for sites that have no {@link Access}; empty if that is unknown. */
  public Optional<Caller> callerOf(HttpRequest request) {
    if (isOpen()) {
      return Optional.of(Caller.ANYBODY);
    }
    return wantsTokens()
        ? tokenOf(request).flatMap(file.callers()::ofToken)
        : subjectOf(request).flatMap(file.callers()::ofSubject);
  }

  /**
   * The reason to refuse a request for a page: callers are not authenticated, and the browser
   * addresses this node by another site's name. Empty otherwise.
   */
  public Optional<HttpError> foreignHost(HttpRequest request) {
    return isOpen() ? names.foreignHost(request) : Optional.empty();
  }

  /**
   * Why a request is refused: a browser sends it for a page of another site. Empty if it comes from
   * a page of this node, or from a program that is no browser and so sends no Origin.
   */
  public Optional<HttpError> foreignPage(HttpRequest request) {
    return names
        .foreignPage(request)
        .or(
            () ->
                request.getHeader("origin").isPresent() ? foreignHost(request) : Optional.empty());
  }

  /**
   * Records what a site has refused by itself.
   *
   * @param who empty if the caller is unknown
   */
  public static void refused(String who, HttpRequest request, HttpRuntime runtime, int status) {
    AuditLog.refused(who, new Exchange(request, runtime, ""), status);
  }

  /** Checks a request: returns the refusal, or empty after setting the exchange's caller. */
  Optional<HttpResponse> refusal(Exchange exchange, Access access) {
    Optional<HttpResponse> plain = refusalWithoutTls(exchange, access);
    if (plain.isPresent()) {
      return plain;
    }
    if (!access.isForPages() && !wantsTokens()) { // a browser shows certificates by itself
      Optional<HttpError> foreign = foreignPage(exchange.request());
      if (foreign.isPresent()) {
        return refuse("", exchange, Answer.problem(foreign.get()));
      }
    }
    if (isOpen() || access == Access.OPEN) {
      return Optional.empty();
    }
    Optional<Caller> caller = callerOf(exchange.request());
    return caller.isPresent()
        ? refusalOf(caller.get(), exchange, access)
        : wantsTokens()
            ? refuse("", exchange, unauthorized(exchange))
            : refuseUnknownCertificate(exchange);
  }

  /** Refuses a change that needs TLS and has arrived without it, at whichever port. */
  Optional<HttpResponse> refusalWithoutTls(Exchange exchange, Access access) {
    return needsTlsToChange && access.isAudited() && !isEncrypted(exchange.request())
        ? refuse("", exchange, Answer.tlsRequired(httpsPort.getAsInt()))
        : Optional.empty();
  }

  private static HttpResponse unauthorized(Exchange exchange) {
    return exchange
        .refusal(new HttpError(401, "UNAUTHORIZED"))
        .addHeader(RawHeader.create("WWW-Authenticate", "Bearer realm=\"herald\""));
  }

  /** Refuses a request without a certificate, or with one that is not in the callers file. */
  private Optional<HttpResponse> refuseUnknownCertificate(Exchange exchange) {
    return subjectOf(exchange.request())
        .map(X500Principal::getName)
        .map(name -> refuse(name, exchange, exchange.refusal(new HttpError(403, "FORBIDDEN"))))
        .orElseGet(() -> refuse("", exchange, Answer.tlsRequired(httpsPort.getAsInt())));
  }

  /** Checks the roles and topics of a caller who is authenticated already. */
  static Optional<HttpResponse> refusalOf(Caller caller, Exchange exchange, Access access) {
    exchange.caller(caller);
    List<String> topics = caller.isLimited() ? topics(exchange) : List.of("");
    return topics.stream().allMatch(topic -> access.isGranted(caller, topic))
        ? Optional.empty()
        : refuse(caller.name(), exchange, exchange.refusal(new HttpError(403, "FORBIDDEN")));
  }

  /**
   * Every value of the parameter, so that it does not matter which one a route or another server
   * takes; one empty name if there is none.
   */
  private static List<String> topics(Exchange exchange) {
    try {
      List<String> topics = exchange.query().all("topic");
      return topics.isEmpty() ? List.of("") : topics;
    } catch (HttpError malformed) {
      return List.of("");
    }
  }

  /** The refusal of a request that would use another topic besides that of its query. */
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

  /** A port that also takes plain HTTP gives such requests a session without a protocol. */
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
