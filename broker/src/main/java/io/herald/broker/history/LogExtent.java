package io.herald.broker.history;

import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.OffsetIndex;
import io.herald.persistence.partition.Segment;
import java.util.List;

/**
 * The amount of data in a partition at a point in time.
 *
 * @param segments all segments that are not being deleted, including the open one
 */
public record LogExtent(List<Segment> segments) {
  /** No data, as in an ephemeral topic. */
  public static final LogExtent NONE = new LogExtent(List.of());

  /** The size of all frames: message bodies plus 30 bytes each. */
  public long bytes() {
    return segments.stream().mapToLong(Segment::bytes).sum();
  }

  /** The size of the segments' objects in the archive, which are compressed. */
  public long archivedBytes() {
    return segments.stream().mapToLong(each -> each.archived().bytes()).sum();
  }

  /** How many of these offsets an operator has declared lost. */
  public long lostWithin(OffsetRanges offsets) {
    return segments.stream()
        .map(each -> each.archived().loss().offsets())
        .mapToLong(lost -> lost.offsetCount() - lost.without(offsets).offsetCount())
        .sum();
  }

  /** Counts the messages from {@code offset} on. May overcount within a compacted segment. */
  public long messagesFrom(long offset) {
    return segments.stream()
        .mapToLong(each -> Math.min(each.readableCount(), Math.max(0, each.endOffset() - offset)))
        .sum();
  }

  /**
   * Counts the messages from {@code offset} on that compaction has removed, up to the segment that
   * contains {@code end}. May undercount within a compacted segment.
   *
   * @param ignored offsets that do not count, such as the gaps that restores have left
   */
  public long compactedAway(long offset, long end, OffsetRanges ignored) {
    long removed = 0;
    long from = offset;
    for (Segment each : segments) {
      if (from < end && from < each.endOffset()) {
        long base = Math.max(from, each.baseOffset());
        long inSegment = ignored.gapsWithin(base, each.endOffset()).offsetCount();
        removed += ignored.gapsWithin(from, base).offsetCount();
        removed += Math.max(0, inSegment - each.messageCount());
        from = each.endOffset();
      }
    }
    return removed;
  }

  /** Whether a missing message is in a gap that compaction has left, and so is not lost. */
  public boolean isInGap(long offset) {
    return !segments.isEmpty()
        && offset >= segments.get(0).baseOffset()
        && segments.stream()
            .noneMatch(each -> offset >= each.completeFrom() && offset < each.endOffset());
  }

  /**
   * The offset at which the last {@code count} messages start. If it is inside a compacted segment,
   * fewer messages may follow it.
   */
  public long offsetOfLast(long count) {
    long left = count;
    for (int n = segments.size() - 1; n >= 0; n--) {
      Segment segment = segments.get(n);
      if (left < segment.readableCount()) {
        return segment.endOffset() - left;
      }
      left -= segment.readableCount();
    }
    return 0;
  }

  /** Estimates the size of the messages at these offsets, using the segments' sparse indexes. */
  public long bytesOf(OffsetRanges offsets) {
    long bytes = 0;
    for (Segment segment : segments) {
      OffsetRanges inside = offsets.within(segment.baseOffset(), segment.endOffset());
      double share = 0;
      for (int n = 0; n < inside.rangeCount(); n++) {
        share += shareBefore(segment, inside.end(n)) - shareBefore(segment, inside.start(n));
      }
      bytes += Math.round(segment.bytes() * share);
    }
    return bytes;
  }

  /** Estimates the fraction of a segment's bytes before an offset, by interpolating its index. */
  private static double shareBefore(Segment segment, long offset) {
    OffsetIndex index = segment.index();
    int entries = Math.max(1, index.size());
    int next = 0;
    while (next < index.size() && index.offset(next) <= offset) {
      next++;
    }
    int entry = Math.max(0, next - 1);
    long from = index.size() == 0 ? segment.baseOffset() : index.offset(entry);
    long to = next < index.size() ? index.offset(next) : segment.endOffset();
    double within = (double) Math.max(0, offset - from) / Math.max(1, to - from);
    return (entry + within) / entries;
  }
}
