package io.herald.console;

import static io.herald.broker.stats.Count.*;
import static io.herald.broker.stats.Count.GAVE_UP;

import com.fasterxml.jackson.annotation.JsonAnyGetter;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.herald.broker.stats.ArchiveStats;
import io.herald.broker.stats.Count;
import io.herald.broker.stats.Counts;
import io.herald.config.Secrets;
import io.herald.console.CounterPoller.Observation;
import io.herald.console.NodeCounters.Disk;
import io.herald.console.NodeCounters.TopicCounters;
import io.herald.console.Nodes.Gathered;
import io.herald.console.Nodes.Node;
import io.herald.console.Nodes.Problem;
import io.herald.http.diagnosis.ChannelPart;
import io.herald.http.diagnosis.ChannelState;
import io.herald.http.diagnosis.ChannelState.Coverage;
import io.herald.http.response.DiskUsage;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.ToDoubleFunction;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The counters of all nodes combined, with rates. Has no side effects.
 *
 * @param parts each node's part of the topics, by node name
 * @param problems the nodes that did not respond, or that know of missing topics
 */
record ClusterCounters(
    List<TopicRow> topics,
    Map<String, List<TopicRow>> parts,
    List<NodeRow> nodes,
    List<Problem> problems) {

  /** A rate that is not known yet, because there is no earlier reading. */
  static final double UNKNOWN = -1;

  private static final Counts NONE = new Counts();

  /** The values that topic rows and channel rows have in common. */
  interface Unfinished {
    Counts ofChannels();

    @JsonProperty
    default long inFlight() {
      return ofChannels().value(IN_FLIGHT);
    }

    @JsonProperty
    default long deferred() {
      return ofChannels().value(DEFERRED);
    }

    @JsonProperty
    default long deadLettered() {
      return ofChannels().value(DEAD_LETTERED);
    }

    /** {@link Count#OLDEST} in Unix milliseconds. */
    @JsonProperty
    default long oldestAt() {
      return TimeUnit.NANOSECONDS.toMillis(ofChannels().value(OLDEST));
    }
  }

  /**
   * A topic across all nodes.
   *
   * @param counts the topic's own counts
   * @param ofChannels the counts of its channels, combined
   * @param publishedPerSecond the publish rate; initially {@link #UNKNOWN}
   * @param finishedPerSecond the finish rate, summed over all channels; initially {@link #UNKNOWN}
   * @param nodes the nodes that host the topic
   */
  record TopicRow(
      String topic,
      boolean isPaused,
      boolean isOrdered,
      @JsonIgnore Counts counts,
      @JsonIgnore Counts ofChannels,
      int consumers,
      long partitions,
      double publishedPerSecond,
      double finishedPerSecond,
      List<String> nodes,
      List<ChannelRow> channels)
      implements Unfinished {

    private static TopicRow of(String node, TopicCounters now, TopicCounters last, double seconds) {
      // A partition that has moved here brings its counters with it; they do not count as traffic.
      long inherited = last == null ? 0 : last.counts().value(INHERITED);
      TopicCounters before = now.counts().value(INHERITED) == inherited ? last : now;
      Map<String, Counts> older = new HashMap<>();
      if (before != null) {
        before.channels().forEach(each -> older.put(each.channel(), each.counts()));
      }
      List<ChannelRow> channels = new ArrayList<>(now.channels().size());
      Counts ofChannels = NONE;
      double finished = 0;
      for (ChannelPart each : now.channels()) {
        Counts earlier = older.getOrDefault(each.channel(), NONE);
        ChannelRow row = ChannelRow.of(node, now.topicName(), each, earlier, seconds);
        channels.add(row);
        ofChannels = ofChannels.plus(each.counts());
        finished += row.finishedPerSecond();
      }
      double published =
          rate(MESSAGES, now.counts(), before == null ? NONE : before.counts(), seconds);
      return new TopicRow(
          now.topicName(),
          now.isPaused(),
          now.isOrdered(),
          now.counts(),
          ofChannels,
          (int) sum(channels, ChannelRow::consumers),
          now.partitions(),
          published,
          published < 0 ? UNKNOWN : finished,
          List.of(node),
          channels);
    }

    /** Adds the topic's part on another node. */
    private TopicRow plus(TopicRow other) {
      Map<String, ChannelRow> byName = new TreeMap<>();
      Stream.concat(channels.stream(), other.channels.stream())
          .forEach(each -> byName.merge(each.channel(), each, ChannelRow::plus));
      return new TopicRow(
          topic,
          isPaused || other.isPaused,
          isOrdered || other.isOrdered,
          counts.plus(other.counts),
          ofChannels.plus(other.ofChannels),
          consumers + other.consumers,
          partitions + other.partitions,
          add(publishedPerSecond, other.publishedPerSecond),
          add(finishedPerSecond, other.finishedPerSecond),
          Stream.concat(nodes.stream(), other.nodes.stream()).toList(),
          List.copyOf(byName.values()));
    }

    /** Messages waiting for delivery in any channel or in the topic itself. */
    @JsonProperty
    long waiting() {
      return counts.value(DEPTH) + ofChannels.value(DEPTH);
    }

    @JsonProperty
    long messages() {
      return counts.value(MESSAGES);
    }

    @JsonProperty
    long storedBytes() {
      return counts.value(STORED_BYTES);
    }

    /** Negative if it is not known. */
    @JsonProperty
    long diskBytes() {
      return DiskUsage.bytes(topic, storedBytes(), counts.value(DISK_BYTES), archivedBytes());
    }

    @JsonProperty
    long archivedBytes() {
      return counts.value(ARCHIVED_BYTES);
    }
  }

  /** A channel across all nodes; see {@link TopicRow}. */
  record ChannelRow(
      String topic,
      String channel,
      boolean isPaused,
      String orderBy,
      @JsonIgnore Counts counts,
      int consumers,
      double receivedPerSecond,
      double finishedPerSecond,
      @JsonIgnore Map<String, ChannelPart> parts)
      implements Unfinished {

    @Override
    public Counts ofChannels() {
      return counts;
    }

    private static ChannelRow of(
        String node, String topic, ChannelPart now, Counts before, double seconds) {
      return new ChannelRow(
          topic,
          now.channel(),
          now.isPaused(),
          now.orderBy(),
          now.counts(),
          now.consumers(),
          rate(MESSAGES, now.counts(), before, seconds),
          rate(FINISHED, now.counts(), before, seconds),
          Map.of(node, now));
    }

    private ChannelRow plus(ChannelRow other) {
      Map<String, ChannelPart> both = new HashMap<>(parts);
      both.putAll(other.parts);
      return new ChannelRow(
          topic,
          channel,
          isPaused || other.isPaused,
          orderBy.isEmpty() ? other.orderBy : orderBy,
          counts.plus(other.counts),
          consumers + other.consumers,
          add(receivedPerSecond, other.receivedPerSecond),
          add(finishedPerSecond, other.finishedPerSecond),
          both);
    }

    /** An empty name selects all. */
    boolean isSelectedBy(String topicName, String channelName) {
      return (topicName.isEmpty() || topicName.equals(topic))
          && (channelName.isEmpty() || channelName.equals(channel));
    }

    @JsonProperty
    long waiting() {
      return counts.value(DEPTH);
    }

    @JsonProperty
    long gaveUp() {
      return counts.value(GAVE_UP);
    }

    @JsonProperty
    long activeKeys() {
      return counts.value(ACTIVE_KEYS);
    }

    @JsonProperty
    long waitingForKey() {
      return counts.value(WAITING_FOR_KEY);
    }

    @JsonProperty
    long blockedKeys() {
      return counts.value(BLOCKED_KEYS);
    }

    @JsonProperty("limit_reached")
    boolean isLimitReached() {
      return counts.value(ORDER_LIMIT) > 0;
    }

    /** {@link Count#EXPIRES} in Unix milliseconds. */
    @JsonProperty
    long expiresAt() {
      return TimeUnit.NANOSECONDS.toMillis(counts.value(EXPIRES));
    }

    @JsonAnyGetter
    Map<String, Long> counters() {
      return CHANNEL_COUNTERS.stream().collect(Collectors.toMap(Count::label, counts::value));
    }
  }

  /** A node; counters are sums over its topics. */
  record NodeRow(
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
      double publishedPerSecond,
      double finishedPerSecond) {
    private static NodeRow of(
        Node node, Observation seen, List<TopicRow> topics, boolean isLimited) {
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
          sum(topics, TopicRow::waiting),
          nodeCounters.connections().open(),
          nodeCounters.disk(),
          isLimited && !nodeCounters.archiveError().isEmpty()
              ? ArchiveStats.UNSPECIFIC_ERROR
              : nodeCounters.archiveError(),
          isKnown ? topics.stream().mapToDouble(TopicRow::publishedPerSecond).sum() : UNKNOWN,
          isKnown ? topics.stream().mapToDouble(TopicRow::finishedPerSecond).sum() : UNKNOWN);
    }
  }

  /**
   * Sums the nodes' counters, omitting topics that the caller may not see.
   *
   * @param isLimited whether there may be such topics, which a node's errors could name
   */
  static ClusterCounters of(
      Gathered<Observation> gathered, Predicate<String> maySee, boolean isLimited) {
    Map<String, TopicRow> topics = new LinkedHashMap<>(); // Herald nodes list them sorted by name
    Map<String, List<TopicRow>> parts = new LinkedHashMap<>();
    List<NodeRow> nodes = new ArrayList<>();
    gathered
        .answers()
        .forEach(
            (node, seen) -> {
              List<TopicRow> here = rows(node, seen, maySee);
              parts.put(node.name(), here);
              here.forEach(topic -> topics.merge(topic.topic(), topic, TopicRow::plus));
              nodes.add(NodeRow.of(node, seen, here, isLimited));
            });
    List<TopicRow> byName = new ArrayList<>(topics.values());
    byName.sort(Comparator.comparing(TopicRow::topic));
    List<Problem> problems = gathered.withIncomplete(seen -> seen.now().incomplete()).problems();
    return new ClusterCounters(byName, parts, nodes, problems);
  }

  private static List<TopicRow> rows(Node node, Observation seen, Predicate<String> maySee) {
    Map<String, TopicCounters> older = new HashMap<>();
    seen.before().topics().forEach(topic -> older.put(topic.topicName(), topic));
    List<TopicRow> rows = new ArrayList<>(seen.now().topics().size());
    for (TopicCounters topic : seen.now().topics()) {
      if (maySee.test(topic.topicName())) {
        rows.add(TopicRow.of(node.name(), topic, older.get(topic.topicName()), seen.seconds()));
      }
    }
    return rows;
  }

  /**
   * A counter's increase per second; 0 if it has decreased because the node has restarted or a
   * partition has moved to another node.
   */
  private static double rate(Count count, Counts now, Counts before, double seconds) {
    if (seconds <= 0) {
      return UNKNOWN;
    }
    return Math.max(0, now.value(count) - before.value(count)) / seconds;
  }

  /** Each node's part of a topic, by the node's name. */
  Map<String, TopicRow> parts(String topic) {
    Map<String, TopicRow> byNode = new LinkedHashMap<>();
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
  List<ChannelState> states(
      Predicate<ChannelRow> isSelected, Map<String, String> names, boolean isOneNode) {
    Coverage coverage = Coverage.of(isOneNode, hasAllNodes());
    List<ChannelState> states = new ArrayList<>();
    for (TopicRow topic : topics) {
      for (ChannelRow channel : topic.channels()) {
        if (isSelected.test(channel)) {
          Map<String, ChannelPart> named = new TreeMap<>();
          channel.parts().forEach((node, part) -> named.put(names.getOrDefault(node, node), part));
          states.add(new ChannelState(topic.topic(), named, coverage));
        }
      }
    }
    return states;
  }

  /** The sum of the nodes' known rates. */
  double total(ToDoubleFunction<NodeRow> rate) {
    return nodes.stream().mapToDouble(rate).reduce(UNKNOWN, ClusterCounters::add);
  }

  private static double add(double one, double other) {
    return one < 0 ? other : other < 0 ? one : one + other;
  }

  private static <R> long sum(List<R> rows, ToLongFunction<R> number) {
    long sum = 0;
    for (R row : rows) { // with short lists, stream overhead dominated
      sum += number.applyAsLong(row);
    }
    return sum;
  }
}
