package io.herald.console;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.cluster.runtime.Timeouts;
import io.herald.http.cluster.Changes;
import io.herald.http.cluster.Nodes;
import io.herald.http.cluster.Nodes.Gathered;
import io.herald.http.cluster.Nodes.Node;
import io.herald.http.cluster.Nodes.Problem;
import io.herald.http.cluster.Sender;
import io.herald.http.operation.ChannelOperations;
import io.herald.http.operation.MessageOperations;
import io.herald.http.operation.Operation;
import io.herald.http.operation.TopicOperations;
import io.herald.http.response.HeraldJson;
import io.herald.http.response.HttpError;
import io.herald.http.response.MessageResponse;
import io.herald.http.response.ResponseBodies.ChannelKeys;
import io.herald.http.response.ResponseBodies.DeadLetterReasons;
import io.herald.http.response.ResponseBodies.Found;
import io.herald.http.response.TopicPublishers;
import io.herald.http.route.QueryParameters;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BinaryOperator;
import java.util.function.Function;
import java.util.stream.Collectors;

/** The views that show messages, from all nodes that have a topic. */
record MessageViews(Nodes nodes) {
  /** The number of recent messages that are read to find a topic's publishers. */
  private static final int NEWEST = 200;

  /** The number of messages per node on one page; a redrive accepts as many IDs. */
  private static final int PAGE = 100;

  /** The number of keys on a channel's page. */
  private static final int KEYS = 50;

  private static final Comparator<JsonNode> NEWEST_FIRST =
      Comparator.<JsonNode>comparingLong(it -> it.path("timestamp").asLong()).reversed();

  /**
   * Messages of a topic.
   *
   * @param nextOffsets the next offsets by node and partition, so that a page can determine how
   *     many messages it missed
   */
  record Messages(List<JsonNode> messages, Map<String, Long> nextOffsets, List<Problem> problems) {}

  /** The newest messages, without consuming them. */
  CompletionStage<Messages> newest(Sender user, String topic, long limit) {
    return nodes
        .gather(user, nodes.heralds(topic), node -> newest(node, user, topic, limit))
        .thenApply(
            gathered -> {
              Collection<Messages> all = gathered.orThrow().answers().values();
              return new Messages(
                  all.stream()
                      .flatMap(each -> each.messages().stream())
                      .sorted(NEWEST_FIRST)
                      .limit(limit)
                      .toList(),
                  all.stream()
                      .flatMap(each -> each.nextOffsets().entrySet().stream())
                      .collect(Collectors.toMap(Map.Entry::getKey, Map.Entry::getValue)),
                  gathered.problems());
            });
  }

  private CompletionStage<Messages> newest(Node node, Sender user, String topic, long limit) {
    String named = "topic=" + Paths.encode(topic);
    return nodes
        .get(node, user, TopicOperations.DESCRIBE.target(named))
        .thenCompose(
            description -> {
              Map<String, Long> nextOffsets = new HashMap<>();
              boolean isEmpty = true;
              for (JsonNode partition : description.path("partitions")) {
                long next = partition.path("next_offset").asLong();
                nextOffsets.put(node.name() + "/" + partition.path("partition").asInt(), next);
                isEmpty &= partition.path("first_offset").asLong() >= next;
              }
              // One request for all partitions, because each request reserves memory.
              String target =
                  MessageOperations.SEARCH.target(named + "&order=newest&limit=" + limit);
              return isEmpty
                  ? CompletableFuture.completedFuture(
                      new Messages(List.of(), nextOffsets, List.of()))
                  : nodes
                      .get(node, user, target)
                      .thenApply(it -> new Messages(messages(it, node), nextOffsets, List.of()));
            });
  }

  /** A page of search results from all nodes, newest first; see {@link Found}. */
  record Matches(
      List<MessageResponse> messages, Optional<Instant> nextTo, List<Problem> problems) {}

