package io.herald.broker.delivery;

import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.FINISHED;

import io.herald.persistence.cursor.DeferredSpan;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.Deferrals;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Messages that were published as deferred and wait in the log instead of in memory
 * (docs/design/delivery.md). One {@link DeferredSpan} represents thousands of them, as a range of
 * offsets and the earliest due time. Shortly before that time, the channel rereads the range
 * ({@link Scan}), loads the earliest messages into the ledger as ordinary deferred messages, and
 * raises the span's due time.
 *
 * <pre>
 *   due ^    p      p  |  p     p |       p = parked
 *       |  p   p  p    |    p     |
 *       | -------------|  p    p  |       x = due before the span's due time, so it is in
 *       |   x    x     | ---------|           the ledger or finished
 *       +--- span -----+-- span --+--&gt; offset
 * </pre>
 *
 * <p>Within a span's offsets, only the due time determines whether a message is parked. While the
 * newest span is growing, it must therefore include every message that is due at or after its due
 * time, and its due time must stay later than that of every message that it does not include.
 */
public final class ParkedMessages {
  /** Deferred messages are loaded from the log this long before they are due. */
  static final long LEAD_MILLIS = 1_000;

  /**
   * Limits how far ahead deferred messages are preloaded from the log. The time until a span's last
   * message is due is divided by this number.
   */
  private static final int HORIZON_PARTS = 8;

  private static final long HORIZON_MIN_MILLIS = 10_000;

  /** Preloading from the log starts only if memory has room for this many deferred messages. */
  private static final int LOAD_MIN = 256;

  /** The smallest share of that memory that a span gets. */
  private static final int SHARE_MIN = 16;

  /** Up to this many spans with overlapping due times are counted exactly for each scan. */
  private static final int RIVALS_COUNTED = 16;

  /** Heap size of a span, including its entries in the indexes and in the stored cursor. */
  private static final int SPAN_BYTES = 256;

  private static final int CANCELLED_RANGE_BYTES = 32;

  private final Limits.Parking limits;
  private final UnfinishedMessages messages;
  private final Redeliveries redeliveries;
  private final Dispatcher dispatcher;
  private final CursorChanges changes;
  private final KeyOrder order;
  private final TreeMap<Long, DeferredSpan> spans = new TreeMap<>(); // keyed by first offset
  private final TreeSet<DeferredSpan> byDue = // excludes unreadable spans
      new TreeSet<>(
          Comparator.comparingLong(DeferredSpan::dueMillis).thenComparingLong(DeferredSpan::from));
  private final TreeSet<DeferredSpan> byLastDue = // excludes spans whose messages are all due
      new TreeSet<>(
          Comparator.comparingLong(DeferredSpan::lastDueMillis)
              .thenComparingLong(DeferredSpan::from));
  private long count;
  private long dueCount; // messages in the spans whose messages are all due
  private long cancelledRanges;
  private DeferredSpan growing; // the newest span, while messages may be added; else null
  private DeferredSpan added; // messages parked from the current batch, or null
  private long outsideDueMillis; // latest due time of messages left out of the growing span
  private long checkedMillis; // the current time, as last passed to timeIs()
  private Scan scan; // null = no scan in progress, or its result is invalid
  private OffsetRanges unstored = OffsetRanges.EMPTY;

  /** Called from the ledger's constructor, after the fields read here have been assigned. */
  ParkedMessages(ChannelLedger ledger, List<DeferredSpan> recovered) {
    this.limits = ledger.limits.parking();
    this.messages = ledger.messages;
    this.redeliveries = ledger.redeliveries;
    this.dispatcher = ledger.dispatcher;
    this.changes = ledger.changes;
    this.order = ledger.order;
    recovered.forEach(this::put);
  }

  boolean isEmpty() {
    return count == 0;
  }

  public long count() {
    return count;
  }

  /** A lower bound for the number of deferred messages in the log that are due. */
  public long dueCount(long nowMillis) {
    while (!byLastDue.isEmpty() && byLastDue.first().lastDueMillis() <= nowMillis) {
      dueCount += byLastDue.pollFirst().count();
    }
    return dueCount;
  }

