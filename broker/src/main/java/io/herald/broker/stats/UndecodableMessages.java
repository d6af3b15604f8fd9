package io.herald.broker.stats;

import io.herald.persistence.partition.PartitionId;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The channels whose next messages are intact but cannot be decoded. Waiting does not help, so an
 * entry outlasts the channel's passivation. Thread-safe.
 */
public final class UndecodableMessages {
  private record Reader(TopicName topic, int partition, ChannelName channel) {
    boolean isAmong(Map<TopicName, TopicStats> topics) {
      TopicStats stats = topics.get(topic);
      return stats != null && stats.channels().containsKey(channel);
    }

    UnreadableTopic with(String problem) {
      String reason = "channel %s of topic %s cannot read its messages: %s";
      return new UnreadableTopic(topic.value(), reason.formatted(channel, topic, problem));
    }
  }

  private final Map<Reader, String> problems = new ConcurrentHashMap<>();

  /** Records the result of a channel's read; an empty problem clears the entry. */
  public void set(PartitionId partition, ChannelName channel, Optional<String> problem) {
    if (problem.isPresent() || !problems.isEmpty()) {
      Reader reader = new Reader(partition.topic(), partition.index(), channel);
      problems.compute(reader, (same, before) -> problem.orElse(null));
    }
  }

  /** The entries, without those of channels that were deleted or have left this node. */
  List<UnreadableTopic> among(Map<TopicName, TopicStats> topics) {
    problems.keySet().removeIf(reader -> !reader.isAmong(topics));
    return problems.entrySet().stream().map(each -> each.getKey().with(each.getValue())).toList();
  }
}