  CompletionStage<Matches> search(Sender user, QueryParameters query) {
    return scan(
            user,
            MessageOperations.SEARCH,
            node -> "order=newest&limit=" + PAGE + "&" + user.rawQuery())
        .thenApply(
            all -> {
              Found found = sum(all, Found.class, (sum, more) -> sum.plusNewest(more, PAGE));
              return new Matches(found.messages(), found.nextTo(), all.problems());
            });
  }

  /**
   * The publishers of a topic.
   *
   * @param connected connections that have published, as {@code /stats} shows them, with the field
   *     {@code published} for this topic
   * @param others how many of the newest messages are from other connections, by host: HTTP
   *     publishers and clients that have disconnected
   * @param traffic the busiest publishers on all nodes; empty if only nsqds have the topic
   */
  record Publishers(
      Optional<TopicPublishers> traffic,
      List<JsonNode> connected,
      Map<String, Integer> others,
      List<Problem> problems) {}

  CompletionStage<Publishers> publishers(Sender user, String topic) {
    String target = TopicOperations.PUBLISHERS.target("topic=" + Paths.encode(topic));
    return nodes
        .get(nodes.receivers(topic), user, target)
        .thenApply(
            gathered ->
                gathered.answers().values().stream()
                    .map(answer -> HeraldJson.MAPPER.convertValue(answer, TopicPublishers.class))
                    .reduce(TopicPublishers::plus))
        .thenCompose(traffic -> publishers(user, topic, traffic));
  }

  private CompletionStage<Publishers> publishers(
      Sender user, String topic, Optional<TopicPublishers> traffic) {
    String stats = "/stats?format=json&include_mem=false&topic=" + Paths.encode(topic);
    return nodes
        .get(nodes.all(), user, stats)
        .thenCombine(
            newest(user, topic, NEWEST).handle((found, none) -> Optional.ofNullable(found)),
            (gathered, newest) -> {
              List<JsonNode> connected = new ArrayList<>();
              Nodes.elements(gathered, "/producers").forEach(each -> add(connected, each, topic));
              Set<String> addresses =
                  connected.stream()
                      .map(client -> client.path("remote_address").asText())
                      .collect(Collectors.toSet());
              Map<String, Integer> others = new TreeMap<>();
              newest.map(Messages::messages).orElse(List.of()).stream()
                  .map(message -> message.path("published_by").asText())
                  .filter(address -> address.contains(":") && !addresses.contains(address))
                  .forEach(address -> others.merge(host(address), 1, Integer::sum));
              return new Publishers(
                  traffic, connected, others, nodes.withAbsent(gathered.problems()));
            });
  }

  /** Adds a connection if it has published to the topic. */
  private static void add(List<JsonNode> connected, JsonNode client, String topic) {
    for (JsonNode published : client.path("pub_counts")) {
      if (published.path("topic").asText().equals(topic)) {
        connected.add(((ObjectNode) client).put("published", published.path("count").asLong()));
      }
    }
  }

  private static String host(String address) {
    return address.substring(0, address.lastIndexOf(':'));
  }

  private static List<JsonNode> messages(JsonNode answer, Node node) {
    return answer.path("messages").valueStream().map(node::mark).toList();
  }

  /** One message and its timeline, from the node that stores it. */
  CompletionStage<JsonNode> message(Sender user, QueryParameters query) {
    String topic = query.require("topic", "MISSING_ARG_TOPIC");
    String ofNode = Changes.without(user.rawQuery(), "span"); // the page adds it to every view
    return nodes.first(nodes.of(topic), user, MessageOperations.TRACE.target(ofNode));
  }

  /**
   * A page of a channel's messages in one state.
   *
   * @param skip the requested position
   * @param next the {@code skip} value for the next page; empty if this is the last one
   */
  record Peeked(
      String skip, long total, List<JsonNode> messages, String next, List<Problem> problems) {}