  /**
   * Whether a message is deferred and waits in the log instead of in memory.
   *
   * @param dueMillis its due time in the log; 0 if it has none, or is for another channel
   */
  public boolean contains(long offset, long dueMillis) {
    Map.Entry<Long, DeferredSpan> span = spans.floorEntry(offset);
    return span != null && span.getValue().contains(offset, dueMillis);
  }

  public List<DeferredSpan> spans() {
    return List.copyOf(spans.values());
  }

  /** A lower bound for the offsets of parked messages; Long.MAX_VALUE if there are none. */
  long floor() {
    return isEmpty() ? Long.MAX_VALUE : spans.firstKey();
  }

  long heapBytes() {
    return (long) SPAN_BYTES * spans.size() + CANCELLED_RANGE_BYTES * cancelledRanges;
  }

  // ---- parking

  /**
   * Returns the latest due time, at most {@code dueMillis}, that the caller may handle without
   * telling this class. For each new deferred message that is due later, the caller must call
   * {@link #park} or {@link #close}.
   */
  long passUpTo(long dueMillis) {
    if (growing == null) {
      return dueMillis;
    }
    long passed = Math.min(dueMillis, growing.dueMillis() - 1);
    outsideDueMillis = Math.max(outsideDueMillis, passed);
    return passed;
  }

  /**
   * Parks the next unread message, so that it stays in the log until it is due. Returns false
   * without parking it if it is already due or fits in memory; the caller must then handle it.
   */
  boolean park(long offset, long due, long now) {
    MemoryPressure pressure = redeliveries.pressure;
    if (growing != null
        && offset - growing.from() >= limits.spanOffsets()
        && !pressure.isSevere()) {
      close();
    }
    if (growing != null && (due >= earliestDueMillis() || (due > now && due > outsideDueMillis))) {
      DeferredSpan one = DeferredSpan.of(offset, due);
      added = added == null ? one : added.and(one);
    } else if (due <= now || (growing != null ? room() > 0 : hasRoomForNew(pressure))) {
      outsideDueMillis = Math.max(outsideDueMillis, due);
      return false;
    } else {
      close();
      growing = DeferredSpan.of(offset, due);
      outsideDueMillis = now;
      put(growing);
      changed(growing);
    }
    messages.append(1, FINISHED, 0, -1, 0, 0);
    return true;
  }

  private long earliestDueMillis() {
    return added == null ? growing.dueMillis() : Math.min(growing.dueMillis(), added.dueMillis());
  }

  /** Whether a deferred publish may stay in memory, instead of being reread when it is due. */
  private boolean hasRoomForNew(MemoryPressure pressure) {
    return pressure == MemoryPressure.NONE && redeliveries.untriedCount() < limits.after();
  }

  /** Ends a batch, and adds the messages that were parked from it to the newest span. */
  void offered() {
    if (added == null) {
      return;
    }
    if (scan != null && scan.span.from() == growing.from()) {
      scan.added = scan.added == null ? added : scan.added.and(added);
    }
    DeferredSpan grown = growing.and(added);
    added = null;
    replace(growing, grown);
  }

  /**
   * Stops extending the newest range of parked messages. Call this before skipping a message
   * without checking its due time, or the range could grow over that message and treat it as
   * parked.
   */
  void close() {
    offered();
    growing = null;
  }

  // ---- loading

  /** How many more parked messages may be preloaded into memory. */
  private int room() {
    return redeliveries.pressure.isSevere() ? 0 : loadedMax() - redeliveries.untriedCount();
  }

  private int loadedMax() {
    int wanted = dispatcher.consumerCount() == 0 ? 2 * limits.after() : limits.loadedMax();
    return Math.min(wanted, redeliveries.pressure.deferredMax);
  }

  private int loadMin() {
    return Math.min(Math.min(LOAD_MIN, limits.after()), redeliveries.pressure.activeMax);
  }

