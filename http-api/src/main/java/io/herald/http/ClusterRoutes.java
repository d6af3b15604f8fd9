package io.herald.http;

import static java.util.concurrent.CompletableFuture.completedFuture;

import akka.Done;
import akka.http.javadsl.model.HttpResponse;
import io.herald.cluster.membership.RecoveryReport;
import io.herald.cluster.node.NodeActors;
import io.herald.http.NodeStatus.HealthResult;
import io.herald.http.operation.ClusterOperations;
import io.herald.http.operation.NodeOperations;
import io.herald.http.response.HttpError;
import io.herald.http.response.ResponseBodies.RemovalProgress;
import io.herald.http.response.Responses;
import io.herald.http.route.AuditLog;
import io.herald.http.route.Exchange;
import io.herald.http.route.RouteTable;
import io.herald.http.server.HttpRuntime;
import java.io.IOException;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import java.util.stream.Stream;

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
            NodeOperations.PING,
            exchange -> ping(runtime, () -> trouble.get().map(exchange::disclosed)))
        .add(
            NodeOperations.READY,
            it ->
                health(
                    it,
                    node.ready(it.query().either("access").equals("w")),
                    Ready::new,
                    "NOT_READY"))
        .add(NodeOperations.ALIVE, it -> health(it, node.alive(), Alive::new, "NOT_ALIVE"));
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
    routes
        .add(ClusterOperations.STATUS, any -> completedFuture(node.cluster()))
        .add(ClusterOperations.DRAIN, exchange -> drain(exchange, node))
        .add(ClusterOperations.FREEZE, it -> audited(it, freeze(it, node)))
        .add(
            ClusterOperations.UNFREEZE,
            it -> audited(it, node.unfreeze(it.query().isTrue("confirm"))))
        .add(ClusterOperations.REMOVE, exchange -> remove(exchange, node))
        .add(ClusterOperations.REMOVAL, exchange -> removal(exchange, node))
        .add(ClusterOperations.CANCEL_REMOVAL, exchange -> cancelRemoval(exchange, node))
        .add(ClusterOperations.RECOVER, exchange -> recover(exchange, node));
  }

  private record Ready(boolean ready, SortedMap<String, String> problems) {}

  private record Alive(boolean alive, SortedMap<String, String> problems) {}

  private static CompletionStage<Done> freeze(Exchange exchange, NodeStatus node) {
    return exchange.query().isTrue("superseded")
        ? node.supersede(
            exchange.idHeader("Herald-Promotion").map(HexFormat::fromHexDigitsToLong).orElse(0L))
        : node.freeze();
  }

  /** A pending freeze or unfreeze has taken effect, although its response is an error. */
  private static CompletionStage<Done> audited(Exchange exchange, CompletionStage<Done> change) {
    return change.whenComplete(
        (done, failure) -> {
          if (failure != null && HttpError.of(failure).code().endsWith("FREEZE_PENDING")) {
            exchange.remark(AuditLog.PENDING);
          }
        });
  }

  private static CompletionStage<Done> drain(Exchange exchange, NodeStatus node) {
    Optional<String> until = exchange.query().find("until");
    if (until.isPresent() && !until.get().equals("empty")) {
      throw HttpError.invalid(
          "until: the only valid value is 'empty', which waits until no messages are left");
    }
    return node.drain(until.isPresent(), exchange.query().isTrue("confirm"));
  }

  private static CompletionStage<RemovalProgress> remove(Exchange exchange, NodeStatus node) {
    String name = exchange.query().require("node", "MISSING_ARG_NODE");
    return explained(node.remove(name), "CANNOT_LEAVE", false);
  }

  private static CompletionStage<RemovalProgress> removal(Exchange exchange, NodeStatus node) {
    String disk = exchange.query().require("disk", "MISSING_ARG_DISK");
    return explained(node.removal(disk), "CANNOT_LEAVE", true);
  }

  private static CompletionStage<Done> cancelRemoval(Exchange exchange, NodeStatus node) {
    String name = exchange.query().require("node", "MISSING_ARG_NODE");
    return explained(node.cancelRemoval(name), "CANNOT_CANCEL", false);
  }

  private static CompletionStage<RecoveryReport> recover(Exchange exchange, NodeStatus node) {
    List<String> lost =
        exchange.query().all("lost").stream()
            .flatMap(names -> Stream.of(names.split(",", -1)))
            .map(String::strip)
            .filter(name -> !name.isEmpty())
            .toList();
    boolean isDryRun = !exchange.query().isTrue("execute");
    return explained(node.recover(lost, isDryRun), "CANNOT_RECOVER", isDryRun);
  }

  private static <T> CompletionStage<T> explained(
      CompletionStage<T> request, String rejectionCode, boolean isQuery) {
    return request.exceptionally(
        failure -> {
          Throwable cause = HttpError.rootOf(failure);
          if (cause instanceof IllegalStateException) {
            throw new HttpError(409, rejectionCode, cause.getMessage());
          }
          if (cause instanceof IOException) {
            String message = cause.getMessage() + "; it is safe to try again";
            throw isQuery
                ? new HttpError(503, "NOT_AVAILABLE", message)
                : new HttpError(504, "OUTCOME_UNKNOWN", message);
          }
          throw new CompletionException(failure);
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
