package io.herald.broker.history;

import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.Segment;
import java.util.function.LongPredicate;

/**
 * The ages of a partition's segments at a point in time. Times are epoch milliseconds.
 *
 * @param topicRecoveredMillis when a recovery last rebuilt the topic; 0 or close to 0 if none has
 * @param idleMillis the time since the open segment was last written or recovered
 * @param mayExpire the check for recent clock jumps, {@link NodeClock#mayExpire}
 */
public record SegmentAges(
    ManifestState manifest,
    long topicRecoveredMillis,
    long nowMillis,
    long idleMillis,
    LongPredicate mayExpire) {

  /**
   * The time of a segment's last write. If a wrong clock recorded a future time, this returns the
   * next segment's time instead. A future time would keep retention from deleting this segment and
   * all later segments.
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

  /** Whether {@code ageMillis} have passed since a time, and the clock has not jumped recently. */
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

  public long retainedFromMillis(Segment segment) {
    long restored = Math.max(manifest.restores().lastMillis(), topicRecoveredMillis);
    return Math.max(writtenMillis(segment), NodeClock.isFuture(restored, nowMillis) ? 0 : restored);
  }
}
