package io.herald.console;

import static java.util.concurrent.CompletableFuture.completedFuture;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.broker.stats.Count;
import io.herald.console.MessageViews.Messages;
import io.herald.console.MessageViews.Publishers;
import io.herald.http.cluster.ClusterCounters;
import io.herald.http.cluster.ClusterState;
import io.herald.http.cluster.Nodes;
import io.herald.http.cluster.Nodes.Gathered;
import io.herald.http.cluster.Nodes.Node;
import io.herald.http.cluster.Nodes.Problem;
import io.herald.http.cluster.Sender;
import io.herald.http.diagnosis.Diagnosis;
import io.herald.http.operation.ChannelOperations;
import io.herald.http.operation.Operation;
import io.herald.http.operation.TopicOperations;
import io.herald.http.response.HttpError;
import io.herald.http.route.QueryParameters;
import io.herald.http.stats.ChannelSum;
import io.herald.http.stats.TopicSum;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The data for the pages about topics and channels. */
record TopicViews(Nodes nodes, ClusterState state, Graphs graphs, MessageViews messageViews) {

  private static final int ROWS_MAX = Graphs.TOPICS_MAX;
  static final int ROWS_DEFAULT = 50;
  private static final int MESSAGES_MAX = 200;

  private static final Map<String, Comparator<TopicSum>> TOPIC_ORDERS =
      Map.of(
          "oldest",
              Comparator.comparingLong(
                  topic -> topic.oldestAt() == 0 ? Long.MIN_VALUE : -topic.oldestAt()),
          "topic", Comparator.comparing(TopicSum::topic),
          "published", Comparator.comparingDouble(TopicSum::publishedPerSecond),
          "finished", Comparator.comparingDouble(TopicSum::finishedPerSecond),
          "waiting", Comparator.comparingLong(TopicSum::waiting),
          "in_flight", Comparator.comparingLong(TopicSum::inFlight),
          "deferred", Comparator.comparingLong(TopicSum::deferred),
          "consumers", Comparator.comparingInt(TopicSum::consumers),
          "size",
              Comparator.comparingLong(TopicSum::diskBytes)
                  .thenComparingLong(TopicSum::storedBytes));

  /**
   * A page of topics.
   *
   * @param unseen the first few topics for which no node reports statistics
   * @param unseenTotal the total number of such topics
   */
  record Topics(
      int total,
      List<TopicSum> rows,
      List<Unseen> unseen,
      int unseenTotal,
      MetricsSeries history,
      List<Problem> problems) {}

  /**
   * A topic that is known only by name.
   *
   * @param nodes the unresponsive nodes that have it; empty if no node has it anymore
   */
  private record Unseen(String topic, Set<String> nodes) {}

  private List<Unseen> unseen(ClusterCounters snapshot, Sender user) {
    Set<String> seen = snapshot.topics().stream().map(TopicSum::topic).collect(Collectors.toSet());
    Set<String> silent =
        snapshot.problems().stream()
            .filter(each -> !each.hasResponded())
            .map(Problem::node)
            .collect(Collectors.toSet());
    silent.addAll(state.lost());
    List<String> listed = nodes.topics();
    user.memory().take((long) listed.size() * ClusterState.ROW_BYTES);
    return listed.stream()
        .filter(topic -> !seen.contains(topic) && user.maySee(topic))
        .map(topic -> new Unseen(topic, state.possibleNodes(topic)))
        .filter(topic -> silent.containsAll(topic.nodes())) // the others are new
        .filter(
            topic ->
                !topic.nodes().isEmpty()
                    || nodes.haveOwnTopics()) // otherwise it is about to be opened
        .toList();
  }

  CompletionStage<Topics> topics(Sender user, QueryParameters query) {
    String filter = Views.filter(query);
    Comparator<TopicSum> order =
        Optional.ofNullable(TOPIC_ORDERS.get(query.find("sort").orElse("topic")))
            .orElseThrow(() -> HttpError.invalid("sort: must be one of " + TOPIC_ORDERS.keySet()));
    Comparator<TopicSum> asked = query.isTrue("descending") ? order.reversed() : order;
    long offset = query.number("offset", 0, Integer.MAX_VALUE, 0);
    long limit = query.number("limit", 1, ROWS_MAX, ROWS_DEFAULT);
    return state
        .snapshot(user)
        .thenCompose(
            snapshot -> {
              List<TopicSum> all = new ArrayList<>(snapshot.topics()); // sorted by name
              if (!filter.isEmpty()) {
                all.removeIf(row -> !row.topic().toLowerCase(Locale.ROOT).contains(filter));
              }
              all.sort(asked);
              List<TopicSum> rows = all.stream().skip(offset).limit(limit).toList();
              List<Unseen> unseen =
                  unseen(snapshot, user).stream()
                      .filter(each -> each.topic().toLowerCase(Locale.ROOT).contains(filter))
                      .toList();
              return graphs
                  .ofTopics(Optional.empty(), rows, user, query)
                  .thenApply(
                      hour ->
                          new Topics(
                              all.size(),
                              rows,
                              unseen.stream().limit(ROWS_MAX).toList(),
                              unseen.size(),
                              hour,
                              snapshot.problems()));
            });
  }