  void timeIs(long nowMillis) {
    checkedMillis = nowMillis;
  }

  private boolean hasWrongTime(DeferredSpan span) {
    return redeliveries.capped(span.dueMillis(), checkedMillis) != span.dueMillis();
  }

  private DeferredSpan next() {
    return hasWrongTime(byDue.last()) ? byDue.last() : byDue.first();
  }

  /** The time at which to load more messages from the log; Long.MAX_VALUE = none is planned. */
  private long nextScanMillis() {
    // While consumers are behind, more messages become due, and a later scan loads more at once.
    boolean isEnoughQueued = redeliveries.untriedQueued() >= limits.spanOffsets();
    if (byDue.isEmpty() || scan != null || isEnoughQueued || order.isFullOfWithheld()) {
      return Long.MAX_VALUE;
    }
    long due = redeliveries.capped(next().dueMillis(), checkedMillis);
    if (room() >= loadMin()) {
      return due - LEAD_MILLIS;
    }
    // Even at the memory limit, load a few due messages if consumers would otherwise be idle.
    boolean isNeeded = dispatcher.consumerCount() > 0 && redeliveries.needsUntried(loadMin());
    return isNeeded ? due : Long.MAX_VALUE;
  }

  /** The time of the next scan or the next change of {@link #dueCount}. */
  long nextWakeMillis(boolean isPaused) {
    long counted = byLastDue.isEmpty() ? Long.MAX_VALUE : byLastDue.first().lastDueMillis();
    return isPaused ? counted : Math.min(counted, nextScanMillis());
  }

  /**
   * Starts loading the deferred messages that are due first from the log; returns null if it is too
   * early. Report the outcome with {@link #load} or {@link #unreadable}.
   */
  public Scan beginScan(long nowMillis) {
    timeIs(nowMillis);
    if (nextScanMillis() > nowMillis) {
      return null;
    }
    DeferredSpan span = next();
    int room = room();
    if (hasWrongTime(span)) {
      scan = new Scan(span, Long.MAX_VALUE, Math.max(room, loadMin()), Long.MAX_VALUE, 0);
    } else if (room < loadMin()) {
      scan = new Scan(span, nowMillis, loadMin(), nowMillis, 0);
    } else {
      long ahead = (span.lastDueMillis() - nowMillis) / HORIZON_PARTS;
      long horizon = nowMillis + Math.max(HORIZON_MIN_MILLIS, ahead);
      int max = Math.min(room, limits.spanOffsets());
      int rivals = rivals(span, RIVALS_COUNTED);
      int share = loadedMax() / (rivals < RIVALS_COUNTED ? rivals : spans.size());
      scan = new Scan(span, nowMillis, max, horizon, Math.max(SHARE_MIN, share));
    }
    return scan;
  }

  /** How many spans share the memory with a scanned one, including itself. */
  public int rivals(Scan begun) {
    return rivals(begun.span, Integer.MAX_VALUE);
  }

  /** Counts a span and the others that have a message due before its last, up to {@code max}. */
  private int rivals(DeferredSpan span, int max) {
    int rivals = 1;
    for (DeferredSpan other : byDue) {
      if (rivals == max || other.dueMillis() >= span.lastDueMillis()) {
        break;
      }
      rivals += other.from() == span.from() ? 0 : 1;
    }
    return rivals;
  }

  /** Whether {@link #load} would accept this scan. */
  public boolean isValid(Scan begun) {
    return begun.equals(scan);
  }

  /**
   * Whether a span that a scan has left over still has the same messages, except for canceled ones.
   */
  public boolean isUnchanged(DeferredSpan left) {
    DeferredSpan now = spans.get(left.from());
    return now != null
        && !now.isEstimate()
        && now.to() == left.to()
        && now.dueMillis() == left.dueMillis()
        && now.dueOffset() == left.dueOffset();
  }

