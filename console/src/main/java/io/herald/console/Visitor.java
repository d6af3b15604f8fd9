package io.herald.console;

import akka.http.javadsl.model.AttributeKey;
import akka.http.javadsl.model.AttributeKeys;
import akka.http.javadsl.model.HttpEntities;
import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpMethods;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.headers.RawHeader;
import io.herald.http.access.Caller;
import io.herald.http.access.Role;
import io.herald.http.answer.HttpError;
import io.herald.http.route.Exchange;
import io.herald.http.route.HttpGate;
import io.herald.http.route.QueryParameters;
import java.util.Optional;

/**
 * The sender of a request to the console, with the credentials for requests to nodes.
 *
 * @param request the visitor's, with the token of a login in its Authorization header
 */
record Visitor(HttpRequest request, Caller caller) {
  private static final String AUTHORIZATION = "authorization";

  /**
   * Authenticates the sender of a request; 401 if unknown. A login wins over the Authorization
   * header, which may be meant for a proxy. The session of a removed caller ends.
   */
  static Visitor of(HttpRequest request, HttpGate gate, Sessions sessions) {
    Optional<String> token = sessions.token(request);
    try {
      return of(token.map(each -> withToken(request, each)).orElse(request), gate);
    } catch (HttpError unknown) {
      sessions.end(request);
      throw unknown;
    }
  }

  /** The same without logins, for programs. */
  static Visitor of(HttpRequest request, HttpGate gate) {
    return gate.callerOf(request)
        .map(caller -> new Visitor(request, caller))
        .orElseThrow(() -> new HttpError(401, "UNAUTHORIZED"));
  }

  /** The request with this token instead of its own. */
  static HttpRequest withToken(HttpRequest request, String token) {
    return request
        .removeHeader(AUTHORIZATION)
        .addHeader(RawHeader.create("Authorization", "Bearer " + token));
  }

  /** The header {@code Authorization}; empty if there is none. */
  String credentials() {
    return request.getHeader(AUTHORIZATION).map(HttpHeader::value).orElse("");
  }

  /** What the nodes' answers for this visitor are charged to. */
  AnswerMemory memory() {
    return AnswerMemory.of(request);
  }

  /** The request's parameters as they were sent. */
  String rawQuery() {
    return request.getUri().rawQueryString().orElse("");
  }

  QueryParameters query() {
    return QueryParameters.parse(rawQuery());
  }

  /** 403 unless the visitor may read. */
  void requireRead() {
    if (!caller.may(Role.READ)) {
      throw new HttpError(403, "FORBIDDEN");
    }
  }

  /** 403 unless the visitor may read all topics. */
  void requireReadAll() {
    requireRead();
    if (caller.isLimited()) {
      throw new HttpError(403, "FORBIDDEN");
    }
  }

  boolean maySee(String topic) {
    return caller.may(Role.READ) && caller.mayUse(topic);
  }

  /** The same caller's request to an endpoint of this node. */
  HttpRequest ask(String method, String target, byte[] body) {
    HttpRequest ask =
        HttpRequest.create(target)
            .withMethod(HttpMethods.lookup(method).orElseThrow())
            .withEntity(HttpEntities.create(body));
    if (!credentials().isEmpty()) {
      ask = ask.addHeader(RawHeader.create("Authorization", credentials()));
    }
    ask = copy(Exchange.BODY_MEMORY, copy(AnswerMemory.OF_REQUEST, ask));
    return copy(AttributeKeys.sslSession, copy(AttributeKeys.remoteAddress, ask));
  }

  private <T> HttpRequest copy(AttributeKey<T> key, HttpRequest to) {
    return request.getAttribute(key).map(value -> to.addAttribute(key, value)).orElse(to);
  }
}
