package io.herald.http.server;

import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/** The endpoints behind one address. */
@FunctionalInterface
public interface HttpSite {
  /** Answers one request; the stage does not fail. */
  CompletionStage<HttpResponse> handle(HttpRequest request);

  /** A site without a fast path, created at its first request. */
  static HttpSite lazy(Supplier<HttpSite> maker) {
    Lazy<HttpSite> site = new Lazy<>(maker);
    return request -> site.get().handle(request);
  }

  /** Takes plain publishes over plain HTTP in place of {@link #handle}; empty if none may come. */
  default Optional<FastPath> fastPath() {
    return Optional.empty();
  }
}
