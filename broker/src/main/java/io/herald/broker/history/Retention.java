package io.herald.broker.history;

import static io.herald.config.TopicSettings.WhenFull.DROP_OLDEST;

import io.herald.config.StoreSettings;
import io.herald.config.TopicSettings;
import io.herald.persistence.partition.Segment;
import io.herald.protocol.message.Priority;
import java.util.List;

/**
 * The retention settings of a partition. Unfinished messages are retained, unless the topic is
 * configured to drop them when it is full.
 *
 * @param ageMillis how long finished messages are retained
 * @param bytesMax partition size above which finished messages are deleted; 0 = no limit
 * @param limit size at which the partition is full
 */
public record Retention(long ageMillis, long bytesMax, Limit limit) {
  /**
   * The size limit of a partition.
   *
   * @param bytes size at which the partition is full; 0 = never
   * @param dropsOldest whether a full partition drops its oldest messages instead of rejecting new
   *     ones
   */
  public record Limit(String setting, long bytes, boolean dropsOldest) {
    /** The limit that the topic itself sets for a partition. */
    public static Limit of(TopicSettings topic, Priority priority) {
      return switch (priority) {
        case NORMAL ->
            new Limit("limit-bytes", topic.limitBytes(), topic.whenFull() == DROP_OLDEST);
        case LOW ->
            new Limit(
                "overflow-limit-bytes",
                topic.overflowLimitBytes(),
                topic.overflowWhenFull() == DROP_OLDEST);
      };
    }

    /**
     * The offset below which a partition of this size drops its messages; 0 = none.
     *
     * @param segments the segments that may be dropped, oldest first
     */
    public long dropTo(List<Segment> segments, long storedBytes) {
      long left = storedBytes;
      long upTo = 0;
      for (Segment each : segments) {
        if (!dropsOldest || !isReached(left)) {
          break;
        }
        upTo = each.endOffset();
        left -= each.bytes();
      }
      return upTo;
    }

    private boolean isReached(long storedBytes) {
      return bytes > 0 && storedBytes >= bytes;
    }
  }

  /**
   * The retention policy for a partition, from its topic's settings or else the node's. The node
   * has a single size limit, whereas a topic has two: one for finished messages and one for all.
   */
  public static Retention of(StoreSettings node, TopicSettings topic, Priority priority) {
    Limit own = Limit.of(topic, priority);
    Limit limit =
        own.bytes() > 0 ? own : new Limit("retention-bytes", node.retentionBytes(), false);
    return new Retention(
        topic.retentionAge().orElse(node.retentionAge()).toMillis(),
        topic.retentionBytes().orElse(node.retentionBytes()),
        limit);
  }

  public boolean isFull(long bytes) {
    return limit.isReached(bytes);
  }
}
