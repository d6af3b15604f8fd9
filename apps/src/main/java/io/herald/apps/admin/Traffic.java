package io.herald.apps.admin;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.http.response.DiskUsage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.ToDoubleFunction;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import picocli.CommandLine.Option;

/**
 * The depths, consumers and rates of topics and channels, summed over all nodes. A rate is computed
 * from two readings of {@code /stats}, so it is NaN after the first reading.
 */
final class Traffic {
  /** The {@code --interval} option of commands that print rates once. */
  static final class Interval {
    @Option(
        names = "--interval",
        paramLabel = "DURATION",
        defaultValue = "1s",
        converter = Human.DurationOption.class,
        description = "How long to measure rates; 0 omits them. [${DEFAULT-VALUE}]")
    private Duration interval;

    /** Measures the topic, or all topics if {@code topic} is null. */
    Traffic measure(NodeOptions node, Subject topic) throws NodeException {
      Traffic first = read(node, topic, null);
      if (interval.isZero() || first.topics.isEmpty()) {
        return first;
      }
      LockSupport.parkNanos(interval.toNanos());
      return read(node, topic, first);
    }
  }

  /**
   * A topic's statistics, summed over all nodes.
   *
   * @param depth the messages that wait in the topic or in any of its channels
   * @param inRate messages published per second
   * @param outRate messages finished per second, in all channels
   * @param bytes the uncompressed size, including archived messages
   * @param diskBytes the size on disk; -1 if it is not known
   */
  record Topic(
      String topic,
      int channels,
      long depth,
      long consumers,
      double inRate,
      double outRate,
      long bytes,
      long diskBytes,
      boolean isPaused,
      boolean isOrdered) {}

  /**
   * A channel's statistics, summed over all nodes.
   *
   * @param inRate messages received per second
   * @param outRate messages finished per second
   * @param gaveUp messages that clients have probably discarded at their own attempt limit
   * @param orderBy what the channel is ordered by; empty if it is not ordered
   */
  record Channel(
      String topic,
      String channel,
      long depth,
      long inFlight,
      long deferred,
      long consumers,
      double inRate,
      double outRate,
      long requeued,
      long timedOut,
      long gaveUp,
      boolean isPaused,
      String orderBy,
      long blockedKeys,
      boolean isLimitReached) {}

  /** The statistics of one topic or channel, by node. */
  private record Parts(Map<String, JsonNode> byNode) {
    long sum(String field) {
      return byNode.values().stream().mapToLong(part -> part.path(field).asLong()).sum();
    }

    boolean isAnywhere(String field) {
      return byNode.values().stream().anyMatch(part -> part.path(field).asBoolean());
    }

    /** What the channel is ordered by. If independent nodes differ, all their values are listed. */
    String orderBy() {
      String all =
          byNode.values().stream()
              .map(part -> part.path("order_by").asText("none"))
              .distinct()
              .collect(Collectors.joining(","));
      return all.equals("none") ? "" : all;
    }

    /**
     * Counts distinct consumers. With a shared store, every node that leads one of the topic's
     * partitions lists the same consumer.
     */
    long consumers() {
      Set<String> connections = new HashSet<>();
      for (JsonNode part : byNode.values()) {
        for (JsonNode client : part.path("clients")) {
          connections.add(client.path("remote_address") + " " + client.path("client_id"));
        }
      }
      return connections.size();
    }
  }

  private final NodeResponses responses;
  private final long nanos = System.nanoTime();
  private final SortedMap<String, Parts> topicParts = new TreeMap<>();
  private final Map<String, SortedMap<String, Parts>> channelParts = new TreeMap<>();
  private final List<Topic> topics = new ArrayList<>();
  private final List<Channel> channels = new ArrayList<>();

  private Traffic(NodeResponses responses) {
    this.responses = responses;
  }

  /**
   * Reads the statistics of a topic or channel, or of all topics if {@code subject} is null. {@code
   * before} is the previous reading, or null.
   */
  static Traffic read(NodeOptions node, Subject subject, Traffic before) throws NodeException {
    RequestTarget target = subject == null ? RequestTarget.of("/stats") : subject.at("/stats");
    Traffic now = new Traffic(node.ask(target.with("format", "json").with("include_mem", false)));
    now.responses.byNode().forEach(now::add);
    now.topicParts.keySet().forEach(topic -> now.sum(topic, before));
    return now;
  }

  private void add(String node, JsonNode stats) {
    for (JsonNode topic : stats.path("topics")) {
      String name = topic.path("topic_name").asText();
      add(topicParts, name, node, topic);
      SortedMap<String, Parts> ofTopic = channelParts.computeIfAbsent(name, any -> new TreeMap<>());
      for (JsonNode channel : topic.path("channels")) {
        add(ofTopic, channel.path("channel_name").asText(), node, channel);
      }
    }
  }

