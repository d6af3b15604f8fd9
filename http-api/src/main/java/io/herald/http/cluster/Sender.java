package io.herald.http.cluster;

import akka.http.javadsl.model.AttributeKey;
import akka.http.javadsl.model.AttributeKeys;
import akka.http.javadsl.model.HttpEntities;
import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpMethods;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.headers.RawHeader;
import io.herald.broker.auth.Caller;
import io.herald.broker.auth.Role;
import io.herald.broker.request.Cancellation;
import io.herald.http.response.HttpError;
import io.herald.http.route.Exchange;
import io.herald.http.route.HttpGate;
import io.herald.http.route.QueryParameters;
import io.herald.http.server.HttpConnection;
import io.herald.http.server.HttpRuntime;
import io.herald.http.server.QueryTime;
import java.util.regex.Pattern;

/**
 * The sender of a request that involves several nodes, with the credentials for them.
 *
 * @param request the user's request, with any token in its Authorization header
 */
public record Sender(HttpRequest request, Caller caller) {
  private static final String AUTHORIZATION = "authorization";
  private static final Pattern CANCELABLE =
      Pattern.compile("/(m?pub|pub_ext|channel/(receive|redrive))\\?");

  /** Authenticates the sender of a request; 401 if unknown. */
  public static Sender of(HttpRequest request, HttpGate gate) {
    return gate.callerOf(request)
        .map(caller -> new Sender(request, caller))
        .orElseThrow(() -> HttpGate.unauthenticated(request));
  }

  /** A copy of the request with this token replacing the original one. */
  public static HttpRequest withToken(HttpRequest request, String token) {
    return request
        .removeHeader(AUTHORIZATION)
        .addHeader(RawHeader.create("Authorization", "Bearer " + token));
  }

  /** The {@code Authorization} header; empty if there is none. */
  public String credentials() {
    return request.getHeader(AUTHORIZATION).map(HttpHeader::value).orElse("");
  }

  /** The credentials for other nodes; empty unless they are ASCII, which the HTTP client needs. */
  String forwardedCredentials() {
    return credentials().chars().allMatch(each -> each < 128) ? credentials() : "";
  }

  /** The account that node responses for this user are charged to. */
  public ResponseMemory memory() {
    return ResponseMemory.of(request);
  }

  /** Signals that the user has left. */
  public Cancellation cancellation() {
    return request.getAttribute(HttpConnection.CANCELLATION).orElse(Cancellation.NONE);
  }

  /** The same for a request to a node, except for changes, which must reach all nodes. */
  public Cancellation cancellation(String method, String target) {
    boolean isQuery = method.equals("GET") && request.method().value().equals("GET");
    return isQuery || CANCELABLE.matcher(target).lookingAt() ? cancellation() : Cancellation.NONE;
  }

  /**
   * This user, for work that continues after the user has left, because others share its result.
   */
  public Sender detached() {
    return new Sender(request.removeAttribute(HttpConnection.CANCELLATION), caller);
  }

  /** The request's parameters as they were sent. */
  public String rawQuery() {
    return request.getUri().rawQueryString().orElse("");
  }

  public QueryTime.Account account(HttpRuntime runtime) {
    return runtime.queryTime().of(caller.name(), request);
  }

  public QueryParameters query() {
    return QueryParameters.parse(rawQuery());
  }

  /** Fails with 403 unless the user has this role for some topic. */
  public void require(Role role) {
    if (!caller.may(role)) {
      throw new HttpError(403, "FORBIDDEN");
    }
  }

  /** Fails with 403 unless the user may monitor all topics. */
  public void requireAllTopics() {
    require(Role.MONITOR);
    if (caller.isLimited()) {
      throw new HttpError(403, "FORBIDDEN");
    }
  }

  /** Whether the user may read the messages of the topics that it may see. */
  public boolean mayRead() {
    return caller.may(Role.READ);
  }

  public boolean maySee(String topic) {
    return caller.may(Role.MONITOR) && caller.mayUse(topic);
  }

  /** Builds a request from the same caller to one of this node's endpoints. */
  public HttpRequest ask(String method, String target, byte[] body) {
    HttpRequest ask =
        HttpRequest.create(target)
            .withMethod(HttpMethods.lookup(method).orElseThrow())
            .withEntity(HttpEntities.create(body));
    if (!credentials().isEmpty()) {
      ask = ask.addHeader(RawHeader.create("Authorization", credentials()));
    }
    ask = ask.addAttribute(HttpConnection.CANCELLATION, cancellation(method, target));
    ask = copy(Exchange.BODY_MEMORY, copy(ResponseMemory.OF_REQUEST, ask));
    ask = copy(HttpGate.GRANTED, ask).addAttribute(HttpGate.ON_BEHALF, caller);
    return copy(AttributeKeys.sslSession, copy(AttributeKeys.remoteAddress, ask));
  }

  private <T> HttpRequest copy(AttributeKey<T> key, HttpRequest to) {
    return request.getAttribute(key).map(value -> to.addAttribute(key, value)).orElse(to);
  }
}
