package io.herald.http.stats;

import static io.herald.broker.stats.Count.ARCHIVED_BYTES;
import static io.herald.broker.stats.Count.DEPTH;
import static io.herald.broker.stats.Count.DISK_BYTES;
import static io.herald.broker.stats.Count.MESSAGES;
import static io.herald.broker.stats.Count.STORED_BYTES;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.herald.broker.stats.Counts;
import io.herald.http.diagnosis.ChannelPart;
import io.herald.http.response.DiskUsage;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * A topic across all nodes.
 *
 * @param counts the topic's own counts
 * @param ofChannels the counts of its channels, combined
 * @param publishedPerSecond the publish rate; initially {@link Rates#UNKNOWN}
 * @param finishedPerSecond the finish rate, summed over all channels; initially {@link
 *     Rates#UNKNOWN}
 * @param nodes the nodes that host the topic
 */
public record TopicSum(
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
    List<ChannelSum> channels)
    implements Unfinished {

  private static final Counts NONE = new Counts();

  /** One node's part of a topic, without rates. */
  public static TopicSum of(String node, TopicPart part) {
    return of(node, part, null, 0);
  }

  /**
   * One node's topics.
   *
   * @param before an earlier reading of the same node; what it lacks has since started from zero
   * @param seconds the time between the readings; 0 if there is no earlier one
   */
  public static List<TopicSum> of(
      String node, List<TopicPart> now, List<TopicPart> before, double seconds) {
    Map<String, TopicPart> older = new HashMap<>();
    before.forEach(topic -> older.put(topic.topicName(), topic));
    return now.stream()
        .map(topic -> of(node, topic, older.get(topic.topicName()), seconds))
        .toList();
  }

  private static TopicSum of(String node, TopicPart now, TopicPart before, double elapsed) {
    double seconds = Rates.areComparable(now, before) ? elapsed : 0;
    Map<String, Counts> older = new HashMap<>();
    if (before != null) {
      before.channels().forEach(each -> older.put(each.channel(), each.counts()));
    }
    List<ChannelSum> channels = new ArrayList<>(now.channels().size());
    Counts ofChannels = NONE;
    double finished = 0;
    for (ChannelPart each : now.channels()) {
      Counts earlier = older.getOrDefault(each.channel(), NONE);
      ChannelSum channel = ChannelSum.of(node, now.topicName(), each, earlier, seconds);
      channels.add(channel);
      ofChannels = ofChannels.plus(each.counts());
      finished += channel.finishedPerSecond();
    }
    double published =
        Rates.received(now.counts(), before == null ? NONE : before.counts(), seconds);
    return new TopicSum(
        now.topicName(),
        now.isPaused(),
        now.isOrdered(),
        now.counts(),
        ofChannels,
        consumers(channels),
        now.partitions(),
        published,
        published < 0 ? Rates.UNKNOWN : finished,
        List.of(node),
        channels);
  }

  /** Sums the topics of several nodes. The result is sorted by name. */
  public static List<TopicSum> byName(Collection<List<TopicSum>> nodes) {
    Map<String, TopicSum> topics = new LinkedHashMap<>(); // nodes list them sorted already
    nodes.forEach(
        node -> node.forEach(topic -> topics.merge(topic.topic(), topic, TopicSum::plus)));
    return topics.values().stream().sorted(Comparator.comparing(TopicSum::topic)).toList();
  }

  private static int consumers(Collection<ChannelSum> channels) {
    int sum = 0;
    for (ChannelSum channel : channels) { // with short lists, stream overhead dominated
      sum += channel.consumers();
    }
    return sum;
  }

  /** Adds the topic's part on another node. */
  public TopicSum plus(TopicSum other) {
    Map<String, ChannelSum> byName = new TreeMap<>();
    Stream.concat(channels.stream(), other.channels.stream())
        .forEach(each -> byName.merge(each.channel(), each, ChannelSum::plus));
    return new TopicSum(
        topic,
        isPaused || other.isPaused,
        isOrdered || other.isOrdered,
        counts.plus(other.counts),
        ofChannels.plus(other.ofChannels),
        consumers(byName.values()),
        partitions + other.partitions,
        Rates.add(publishedPerSecond, other.publishedPerSecond),
        Rates.add(finishedPerSecond, other.finishedPerSecond),
        Stream.concat(nodes.stream(), other.nodes.stream()).toList(),
        List.copyOf(byName.values()));
  }

  /** Messages waiting for delivery in any channel or in the topic itself. */
  @JsonProperty
  public long waiting() {
    return counts.value(DEPTH) + ofChannels.value(DEPTH);
  }

  @JsonProperty
  public long messages() {
    return counts.value(MESSAGES);
  }

  @JsonProperty
  public long storedBytes() {
    return counts.value(STORED_BYTES);
  }

  /** Negative if it is not known. */
  @JsonProperty
  public long diskBytes() {
    return DiskUsage.bytes(topic, storedBytes(), counts.value(DISK_BYTES), archivedBytes());
  }

  @JsonProperty
  public long archivedBytes() {
    return counts.value(ARCHIVED_BYTES);
  }
}
