package io.herald.broker.delivery;

import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.FINISHED;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.IN_FLIGHT;

import io.herald.broker.delivery.ChannelLedger.MessageObserver;
import io.herald.broker.delivery.UnfinishedMessages.MessageSlots;
import io.herald.persistence.cursor.CursorEvent.Counters;
import io.herald.persistence.cursor.CursorEvent.CursorAdvanced;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.DeferredSpan;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.cursor.OffsetTally;
import io.herald.persistence.cursor.PendingMessages;
import io.herald.persistence.cursor.StoredOutcomes;
import io.herald.persistence.timeline.MessageEvent;
import java.util.Arrays;
import java.util.function.LongSupplier;

/**
 * Collects the changes to the cursor that must be stored. Only one flush is in progress at a time.
 * If it fails, its changes become part of the next one.
 */
final class CursorChanges {
  /** Limits a flush to about 3 MiB of changed messages, which every store accepts in one write. */
  static final int CHANGED_MAX = 200_000;

  private final ChannelLedger ledger;
  private final UnfinishedMessages messages;
  private final FinishedOffsets finished;
  private final ChangedOffsets changed;
  final RetiredOffsets dead;
  final RetiredOffsets expired;
  final RetiredOffsets skipped;
  final Outcomes outcomes;
  private long flushedFloor;
  private long flushedReadTo;
  private CursorAdvanced inProgress; // the flush being written; null = none
  private long begunNumber; // see CursorAdvanced.number
  private long confirmedNumber;
  private boolean isDirty;
  boolean isRequired; // whether to flush even if no message has changed
  long droppedCount; // messages that were dropped before a client finished them
  private long flushedDroppedCount;
  MessageObserver observer; // null unless tracing is enabled

  CursorChanges(ChannelLedger ledger, CursorState recovered) {
    this.ledger = ledger;
    this.messages = ledger.messages;
    finished = new FinishedOffsets(messages, ledger::ackFloor);
    changed = new ChangedOffsets(messages);
    dead = new RetiredOffsets(recovered.retired().dead());
    expired = new RetiredOffsets(recovered.retired().expired());
    skipped = new RetiredOffsets(recovered.retired().skipped());
    outcomes = new Outcomes(recovered);
    begunNumber = recovered.flushNumber();
    confirmedNumber = begunNumber;
    flushedFloor = recovered.ackFloor();
    flushedReadTo = recovered.readTo();
    droppedCount = recovered.retired().dropped();
    flushedDroppedCount = droppedCount;
  }

  /** Records that a message was finished. This can invalidate earlier results of messages.find. */
  void finished(long offset) {
    finished.add(offset);
    isDirty = true;
    ledger.order.finished(offset);
  }

  void finished(long from, long to) {
    if (from < to) {
      finished.add(from, to);
      isDirty = true;
    }
  }

  void dead(long offset, int attempts) {
    dead.add(offset, offset + 1);
    observe(MessageEvent.DEAD_LETTERED, offset, offset + 1, MessageObserver.NO_CONSUMER, attempts);
  }

  void expired(long from, long to) {
    expired.add(from, to);
    observe(MessageEvent.EXPIRED, from, to, MessageObserver.NO_CONSUMER, 0);
  }

  /** Records that these messages were skipped because they are addressed to another channel. */
  void skipped(long from, long to) {
    skipped.add(from, to);
  }

  void observe(MessageEvent what, long from, long to, long consumer, int attempts) {
    if (observer != null) {
      for (long offset = from; offset < to; offset++) {
        observer.onEvent(what, offset, consumer, attempts);
      }
    }
  }

  void changed(long offset) {
    changed.add(offset);
    isDirty = true;
  }

  boolean isPresent() {
    return isDirty
        || isRequired
        || ledger.parked.hasUnstored()
        || ledger.order.hasUnstored()
        || !isFlushedTo(ledger.ackFloor(), messages.end());
  }

  /** Estimated heap usage, including the stored cursor's copy of these offsets. */
  long heapBytes() {
    long longs = finished.bits.length + 2L * finished.starts.length + changed.offsets.length;
    return Long.BYTES * longs
        + dead.heapBytes()
        + expired.heapBytes()
        + skipped.heapBytes()
        + outcomes.heapBytes();
  }

  private boolean isFlushedTo(long floor, long readTo) {
    return floor == flushedFloor && readTo == flushedReadTo && droppedCount == flushedDroppedCount;
  }

