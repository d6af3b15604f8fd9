package io.herald.broker.topic;

import io.herald.broker.api.TopicProtocol.Converged;
import io.herald.persistence.topic.TopicState;
import io.herald.protocol.name.ChannelName;
import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Tracks which state of a topic each of its partitions has reported. Not thread-safe. */
final class Convergence {
  private final Map<Integer, Converged> reports = new HashMap<>();
  private final BitSet reminded = new BitSet(); // since their last report

  /** The revision that added each channel, until all partitions have reported it. */
  private final Map<ChannelName, Long> added = new HashMap<>();

  /** Records a report. It may be older than the last, if the partition has restarted. */
  void add(Converged report) {
    reports.put(report.partition(), report);
    reminded.clear(report.partition());
  }

  /** Records the channels that a change has added. */
  void changed(TopicState before, TopicState after) {
    Set<ChannelName> channels = new HashSet<>(after.channels());
    added.keySet().retainAll(channels);
    before.channels().forEach(channels::remove);
    channels.forEach(channel -> added.put(channel, after.revision()));
  }

  /** Whether a partition has yet to report one of these channels since a change added it. */
  boolean isAdding(Set<ChannelName> channels) {
    return channels.stream().anyMatch(added::containsKey);
  }

  /** Forgets the added channels that all partitions have reported. */
  void confirm(TopicState topic) {
    if (!added.isEmpty()) {
      long reported =
          IntStream.of(topic.spec().indexes())
              .mapToLong(index -> revision(index, topic))
              .min()
              .orElse(-1);
      added.values().removeIf(revision -> revision <= reported);
    }
  }

  void clear() {
    reports.clear();
  }

  /** Whether a partition may lack this state. */
  boolean lags(int partition, TopicState topic) {
    return revision(partition, topic) < topic.revision();
  }

  /** The revision of this topic that a partition has reported, or -1. */
  private long revision(int partition, TopicState topic) {
    Converged report = reports.get(partition);
    return report == null || report.incarnation() != topic.incarnation() ? -1 : report.revision();
  }

  /**
   * Whether to repeat the state ahead of a request. That happens once until the partition reports,
   * because the state can be large, and thousands of requests may wait for a failover.
   */
  boolean tryRemind(int partition, TopicState topic) {
    if (reminded.get(partition) || !lags(partition, topic)) {
      return false;
    }
    reminded.set(partition);
    return true;
  }

  /** The paused ephemeral channels that no partition has. */
  List<ChannelName> vanished(TopicState topic) {
    return reportedByAll(topic.pausedEphemeral().stream(), topic);
  }

  /** The durable channels that all partitions have found unused under this state. */
  List<ChannelName> unused(TopicState topic) {
    return reportedByAll(topic.channels().stream(), topic);
  }

  private List<ChannelName> reportedByAll(Stream<ChannelName> channels, TopicState topic) {
    int[] indexes = topic.spec().indexes();
    return channels
        .filter(
            channel ->
                IntStream.of(indexes)
                    .allMatch(
                        index ->
                            !lags(index, topic) && reports.get(index).absent().contains(channel)))
        .toList();
  }
}
