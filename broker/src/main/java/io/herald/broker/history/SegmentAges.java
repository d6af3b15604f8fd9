package io.herald.broker.history;

import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.partition.ManifestState;
import io.herald.persistence.partition.Segment;
import io.herald.persistence.partition.SegmentState;
import io.herald.persistence.partition.SegmentTimes;
import java.util.List;
import java.util.function.LongPredicate;

/**
 * The ages of a partition's segments at a point in time. They follow from stored times alone, so
 * restarts and failovers do not change them. Times are epoch milliseconds.
 *
 * @param open the contents of the open segment
 * @param topicRecoveredMillis when a recovery last rebuilt the topic; 0 or close to 0 if none has
 * @param mayExpire the check for recent clock jumps, {@link NodeClock#mayExpire}
 */
public record SegmentAges(
    ManifestState manifest,
    SegmentState open,
    long topicRecoveredMillis,
    long nowMillis,
    LongPredicate mayExpire) {

  /**
   * The time of a segment's last write. If a wrong clock recorded a future time, this returns the
   * next segment's time instead. A future time would keep retention from deleting this segment and
   * all later segments.
   */
  public long writtenMillis(Segment segment) {
    if (isDated(segment)) {
      return storedMillis(segment);
    }
    return manifest.segments().stream()
        .filter(each -> each.baseOffset() >= segment.endOffset() && isDated(each))
        .mapToLong(this::storedMillis)
        .findFirst()
        .orElse(nowMillis);
  }

  private long storedMillis(Segment segment) {
    return segment.isOpen() ? open.lastMillis() : segment.times().writtenMillis();
  }

  private boolean isDated(Segment segment) {
    boolean isEmpty = segment.isOpen() && open.bytes() == 0;
    return !isEmpty && !NodeClock.isFuture(storedMillis(segment), nowMillis);
  }

  /**
   * Whether the newest stored time is in the future. Until a later segment is sealed, even an empty
   * one, the messages with that time do not age.
   */
  public boolean endsInFuture() {
    List<Segment> all = manifest.segments();
    int newest = all.size() - (open.bytes() == 0 ? 2 : 1);
    return newest >= 0 && !isDated(all.get(newest));
  }

  /**
   * When the last of a segment's messages became deliverable, which is when its TTL starts.
   *
   * @param delayMillisMax the delay to assume if the segment's due times are unknown
   */
  public long lastDueMillis(Segment segment, long delayMillisMax) {
    long due = segment.isOpen() ? open.lastDueMillis() : segment.times().lastDueMillis();
    if (due == SegmentTimes.UNKNOWN_MILLIS) {
      return writtenMillis(segment) + delayMillisMax;
    }
    return writtenMillis(segment) + Math.max(0, due - storedMillis(segment));
  }

  /** Whether {@code ageMillis} have passed since a time, and the clock has not jumped recently. */
  public boolean hasPassed(long sinceMillis, long ageMillis) {
    return sinceMillis + ageMillis <= nowMillis && mayExpire.test(ageMillis);
  }

  /**
   * Whether a segment is older than the retention age. The retention period restarts after a
   * restore, because the purpose of restoring a backup is to recover its messages. It also restarts
   * after a recovery of the topic, which may have lost its retention settings, and after a discard.
   */
  public boolean isOlder(Segment segment, long ageMillis) {
    return hasPassed(retainedFromMillis(segment, ageMillis), ageMillis);
  }

  public long retainedFromMillis(Segment segment, long ageMillis) {
    long restored = unlessFuture(Math.max(manifest.restores().lastMillis(), topicRecoveredMillis));
    return Math.max(
        writtenMillis(segment), Math.max(restored, discardedMillis(segment, ageMillis)));
  }

  /** Whether a segment is retained so that an administrator can undo a discard. */
  public boolean awaitsUndo(Segment segment, long ageMillis) {
    long discarded = discardedMillis(segment, ageMillis);
    return discarded > 0 && !hasPassed(discarded, ageMillis);
  }

  /** Ignores a time that is so far ahead that it would more than double the retention age. */
  private long discardedMillis(Segment segment, long ageMillis) {
    long discarded = segment.times().discardedMillis();
    return NodeClock.isFuture(discarded, nowMillis + ageMillis) ? 0 : discarded;
  }

  /** When a segment was last compacted; 0 if it never was, or the clock was wrong at the time. */
  public long compactedMillis(Segment segment) {
    return unlessFuture(segment.times().compactedMillis());
  }

  private long unlessFuture(long millis) {
    return NodeClock.isFuture(millis, nowMillis) ? 0 : millis;
  }

  /**
   * The offset at which the replayable history starts. It is the start of the last run of offsets
   * without gaps, unless a discard can still be undone: the history then includes the discarded
   * messages, even if compaction has left gaps between them.
   *
   * @param deletingTo the messages below this offset are being deleted or compacted
   */
  public long historyFrom(long deletingTo, long ageMillis) {
    long first = Long.MAX_VALUE;
    List<Segment> all = manifest.segments();
    for (int n = all.size() - 1; n >= 0 && all.get(n).endOffset() > deletingTo; n--) {
      Segment each = all.get(n);
      if (awaitsUndo(each, ageMillis)) {
        first = each.firstOffset();
      } else if (manifest.restores().count(each.endOffset(), first) <= 0) {
        first = each.completeFrom();
      } else {
        break;
      }
    }
    return Math.max(first, deletingTo);
  }
}
