package io.herald.http;

import static io.herald.http.route.Access.ADMIN_NODE;
import static io.herald.http.route.Access.OPEN;
import static io.herald.http.route.Access.READ_NODE;
import static java.util.concurrent.CompletableFuture.completedFuture;

import akka.Done;
import akka.http.javadsl.model.HttpResponse;
import io.herald.cluster.membership.RemovalResult;
import io.herald.cluster.node.NodeActors;
import io.herald.http.NodeStatus.HealthResult;
import io.herald.http.response.HttpError;
import io.herald.http.response.ResponseBodies.RemovalProgress;
import io.herald.http.response.Responses;
import io.herald.http.route.Exchange;
import io.herald.http.route.RouteTable;
import io.herald.http.server.HttpRuntime;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.function.Supplier;

/** Endpoints for operating a node and its cluster, which nsqd and nsqlookupd do not have. */
final class ClusterRoutes {
  private ClusterRoutes() {}

  /**
   * Adds the health probes, which both ports serve.
   *
   * @param trouble why the node is unhealthy; evaluated after its actors have been checked
   */
  static void addProbesTo(
      RouteTable routes, NodeStatus node, HttpRuntime runtime, Supplier<Optional<String>> trouble) {
    routes
        .add(
            "GET",
            "/ping",
            OPEN,
            exchange -> ping(runtime, () -> trouble.get().map(exchange::disclosed)))
        .addOwn("GET", "/ready", OPEN, it -> health(it, node.ready(), Ready::new, "NOT_READY"))
        .addOwn("GET", "/alive", OPEN, it -> health(it, node.alive(), Alive::new, "NOT_ALIVE"));
  }

  private static CompletionStage<HttpResponse> ping(
      HttpRuntime runtime, Supplier<Optional<String>> trouble) {
    return NodeActors.of(runtime.system())
        .checkHealth()
        .thenApplyAsync( // completes on an actor's thread, which may be the broker's event loop
            asked ->
                trouble
                    .get()
                    .map(reason -> Responses.plain(500, "NOK - " + reason))
                    .orElseGet(() -> Responses.plain(200, "OK")),
            runtime.executor());
  }

  /** Adds the cluster endpoints, which the lookup port serves. */
  static void addTo(RouteTable routes, NodeStatus node) {
    String unknown = "no node has this name or address";
    String noCopy = "no node with this name or address holds a replica";
    routes
        .addOwn("GET", "/cluster", READ_NODE, any -> completedFuture(node.cluster()))
        .addOwn("POST", "/cluster/drain", ADMIN_NODE, exchange -> drain(exchange, node))
        .addOwn(
            "POST",
            "/cluster/forget",
            ADMIN_NODE,
            exchange -> removed(node.forget(node(exchange)), unknown))
        .addOwn(
            "POST",
            "/cluster/replace",
            ADMIN_NODE,
            exchange -> removed(orCannotLeave(node.removeMember(node(exchange))), noCopy))
        .addOwn("POST", "/cluster/remove", ADMIN_NODE, exchange -> remove(exchange, node));
  }

  private static String node(Exchange exchange) {
    return exchange.query().require("node", "MISSING_ARG_NODE");
  }

  private record Ready(boolean ready, SortedMap<String, String> problems) {}

  private record Alive(boolean alive, SortedMap<String, String> problems) {}

  private static CompletionStage<Done> drain(Exchange exchange, NodeStatus node) {
    Optional<String> until = exchange.query().find("until");
    if (until.isEmpty()) {
      node.drain();
    } else if (until.get().equals("empty")) {
      node.drainUntilEmpty();
    } else {
      throw HttpError.invalid(
          "until: the only valid value is 'empty', which waits until no messages are" + " left");
    }
    return completedFuture(Done.getInstance());
  }

  /**
   * Starts moving a node's replicas to other nodes; repeating the request reports how many remain.
   */
  private static CompletionStage<RemovalProgress> remove(Exchange exchange, NodeStatus node) {
    return orCannotLeave(node.remove(node(exchange))).thenApply(RemovalProgress::new);
  }

  private static <T> CompletionStage<T> orCannotLeave(CompletionStage<T> change) {
    return change.exceptionally(
        failure -> {
          if (HttpError.rootOf(failure) instanceof IllegalStateException refusal) {
            throw new HttpError(409, "CANNOT_LEAVE", refusal.getMessage());
          }
          throw new CompletionException(failure);
        });
  }

  private static CompletionStage<Done> removed(
      CompletionStage<RemovalResult> result, String unknown) {
    return result.thenApply(
        how ->
            switch (how) {
              case DONE -> Done.getInstance();
              case UNKNOWN -> throw new HttpError(404, "NODE_NOT_FOUND", unknown);
              case REACHABLE ->
                  throw new HttpError(
                      409, "NODE_IS_REACHABLE", "the node is running; stop it first");
            });
  }

  private static CompletionStage<Record> health(
      Exchange exchange,
      CompletionStage<HealthResult> health,
      BiFunction<Boolean, SortedMap<String, String>, Record> answer,
      String codeIfNot) {
    return health.thenApply(
        found -> {
          SortedMap<String, String> problems = new TreeMap<>(found.problems());
          problems.replaceAll((check, problem) -> exchange.disclosed(problem));
          Record body = answer.apply(found.ok(), problems);
          if (!found.ok()) {
            throw new HttpError(503, codeIfNot, String.join("; ", problems.values())).with(body);
          }
          return body;
        });
  }
}
