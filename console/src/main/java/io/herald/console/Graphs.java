package io.herald.console;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static java.util.stream.Collectors.joining;

import io.herald.broker.auth.Caller;
import io.herald.http.cluster.Nodes;
import io.herald.http.cluster.Nodes.Node;
import io.herald.http.cluster.Sender;
import io.herald.http.operation.MonitorOperations;
import io.herald.http.response.HeraldJson;
import io.herald.http.route.QueryParameters;
import io.herald.http.stats.TopicSum;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Fetches and sums the metrics histories of the nodes. Results are cached briefly, because all open
 * pages refresh at the same time. Thread-safe.
 */
final class Graphs {
  /** The number of topics that a node accepts in one request. */
  static final int TOPICS_MAX = 200;

  /**
   * The maximum number of cached graphs, because users choose the keys. Further graphs are not
   * cached.
   */
  private static final int GRAPHS_MAX = 32;

  private static final int SPARK_POINTS = 30;

  private static final long GRAPH_FRESH_NANOS =
      TimeUnit.SECONDS.toNanos(2); // graphs advance every 10 s

  private static final long LONG_GRAPH_FRESH_NANOS = TimeUnit.SECONDS.toNanos(30);

  /** A graph's cache key; concurrent viewers with the same access share the result. */
  private record Graph(Caller caller, String credentials, List<Node> nodes, String parameters) {}

  private record Drawn(long untilNanos, CompletionStage<MetricsSeries> history) {}

  private final Nodes nodes;
  private final Map<Graph, Drawn> graphs = new ConcurrentHashMap<>();

  Graphs(Nodes nodes) {
    this.nodes = nodes;
  }

  /**
   * The metrics history of one node or all nodes; limited to the largest of these topics for a
   * caller that may not see whole nodes.
   */
  CompletionStage<MetricsSeries> ofNodes(
      Optional<Node> one, List<TopicSum> topics, Sender user, QueryParameters query) {
    return user.caller().isLimited()
        ? ofTopics(one, largest(topics), user, query).thenApply(MetricsSeries::total)
        : history(one, user, query, "");
  }

  private static List<TopicSum> largest(List<TopicSum> topics) {
    return topics.stream()
        .sorted(Comparator.comparingLong(TopicSum::messages).reversed())
        .limit(TOPICS_MAX)
        .toList();
  }

  /**
   * The metrics history for the requested span, from one node or all nodes. Nodes without one, such
   * as nsqds, are omitted.
   */
  CompletionStage<MetricsSeries> history(
      Optional<Node> one, Sender user, QueryParameters query, String parameters) {
    String span = query.find("span").orElse("hour");
    String target = MonitorOperations.HISTORY.target("span=" + Paths.encode(span) + parameters);
    List<Node> heralds =
        one.map(List::of).orElseGet(nodes::all).stream().filter(Node::isHerald).toList();
    boolean isWhole = one.isEmpty() && !heralds.isEmpty() && nodes.hidden().isEmpty();
    long now = System.nanoTime();
    long until = now + (span.equals("hour") ? GRAPH_FRESH_NANOS : LONG_GRAPH_FRESH_NANOS);
    graphs.values().removeIf(old -> now - old.untilNanos() > 0);
    Graph graph = new Graph(user.caller(), user.credentials(), heralds, target + isWhole);
    Supplier<CompletionStage<MetricsSeries>> draw =
        () ->
            ask(heralds, user, target)
                .thenCompose(own -> isWhole ? withGone(own, user, target) : completedFuture(own))
                .thenApply(MetricsSeries::sum);
    return graphs.size() < GRAPHS_MAX || graphs.containsKey(graph)
        ? graphs.computeIfAbsent(graph, any -> new Drawn(until, draw.get())).history()
        : draw.get();
  }

  /** A sparkline for each of up to {@link #TOPICS_MAX} topics. */
  CompletionStage<MetricsSeries> ofTopics(
      Optional<Node> one, List<TopicSum> rows, Sender user, QueryParameters query) {
    if (rows.isEmpty()) {
      return completedFuture(MetricsSeries.sum(List.of()));
    }
    String topics =
        rows.stream().map(row -> "&topic=" + Paths.encode(row.topic())).collect(joining());
    return history(one, user, query, "&points=" + SPARK_POINTS + topics);
  }

  private CompletionStage<List<MetricsSeries>> ask(List<Node> of, Sender user, String target) {
    return nodes
        .get(of, user.detached(), target)
        .thenApply(
            gathered ->
                gathered.answers().values().stream()
                    .map(json -> HeraldJson.MAPPER.convertValue(json, MetricsSeries.class))
                    .toList());
  }

  /** Adds the metrics history that currently unresponsive nodes sent to this node earlier. */
  private CompletionStage<List<MetricsSeries>> withGone(
      List<MetricsSeries> own, Sender user, String target) {
    String answered = own.stream().map(each -> "&without=" + each.node()).collect(joining());
    return ask(List.of(nodes.self()), user, target + "&others=true" + answered)
        .thenApply(gone -> Stream.concat(own.stream(), gone.stream()).toList());
  }
}
