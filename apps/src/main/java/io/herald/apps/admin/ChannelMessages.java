package io.herald.apps.admin;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.databind.JsonNode;
import io.herald.apps.api.NodeException;
import io.herald.apps.api.NodeResponses;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.api.Subject;
import io.herald.apps.text.TextTable;
import io.herald.broker.inspect.PeekChannel;
import io.herald.http.operation.MessageOperations;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.MessageResponse;
import java.io.PrintStream;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/** Lists the messages of a channel that are in one state, from all nodes. */
final class ChannelMessages {
  static final String LIMIT = "Maximum number of messages, 1 to 1000. [${DEFAULT-VALUE}]";

  private static final int UNREADABLE_MAX = 1000;

  private ChannelMessages() {}

  /**
   * The JSON output.
   *
   * @param total the number of messages in this state, regardless of any filters
   */
  private record Listed(
      String topic,
      String channel,
      long total,
      List<JsonNode> messages,
      @JsonInclude(JsonInclude.Include.NON_EMPTY) List<JsonNode> unreadable) {}

  /** Prints the first messages that match. */
  static void print(
      PrintStream out,
      NodeOptions node,
      Subject channel,
      ContentFilter filter,
      String state,
      int limit)
      throws NodeException {
    node.requireLimit(MessageOperations.PEEK, limit);
    RequestTarget first =
        filter
            .addTo(channel.at(MessageOperations.PEEK))
            .with("state", state)
            .with("limit", limit)
            .with("body", node.isJson() ? "full" : null);
    NodeResponses responses = node.call(first);
    List<JsonNode> messages = new ArrayList<>();
    List<JsonNode> unreadable = new ArrayList<>();
    long total = 0;
    for (var each : responses.byNode().entrySet()) {
      JsonNode page = each.getValue();
      total += page.path("total").asLong();
      int enough = messages.size() + limit;
      page.path("messages").forEach(messages::add);
      page.path("unreadable").forEach(unreadable::add);
      while (messages.size() < enough
          && unreadable.size() < UNREADABLE_MAX
          && page.path("more").asBoolean()) {
        RequestTarget next = first.with("skip", page.path("next").asText());
        page = node.call(next, each.getKey()).first();
        page.path("messages").forEach(messages::add);
        page.path("unreadable").forEach(unreadable::add);
      }
    }
    if (responses.byNode().size() > 1) {
      messages.sort(Comparator.comparingLong(message -> message.path("timestamp").asLong()));
    }
    List<JsonNode> shown = messages.subList(0, Math.min(limit, messages.size()));
    Listed listed = new Listed(channel.topic(), channel.channel(), total, shown, unreadable);
    filter.explain(shown.size(), node);
    node.print(out, listed, lines(listed, state, limit));
    responses.requireAll();
  }

  /** A table row; {@code state} is "blocked", "waiting_for_key", "withheld" or empty. */
  private record Row(
      String id,
      Instant at,
      String state,
      long attempts,
      String key,
      String client,
      String reason,
      String body) {
    static Row of(JsonNode message, String timeField) {
      return new Row(
          message.path("id").asText(),
          message.has(timeField) ? Instant.parse(message.path(timeField).asText()) : null,
          message
              .path("state")
              .asText()
              .replaceFirst("^(?!blocked|waiting_for_key|withheld).*", ""),
          message.path("attempts").asLong(),
          message.path("key").asText(""),
          message.path("client_id").asText(""),
          message.path("reason").asText(""),
          TextTable.preview(HeraldJson.MAPPER.convertValue(message, MessageResponse.class)));
    }
  }

  private static List<String> lines(Listed listed, String state, int limit) {
    List<String> lines = new ArrayList<>(table(listed.messages(), state).filled().lines());
    String kind =
        switch (state) {
          case "dead" -> "dead letter";
          case "inflight" -> "in-flight message";
          default -> state.replace('_', '-') + " message";
        };
    lines.add(
        listed.total() == 0 && listed.messages().isEmpty()
            ? "no " + kind + "s"
            : listed.messages().size() + " of " + TextTable.count(listed.total(), kind));
    if (!state.equals("dead")
        && listed.messages().size() < limit
        && listed.total() > PeekChannel.SKIP_MAX) {
      lines.add("a peek reads only the first 100,000 messages of a partition; try herald search");
    }
    if (!listed.unreadable().isEmpty()) {
      lines.add(
          "omitted %s that cannot be read now; see herald verify"
              .formatted(TextTable.count(listed.unreadable().size(), "message")));
    }
    return lines;
  }

  private static TextTable table(List<JsonNode> messages, String state) {
    return switch (state) {
      case "dead" ->
          rows(messages, "dead_lettered_at")
              .only("ID", "DEAD-LETTERED=AT", "ATTEMPTS", "REASON", "BODY");
      case "deferred" ->
          rows(messages, "deferred_until").only("ID", "DUE=AT", "ATTEMPTS", "KEY", "BODY");
      case "inflight" ->
          rows(messages, "deadline").only("ID", "DEADLINE=AT", "ATTEMPTS", "CLIENT", "BODY");
      default ->
          rows(messages, "published_at")
              .only("ID", "PUBLISHED=AT", "STATE", "ATTEMPTS", "KEY", "BODY");
    };
  }

  private static TextTable rows(List<JsonNode> messages, String timeField) {
    return TextTable.of(messages.stream().map(each -> Row.of(each, timeField)).toList());
  }
}
