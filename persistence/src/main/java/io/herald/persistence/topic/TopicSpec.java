package io.herald.persistence.topic;

/**
 * The options chosen when a topic is created.
 *
 * @param partitions the number of partitions; 0 for the node's default
 * @param isOrdered whether each partition delivers in strict publish order, one message at a time
 *     per channel
 */
public record TopicSpec(int partitions, boolean isOrdered) {
  /** Nothing is specified: the node's defaults apply. */
  public static final TopicSpec UNSPECIFIED = new TopicSpec(0, false);

  public TopicSpec {
    if (partitions < 0) {
      throw new IllegalArgumentException("the number of partitions cannot be " + partitions);
    }
  }

  public static TopicSpec of(int partitions) {
    return new TopicSpec(partitions, false);
  }

  public TopicSpec withPartitions(int number) {
    return new TopicSpec(number, isOrdered);
  }

  /** A copy with {@code defaultPartitions} if the number is not specified. */
  public TopicSpec orDefault(int defaultPartitions) {
    return partitions == 0 ? withPartitions(defaultPartitions) : this;
  }
}
