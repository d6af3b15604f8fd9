package io.herald.broker.history;

import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.Segment;
import java.util.function.LongPredicate;

/**
 * The ages of a partition's segments at a point in time. Times are epoch milliseconds.
 *
 * @param topicRecoveredMillis when the topic was last rebuilt after a recovery; near 0 = never
 * @param idleMillis the time since the open segment was written or recovered
 * @param mayExpire {@link NodeClock#mayExpire}
 */
public record SegmentAges(
    ManifestState manifest,
    long topicRecoveredMillis,
    long nowMillis,
    long idleMillis,
    LongPredicate mayExpire) {

  /**
   * When a segment was last written. If an incorrect clock gave it a future timestamp, the next
   * segment's time is used instead. Otherwise, retention could delete neither this segment nor any
   * later one.
   */
  public long writtenMillis(Segment segment) {
    if (isDated(segment)) {
      return segment.sealedAtMillis();
    }
    return manifest.segments().stream()
        .filter(each -> each.baseOffset() > segment.baseOffset() && isDated(each))
        .mapToLong(Segment::sealedAtMillis)
        .findFirst()
        .orElse(nowMillis - idleMillis);
  }

  private boolean isDated(Segment segment) {
    return !segment.isOpen() && !NodeClock.isFuture(segment.sealedAtMillis(), nowMillis);
  }

  /**
   * Whether this much time has passed since {@code sinceMillis}, and the clock is trusted for that
   * duration.
   */
  public boolean hasPassed(long sinceMillis, long ageMillis) {
    return sinceMillis + ageMillis <= nowMillis && mayExpire.test(ageMillis);
  }

  /**
   * Whether a segment is older than the retention age. The retention period restarts after a
   * restore, because the purpose of restoring a backup is to recover its messages. It also restarts
   * after a recovery of the topic, which may have lost its retention settings.
   */
  public boolean isOlder(Segment segment, long ageMillis) {
    return hasPassed(retainedFromMillis(segment), ageMillis);
  }

  /** When the retention period of a segment started. */
  public long retainedFromMillis(Segment segment) {
    long restored = Math.max(manifest.restores().lastMillis(), topicRecoveredMillis);
    return Math.max(writtenMillis(segment), NodeClock.isFuture(restored, nowMillis) ? 0 : restored);
  }
}
