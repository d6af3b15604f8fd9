package io.herald.console;

import static java.util.concurrent.CompletableFuture.completedFuture;

import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.console.Nodes.Node;
import io.herald.console.Nodes.Reply;
import io.herald.http.access.Caller;
import io.herald.http.answer.Answer;
import io.herald.http.answer.HeraldJson;
import io.herald.http.answer.HttpError;
import io.herald.http.route.RouteTable;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * Applies this node's access rules to every request that goes to another node. A registered nsqd
 * checks nothing and has no audit log, so this node does both for it. A request that no route
 * matches is not forwarded, because nothing says who may send it.
 *
 * @param tables this node's routes; empty for a standalone console, which has no access rules
 */
record Forwarding(List<Supplier<RouteTable>> tables) {
  private static final int OUTCOME_UNKNOWN = 504;

  /**
   * Sends a request if the visitor is authorized, and else answers with the refusal.
   *
   * @param target path and query
   * @param send is called at most once, and sends exactly this request
   */
  CompletionStage<Reply> forward(
      Node node,
      Visitor visitor,
      String method,
      String target,
      byte[] body,
      Supplier<CompletionStage<Reply>> send) {
    if (tables.isEmpty()) {
      return send.get();
    }
    HttpRequest request = visitor.ask(method, target, body);
    Caller caller = visitor.caller();
    Optional<RouteTable> routes =
        tables.stream().map(Supplier::get).filter(table -> table.has(request)).findFirst();
    Optional<HttpResponse> refusal =
        routes.isPresent()
            ? routes.get().refusal(request, caller, body)
            : Optional.of(Answer.error(new HttpError(404, "NOT_FOUND")));
    if (refusal.isPresent()) {
      return completedFuture(Reply.of(refusal.get(), visitor.memory()));
    }
    boolean isStats = request.getUri().getPathString().equals(OwnerStats.PATH);
    return completedFuture(node)
        .thenCompose(authorized -> send.get())
        .whenComplete(
            (reply, failure) -> {
              if (!node.isHerald()) {
                String addressed = target.replace("?", "?node=" + Paths.encode(node.name()) + "&");
                int status = failure == null ? reply.status() : OUTCOME_UNKNOWN;
                routes.get().auditForwarded(visitor.ask(method, addressed, body), caller, status);
              }
            })
        .thenApply(
            reply ->
                isStats && caller.isLimited() && reply.isOk()
                    ? filtered(reply, node, caller)
                    : reply);
  }

  /** Removes the topics that the caller may not see from {@code /stats}, and their producers. */
  private static Reply filtered(Reply reply, Node node, Caller caller) {
    if (!(reply.json() instanceof ObjectNode stats)) {
      if (node.isHerald()) {
        return reply; // it has the caller's token
      }
      throw new HttpError(
          403, "FORBIDDEN", "a caller who is limited to some topics needs format=json for an nsqd");
    }
    retain(stats.path("topics"), "topic_name", caller);
    if (stats.path("producers") instanceof ArrayNode producers) {
      producers.forEach(producer -> retain(producer.path("pub_counts"), "topic", caller));
      producers.removeIf(producer -> producer.path("pub_counts").isEmpty());
    }
    return new Reply(reply.status(), HeraldJson.write(stats), reply.memory());
  }

  private static void retain(JsonNode list, String topicField, Caller caller) {
    if (list instanceof ArrayNode elements) {
      elements.removeIf(element -> !caller.mayUse(element.path(topicField).asText()));
    }
  }
}
