package io.herald.persistence.topic;

import io.herald.protocol.message.MessageId;
import java.util.Arrays;

/**
 * A topic's partitions, and how publishes are routed to them.
 *
 * @param partitions the number of partitions; 0 for the node's default
 * @param isOrdered whether each partition delivers in strict publish order, one message at a time
 *     per channel
 * @param pinnedPartitions the number of partitions that keys are still hashed over, if partitions
 *     were added without moving keys; 0 if keys use all partitions
 * @param hasMovedKeys whether adding partitions has ever moved keys to other partitions
 * @param hasOverflow whether there is also a partition for low-priority messages, with the index
 *     {@link MessageId#OVERFLOW_PARTITION}. It is not counted in {@code partitions}
 * @param expandedMillis when partitions were last added or keys remapped, in epoch milliseconds; 0
 *     if never, or before format 10
 */
public record TopicSpec(
    int partitions,
    boolean isOrdered,
    int pinnedPartitions,
    boolean hasMovedKeys,
    boolean hasOverflow,
    long expandedMillis) {
  /** Nothing is specified: the node's defaults apply. */
  public static final TopicSpec UNSPECIFIED = new TopicSpec(0, false);

  public TopicSpec {
    if (partitions < 0) {
      throw new IllegalArgumentException("the number of partitions cannot be " + partitions);
    }
  }

  /** The options of a new topic. */
  public TopicSpec(int partitions, boolean isOrdered) {
    this(partitions, isOrdered, 0, false, false, 0);
  }

  public static TopicSpec of(int partitions) {
    return new TopicSpec(partitions, false);
  }

  /** A copy with {@code total} partitions. Keys are rehashed unless {@code keepsKeys} is set. */
  public TopicSpec expanded(int total, boolean keepsKeys) {
    return expanded(total, keepsKeys, expandedMillis);
  }

  private TopicSpec expanded(int total, boolean keepsKeys, long millis) {
    return keepsKeys
        ? new TopicSpec(total, isOrdered, keyPartitions(), hasMovedKeys, hasOverflow, millis)
        : new TopicSpec(total, isOrdered, 0, true, hasOverflow, millis);
  }

  public TopicSpec apply(TopicEvent event) {
    if (event instanceof TopicEvent.TopicCreated created) {
      return created.spec();
    } else if (event instanceof TopicEvent.PartitionsAdded added) {
      return expanded(added.partitions(), added.keepsKeys(), added.millis());
    }
    return event == TopicEvent.OverflowAdded.INSTANCE
        ? new TopicSpec(partitions, isOrdered, pinnedPartitions, hasMovedKeys, true, expandedMillis)
        : this;
  }

  /** The indexes of all partitions in ascending order, including the low-priority overflow one. */
  public int[] indexes() {
    int[] all = new int[partitions + (hasOverflow ? 1 : 0)];
    Arrays.setAll(all, n -> n < partitions ? n : MessageId.OVERFLOW_PARTITION);
    return all;
  }

  /**
   * The partitions that a consumer receives messages from. A consumer of partition 0 also gets the
   * overflow partition, because clients that subscribe to each partition do not know about it.
   *
   * @param named the partition that the consumer asked for; negative if it did not specify one
   */
  public int[] consumedWith(int named) {
    if (named < 0) {
      return indexes();
    }
    return named == 0 && hasOverflow
        ? new int[] {0, MessageId.OVERFLOW_PARTITION}
        : new int[] {named};
  }

  /** Whether this index is that of a regular partition, or of an existing overflow partition. */
  public boolean has(int index) {
    return index == MessageId.OVERFLOW_PARTITION ? hasOverflow : index >= 0 && index < partitions;
  }

  /** The number of partitions that keys are hashed over. The rest get no messages with a key. */
  public int keyPartitions() {
    return pinnedPartitions == 0 ? partitions : pinnedPartitions;
  }

  /** The partition for a partition key or a client ID. */
  public int partitionOf(String key) {
    return Math.floorMod(key.hashCode(), keyPartitions());
  }

  /** A copy with {@code defaultPartitions} if the number is not specified. */
  public TopicSpec orDefault(int defaultPartitions) {
    return partitions == 0 ? new TopicSpec(defaultPartitions, isOrdered) : this;
  }
}