  /**
   * Abandons a scan that cannot read the offsets from its position up to {@code to}. Later scans
   * leave out these offsets until {@link ChannelLedger#readable} is called.
   */
  public void unreadable(Scan failed, long to) {
    if (!failed.equals(scan)) {
      return;
    }
    scan = null;
    close();
    DeferredSpan span = spans.get(failed.from());
    List<DeferredSpan> whole = List.of(span);
    DeferredSpan part = span.within(failed.position(), to);
    if (!part.equals(span)) {
      replace(span, part);
      DeferredSpan.within(whole, 0, part.from()).forEach(this::put);
      DeferredSpan.within(whole, part.to(), Long.MAX_VALUE).forEach(this::put);
    }
    byDue.remove(part);
  }

  void readable(long from, long to) {
    byDue.addAll(spans.subMap(from, to).values());
  }

  /** Whether any parked messages are known to be due and can be loaded from the log. */
  public boolean isAnyDeliverable(long nowMillis) {
    return dueCount(nowMillis) > 0 && !byDue.isEmpty() && byDue.first().dueMillis() <= nowMillis;
  }

  /**
   * Loads the messages found by a completed scan into the channel's ledger, unless the scan has
   * been invalidated. Returns the number of expected messages that were missing from the log.
   */
  public long load(Scan done) {
    if (!done.equals(scan)) {
      return 0;
    }
    scan = null;
    long missing = done.span.isEstimate() ? 0 : Math.max(0, done.span.count() - done.foundCount);
    List<DeferredSpan> taken = done.take();
    messages.insert(taken.stream().mapToLong(DeferredSpan::from).toArray(), taken.size());
    for (DeferredSpan message : taken) {
      redeliveries.deferAsNew(
          message.from(), redeliveries.capped(message.dueMillis(), checkedMillis));
      changes.changed(message.from());
      outsideDueMillis =
          isGrowing(done.span) ? Math.max(outsideDueMillis, message.dueMillis()) : outsideDueMillis;
    }
    DeferredSpan current = spans.get(done.span.from());
    DeferredSpan rest = done.rest();
    if (isGrowing(current) && !current.cancelled().isEmpty()) {
      growing = null; // stop growing, or canceled messages could be parked again
    }
    replace(current, rest == null ? null : withCancelled(rest, current.cancelled()));
    return missing;
  }

  private static DeferredSpan withCancelled(DeferredSpan span, OffsetRanges cancelled) {
    return new DeferredSpan(
        span.from(),
        span.to(),
        span.dueMillis(),
        span.dueOffset(),
        span.lastDueMillis(),
        span.count(),
        false,
        cancelled.within(span.from(), span.to()));
  }

  // ---- removing

  boolean hasRoomToCancel() {
    return cancelledRanges < redeliveries.pressure.deferredMax;
  }

  void cancel(long offset) {
    DeferredSpan span = spans.floorEntry(offset).getValue();
    voidScanOf(span);
    replace(span, span.count() == 1 && !span.isEstimate() ? null : span.without(offset));
  }

  /** Estimates the number of parked messages below an offset. */
  long countBelow(long offset) {
    return count - DeferredSpan.count(DeferredSpan.within(spans(), offset, Long.MAX_VALUE));
  }

  /** Estimates the number of parked messages at these offsets. */
  long countWithin(OffsetRanges offsets) {
    List<DeferredSpan> all = spans();
    return IntStream.range(0, offsets.rangeCount())
        .mapToLong(
            n -> DeferredSpan.count(DeferredSpan.within(all, offsets.start(n), offsets.end(n))))
        .sum();
  }

  /** Finishes the messages at these offsets. */
  void remove(OffsetRanges offsets) {
    close();
    for (DeferredSpan span : spans()) {
      if (!offsets.within(span.from(), span.to()).isEmpty()) {
        voidScanOf(span);
        replace(span, null);
        OffsetRanges kept = offsets.gapsWithin(span.from(), span.to());
        IntStream.range(0, kept.rangeCount())
            .forEach(n -> put(span.within(kept.start(n), kept.end(n))));
      }
    }
  }

