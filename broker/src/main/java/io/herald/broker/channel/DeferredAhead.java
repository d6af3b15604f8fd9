package io.herald.broker.channel;

import io.herald.broker.delivery.MemoryPressure;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.persistence.cursor.DeferredSpan;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.name.ChannelName;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Objects;

/**
 * Counts deferred messages that have not been read yet, so that /stats reports them as deferred
 * instead of as depth until they are due. After a restart, {@link DeferredScan} finds them again.
 *
 * <p>The first messages are tracked individually, and later ones in a limited number of spans
 * (offset ranges with a message count), which are charged to a heap budget. The count of a span
 * that is partly due or partly read is an estimate. It always leaves a nonzero depth if any message
 * can be delivered, because consumers prefer partitions that have depth.
 */
public final class DeferredAhead {
  /** Maximum number of individually tracked messages per channel. */
  static final int EXACT_MAX = 1024;

  /** The maximum number of individually tracked messages under memory pressure. */
  private static final int EXACT_SHORT = 4;

  private static final int SPAN_MESSAGES = 4096;
  private static final int SPAN_BYTES = 80;
  private static final long ESTIMATE_MILLIS = 1_000; // interval between estimates

  private final int exactMax;
  private final HeapBudget budget;
  private Deque<DeferredSpan> spans = new ArrayDeque<>(0); // sorted by offset
  private long chargedBytes;
  private long knownTo;
  private long count; // messages that were not yet due at countedMillis
  private long countedMillis;
  private long nextMillis = Long.MAX_VALUE;

  /** Tracks up to {@code exactMax} (at least 1) single messages, and as many offset ranges. */
  public DeferredAhead(int exactMax, HeapBudget budget) {
    this.exactMax = exactMax;
    this.budget = budget;
  }

  private int limit() {
    MemoryPressure pressure = MemoryPressure.of(budget.effectiveBytes(0), budget.bytesMax());
    return pressure == MemoryPressure.NONE ? exactMax : Math.min(exactMax, EXACT_SHORT);
  }

  long chargedBytes() {
    return chargedBytes;
  }

  private void charge() {
    long bytes = (long) SPAN_BYTES * spans.size();
    if (bytes != chargedBytes) {
      budget.add(bytes - chargedBytes);
      chargedBytes = bytes;
    }
  }

  /** Discards all messages, and returns their memory to the budget. */
  public void release() {
    discard(Long.MAX_VALUE, countedMillis);
  }

  /** Adds the deferred messages of a new batch, excluding those for other channels. */
  void note(MessageBatch batch, ChannelName channel, long nowMillis) {
    if (batch.deferrals().size() > 0 && batch.metadata().isFor(channel)) {
      add(batch.deferrals(), nowMillis);
    }
  }

  public void add(Deferrals deferrals, long nowMillis) {
    discard(0, nowMillis);
    int n = deferrals.nextWaiting(0, knownTo, nowMillis);
    int limit = limit();
    while (n < deferrals.size() && spans.size() < limit) {
      append(DeferredSpan.of(deferrals.offset(n), deferrals.dueMillis(n)), limit);
      n = deferrals.nextWaiting(n + 1, knownTo, nowMillis);
    }
    if (n < deferrals.size()) {
      append(spanFrom(n, deferrals, nowMillis), limit);
    }
    charge();
  }

  private static DeferredSpan spanFrom(int first, Deferrals deferrals, long nowMillis) {
    int earliest = first;
    int last = first;
    int count = 0;
    for (int n = first; n < deferrals.size(); n++) {
      if (deferrals.dueMillis(n) > nowMillis) {
        earliest = deferrals.dueMillis(n) < deferrals.dueMillis(earliest) ? n : earliest;
        last = n;
        count++;
      }
    }
    return new DeferredSpan(
        deferrals.offset(first),
        deferrals.offset(last) + 1,
        deferrals.dueMillis(earliest),
        deferrals.offset(earliest),
        deferrals.latestDueMillis(),
        count,
        false,
        OffsetRanges.EMPTY);
  }

  /** Adds the partition's deferred messages below {@code upTo}, except those already added. */
  void add(List<DeferredSpan> known, long upTo, long nowMillis) {
    discard(0, nowMillis);
    int limit = limit();
    for (DeferredSpan span : known) {
      DeferredSpan added = surelyWithin(span, knownTo, upTo);
      if (added != null) {
        append(added, limit);
      }
    }
    charge();
  }

  /** Takes over the messages of another instance, none of which may be known here. */
  void takeFrom(DeferredAhead found, long nowMillis) {
    discard(0, nowMillis);
    List<DeferredSpan> all = new ArrayList<>(spans);
    all.addAll(found.spans);
    all.sort(Comparator.comparingLong(DeferredSpan::from));
    found.release();
    long knownBefore = knownTo;
    int limit = limit();
    spans.clear();
    count = 0;
    all.forEach(span -> append(span, limit));
    knownTo = Math.max(knownTo, knownBefore);
    discard(0, nowMillis);
  }