  /** Starts a flush; returns null if nothing has changed or a flush is in progress. */
  CursorAdvanced begin(Counters counters) {
    if (inProgress != null) {
      return null;
    }
    PendingMessages pending = changed.drain();
    boolean isComplete = changed.isEmpty();
    inProgress = isComplete ? drain(pending, counters) : partialFlush(pending, counters);
    if (inProgress != null) {
      inProgress =
          inProgress.explained(
              isComplete ? outcomes.drain(hasRetired(inProgress)) : StoredOutcomes.Changes.NONE,
              ledger.deadLetters.reasons(pending));
    }
    if (inProgress != null && ledger.order.isOn()) {
      // Number the flushes, so that recovery can detect a lost one. Otherwise, a key's later
      // messages could count as finished while its earlier ones are redelivered, out of order.
      inProgress = inProgress.numbered(++begunNumber, confirmedNumber);
    }
    return inProgress;
  }

  private static boolean hasRetired(CursorAdvanced flush) {
    return !flush.dead().isEmpty() || !flush.expired().isEmpty() || !flush.skipped().isEmpty();
  }

  private CursorAdvanced drain(PendingMessages pending, Counters counters) {
    isDirty = false;
    ledger.order.flushBegan();
    long floor = ledger.ackFloor();
    long readTo = messages.end();
    DeferredSpan.Changes parked = ledger.parked.drain();
    OffsetRanges ranges = finished.drain(floor);
    OffsetRanges nowDead = dead.drain(floor);
    OffsetRanges nowExpired = expired.drain(floor);
    OffsetRanges nowSkipped = skipped.drain(floor);
    boolean isNothingRetired = nowDead.isEmpty() && nowExpired.isEmpty() && nowSkipped.isEmpty();
    boolean isNothingListed = ranges.isEmpty() && pending.isEmpty() && parked.covered().isEmpty();
    // Write even an empty flush if ordering keys wait for it, because their next messages are
    // delivered only after the write is confirmed.
    boolean isNeeded = !isNothingListed || !isNothingRetired || ledger.order.isStoring();
    if (isFlushedTo(floor, readTo) && !isNeeded && !isRequired) {
      return null;
    }
    isRequired = false;
    return new CursorAdvanced(
        floor,
        ranges,
        readTo,
        pending,
        nowDead,
        nowExpired,
        droppedCount,
        nowSkipped,
        flushedReadTo,
        counters,
        parked);
  }

  /**
   * Builds a flush with only some of the changed messages. It does not advance the read position.
   * Otherwise, recovery could deliver a deferred message early, because its due time is not stored
   * yet.
   */
  private CursorAdvanced partialFlush(PendingMessages pending, Counters counters) {
    OffsetRanges none = OffsetRanges.EMPTY;
    long readTo = flushedReadTo;
    return new CursorAdvanced(
        flushedFloor,
        none,
        readTo,
        pending,
        none,
        none,
        flushedDroppedCount,
        none,
        readTo,
        counters,
        DeferredSpan.Changes.NONE);
  }

  /** Applies a seek that has been stored; no flush may be in progress. */
  void restarted(Seek seek) {
    if (inProgress != null) {
      throw new IllegalStateException("a flush is in progress");
    }
    long offset = seek.offset();
    finished.removeFrom(seek.keptTo());
    changed.compact();
    dead.restartedAt(offset);
    expired.restartedAt(offset);
    skipped.restartedAt(offset);
    outcomes.removeFrom(offset);
    isRequired |= !seek.isRewind();
    flushedFloor = seek.isRewind() ? Math.min(flushedFloor, offset) : offset;
    flushedReadTo = seek.isRewind() ? Math.min(flushedReadTo, offset) : offset;
    isDirty =
        (isDirty && seek.isRewind())
            || dead.hasUnstored()
            || expired.hasUnstored()
            || skipped.hasUnstored();
  }

  void confirmed() {
    if (inProgress != null) {
      confirmedNumber = Math.max(confirmedNumber, inProgress.number());
      outcomes.confirmed(inProgress.outcomes());
      flushedFloor = inProgress.ackFloor();
      flushedReadTo = inProgress.readTo();
      flushedDroppedCount = inProgress.dropped();
      inProgress = null;
      ledger.order.flushConfirmed();
    }
  }

  void failed() {
    if (inProgress == null) {
      return;
    }
    isDirty = true;
    isRequired = true;
    outcomes.failed(inProgress.outcomes());
    OffsetRanges ranges = inProgress.finished();
    for (int i = 0; i < ranges.rangeCount(); i++) {
      finished.add(ranges.start(i), ranges.end(i));
    }
    for (int i = 0; i < inProgress.pending().size(); i++) {
      changed.add(inProgress.pending().offset(i));
    }
    ledger.order.flushFailed();
    ledger.parked.unstored(inProgress.parked().covered());
    dead.failed(inProgress.dead());
    expired.failed(inProgress.expired());
    skipped.failed(inProgress.skipped());
    inProgress = null;
  }

  /** Returns a small new buffer in place of a large one whose content is no longer needed. */
  private static long[] emptied(long[] buffer) {
    return buffer.length > UnfinishedMessages.SMALL ? new long[UnfinishedMessages.SMALL] : buffer;
  }