  void removeBelow(long floor) {
    while (floor() < floor) {
      DeferredSpan span = spans.firstEntry().getValue();
      voidScanOf(span);
      if (span.to() > floor) {
        replace(span, span.within(floor, Long.MAX_VALUE));
      } else {
        growing = isGrowing(span) ? null : growing;
        remove(span); // needs no flush, because the stored ack floor will pass these offsets
      }
    }
    unstored = unstored.within(floor, Long.MAX_VALUE);
  }

  void removeFrom(long from) {
    close();
    while (!spans.isEmpty() && spans.lastEntry().getValue().to() > from) {
      DeferredSpan span = spans.lastEntry().getValue();
      voidScanOf(span);
      replace(span, span.from() < from ? span.within(0, from) : null);
    }
    unstored = unstored.within(0, from);
  }

  private void voidScanOf(DeferredSpan span) {
    if (scan != null && scan.span.from() == span.from()) {
      scan = null;
    }
  }

  // ---- indexes

  private boolean isGrowing(DeferredSpan span) {
    return growing != null && growing.from() == span.from();
  }

  /** Replaces a span; {@code next} is null if nothing is left of it. */
  private void replace(DeferredSpan span, DeferredSpan next) {
    growing = isGrowing(span) ? next : growing;
    remove(span);
    changed(span);
    if (next != null) {
      put(next);
      changed(next);
    }
  }

  private void put(DeferredSpan span) {
    spans.put(span.from(), span);
    byDue.add(span);
    byLastDue.add(span);
    count += span.count();
    cancelledRanges += span.cancelled().rangeCount();
  }

  private void remove(DeferredSpan span) {
    spans.remove(span.from());
    byDue.remove(span);
    dueCount -= byLastDue.remove(span) ? 0 : span.count();
    count -= span.count();
    cancelledRanges -= span.cancelled().rangeCount();
  }

  // ---- storing

  private void changed(DeferredSpan span) {
    unstored(OffsetRanges.of(span.from(), span.to()));
  }

  /** Marks the parked messages at these offsets as changed, so that the next flush stores them. */
  void unstored(OffsetRanges offsets) {
    unstored = unstored.union(offsets);
  }

  boolean hasUnstored() {
    return !unstored.isEmpty();
  }

  DeferredSpan.Changes drain() {
    if (unstored.isEmpty()) {
      return DeferredSpan.Changes.NONE;
    }
    OffsetRanges covered = unstored;
    unstored = OffsetRanges.EMPTY;
    List<DeferredSpan> changed = new ArrayList<>();
    OffsetRanges.Builder unfinished = new OffsetRanges.Builder(0);
    for (int range = 0; range < covered.rangeCount(); range++) {
      changed.addAll(spans.subMap(covered.start(range), covered.end(range)).values());
      messages.forEach(
          covered.start(range),
          covered.end(range),
          (offset, slots, index) -> unfinished.append(offset, offset + 1));
    }
    OffsetRanges all = unfinished.build().union(order.waiting.within(covered));
    return new DeferredSpan.Changes(covered, List.copyOf(changed), all);
  }

  /** Reads one offset range from the log to find the deferred messages that are due first. */
  public static final class Scan {
    private static final Comparator<DeferredSpan> BY_DUE =
        Comparator.comparingLong(DeferredSpan::dueMillis).thenComparingLong(DeferredSpan::from);

    /** Receives the parked messages of a batch, in ascending order. */
    @FunctionalInterface
    public interface Visitor {
      void visit(long offset, long dueMillis);
    }

    private final DeferredSpan span; // as of the start of the scan
    private final long soonMillis;
    private final int max;
    private final long horizonMillis;
    private final int aheadMax;
    private final PriorityQueue<DeferredSpan> earliest = new PriorityQueue<>(BY_DUE.reversed());
    private final DeferredSpan.Builder left = new DeferredSpan.Builder(); // they stay in the log
    private DeferredSpan unvisited; // messages that stay in the log unread, or null
    private DeferredSpan added; // messages parked in the span during the scan, or null
    private long position;
    private long foundCount;

