package io.herald.apps.admin;

import io.herald.apps.api.NodeException;
import io.herald.apps.api.NodeResponses;
import io.herald.apps.api.RequestTarget;
import io.herald.apps.api.Subject;
import io.herald.broker.stats.Count;
import io.herald.http.diagnosis.ChannelPart;
import io.herald.http.operation.MonitorOperations;
import io.herald.http.response.DiskUsage;
import io.herald.http.stats.ChannelSum;
import io.herald.http.stats.StatsReading;
import io.herald.http.stats.TopicPart;
import io.herald.http.stats.TopicSum;
import java.time.Duration;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.ToDoubleFunction;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import picocli.CommandLine.Option;

/**
 * The depths, consumers and rates of topics and channels, as the commands print them. A rate is
 * computed from two readings of {@code /stats}, so it is NaN after the first reading. Topics and
 * channels are sorted by name.
 */
record Traffic(
    NodeResponses responses,
    StatsReading reading,
    List<Traffic.Topic> topics,
    List<Traffic.Channel> channels) {
  /** The {@code --interval} option of commands that print rates once. */
  static final class Interval {
    @Option(
        names = "--interval",
        paramLabel = "DURATION",
        defaultValue = "1s",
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
   * @param gaveUp messages that clients may have abandoned at their own attempt limit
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

  /**
   * Reads the statistics of a topic or channel, or of all topics if {@code subject} is null. {@code
   * before} is the previous reading, or null.
   */
  static Traffic read(NodeOptions node, Subject subject, Traffic before) throws NodeException {
    RequestTarget target =
        subject == null
            ? RequestTarget.of(MonitorOperations.STATS)
            : subject.at(MonitorOperations.STATS);
    long nanos = System.nanoTime();
    NodeResponses responses =
        node.call(
            target
                .with("format", "json")
                .with("include_mem", false)
                .with("include_clients", false));
    StatsReading reading = StatsReading.of(responses.byNode(), nanos);
    List<TopicSum> sums = reading.topics(before == null ? StatsReading.NONE : before.reading);
    return new Traffic(
        responses,
        reading,
        sums.stream().map(Traffic::topic).toList(),
        sums.stream().flatMap(sum -> sum.channels().stream()).map(Traffic::channel).toList());
  }

  private static Topic topic(TopicSum sum) {
    return new Topic(
        sum.topic(),
        sum.channels().size(),
        sum.waiting(),
        sum.consumers(),
        rate(sum.publishedPerSecond()),
        rate(sum.finishedPerSecond()),
        sum.storedBytes(),
        sum.diskBytes(),
        sum.isPaused(),
        sum.isOrdered());
  }

  private static Channel channel(ChannelSum sum) {
    return new Channel(
        sum.topic(),
        sum.channel(),
        sum.waiting(),
        sum.inFlight(),
        sum.deferred(),
        sum.consumers(),
        rate(sum.receivedPerSecond()),
        rate(sum.finishedPerSecond()),
        sum.counts().value(Count.REQUEUED),
        sum.counts().value(Count.TIMED_OUT),
        sum.gaveUp(),
        sum.isPaused(),
        orderBy(sum),
        sum.blockedKeys(),
        sum.isLimitReached());
  }

  private static double rate(double perSecond) {
    return perSecond < 0 ? Double.NaN : perSecond;
  }

  /** What the channel is ordered by. If independent nodes differ, all their values are listed. */
  private static String orderBy(ChannelSum sum) {
    String all =
        new TreeMap<>(sum.parts())
            .values().stream()
                .map(part -> part.orderBy().isEmpty() ? "none" : part.orderBy())
                .distinct()
                .collect(Collectors.joining(","));
    return all.equals("none") ? "" : all;
  }

  static <T> long total(List<T> rows, ToLongFunction<T> column) {
    return rows.stream().mapToLong(column).sum();
  }

  static <T> double totalRate(List<T> rows, ToDoubleFunction<T> column) {
    return rows.stream().mapToDouble(column).sum();
  }

  /** Whether the size on disk is known for all topics; it is not with Cassandra. */
  boolean hasDiskSizes() {
    return topics.stream().allMatch(topic -> topic.diskBytes() != DiskUsage.UNKNOWN);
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
    List<TopicPart> parts = reading.byNode().values().stream().flatMap(List::stream).toList();
    List<Boolean> states =
        subject.channel().isEmpty()
            ? parts.stream().map(TopicPart::isPaused).toList()
            : parts.stream()
                .flatMap(part -> part.channels().stream())
                .map(ChannelPart::isPaused)
                .toList();
    return !states.isEmpty() && !states.contains(!paused);
  }

  /** Counts the unfinished messages of the topic or channel that was passed to {@link #read}. */
  long unfinished(Subject subject) {
    return total(channels, each -> each.inFlight() + each.deferred())
        + (subject.channel().isEmpty()
            ? total(topics, Topic::depth)
            : total(channels, Channel::depth));
  }

  /** The messages that wait in the topics, and have not reached a channel. */
  long held() {
    return total(topics, Topic::depth) - total(channels, Channel::depth);
  }
}
