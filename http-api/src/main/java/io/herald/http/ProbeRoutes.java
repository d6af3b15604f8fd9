package io.herald.http;

import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import io.herald.http.response.HttpError;
import io.herald.http.route.HttpGate;
import io.herald.http.route.RouteTable;
import io.herald.http.server.HttpRuntime;
import io.herald.http.server.HttpSite;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/** The endpoints of a node that is alive but cannot serve yet: the health probes, and 503. */
public final class ProbeRoutes implements HttpSite {
  private final RouteTable probes;
  private final HttpError notReady;

  /** Creates the routes; {@code reason} says what the node is doing, for every other request. */
  public ProbeRoutes(HttpRuntime runtime, HttpGate gate, NodeStatus node, String reason) {
    probes = new RouteTable(runtime, gate);
    notReady = new HttpError(503, "NOT_AVAILABLE", reason);
    ClusterRoutes.addProbesTo(probes, node, runtime, Optional::empty);
  }

  @Override
  public CompletionStage<HttpResponse> handle(HttpRequest request) {
    return probes.has(request) ? probes.handle(request) : probes.reject(request, notReady);
  }
}