  /**
   * The data for a topic's page.
   *
   * @param nsqds the nsqd instances that host the topic; they provide neither messages nor a
   *     metrics history
   * @param parts each node's part of the topic
   */
  record TopicPage(
      TopicSum topic,
      List<String> nsqds,
      Map<String, TopicSum> parts,
      MetricsSeries history,
      Map<String, JsonNode> descriptions,
      Optional<Messages> messages,
      List<Problem> problems) {}

  /** Builds a topic's page data, including its newest messages if {@code messages=N} is set. */
  CompletionStage<TopicPage> topic(Sender user, QueryParameters query) {
    String name = query.require("topic", "MISSING_ARG_TOPIC");
    String topic = "topic=" + Paths.encode(name);
    CompletionStage<MetricsSeries> history =
        graphs.history(Optional.empty(), user, query, "&topic=" + Paths.encode(name));
    CompletionStage<Gathered<JsonNode>> described =
        nodes.get(nodes.heralds(name), user, TopicOperations.DESCRIBE.target(topic));
    CompletionStage<Optional<Messages>> messages =
        user.mayRead() && query.find("messages").isPresent()
            ? messageViews
                .newest(user, name, query.number("messages", 1, MESSAGES_MAX, 1))
                .handle((found, none) -> Optional.ofNullable(found))
            : completedFuture(Optional.empty());
    CompletionStage<ClusterCounters> seen = state.snapshot(user);
    return Nodes.all(List.of(seen, history, described, messages))
        .thenApply(
            done -> {
              ClusterCounters snapshot = Nodes.result(seen);
              List<Problem> problems = state.problemsOf(name, snapshot.problems());
              return new TopicPage(
                  state.row(snapshot, name),
                  nsqds(name),
                  snapshot.parts(name),
                  Nodes.result(history),
                  Nodes.result(described).byName(),
                  Nodes.result(messages),
                  problems.isEmpty() ? Nodes.result(described).problems() : problems);
            });
  }

  CompletionStage<Publishers> publishers(Sender user, QueryParameters query) {
    String topic = query.require("topic", "MISSING_ARG_TOPIC");
    return state.snapshot(user).thenCompose(seen -> messageViews.publishers(user, topic));
  }

  private List<String> nsqds(String topic) {
    return nodes.of(topic).stream().filter(node -> !node.isHerald()).map(Node::name).toList();
  }

  /**
   * The data for a channel's page; see {@link TopicPage}.
   *
   * @param counters the fields of {@code channel} that the page displays generically
   */
  record ChannelPage(
      ChannelSum channel,
      Optional<Diagnosis> diagnosis,
      List<String> counters,
      List<String> nsqds,
      Map<String, ChannelSum> parts,
      MetricsSeries history,
      int consumers,
      List<JsonNode> clients,
      List<JsonNode> latencies,
      List<Problem> problems) {}

