package io.herald.persistence.replicated;

/**
 * The topic or partition that a persistence ID or lease name refers to.
 *
 * @param partition {@link #NONE} for the topic itself
 */
record TopicOrPartition(String topic, int partition) {
  private static final int NONE = -1;
  private static final String TOPIC = "topic|";
  private static final String PARTITION = "partition|";

  /** Parses {@code topic|orders}, {@code partition|orders/0} or {@code segment|orders|1f|0|7}. */
  static TopicOrPartition of(String key) {
    int name = key.indexOf('|') + 1;
    if (key.startsWith(TOPIC)) {
      return new TopicOrPartition(key.substring(name), NONE);
    } else if (key.startsWith(PARTITION)) {
      int slash = key.indexOf('/', name);
      return new TopicOrPartition(
          key.substring(name, slash), Integer.parseInt(key.substring(slash + 1)));
    }
    int life = key.indexOf('|', name) + 1;
    int partition = key.indexOf('|', life) + 1;
    int end = key.indexOf('|', partition);
    return new TopicOrPartition(
        key.substring(name, life - 1),
        Integer.parseInt(key, partition, end < 0 ? key.length() : end, 10));
  }

  /** The name of the lease that grants write access to this topic or partition. */
  String lease() {
    return partition == NONE ? TOPIC + topic : PARTITION + topic + "/" + partition;
  }

  int group(int groups) {
    return Placement.groupOf(topic.hashCode() + Math.max(0, partition), groups);
  }
}
