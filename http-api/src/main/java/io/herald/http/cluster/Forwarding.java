package io.herald.http.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.CompletableFuture.completedFuture;

import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.broker.auth.Caller;
import io.herald.config.Secrets;
import io.herald.http.cluster.Nodes.Node;
import io.herald.http.cluster.Nodes.Reply;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.HttpError;
import io.herald.http.response.Responses;
import io.herald.http.route.RouteTable;
import java.net.URLEncoder;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * Applies this node's access rules to every request that is forwarded to another node. A registered
 * nsqd has neither access checks nor an audit log, so this node does both for it. A request that no
 * route matches is not forwarded, because it has no access rule.
 *
 * @param tables this node's routes; empty for a standalone console, which has no access rules
 */
public record Forwarding(List<Supplier<RouteTable>> tables) {
  private static final int OUTCOME_UNKNOWN = 504;

  private static final List<String> OF_CONSUMER =
      List.of("ready_count", "in_flight_count", "message_count", "finish_count", "requeue_count");

  /**
   * Sends a request if the user is authorized; otherwise returns the error.
   *
   * @param target path and query
   * @param send called at most once; sends exactly this request
   */
  CompletionStage<Reply> forward(
      Node node,
      Sender user,
      String method,
      String target,
      byte[] body,
      Supplier<CompletionStage<Reply>> send) {
    if (tables.isEmpty()) {
      return send.get();
    }
    HttpRequest request = user.ask(method, target, body);
    Caller caller = user.caller();
    Optional<RouteTable> routes =
        tables.stream().map(Supplier::get).filter(table -> table.has(request)).findFirst();
    Optional<HttpResponse> rejection =
        routes.isPresent()
            ? routes.get().rejection(request, caller, body)
            : Optional.of(Responses.error(new HttpError(404, "NOT_FOUND")));
    if (rejection.isPresent()) {
      return completedFuture(Reply.of(rejection.get(), user.memory()));
    }
    boolean isStats = request.getUri().getPathString().equals(LeaderStats.PATH);
    return completedFuture(node)
        .thenCompose(authorized -> send.get())
        .whenComplete(
            (reply, failure) -> {
              if (!node.isHerald()) {
                String addressed =
                    target.replace("?", "?node=" + URLEncoder.encode(node.name(), UTF_8) + "&");
                int status = failure == null ? reply.status() : OUTCOME_UNKNOWN;
                routes.get().auditForwarded(user.ask(method, addressed, body), caller, status);
              }
            })
        .thenApply(
            reply ->
                isStats && caller.isLimited() && reply.isOk()
                    ? filtered(reply, node, caller)
                    : reply);
  }

  /** Removes the topics that the caller may not see, and their producers, from {@code /stats}. */
  private static Reply filtered(Reply reply, Node node, Caller caller) {
    if (!(reply.json() instanceof ObjectNode stats)) {
      if (node.isHerald()) {
        return reply; // the node received the caller's token and has filtered it
      }
      throw new HttpError(
          403,
          "FORBIDDEN",
          "a caller that is limited to some topics must use format=json for an nsqd");
    }
    retain(stats.path("topics"), "topic_name", caller);
    stats.findValues("pub_counts").forEach(counts -> retain(counts, "topic", caller));
    if (stats.path("health").asText().startsWith("NOK")) {
      stats.put("health", "NOK - " + Secrets.HIDDEN_REASON);
    }
    if (stats.path("producers") instanceof ArrayNode producers) {

      producers.removeIf(producer -> producer.path("pub_counts").isEmpty());
      if (!node.isHerald()) { // nsqd does not say which topic a producer also consumes
        for (JsonNode producer : producers) {
          OF_CONSUMER.forEach(field -> ((ObjectNode) producer).put(field, 0));
        }
      }
    }
    return new Reply(reply.status(), HeraldJson.write(stats), reply.memory());
  }

  private static void retain(JsonNode list, String topicField, Caller caller) {
    if (list instanceof ArrayNode elements) {
      elements.removeIf(element -> !caller.mayUse(element.path(topicField).asText()));
    }
  }
}
