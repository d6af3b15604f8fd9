package io.herald.broker.history;

import static io.herald.config.TopicSettings.WhenFull.DROP_OLDEST;

import io.herald.config.StoreSettings;
import io.herald.config.TopicSettings;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.Segment;
import java.util.ArrayList;
import java.util.List;

/**
 * Decides which segments of a partition can be deleted. They must be closed, finished by all
 * channels, and either older than the retention age or too large in total. Unfinished messages are
 * retained, unless the topic is configured to drop them when it is full.
 *
 * @param ageMillis how long finished messages are retained
 * @param bytesMax partition size above which finished messages are deleted; 0 = no limit
 * @param limit size at which the partition is full
 */
public record Retention(long ageMillis, long bytesMax, Limit limit) {
  private static final int SEGMENTS_MIN = 4;

  /**
   * The size limit of a partition.
   *
   * @param bytes size at which the partition is full; 0 = never
   * @param dropsOldest whether a full partition drops its oldest messages instead of rejecting new
   *     ones
   */
  public record Limit(String setting, long bytes, boolean dropsOldest) {}

  /**
   * The retention policy for a topic, from its own settings or else the node's. The node has a
   * single size limit, whereas a topic has two: one for finished messages and one for all.
   */
  public static Retention of(StoreSettings node, TopicSettings topic) {
    Limit limit =
        topic.limitBytes() > 0
            ? new Limit("limit-bytes", topic.limitBytes(), topic.whenFull() == DROP_OLDEST)
            : new Limit("retention-bytes", node.retentionBytes(), false);
    return new Retention(
        topic.retentionAge().orElse(node.retentionAge()).toMillis(),
        topic.retentionBytes().orElse(node.retentionBytes()),
        limit);
  }

  /** The retention policy for a topic's overflow partition, which has a separate size limit. */
  public static Retention ofOverflow(StoreSettings node, TopicSettings topic) {
    Retention normal = of(node, topic);
    Limit limit =
        topic.overflowLimitBytes() > 0
            ? new Limit(
                "overflow-limit-bytes",
                topic.overflowLimitBytes(),
                topic.overflowWhenFull() == DROP_OLDEST)
            : new Limit("retention-bytes", node.retentionBytes(), false);
    return new Retention(normal.ageMillis, normal.bytesMax, limit);
  }

  /**
   * The oldest segments that can be deleted.
   *
   * @param finishedTo all channels have finished all messages below this offset
   */
  public List<Segment> expired(
      ManifestState manifest, long finishedTo, long openBytes, SegmentAges ages) {
    long bytes = manifest.sealedBytes() + openBytes;
    List<Segment> expired = new ArrayList<>();
    for (Segment segment : manifest.segments()) {
      if (segment.endOffset() > finishedTo || !isDue(segment, manifest, bytes, ages)) {
        break;
      }
      expired.add(segment);
      bytes -= segment.bytes();
    }
    return expired;
  }

  /**
   * The oldest segments that would be deleted if all channels had finished them, plus all compacted
   * segments. Compacted segments are likely to remain, so they do not count as freed space.
   */
  public List<Segment> overdue(ManifestState manifest, long openBytes, SegmentAges ages) {
    long bytes = manifest.sealedBytes() + openBytes;
    List<Segment> overdue = new ArrayList<>();
    for (Segment segment : manifest.segments()) {
      if (!segment.isCompacted() && !isDue(segment, manifest, bytes, ages)) {
        break;
      }
      overdue.add(segment);
      bytes -= segment.isCompacted() ? 0 : segment.bytes();
    }
    return overdue;
  }

  private boolean isDue(Segment segment, ManifestState manifest, long bytes, SegmentAges ages) {
    return !segment.isOpen()
        && (ages.isOlder(segment, ageMillis)
            || (bytesMax > 0 && bytes >= bytesMax)
            || isFull(bytes)
            || segment.endOffset() <= manifest.droppedTo());
  }

  /**
   * The offset below which all messages must be dropped, so that the partition is no longer full; 0
   * if none. The open segment is never dropped.
   */
  public long overflow(ManifestState manifest, long openBytes) {
    long bytes = manifest.sealedBytes() + openBytes;
    long upTo = 0;
    for (Segment segment : manifest.segments()) {
      if (segment.isOpen() || !limit.dropsOldest() || !isFull(bytes)) {
        break;
      }
      upTo = segment.endOffset();
      bytes -= segment.bytes();
    }
    return upTo;
  }

  public boolean isFull(long bytes) {
    return limit.bytes() > 0 && bytes >= limit.bytes();
  }

  /**
   * The size at which a segment is closed. A partition with a small limit has smaller segments, so
   * that old ones can be deleted.
   *
   * @param wanted the configured size of segments
   */
  public long segmentBytesMax(long wanted) {
    long max = wanted;
    for (long bound : new long[] {bytesMax, limit.bytes()}) {
      max = bound > 0 ? Math.min(max, Math.max(1, bound / SEGMENTS_MIN)) : max;
    }
    return max;
  }
}
