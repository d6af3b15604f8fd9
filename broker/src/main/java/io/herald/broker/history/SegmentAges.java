package io.herald.broker.history;

import io.herald.config.NodeClock;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.Segment;
import java.util.function.LongPredicate;

/**
 * The ages of a partition's segments at one moment. Times are milliseconds since 1970.
 *
 * @param idleMillis the time since the open segment was written or recovered
 * @param mayExpire {@link NodeClock#mayExpire}
 */
public record SegmentAges(
    ManifestState manifest, long nowMillis, long idleMillis, LongPredicate mayExpire) {

  /**
   * When a segment was last written. If a wrong clock has dated it ahead, the time of the next
   * segment counts; otherwise it would keep itself and all later ones from being deleted.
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

  /** Whether so much time has passed since then, and the clock can be trusted with that. */
  public boolean hasPassed(long sinceMillis, long ageMillis) {
    return sinceMillis + ageMillis <= nowMillis && mayExpire.test(ageMillis);
  }

  /** For retention, which begins again with a restore: backups are restored for their history. */
  boolean isOlder(Segment segment, long ageMillis) {
    long restored = manifest.restores().lastMillis();
    long since = NodeClock.isFuture(restored, nowMillis) ? 0 : restored;
    return hasPassed(Math.max(writtenMillis(segment), since), ageMillis);
  }
}
