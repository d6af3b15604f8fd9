package io.herald.broker.delivery;

import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.cursor.StoredOutcomes;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Locale;
import java.util.stream.LongStream;

/**
 * Remembers how a channel's messages ended, for tracing. Every outcome except a FIN is recorded, so
 * a FIN costs nothing, and a message without a record was finished by a consumer. The cursor stores
 * the records ({@link StoredOutcomes}), but not their times. Not thread-safe.
 */
public final class Outcomes {
  /** How many of the latest outcomes keep their time. */
  private static final int TIMED_MAX = 256;

  private static final int TIMED_BYTES = 56;

  /** How many finished ranges of a cursor without outcomes are listed as unknown one by one. */
  private static final int EARLIER_MAX = 256;

  /** Records of one outcome are collected, and added this many at a time. */
  private static final int FRESH_MAX = 1024;

  /** How a message ended. If several outcomes are recorded for it, the one declared first wins. */
  public enum Outcome {
    /** Finished after so many attempts that the client library probably discarded it. */
    GAVE_UP,
    CANCELED,
    /** A dead letter that was sent back to its channel. */
    REDRIVEN,
    /** No consumer's filter or sample rate selected it. */
    FILTERED,
    EMPTIED,
    /** Passed over by a seek or the {@code skip} setting. */
    SKIPPED,
    /** Discarded by its topic, which was full or was emptied while paused. */
    DROPPED,
    /** It was damaged or missing when the channel needed it. */
    LOST,
    /** Not known: any of the other outcomes is possible. */
    ENDED,
    /** A consumer finished it. */
    FINISHED;

    /** The name used in API responses and between nodes. */
    public String word() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /** An outcome and its time, in epoch milliseconds; 0 = unknown. */
  public record Ending(Outcome outcome, long atMillis) {
    static final Ending UNKNOWN = new Ending(Outcome.ENDED, 0);
  }

  private record Timed(long offset, Ending ending) {}

  /** Ranges of one outcome in any order, because deferred messages end as they become due. */
  private static final class Fresh {
    private final Outcome outcome;
    private final LongStream.Builder starts = LongStream.builder();
    private final LongStream.Builder ends = LongStream.builder();
    private int count;

    Fresh(Outcome outcome) {
      this.outcome = outcome;
    }

    void add(long from, long to) {
      starts.add(from);
      ends.add(to);
      count++;
    }

    /** Sorting the starts and the ends separately leaves the union of the ranges unchanged. */
    StoredOutcomes build() {
      long[] from = starts.build().sorted().toArray();
      long[] to = ends.build().sorted().toArray();
      var offsets = new OffsetRanges.Builder(1);
      for (int range = 0; range < count; range++) {
        offsets.append(from[range], to[range]);
      }
      return StoredOutcomes.of(outcome.word(), offsets.build());
    }
  }

  private final Deque<Timed> timed = new ArrayDeque<>(0); // oldest first
  private StoredOutcomes known;
  private StoredOutcomes unstored = StoredOutcomes.NONE;
  private long rangeCount; // of known
  private long begunVersion;
  private long confirmedVersion;
  private Fresh fresh; // in neither known nor unstored; null = none

  Outcomes(CursorState recovered) {
    known = recovered.outcomes();
    rangeCount = known.rangeCount();
    begunVersion = known.version();
    confirmedVersion = begunVersion;
    if (known.version() == 0) {
      OffsetRanges ended = recovered.acked();
      int unlisted = ended.rangeCount() - EARLIER_MAX;
      known = known.raisedTo(0, unlisted > 0 ? ended.end(unlisted - 1) : recovered.ackFloor());
      add(Outcome.ENDED, ended.within(known.unknownTo(), Long.MAX_VALUE));
    }
    add(Outcome.ENDED, known.unsure());
  }

  /** Records the outcome of one message; {@code atMillis} is 0 if the time is unknown. */
  void add(Outcome outcome, long offset, long atMillis) {
    addRange(outcome, offset, offset + 1);
    if (atMillis != 0) {
      if (timed.size() == TIMED_MAX) {
        timed.removeFirst();
      }
      timed.addLast(new Timed(offset, new Ending(outcome, atMillis)));
    }
  }

  void add(Outcome outcome, OffsetRanges offsets) {
    for (int range = 0; range < offsets.rangeCount(); range++) {
      addRange(outcome, offsets.start(range), offsets.end(range));
    }
  }

  private void addRange(Outcome outcome, long from, long to) {
    if (fresh == null || fresh.outcome != outcome || fresh.count == FRESH_MAX) {
      addFresh();
      fresh = new Fresh(outcome);
    }
    fresh.add(from, to);
  }

  private void addFresh() {
    if (fresh != null) {
      StoredOutcomes more = fresh.build();
      known = known.with(more);
      unstored = unstored.with(more);
      rangeCount = known.rangeCount();
      fresh = null;
    }
  }

  /** Forgets the messages from this offset on, because they will be delivered again. */
  void removeFrom(long offset) {
    addFresh();
    known = known.below(offset);
    unstored = unstored.below(offset);
    rangeCount = known.rangeCount();
    timed.removeIf(each -> each.offset() >= offset);
  }

  /** The outcome of a message that has ended, and is neither dead-lettered nor expired. */
  Ending of(long offset) {
    for (Timed each : timed) {
      if (each.offset() == offset) {
        return each.ending();
      }
    }
    addFresh();
    for (Outcome outcome : Outcome.values()) {
      if (known.contains(outcome.word(), offset)) {
        return new Ending(outcome, 0);
      }
    }
    return offset < known.unknownTo() ? Ending.UNKNOWN : new Ending(Outcome.FINISHED, 0);
  }

  /**
   * Takes the outcomes for a flush. Report its result with {@link #confirmed} or {@link #failed}.
   *
   * @param hasOthers whether the flush lists dead, expired or foreign messages, so that losing it
   *     would make them look finished too
   */
  StoredOutcomes.Changes drain(boolean hasOthers) {
    addFresh();
    boolean isNew = hasOthers || !unstored.byOutcome().isEmpty() || confirmedVersion == 0;
    long version = isNew ? ++begunVersion : confirmedVersion;
    StoredOutcomes added = unstored.raisedTo(version, known.unknownTo());
    unstored = StoredOutcomes.NONE;
    return new StoredOutcomes.Changes(confirmedVersion, added);
  }

  void confirmed(StoredOutcomes.Changes flushed) {
    confirmedVersion = Math.max(confirmedVersion, flushed.added().version());
  }

  void failed(StoredOutcomes.Changes flushed) {
    flushed
        .added()
        .byOutcome()
        .forEach(
            (outcome, offsets) -> unstored = unstored.with(StoredOutcomes.of(outcome, offsets)));
  }

  /** Includes the stored cursor's copy. */
  long heapBytes() {
    return 2 * OffsetRanges.RANGE_BYTES * rangeCount + (long) TIMED_BYTES * timed.size();
  }
}
