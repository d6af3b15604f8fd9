package io.herald.lookup.registry;

import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.protocol.message.MessageId;
import java.util.Comparator;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The partitions of a topic in a shared store, from which lookup computes the topic's leaders.
 *
 * @param partitions their number, without the overflow; 0 if unknown
 * @param keyPartitions the number of partitions that publishers hash keys over
 */
public record TopicLayout(
    int partitions, int keyPartitions, boolean isOrdered, boolean hasOverflow) {
  static final TopicLayout UNKNOWN = new TopicLayout(0, 0, false, false);

  static final Comparator<TopicLayout> ORDER =
      Comparator.comparingInt(TopicLayout::partitions)
          .thenComparingInt(TopicLayout::keyPartitions)
          .thenComparing(TopicLayout::isOrdered)
          .thenComparing(TopicLayout::hasOverflow);

  boolean isKnown() {
    return partitions > 0;
  }

  /** The partitions that are known to exist, which always include the first. */
  Stream<TopicOrPartition> keys(String topic) {
    IntStream overflow =
        hasOverflow ? IntStream.of(MessageId.OVERFLOW_PARTITION) : IntStream.empty();
    return IntStream.concat(IntStream.range(0, Math.max(1, partitions)), overflow)
        .mapToObj(index -> new TopicOrPartition(topic, index));
  }
}