  private static void add(Map<String, Parts> all, String name, String node, JsonNode part) {
    Map<String, JsonNode> byNode =
        all.computeIfAbsent(name, any -> new Parts(new TreeMap<>())).byNode();
    // With --this-node, one response can list a topic several times (once per node that has
    // its partitions). Give each entry a unique key, so that none is overwritten.
    byNode.put(byNode.containsKey(node) ? node + " " + byNode.size() : node, part);
  }

  private void sum(String topic, Traffic before) {
    double seconds = before == null ? Double.NaN : (nanos - before.nanos) / 1e9;
    Traffic earlier = before == null ? this : before;
    List<Channel> own = new ArrayList<>();
    for (Map.Entry<String, Parts> each : channelParts.get(topic).entrySet()) {
      Parts then = earlier.channelParts.getOrDefault(topic, new TreeMap<>()).get(each.getKey());
      own.add(channel(topic, each.getKey(), then, each.getValue(), seconds));
    }
    Parts now = topicParts.get(topic);
    channels.addAll(own);
    topics.add(
        new Topic(
            topic,
            own.size(),
            now.sum("depth") + total(own, Channel::depth),
            total(own, Channel::consumers),
            increase(earlier.topicParts.get(topic), now, "message_count") / seconds,
            before == null ? Double.NaN : totalRate(own, Channel::outRate),
            now.sum("stored_bytes"),
            DiskUsage.bytes(
                topic, now.sum("stored_bytes"), now.sum("disk_bytes"), now.sum("archived_bytes")),
            now.isAnywhere("paused"),
            now.isAnywhere("ordered")));
  }

  private static Channel channel(String topic, String name, Parts then, Parts now, double seconds) {
    return new Channel(
        topic,
        name,
        now.sum("depth") + now.sum("blocked_depth"),
        now.sum("in_flight_count"),
        now.sum("deferred_count"),
        now.consumers(),
        increase(then, now, "message_count") / seconds,
        increase(then, now, "finish_count") / seconds,
        now.sum("requeue_count"),
        now.sum("timeout_count"),
        now.sum("gave_up_count"),
        now.isAnywhere("paused"),
        now.orderBy(),
        now.sum("blocked_key_count"),
        now.sum("order_limit_count") > 0);
  }

  /**
   * How much a counter has grown. Only nodes that are in both readings count, so that a node that
   * comes back does not look like a burst of traffic.
   */
  private static long increase(Parts then, Parts now, String field) {
    long sum = 0;
    for (Map.Entry<String, JsonNode> each : now.byNode().entrySet()) {
      JsonNode earlier = then == null ? null : then.byNode().get(each.getKey());
      if (earlier != null) {
        sum += Math.max(0, each.getValue().path(field).asLong() - earlier.path(field).asLong());
      }
    }
    return sum;
  }

  static <T> long total(List<T> rows, ToLongFunction<T> column) {
    return rows.stream().mapToLong(column).sum();
  }

  static <T> double totalRate(List<T> rows, ToDoubleFunction<T> column) {
    return rows.stream().mapToDouble(column).sum();
  }

  NodeResponses responses() {
    return responses;
  }

  /** The topics, sorted by name. */
  List<Topic> topics() {
    return topics;
  }

  /** Whether the size on disk is known for all topics; it is not with Cassandra. */
  boolean hasDiskSizes() {
    return topics.stream().allMatch(topic -> topic.diskBytes() != DiskUsage.UNKNOWN);
  }

  /** The channels, sorted by topic and name. */
  List<Channel> channels() {
    return channels;
  }

  /** Fails if no node has reported the topic or channel. */
  void requireKnown(NodeOptions node, Subject subject) throws NodeException {
    if (topics.isEmpty()) {
      responses.requireAll();
      throw node.missing(subject);
    }
  }

  /** Whether the topic or channel exists, and has this paused state on every node that has it. */
  boolean isPausedEverywhere(Subject subject, boolean paused) {
    List<Parts> parts =
        subject.channel().isEmpty()
            ? List.copyOf(topicParts.values())
            : channelParts.values().stream().flatMap(each -> each.values().stream()).toList();
    return !parts.isEmpty()
        && parts.get(0).byNode().values().stream()
            .allMatch(part -> part.path("paused").asBoolean() == paused);
  }

  /** Counts the unfinished messages of the topic or channel that was passed to {@link #read}. */
  long unfinished(Subject subject) {
    return total(channels, each -> each.inFlight() + each.deferred())
        + (subject.channel().isEmpty()
            ? total(topics, Topic::depth)
            : total(channels, Channel::depth));
  }
}