  /**
   * Lists a channel's messages, with the parameters of {@code /channel/peek}. Here, {@code skip}
   * has each node's name and its position, as space-separated {@code NAME/NUMBERS}.
   */
  CompletionStage<Peeked> peek(Sender user, QueryParameters query) {
    String filters = Changes.without(Changes.without(user.rawQuery(), "skip"), "limit");
    String page = filters + "&limit=" + query.number("limit", 1, PAGE, PAGE) + "&skip=";
    String skip = query.find("skip").orElse("");
    Map<String, String> places = new HashMap<>();
    for (String place : skip.split(" ", -1)) {
      int slash = place.lastIndexOf('/');
      places.put(place.substring(0, Math.max(0, slash)), place.substring(slash + 1));
    }
    return scan(
            user,
            MessageOperations.PEEK,
            node -> page + Paths.encode(places.getOrDefault(node.name(), "0")))
        .thenApply(gathered -> page(skip, gathered));
  }

  /** A channel's dead letters on all nodes, counted by reason. */
  record Reasons(@JsonUnwrapped DeadLetterReasons counts, List<Problem> problems) {}

  CompletionStage<Reasons> reasons(Sender user, QueryParameters query) {
    return scan(user, ChannelOperations.DEAD_REASONS, node -> user.rawQuery())
        .thenApply(
            all ->
                new Reasons(
                    sum(all, DeadLetterReasons.class, DeadLetterReasons::plus), all.problems()));
  }

  /** An ordered channel's busiest keys on all nodes. */
  record Keys(@JsonUnwrapped ChannelKeys listed, List<Problem> problems) {}

  CompletionStage<Keys> keys(Sender user, QueryParameters query) {
    return scan(user, ChannelOperations.KEYS, node -> user.rawQuery() + "&limit=" + KEYS)
        .thenApply(
            all -> {
              all.answers().forEach((node, listed) -> listed.path("keys").forEach(node::mark));
              ChannelKeys keys = sum(all, ChannelKeys.class, (sum, more) -> sum.plus(more, KEYS));
              return new Keys(keys, all.problems());
            });
  }

  /** Adds up the responses. There are none if only nsqds have the topic. */
  private static <T> T sum(Gathered<JsonNode> all, Class<T> type, BinaryOperator<T> plus) {
    return all.answers().values().stream()
        .map(json -> HeraldJson.MAPPER.convertValue(json, type))
        .reduce(plus)
        .orElseThrow(
            () ->
                new HttpError(404, type == Found.class ? "TOPIC_NOT_FOUND" : "CHANNEL_NOT_FOUND"));
  }

  /** Asks the topic's nodes a query that may read many messages, and so has a longer timeout. */
  private CompletionStage<Gathered<JsonNode>> scan(
      Sender user, Operation operation, Function<Node, String> query) {
    List<Node> asked = nodes.heralds(user.query().require("topic", "MISSING_ARG_TOPIC"));
    Function<Node, String> target = query.andThen(operation::target);
    return nodes
        .gather(
            user,
            asked,
            node ->
                nodes
                    .ask(node, user, "GET", target.apply(node), Timeouts.CLIENT_REQUEST)
                    .thenApply(reply -> reply.orThrow().json()))
        .thenApply(Gathered::orThrow);
  }

  private static Peeked page(String skip, Gathered<JsonNode> gathered) {
    List<String> next = new ArrayList<>();
    boolean hasMore = false;
    long total = 0;
    for (Map.Entry<Node, JsonNode> each : gathered.answers().entrySet()) {
      next.add(each.getKey().name() + "/" + each.getValue().path("next").asText());
      hasMore |= each.getValue().path("more").asBoolean();
      total += each.getValue().path("total").asLong();
    }
    List<JsonNode> messages = Nodes.elements(gathered, "/messages");
    return new Peeked(
        skip, total, messages, hasMore ? String.join(" ", next) : "", gathered.problems());
  }
}
