package io.herald.http.server;

import akka.http.javadsl.model.AttributeKeys;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.RemoteAddress;
import akka.http.javadsl.model.SslSessionInfo;
import io.herald.broker.request.Cancellation;
import io.herald.http.response.HttpError;
import io.herald.http.response.Responses;
import io.netty.channel.EventLoop;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import javax.net.ssl.SSLEngine;

/**
 * Passes the requests of one {@link FastPathConnection} to its site, as Akka HTTP would. Used on
 * the event loop of the socket.
 */
final class DirectRoutes {
  /**
   * What the connections of one listener share.
   *
   * @param loadedPaths the paths that have responded successfully. Until then, their requests run
   *     on {@code threads}, because the first one loads the routes and their libraries
   */
  record Shared(HttpSite site, Executor threads, Set<String> loadedPaths) {}

  private final Shared shared;
  private final HttpConnection connection;
  private final Optional<SSLEngine> tls;
  private final RejectedRequests rejected;
  private final RemoteAddress peer;
  private RoutedRequest current; // null unless one awaits its response

  DirectRoutes(Shared shared, HttpConnection connection, Optional<SSLEngine> tls) {
    this.shared = shared;
    this.connection = connection;
    this.tls = tls;
    this.rejected = new RejectedRequests(connection);
    this.peer = RemoteAddress.create(connection.peer());
  }

  /** Handles a request. The caller must pass the response to {@link #responded}. */
  CompletionStage<HttpResponse> handle(String path, HttpRequest parsed, Cancellation cancellation) {
    boolean isLoaded = shared.loadedPaths.contains(path);
    current = new RoutedRequest(isLoaded ? this::runOnLoop : shared.threads);
    HttpRequest request = prepared(parsed, cancellation);
    rejected.received(request);
    CompletionStage<HttpResponse> response =
        CompletableFuture.completedFuture(request)
            .thenComposeAsync(shared.site::handle, current.executor());
    return isLoaded
        ? response
        : response.whenComplete(
            (made, failure) -> {
              if (made != null && made.status().isSuccess()) {
                shared.loadedPaths.add(path);
              }
            });
  }

  private HttpRequest prepared(HttpRequest parsed, Cancellation cancellation) {
    HttpRequest request =
        parsed
            .addAttribute(AttributeKeys.remoteAddress, peer)
            .addAttribute(HttpConnection.OF_REQUEST, connection)
            .addAttribute(HttpConnection.CANCELLATION, cancellation)
            .addAttribute(RoutedRequest.KEY, current);
    return tls.map(engine -> SslSessionInfo.create(engine.getSession()))
        .map(session -> request.addAttribute(AttributeKeys.sslSession, session))
        .orElse(request);
  }

  private void runOnLoop(Runnable step) {
    EventLoop loop = connection.socket().eventLoop();
    if (loop.inEventLoop()) {
      step.run();
    } else {
      loop.execute(step);
    }
  }

  boolean isAnswering() {
    return current != null;
  }

  /** Ends the current request with this response. */
  void responded(HttpResponse response) {
    current = null;
    rejected.responded(response);
  }

  /** Ends the current request, which has timed out, and returns its response. */
  HttpResponse timedOut() {
    HttpResponse late =
        current.lateResponse().orElseGet(() -> Responses.error(HttpError.timedOut(false)));
    responded(late);
    return late;
  }
}
