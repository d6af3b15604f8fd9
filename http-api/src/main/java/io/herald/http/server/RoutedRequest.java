package io.herald.http.server;

import akka.http.javadsl.model.AttributeKey;
import akka.http.javadsl.model.HttpResponse;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/** The attribute of a request that the fast path passes to the routes. Thread-safe. */
public final class RoutedRequest {
  public static final AttributeKey<RoutedRequest> KEY =
      AttributeKey.create("routed", RoutedRequest.class);

  private final Executor executor;
  private volatile Supplier<HttpResponse> lateResponse; // null until the routes have the request

  RoutedRequest(Executor executor) {
    this.executor = executor;
  }

  /** Runs the quick steps of the request, normally on the event loop of its socket. */
  public Executor executor() {
    return executor;
  }

  /** Sets the response for the case that the request times out. */
  public void ifLate(Supplier<HttpResponse> response) {
    lateResponse = response;
  }

  Optional<HttpResponse> lateResponse() {
    return Optional.ofNullable(lateResponse).map(Supplier::get);
  }
}