    /**
     * Creates a scan that loads up to {@code max} messages due by {@code soonMillis}. It also loads
     * messages due by {@code horizonMillis}, as long as the total does not exceed {@code aheadMax}.
     */
    private Scan(DeferredSpan span, long soonMillis, int max, long horizonMillis, int aheadMax) {
      this.span = span;
      this.soonMillis = soonMillis;
      this.max = max;
      this.horizonMillis = horizonMillis;
      this.aheadMax = aheadMax;
      this.position = span.from();
    }

    public long from() {
      return span.from();
    }

    public long to() {
      return span.to();
    }

    /** The next offset to read. */
    public long position() {
      return position;
    }

    public boolean isComplete() {
      return position >= span.to();
    }

    /** Skips to an offset, because the log has no messages for this channel before it. */
    public void skipTo(long offset) {
      position = Math.max(position, offset);
    }

    /** Adds a batch for this channel; it may start before the current position. */
    public void add(MessageBatch batch, Visitor visitor) {
      Deferrals deferrals = batch.deferrals();
      long end = Math.min(batch.endOffset(), span.to());
      int first = deferrals.nextWaiting(0, Math.max(position, batch.baseOffset()), 0);
      for (int n = first; n < deferrals.size() && deferrals.offset(n) < end; n++) {
        if (span.contains(deferrals.offset(n), deferrals.dueMillis(n))) {
          add(deferrals.offset(n), deferrals.dueMillis(n));
          visitor.visit(deferrals.offset(n), deferrals.dueMillis(n));
        }
      }
      skipTo(batch.endOffset());
    }

    /**
     * Adds a message that an earlier scan has found, instead of reading the log. Call this in the
     * order of {@link DeferredSpan#isBefore}, and then call {@link #leaveFrom} or {@link #skipTo}.
     *
     * @return false if the scan takes neither this message nor any later one
     */
    public boolean addNext(long offset, long due) {
      if (!span.contains(offset, due)) {
        return true; // it has been canceled
      }
      boolean isWanted = isWanted(due, earliest.size() + 1);
      if (isWanted) {
        add(offset, due);
      }
      return isWanted;
    }

    /**
     * Completes the scan without the messages that {@link #addNext} has not taken.
     *
     * @param offset the first of them by due time
     * @param from a lower bound of their offsets
     */
    public void leaveFrom(long offset, long due, long from) {
      long count = span.count() - foundCount;
      if (count > 0) {
        unvisited =
            new DeferredSpan(
                from,
                span.to(),
                due,
                offset,
                span.lastDueMillis(),
                count,
                false,
                OffsetRanges.EMPTY);
        foundCount += count;
      }
      skipTo(span.to());
    }

    private void add(long offset, long due) {
      foundCount++;
      if (due > horizonMillis || !left.isBefore(offset, due)) {
        left.add(offset, due);
        return;
      }
      earliest.add(DeferredSpan.of(offset, due));
      while (!earliest.isEmpty() && !isWanted(earliest.element().dueMillis(), earliest.size())) {
        leaveLatest();
      }
    }

    /** Whether to load {@code count} messages, the last of which is due at this time. */
    private boolean isWanted(long due, int count) {
      return count <= max && due <= horizonMillis && (due <= soonMillis || count <= aheadMax);
    }

    private void leaveLatest() {
      DeferredSpan latest = earliest.remove();
      left.add(latest.from(), latest.dueMillis());
    }

    /** The messages to load into memory, sorted by offset. They are due before all the others. */
    private List<DeferredSpan> take() {
      while (added != null
          && !earliest.isEmpty()
          && !added.isBefore(earliest.element().from(), earliest.element().dueMillis())) {
        leaveLatest();
      }
      return earliest.stream().sorted(Comparator.comparingLong(DeferredSpan::from)).toList();
    }

    /** The messages that stay in the log once the scan has been loaded; null if there are none. */
    public DeferredSpan rest() {
      return Stream.of(left.build(), unvisited, added)
          .filter(Objects::nonNull)
          .reduce(DeferredSpan::and)
          .orElse(null);
    }
  }
}
