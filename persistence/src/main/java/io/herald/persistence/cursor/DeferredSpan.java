package io.herald.persistence.cursor;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * Summarizes many messages that were published as deferred. Each message's due time is stored in
 * the log, so the span stores only the bounds of their offsets and due times. The offset range may
 * also contain messages that do not belong to the span.
 *
 * @param from lower bound of the offsets, inclusive
 * @param to upper bound of the offsets, exclusive
 * @param dueMillis lower bound of the due times, in epoch milliseconds
 * @param dueOffset lower bound of the offsets of messages due at exactly {@code dueMillis}
 * @param lastDueMillis upper bound of the due times
 * @param count number of messages, at least 1
 * @param isEstimate whether the count is an estimate because the span was trimmed
 * @param cancelled messages within these bounds that are excluded from the span
 */
public record DeferredSpan(
    long from,
    long to,
    long dueMillis,
    long dueOffset,
    long lastDueMillis,
    long count,
    boolean isEstimate,
    OffsetRanges cancelled) {

  public static DeferredSpan of(long offset, long dueMillis) {
    return new DeferredSpan(
        offset, offset + 1, dueMillis, offset, dueMillis, 1, false, OffsetRanges.EMPTY);
  }

  /** Whether a message belongs to the span. {@code due} is 0 if the message is not deferred. */
  public boolean contains(long offset, long due) {
    return offset >= from && offset < to && !isBefore(offset, due) && !cancelled.contains(offset);
  }

  /** Whether the given message precedes the whole span, ordered by due time and then by offset. */
  public boolean isBefore(long offset, long due) {
    return due < dueMillis || (due == dueMillis && offset < dueOffset);
  }

  /** The smallest span that covers both spans, which must have no messages in common. */
  public DeferredSpan and(DeferredSpan other) {
    DeferredSpan first = isBefore(other.dueOffset, other.dueMillis) ? other : this;
    return new DeferredSpan(
        Math.min(from, other.from),
        Math.max(to, other.to),
        first.dueMillis,
        first.dueOffset,
        Math.max(lastDueMillis, other.lastDueMillis),
        count + other.count,
        isEstimate || other.isEstimate,
        cancelled.union(other.cancelled));
  }

  /** Removes one message, which must not be the only one unless the count is an estimate. */
  public DeferredSpan without(long offset) {
    OffsetRanges all = cancelled.union(OffsetRanges.of(offset, offset + 1));
    return new DeferredSpan(
        from, to, dueMillis, dueOffset, lastDueMillis, Math.max(1, count - 1), isEstimate, all);
  }

  /** Trims this span to the offsets in {@code [start, end)}. That range must overlap the span. */
  public DeferredSpan within(long start, long end) {
    long first = Math.max(from, start);
    long last = Math.min(to, end);
    if (first == from && last == to) {
      return this;
    }
    long share = Math.max(1, Math.round((double) count * (last - first) / (to - from)));
    OffsetRanges left = cancelled.within(first, last);
    return new DeferredSpan(first, last, dueMillis, dueOffset, lastDueMillis, share, true, left);
  }

  /** The parts of spans in {@code [start, end)}. The spans must be sorted and must not overlap. */
  public static List<DeferredSpan> within(List<DeferredSpan> spans, long start, long end) {
    int low = 0;
    int high = spans.size();
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (spans.get(middle).to <= start) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return spans.subList(low, spans.size()).stream()
        .takeWhile(span -> span.from < end && start < end)
        .map(span -> span.within(start, end))
        .toList();
  }

  public static long count(List<DeferredSpan> spans) {
    return spans.stream().mapToLong(DeferredSpan::count).sum();
  }

  /** All offsets from the first to the last message of each span; spans are sorted by offset. */
  public static OffsetRanges offsets(List<DeferredSpan> spans) {
    OffsetRanges.Builder all = new OffsetRanges.Builder(spans.size());
    spans.forEach(span -> all.append(span.from, span.to));
    return all.build();
  }

  /** Collects distinct messages in any order, without an allocation for each. */
  public static final class Builder {
    private long from = Long.MAX_VALUE;
    private long to;
    private long dueMillis = Long.MAX_VALUE;
    private long dueOffset = Long.MAX_VALUE;
    private long lastDueMillis;
    private long count;

    public void add(long offset, long due) {
      if (isBefore(offset, due)) {
        dueMillis = due;
        dueOffset = offset;
      }
      from = Math.min(from, offset);
      to = Math.max(to, offset + 1);
      lastDueMillis = Math.max(lastDueMillis, due);
      count++;
    }

    /** Whether the given message precedes all collected ones; see {@link DeferredSpan#isBefore}. */
    public boolean isBefore(long offset, long due) {
      return due < dueMillis || (due == dueMillis && offset < dueOffset);
    }

    /** The span of the collected messages; null if there are none. */
    public DeferredSpan build() {
      return count == 0
          ? null
          : new DeferredSpan(
              from, to, dueMillis, dueOffset, lastDueMillis, count, false, OffsetRanges.EMPTY);
    }
  }

  /**
   * An update to a cursor's summaries of deferred messages. It replaces the cursor's state for the
   * offsets in {@code covered}, so it stays correct if an earlier update was lost or arrives late.
   *
   * @param covered the offsets to overwrite; those in neither {@code spans} nor {@code unfinished}
   *     are finished
   * @param spans all spans in {@code covered}, sorted by offset
   * @param unfinished the unfinished messages in {@code covered} that are not in a span
   */
  public record Changes(OffsetRanges covered, List<DeferredSpan> spans, OffsetRanges unfinished) {
    public static final Changes NONE =
        new Changes(OffsetRanges.EMPTY, List.of(), OffsetRanges.EMPTY);

    List<DeferredSpan> applyTo(List<DeferredSpan> old) {
      if (covered.isEmpty()) {
        return old;
      }
      List<DeferredSpan> all = new ArrayList<>(spans);
      for (DeferredSpan span : old) {
        OffsetRanges kept = covered.gapsWithin(span.from, span.to);
        for (int range = 0; range < kept.rangeCount(); range++) {
          all.add(span.within(kept.start(range), kept.end(range)));
        }
      }
      all.sort(Comparator.comparingLong(DeferredSpan::from));
      return List.copyOf(all);
    }
  }
}
