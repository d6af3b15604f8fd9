package io.herald.broker.archive;

import io.herald.config.StoreSettings;
import io.herald.config.TopicSettings;
import io.herald.persistence.partition.Segment;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/**
 * Decides how long a partition keeps the local copies of archived segments. It does not matter
 * whether channels have finished them.
 *
 * @param isArchiving whether the topic's segments are uploaded and evicted
 * @param bytesMax uncompressed size of the local segments above which they are evicted; 0 = no
 *     limit
 */
public record LocalRetention(boolean isArchiving, long ageMillis, long bytesMax) {
  /** The policy for a topic, from its own settings or else the node's. */
  public static LocalRetention of(StoreSettings node, TopicSettings topic) {
    return new LocalRetention(
        topic.archive(),
        topic.localRetentionAge().orElse(node.localRetentionAge()).toMillis(),
        topic.localRetentionBytes().orElse(node.localRetentionBytes()));
  }

  /**
   * The segments to evict.
   *
   * @param evictable the archived segments that have a local copy, oldest first
   * @param localBytes the size of all local segments, including the open one
   * @param isOld whether a segment has reached {@link #ageMillis}
   */
  public List<Segment> due(List<Segment> evictable, long localBytes, Predicate<Segment> isOld) {
    List<Segment> due = new ArrayList<>();
    long bytes = localBytes;
    for (Segment segment : evictable) {
      boolean isTooLarge = bytesMax > 0 && bytes > bytesMax;
      if (!isTooLarge && ageMillis > 0 && !isOld.test(segment)) {
        break;
      }
      due.add(segment);
      bytes -= segment.bytes();
    }
    return due;
  }
}
