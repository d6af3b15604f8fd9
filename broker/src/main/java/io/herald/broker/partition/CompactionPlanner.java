package io.herald.broker.partition;

import static java.util.stream.Collectors.toSet;

import io.herald.persistence.partition.Segment;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.ToLongFunction;

/**
 * Chooses the segment that {@link Compaction} rewrites next.
 *
 * <p>A rewrite must free enough bytes to be worthwhile. An already compacted segment is evaluated
 * individually. The others are rewritten oldest first, so that complete segments stay consecutive;
 * the oldest is therefore also rewritten if that allows enough space to be freed in later segments.
 *
 * <p>Channels track how many messages they need, but only the log has their sizes. A segment is
 * therefore read to measure it, and is reread only when enough messages have been finished to
 * change the outcome.
 */
final class CompactionPlanner {
  /**
   * The conditions under which a rewrite is worthwhile.
   *
   * @param freedOneIn at least 1/n of the bytes must be freed; n is 2 or more
   * @param copyBytesMax segments with more needed bytes than this are not rewritten
   */
  record Policy(int freedOneIn, long copyBytesMax) {
    static final Policy ROUTINE = new Policy(2, Long.MAX_VALUE);
    static final Policy PARTITION_FULL = new Policy(8, Long.MAX_VALUE);

    /**
     * The policy for a full disk. It limits the size of the copy, which uses disk space before the
     * original segment is deleted.
     */
    static final Policy DISK_FULL = new Policy(2, 16L << 20);

    boolean isWorthIt(long neededBytes, long bytes) {
      return (bytes - neededBytes) * freedOneIn >= bytes;
    }
  }

  /** The needed messages of a segment: their count, total size and largest size. */
  record Usage(long count, long bytes, long largestBytes) {}

  /** Either measure the segment and plan again, or rewrite it. */
  record Step(Segment segment, boolean isMeasurement) {}

  private final Map<Long, Usage> measured = new HashMap<>(); // by segment number

  /**
   * The next step; empty if no segment is worth rewriting.
   *
   * @param old closed segments that all channels have read, oldest first
   * @param needed the number of a segment's messages that channels need
   */
  Optional<Step> next(List<Segment> old, ToLongFunction<Segment> needed, Policy policy) {
    for (Segment each : old) {
      if (each.isCompacted()) {
        Optional<Step> step = firstOf(List.of(each), needed, policy);
        if (step.isPresent()) {
          return step;
        }
      }
    }
    return firstOf(old.stream().filter(each -> !each.isCompacted()).toList(), needed, policy);
  }

  void measured(Segment segment, Usage usage) {
    measured.put(segment.number(), usage);
  }

  /** Drops the measurements of all other segments. */
  void retain(List<Segment> segments) {
    if (!measured.isEmpty()) {
      measured.keySet().retainAll(segments.stream().map(Segment::number).collect(toSet()));
    }
  }

  /** Looks for the shortest prefix that is worth rewriting. */
  private Optional<Step> firstOf(
      List<Segment> segments, ToLongFunction<Segment> needed, Policy policy) {
    Segment uncertain = null;
    long bytes = 0;
    long least = 0;
    for (Segment each : segments) {
      Bounds bounds = bounds(each, needed.applyAsLong(each));
      if (bounds.least > policy.copyBytesMax()) {
        break;
      }
      uncertain = uncertain == null && !bounds.isExact ? each : uncertain;
      bytes += each.bytes();
      least += bounds.least;
      if (policy.isWorthIt(least, bytes)) {
        return Optional.of(
            uncertain == null ? new Step(segments.get(0), false) : new Step(uncertain, true));
      }
    }
    return Optional.empty();
  }

  /** A lower bound for the size of the needed messages, and whether it is exact. */
  private record Bounds(long least, boolean isExact) {}

  private Bounds bounds(Segment segment, long count) {
    if (count == 0 || count >= segment.messageCount()) {
      return new Bounds(count == 0 ? 0 : segment.bytes(), true);
    }
    Usage usage = measured.get(segment.number());
    if (usage == null || count > usage.count()) { // a channel was rewound
      return new Bounds(0, false);
    }
    long finished = usage.count() - count;
    return new Bounds(Math.max(0, usage.bytes() - finished * usage.largestBytes()), finished == 0);
  }
}
