package io.herald.http.cluster;

import static io.herald.broker.stats.Count.*;

import io.herald.broker.stats.ArchiveStats;
import io.herald.broker.stats.UnreadableTopic;
import io.herald.config.Secrets;
import io.herald.http.cluster.CounterPoller.Observation;
import io.herald.http.cluster.NodeCounters.Disk;
import io.herald.http.cluster.Nodes.Gathered;
import io.herald.http.cluster.Nodes.Node;
import io.herald.http.cluster.Nodes.Problem;
import io.herald.http.diagnosis.ChannelState;
import io.herald.http.diagnosis.ChannelState.Coverage;
import io.herald.http.stats.ChannelSum;
import io.herald.http.stats.Rates;
import io.herald.http.stats.TopicPart;
import io.herald.http.stats.TopicSum;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.function.ToDoubleFunction;

/**
 * The counters of all nodes combined, with rates. Has no side effects.
 *
 * @param parts each node's part of the topics, by node name
 * @param problems the nodes that did not respond, or that know of missing topics
 */
public record ClusterCounters(
    List<TopicSum> topics,
    Map<String, List<TopicSum>> parts,
    List<NodeRow> nodes,
    List<Problem> problems) {

  /**
   * A node; counters are sums over its topics.
   *
   * @param connections those of publishers and consumers; negative if unknown
   */
  public record NodeRow(
      String node,
      boolean isSelf,
      boolean isHerald,
      String version,
      String health,
      long startTime,
      int topics,
      long waiting,
      long connections,
      Disk disk,
      String archiveError,
      List<String> certificateWarnings,
      List<UnreadableTopic> unreadable,
      double publishedPerSecond,
      double finishedPerSecond) {
    private static NodeRow of(
        Node node,
        Observation seen,
        List<TopicSum> topics,
        Predicate<String> maySee,
        boolean isLimited) {
      NodeCounters nodeCounters = seen.now();
      boolean isKnown = seen.seconds() > 0;
      return new NodeRow(
          node.name(),
          node.isSelf(),
          node.isHerald(),
          nodeCounters.version(),
          isLimited && !nodeCounters.health().equals("OK")
              ? "NOK - " + Secrets.HIDDEN_REASON
              : nodeCounters.health(),
          nodeCounters.startTime(),
          topics.size(),
          topics.stream().mapToLong(TopicSum::waiting).sum(),
          Objects.requireNonNullElse(nodeCounters.connections().clients(), -1L),
          nodeCounters.disk(),
          isLimited && !nodeCounters.archiveError().isEmpty()
              ? ArchiveStats.UNSPECIFIC_ERROR
              : nodeCounters.archiveError(),
          isLimited ? List.of() : nodeCounters.certificateWarnings(),
          nodeCounters.unreadable().stream()
              .filter(each -> maySee.test(each.topicName()))
              .map(each -> isLimited ? each.withoutDetails() : each)
              .toList(),
          isKnown ? Rates.sum(topics, TopicSum::publishedPerSecond) : Rates.UNKNOWN,
          isKnown ? Rates.sum(topics, TopicSum::finishedPerSecond) : Rates.UNKNOWN);
    }
  }

  /**
   * Sums the nodes' counters, omitting topics that the caller may not see.
   *
   * @param isLimited whether there may be such topics, which a node's errors could name
   */
  public static ClusterCounters of(
      Gathered<Observation> gathered, Predicate<String> maySee, boolean isLimited) {
    Map<String, List<TopicSum>> parts = new LinkedHashMap<>();
    List<NodeRow> nodes = new ArrayList<>();
    for (Map.Entry<Node, Observation> each : gathered.answers().entrySet()) {
      List<TopicSum> here = rows(each.getKey(), each.getValue(), maySee);
      parts.put(each.getKey().name(), here);
      nodes.add(NodeRow.of(each.getKey(), each.getValue(), here, maySee, isLimited));
    }

    List<Problem> problems = gathered.withIncomplete(seen -> seen.now().incomplete()).problems();
    return new ClusterCounters(TopicSum.byName(parts.values()), parts, nodes, problems);
  }

  private static List<TopicSum> rows(Node node, Observation seen, Predicate<String> maySee) {
    List<TopicPart> visible =
        seen.now().topics().stream().filter(topic -> maySee.test(topic.topicName())).toList();
    return TopicSum.of(node.name(), visible, seen.before().topics(), seen.seconds());
  }

  /** Each node's part of a topic, by the node's name. */
  public Map<String, TopicSum> parts(String topic) {
    Map<String, TopicSum> byNode = new LinkedHashMap<>();
    parts.forEach(
        (node, topics) ->
            topics.stream()
                .filter(each -> each.topic().equals(topic))
                .forEach(part -> byNode.put(node, part)));
    return byNode;
  }

  /** Whether all nodes have responded and have loaded their topics. */
  boolean hasAllNodes() {
    return problems.isEmpty();
  }

  /**
   * The input of a diagnosis for each selected channel.
   *
   * @param names the display names of the nodes, by address
   * @param isOneNode whether the console cannot query the other nodes
   */
  public List<ChannelState> states(
      Predicate<ChannelSum> isSelected, Map<String, String> names, boolean isOneNode) {
    Coverage coverage = Coverage.of(isOneNode, hasAllNodes());
    return topics.stream()
        .flatMap(topic -> topic.channels().stream())
        .filter(isSelected)
        .map(channel -> channel.state(names, coverage))
        .toList();
  }

  /** The sum of the nodes' rates. */
  public double total(ToDoubleFunction<NodeRow> rate) {
    return nodes.isEmpty() ? Rates.UNKNOWN : Rates.sum(nodes, rate);
  }
}