  /** Sorts disjoint ranges. They do not overlap, so starts and ends can be sorted separately. */
  private static OffsetRanges sorted(long[] starts, long[] ends, int count, long floor) {
    Arrays.sort(starts, 0, count);
    Arrays.sort(ends, 0, count);
    OffsetRanges.Builder ranges = new OffsetRanges.Builder(count);
    for (int i = 0; i < count; i++) {
      ranges.append(Math.max(starts[i], floor), ends[i]);
    }
    return ranges.build();
  }

  /**
   * Offsets finished since the last flush. Each must be added only once.
   *
   * <p>Recent offsets are bits in a sliding window, so FINs cost the same in any order. Older ones
   * become ranges, which are sorted and merged when their buffer is full. Ranges below the ack
   * floor are dropped, so memory use depends only on the number of unfinished messages.
   */
  static final class FinishedOffsets {
    private static final int WORDS_MIN = 8;
    private static final int WORDS_MAX = UnfinishedMessages.RING_MAX / Long.SIZE;
    private static final int NEWEST = 4; // how many recent ranges add() tries to extend

    private final UnfinishedMessages messages;
    private final LongSupplier ackFloor;
    private long[] bits = new long[WORDS_MIN];
    private long bitsFrom; // offset of the first bit; a multiple of 64
    private long[] starts = new long[1];
    private long[] ends = new long[1];
    private int rangeCount;

    FinishedOffsets(UnfinishedMessages messages, LongSupplier ackFloor) {
      this.ackFloor = ackFloor;
      this.messages = messages;
      bitsFrom = wordStart(messages.end());
    }

    void add(long offset) {
      long word = (offset - bitsFrom) >> 6;
      if (word >= bits.length) {
        moveWindow(offset);
        word = (offset - bitsFrom) >> 6;
      }
      if (word >= 0 && word < bits.length) {
        bits[(int) word] |= 1L << offset;
      } else {
        add(offset, offset + 1);
      }
    }

    void add(long start, long end) {
      for (int i = rangeCount - 1; i >= 0 && i >= rangeCount - NEWEST; i--) {
        if (ends[i] == start) {
          ends[i] = end;
          return;
        }
      }
      if (rangeCount == starts.length) {
        mergeRanges();
      }
      starts[rangeCount] = start;
      ends[rangeCount++] = end;
    }

    /** Removes all offsets, and returns those at or above the floor. */
    OffsetRanges drain(long floor) {
      bitsToRanges(floor);
      bitsFrom = wordStart(messages.recent());
      OffsetRanges ranges = drainRanges(floor);
      if (UnfinishedMessages.isSparse(messages.count() / Long.SIZE, bits.length)) {
        bits = new long[UnfinishedMessages.SMALL];
      }
      starts = emptied(starts);
      ends = emptied(ends);
      return ranges;
    }

    void removeFrom(long from) {
      OffsetRanges kept = drain(0).within(0, from);
      for (int i = 0; i < kept.rangeCount(); i++) {
        add(kept.start(i), kept.end(i));
      }
    }

    private void moveWindow(long offset) {
      long recent = messages.recent();
      if (2 * (offset - recent) > (long) bits.length * Long.SIZE && bits.length < WORDS_MAX) {
        bits = Arrays.copyOf(bits, 2 * bits.length);
      }
      if ((offset - bitsFrom) >> 6 >= bits.length) {
        bitsToRanges(ackFloor.getAsLong());
        bitsFrom = wordStart(recent);
      }
    }

    private void bitsToRanges(long floor) {
      for (int i = 0; i < bits.length; i++) {
        long word = bits[i];
        bits[i] = 0;
        while (word != 0) {
          int first = Long.numberOfTrailingZeros(word);
          int end = first + Long.numberOfTrailingZeros(~(word >>> first));
          long from = bitsFrom + (long) i * Long.SIZE;
          if (from + end > floor) {
            add(from + first, from + end);
          }
          word = end == Long.SIZE ? 0 : word & (-1L << end);
        }
      }
    }

    private void mergeRanges() {
      OffsetRanges kept = drainRanges(ackFloor.getAsLong());
      if (2 * kept.rangeCount() > starts.length) {
        starts = new long[2 * starts.length];
        ends = new long[starts.length];
      }
      for (int i = 0; i < kept.rangeCount(); i++) {
        starts[rangeCount] = kept.start(i);
        ends[rangeCount++] = kept.end(i);
      }
    }

    private OffsetRanges drainRanges(long floor) {
      OffsetRanges ranges = sorted(starts, ends, rangeCount, floor);
      rangeCount = 0;
      return ranges;
    }

    private static long wordStart(long offset) {
      return offset & -Long.SIZE;
    }
  }