  CompletionStage<ChannelPage> channel(Sender user, QueryParameters query) {
    String topic = query.require("topic", "MISSING_ARG_TOPIC");
    String channel = query.require("channel", "MISSING_ARG_CHANNEL");
    long offset = query.number("offset", 0, Integer.MAX_VALUE, 0);
    long limit = query.number("limit", 1, ROWS_MAX, ROWS_DEFAULT);
    String sort = query.find("sort").orElse("client_id");
    boolean isDescending = query.isTrue("descending");
    String both = "topic=" + Paths.encode(topic) + "&channel=" + Paths.encode(channel);

    CompletionStage<Gathered<JsonNode>> stats =
        nodes.get(nodes.all(), user, "/stats?format=json&include_mem=false&" + both);
    CompletionStage<MetricsSeries> history =
        graphs.history(Optional.empty(), user, query, "&" + both);
    CompletionStage<ClusterCounters> seen = state.snapshot(user);
    return Nodes.all(List.of(seen, history, stats))
        .thenApply(
            done -> {
              ClusterCounters snapshot = Nodes.result(seen);
              String found = "/topics/0/channels/0";
              List<JsonNode> clients = clients(Nodes.result(stats), found);
              clients.sort(order(sort, isDescending));
              return new ChannelPage(
                  row(state.row(snapshot, topic), channel)
                      .orElseThrow(
                          () ->
                              state
                                  .hidden(snapshot, topic, topic + "/" + channel)
                                  .orElseGet(() -> new HttpError(404, "CHANNEL_NOT_FOUND"))),
                  state.diagnoses(snapshot, topic, channel).stream().findFirst(),
                  Count.CHANNEL_COUNTERS.stream().map(Count::label).toList(),
                  nsqds(topic),
                  parts(snapshot, topic, channel),
                  Nodes.result(history),
                  clients.size(),
                  clients.stream().skip(offset).limit(limit).toList(),
                  latencies(Nodes.result(stats), found),
                  state.problemsOf(topic, snapshot.problems()));
            });
  }

  /** A channel's consumers, each with the name of a node that delivers to it. */
  private static List<JsonNode> clients(Gathered<JsonNode> stats, String channel) {
    stats.answers().forEach((node, answer) -> answer.at(channel + "/clients").forEach(node::mark));
    return ChannelSum.clients(
        stats.answers().values().stream().map(each -> each.at(channel)).toList());
  }

  /** A channel's exact latencies on each node, if they are measured. */
  private static List<JsonNode> latencies(Gathered<JsonNode> stats, String channel) {
    List<JsonNode> latencies = new ArrayList<>();
    for (Map.Entry<Node, JsonNode> each : stats.answers().entrySet()) {
      Stream.of("/e2e_processing_latency", "/finish_delay")
          .map(field -> each.getValue().at(channel + field))
          .filter(latency -> latency.path("count").asLong() > 0)
          .findFirst()
          .ifPresent(latency -> latencies.add(each.getKey().mark(latency)));
    }
    return latencies;
  }

  private static Optional<ChannelSum> row(TopicSum topic, String channel) {
    return topic.channels().stream().filter(each -> each.channel().equals(channel)).findFirst();
  }

  private static Map<String, ChannelSum> parts(
      ClusterCounters snapshot, String topic, String channel) {
    Map<String, ChannelSum> byNode = new TreeMap<>();
    snapshot
        .parts(topic)
        .forEach((node, part) -> row(part, channel).ifPresent(row -> byNode.put(node, row)));
    return byNode;
  }

  /** Compares JSON objects by a field, which may be a number or a string. */
  private static Comparator<JsonNode> order(String field, boolean isDescending) {
    Comparator<JsonNode> ascending =
        Comparator.<JsonNode>comparingDouble(each -> each.path(field).asDouble())
            .thenComparing(each -> each.path(field).asText())
            .thenComparing(each -> each.path("remote_address").asText());
    return isDescending ? ascending.reversed() : ascending;
  }

  static Operation settings(QueryParameters query) {
    return query.find("channel").isPresent()
        ? ChannelOperations.SETTINGS
        : TopicOperations.SETTINGS;
  }

  /** Whether a node that responds has the topic or channel. */
  record Existence(boolean exists) {}

  /** For the forms that create one, because the endpoints also accept one that exists. */
  CompletionStage<Existence> exists(Sender user, QueryParameters query) {
    String topic = query.require("topic", "MISSING_ARG_TOPIC");
    Optional<String> channel = query.find("channel");
    return nodes
        .get(nodes.heralds(topic), user, settings(query).target(user.rawQuery()))
        .thenCombine(
            state.snapshot(user),
            (ofHeralds, snapshot) -> {
              if (ofHeralds.problems().stream().noneMatch(Problem::isNotFound)) {
                var unused = ofHeralds.orThrow();
              }
              Set<String> listed =
                  channel.isPresent()
                      ? parts(snapshot, topic, channel.get()).keySet()
                      : snapshot.parts(topic).keySet();
              return new Existence(
                  !ofHeralds.answers().isEmpty()
                      || nsqds(topic).stream().anyMatch(listed::contains));
            });
  }

  CompletionStage<Finder.Found> find(Sender user, QueryParameters query) {
    return state
        .snapshot(user)
        .thenCompose(
            snapshot -> {
              List<String> unseen = unseen(snapshot, user).stream().map(Unseen::topic).toList();
              return new Finder(nodes, user, snapshot, state.cluster().members())
                  .find(unseen, query);
            });
  }
}
