package io.herald.http.server;

import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/** The endpoints served at one address. */
@FunctionalInterface
public interface HttpSite {
  /** Handles one request; the stage never fails. */
  CompletionStage<HttpResponse> handle(HttpRequest request);

  /** A site without a fast path, created on its first request. */
  static HttpSite lazy(Supplier<HttpSite> maker) {
    Lazy<HttpSite> site = new Lazy<>(maker);
    return request -> site.get().handle(request);
  }

  /** The requests that bypass Akka HTTP; empty if the site has no fast path. */
  default Optional<FastPath> fastPath() {
    return Optional.empty();
  }
}