  /**
   * Clips a span to an offset range. The result counts only the messages that are certain to be in
   * the range, and is null if there are none.
   */
  private static DeferredSpan surelyWithin(DeferredSpan span, long start, long end) {
    long from = Math.max(span.from(), start);
    long to = Math.min(span.to(), end);
    long count = span.count() - (from - span.from()) - (span.to() - to);
    if (count == span.count() || count <= 0) {
      return count <= 0 ? null : span;
    }
    return new DeferredSpan(
        from,
        to,
        span.dueMillis(),
        span.dueOffset(),
        span.lastDueMillis(),
        count,
        true,
        OffsetRanges.EMPTY);
  }

  /**
   * Stops counting canceled messages. Idempotent. Every canceled offset in a span's range is
   * assumed to be a deferred message, so the count may become too low but never too high.
   */
  void excludeCancelled(OffsetRanges cancelled) {
    for (int left = cancelled.isEmpty() ? 0 : spans.size(); left > 0; left--) {
      DeferredSpan span = spans.removeFirst();
      count -= notDue(span);
      keep(without(span, cancelled.within(span.from(), span.to())));
    }
    charge();
  }

  /** Stops counting the messages at lost or emptied offsets; repeating it has no effect. */
  void exclude(OffsetRanges lost) {
    for (int left = lost.isEmpty() ? 0 : spans.size(); left > 0; left--) {
      DeferredSpan span = spans.removeFirst();
      count -= notDue(span);
      OffsetRanges kept = lost.gapsWithin(span.from(), span.to());
      for (int range = 0; range < kept.rangeCount(); range++) {
        keep(surelyWithin(span, kept.start(range), kept.end(range)));
      }
    }
    charge();
  }

  private void keep(DeferredSpan rest) {
    if (rest != null) {
      spans.addLast(rest);
      count += notDue(rest);
    }
  }

  /** Returns a span without these offsets, or null if nothing is left. */
  private static DeferredSpan without(DeferredSpan span, OffsetRanges offsets) {
    if (offsets.isEmpty()) {
      return span;
    }
    OffsetRanges all = span.cancelled().union(offsets);
    long left = span.count() - (all.offsetCount() - span.cancelled().offsetCount());
    return left <= 0
        ? null
        : new DeferredSpan(
            span.from(),
            span.to(),
            span.dueMillis(),
            span.dueOffset(),
            span.lastDueMillis(),
            left,
            span.isEstimate(),
            all);
  }

  private void append(DeferredSpan span, int limit) {
    DeferredSpan last = span;
    if (spans.size() > limit
        && (spans.size() >= 2 * limit || spans.getLast().count() < SPAN_MESSAGES)) {
      count -= notDue(spans.getLast());
      last = spans.removeLast().and(span);
    }
    spans.addLast(last);
    knownTo = last.to();
    addToCount(last);
  }

  private void addToCount(DeferredSpan span) {
    count += notDue(span);
    boolean isPartlyDue = span.dueMillis() <= countedMillis;
    long estimateAt = Math.min(countedMillis + ESTIMATE_MILLIS, span.lastDueMillis());
    nextMillis = Math.min(nextMillis, isPartlyDue ? estimateAt : span.dueMillis());
  }

  /** Estimates how many of a span's messages are not due yet, assuming evenly spread due times. */
  private long notDue(DeferredSpan span) {
    if (countedMillis < span.dueMillis()) {
      return span.count();
    } else if (countedMillis >= span.lastDueMillis()) {
      return 0;
    }
    double left = (double) span.lastDueMillis() - countedMillis;
    return (long) ((span.count() - 1) * left / (span.lastDueMillis() - span.dueMillis()));
  }

  /** The number of messages from {@code readOffset} on that are not due yet. */
  long count(long readOffset, long nowMillis) {
    discard(readOffset, nowMillis);
    DeferredSpan first = spans.peekFirst();
    return first == null || first.from() >= readOffset
        ? count
        : count - Math.min(notDue(first), readOffset - first.from());
  }

  /** Discards the messages that are due, and the spans that end before {@code readOffset}. */
  public void discard(long readOffset, long nowMillis) {
    if (spans.isEmpty()) {
      return;
    }
    while (!spans.isEmpty() && spans.getFirst().to() <= readOffset) {
      count -= notDue(spans.removeFirst());
    }
    if (nowMillis >= nextMillis) {
      spans.removeIf(span -> span.lastDueMillis() <= nowMillis);
      countedMillis = nowMillis;
      count = 0;
      nextMillis = Long.MAX_VALUE;
      spans.forEach(this::addToCount);
    }
    if (spans.isEmpty()) {
      spans = new ArrayDeque<>(0); // releases its array
      nextMillis = Long.MAX_VALUE;
    }
    charge();
  }

  /** The spans from {@code readOffset} on that contain messages not yet due, sorted by offset. */
  public List<DeferredSpan> spans(long readOffset, long nowMillis) {
    discard(readOffset, nowMillis);
    return spans.stream()
        .map(span -> surelyWithin(span, readOffset, Long.MAX_VALUE))
        .filter(Objects::nonNull)
        .toList();
  }

  /** When the count of deferred messages next changes, in epoch ms; Long.MAX_VALUE = never. */
  long nextDueMillis() {
    return nextMillis;
  }
}