  /** Offsets whose attempt count, failure count or due time changed since the last flush. */
  static final class ChangedOffsets {
    private final UnfinishedMessages messages;
    private long[] offsets = new long[1];
    private int size;

    ChangedOffsets(UnfinishedMessages messages) {
      this.messages = messages;
    }

    void add(long offset) {
      if (size == offsets.length) {
        compact();
      }
      offsets[size++] = offset;
    }

    boolean isEmpty() {
      return size == 0;
    }

    /** Takes the current values of up to {@link #CHANGED_MAX} changed, unfinished messages. */
    PendingMessages drain() {
      compact();
      int kept = Math.max(0, size - CHANGED_MAX);
      PendingMessages.Builder pending = new PendingMessages.Builder(size - kept);
      for (int i = kept; i < size; i++) {
        int slot = messages.find(offsets[i]);
        MessageSlots slots = messages.slots(slot);
        int index = UnfinishedMessages.index(slot);
        long due = slots.state[index] == IN_FLIGHT ? 0 : slots.time[index];
        pending.append(offsets[i], due, slots.attempts[index], slots.failures[index]);
      }
      size = kept;
      offsets = size == 0 ? emptied(offsets) : offsets;
      return pending.build();
    }

    /** Removes duplicates and finished messages. */
    private void compact() {
      Arrays.sort(offsets, 0, size);
      int kept = 0;
      for (int i = 0; i < size; i++) {
        boolean repeated = kept > 0 && offsets[kept - 1] == offsets[i];
        if (!repeated && messages.state(messages.find(offsets[i])) != FINISHED) {
          offsets[kept++] = offsets[i];
        }
      }
      size = kept;
      if (2 * size > offsets.length) {
        offsets = Arrays.copyOf(offsets, 2 * offsets.length);
      }
    }
  }

  /** The stored and unstored offsets with one outcome: dead-lettered, expired or skipped. */
  static final class RetiredOffsets {
    OffsetTally known; // excludes the ranges added since the last flush began
    private long knownCount; // known.count(), cached because statistics read it very often
    private OffsetRanges unstored = OffsetRanges.EMPTY; // offsets from a failed flush
    private long[] starts = new long[1];
    private long[] ends = new long[1];
    private int fresh;

    RetiredOffsets(OffsetTally recovered) {
      known(recovered);
    }

    private void known(OffsetTally tally) {
      known = tally;
      knownCount = tally.count();
    }

    /** Adds a range; each offset must be added only once. */
    void add(long start, long end) {
      if (fresh > 0 && ends[fresh - 1] == start) {
        ends[fresh - 1] = end;
        return;
      }
      if (fresh == starts.length) {
        starts = Arrays.copyOf(starts, 2 * fresh);
        ends = Arrays.copyOf(ends, 2 * fresh);
      }
      starts[fresh] = start;
      ends[fresh++] = end;
    }

    OffsetRanges drain(long floor) {
      if (!hasUnstored()) {
        return OffsetRanges.EMPTY;
      }
      OffsetRanges ranges = freshRanges();
      fresh = 0;
      starts = emptied(starts);
      ends = emptied(ends);
      known(known.with(ranges, floor));
      OffsetRanges all = unstored.union(ranges);
      unstored = OffsetRanges.EMPTY;
      return all;
    }

    void failed(OffsetRanges drained) {
      unstored = unstored.union(drained);
    }

    /** Removes the offsets at or after {@code offset}, because the channel was rewound. */
    void restartedAt(long offset) {
      OffsetRanges kept = freshRanges().within(Long.MIN_VALUE, offset);
      fresh = 0;
      for (int i = 0; i < kept.rangeCount(); i++) {
        add(kept.start(i), kept.end(i));
      }
      known(known.below(offset));
      unstored = unstored.within(Long.MIN_VALUE, offset);
    }

    long heapBytes() {
      return 2L * Long.BYTES * (starts.length + 2L * known.recent().rangeCount());
    }

    boolean hasUnstored() {
      return fresh > 0 || !unstored.isEmpty();
    }

    long count() {
      long count = knownCount;
      for (int i = 0; i < fresh; i++) {
        count += ends[i] - starts[i];
      }
      return count;
    }

    /**
     * Whether {@link #contains} may be wrong for this offset. Old offsets are only counted, and are
     * no longer tracked individually.
     */
    boolean hasForgotten(long offset) {
      return offset < known.foldedTo();
    }

    boolean contains(long offset) {
      for (int i = 0; i < fresh; i++) {
        if (starts[i] <= offset && offset < ends[i]) {
          return true;
        }
      }
      return known.contains(offset);
    }

    private OffsetRanges freshRanges() {
      return sorted(starts, ends, fresh, Long.MIN_VALUE);
    }
  }
}
