package io.herald.persistence.cursor;

import io.herald.persistence.cursor.CursorEvent.Counters;
import io.herald.persistence.cursor.CursorEvent.CursorAdvanced;
import io.herald.persistence.cursor.CursorEvent.CursorEmptied;
import io.herald.persistence.cursor.CursorEvent.CursorLeased;
import io.herald.persistence.cursor.CursorEvent.CursorOpened;
import io.herald.persistence.cursor.CursorEvent.CursorRewound;
import io.herald.persistence.cursor.CursorEvent.CursorSeeked;
import java.util.List;
import java.util.stream.IntStream;

/**
 * The durable state of a channel on one partition. Immutable, so that a replay onto {@link
 * #startingAt} always gives the same result. The cost of applying a flush depends on the size of
 * the flush, not on the number of unfinished messages.
 *
 * @param ackFloor every offset below it is finished
 * @param acked finished offsets above {@code ackFloor}, including messages that were canceled
 *     before they were read, and parked ones
 * @param readTo the first offset that had never been read as of the last flush
 * @param pending attempts and due times of unfinished messages below {@code readTo}
 * @param retired messages that count as finished although no client finished them
 * @param replayedTo messages below this offset are replayed, or older than the channel; their age
 *     does not reflect delivery latency
 * @param counters the requeue and timeout counts for {@code /stats}, and the longest delay
 * @param parked messages that were published as deferred and have been read, but are not tracked
 *     individually; sorted by offset. They are unfinished, but are included in {@code acked} to
 *     avoid fragmenting it
 * @param flushNumber the highest {@link CursorAdvanced#number} that was applied
 * @param seeks the number of seeks on the channel, and the target of the latest seek
 * @param outcomes how the finished messages have ended
 * @param reasons why the blocked messages have failed
 * @param leases the deliveries that were under way when the channel stopped cleanly
 */
public record CursorState(
    long ackFloor,
    OffsetRanges acked,
    long readTo,
    PendingMessages pending,
    RetiredMessages retired,
    long replayedTo,
    Counters counters,
    List<DeferredSpan> parked,
    long flushNumber,
    Seeks seeks,
    StoredOutcomes outcomes,
    BlockedReasons reasons,
    List<Lease> leases) {

  /**
   * The seeks of a channel, each of which may cause finished messages to be delivered again.
   *
   * @param count the number of seeks. For a channel that is created to replay retained messages, it
   *     starts at the creation time instead of 0, to differ from an earlier channel of the same
   *     name
   * @param lastOffset the target offset of the latest seek
   */
  public record Seeks(long count, long lastOffset) {
    public static final Seeks NONE = new Seeks(0, 0);

    /** A number that increases whenever a seek causes the given offset to be read again. */
    public long generation(long offset) {
      return offset >= lastOffset ? count : count - 1;
    }
  }

  /**
   * The maximum number of separate ranges of unfinished messages. It is chosen so that a snapshot
   * fits in every kind of store, including in a Raft entry of 8 MiB. Of that, 3 MiB are reserved
   * for attempts and due times. A range of up to 16,383 messages takes two or three bytes.
   */
  public static final int RANGES_MAX = 1_500_000;

  /**
   * The maximum number of messages that are individually marked as never delivered after a cursor
   * write was lost. Without a limit, restoring a backup could create billions of entries.
   */
  private static final int UNKNOWN_MAX = 100_000;

  public CursorState(
      long ackFloor,
      OffsetRanges acked,
      long readTo,
      PendingMessages pending,
      RetiredMessages retired,
      long replayedTo,
      Counters counters,
      List<DeferredSpan> parked) {
    this(
        ackFloor,
        acked,
        readTo,
        pending,
        retired,
        replayedTo,
        counters,
        parked,
        0,
        Seeks.NONE,
        StoredOutcomes.NONE,
        BlockedReasons.NONE,
        List.of());
  }

  /** Whether it has due times but no longest delay, as the first layout of format 4 stored it. */
  public boolean lacksLongestDelay() {
    return counters.longestDelayMillis() == 0
        && (!parked.isEmpty()
            || IntStream.range(0, pending.size()).anyMatch(n -> pending.dueMillis(n) > 0));
  }

  public CursorState(
      long ackFloor,
      OffsetRanges acked,
      long readTo,
      PendingMessages pending,
      RetiredMessages retired,
      long replayedTo) {
    this(ackFloor, acked, readTo, pending, retired, replayedTo, Counters.ZERO, List.of());
  }

  public CursorState(long ackFloor, OffsetRanges acked, long readTo, PendingMessages pending) {
    this(ackFloor, acked, readTo, pending, RetiredMessages.NONE, 0);
  }

  public static CursorState startingAt(long offset) {
    return new CursorState(offset, OffsetRanges.EMPTY, offset, PendingMessages.EMPTY);
  }

  private CursorState replayingTo(long offset) {
    return new CursorState(ackFloor, acked, readTo, pending, retired, Math.max(replayedTo, offset))
        .parking(parked);
  }

  /** The messages that were read but not finished, except deferred ones that wait in the log. */
  public OffsetRanges unfinished() {
    return acked.gapsWithin(ackFloor, readTo);
  }

  /** The number of entries in the cursor's collections, as a measure of its stored size. */
  public long entryCount() {
    return (long) acked.rangeCount() + pending.size() + parked.size() + outcomes.rangeCount();
  }

  public CursorState apply(CursorEvent event) {
    CursorState next = position(event);
    Counters counted =
        event instanceof CursorAdvanced flush ? counters.max(flush.counters()) : counters;
    long number = event instanceof CursorAdvanced flush && !followsLoss(flush) ? flush.number() : 0;
    return new CursorState(
        next.ackFloor,
        next.acked,
        next.readTo,
        next.pending,
        next.retired,
        next.replayedTo,
        counted,
        next.parked,
        Math.max(flushNumber, number),
        seeksAfter(event),
        outcomesAfter(event),
        reasons.with(
            event instanceof CursorAdvanced flush ? flush.reasons() : BlockedReasons.NONE,
            next.pending),
        event instanceof CursorLeased leased ? leased.leases() : List.of());
  }

  private StoredOutcomes outcomesAfter(CursorEvent event) {
    if (event instanceof CursorAdvanced flush) {
      return outcomesAfterFlush(flush);
    } else if (event instanceof CursorLeased) {
      return outcomes;
    } else if (event instanceof CursorEmptied emptied) {
      return outcomes.unsureOf(ackFloor, emptied.upTo());
    } else if (event instanceof CursorSeeked seeked) {
      StoredOutcomes kept = outcomes.below(seeked.offset());
      return seeked.isRewind() ? kept : kept.unsureOf(ackFloor, seeked.offset());
    }
    return event instanceof CursorRewound rewound
        ? outcomes.below(rewound.tail())
        : StoredOutcomes.NONE;
  }

  private StoredOutcomes outcomesAfterFlush(CursorAdvanced flush) {
    StoredOutcomes added = flush.outcomes().added();
    OffsetRanges finished = flush.finished();
    long end =
        Math.max(flush.readTo(), finished.isEmpty() ? 0 : finished.end(finished.rangeCount() - 1));
    if (added.version() == 0) { // the outcomes come with the last part of a split flush
      boolean endsAny =
          flush.ackFloor() > ackFloor || !finished.isEmpty() || !flush.parked().covered().isEmpty();
      return endsAny ? outcomes.unsureOf(ackFloor, end) : outcomes;
    } else if (flush.outcomes().follows() > outcomes.version()
        || flush.readFrom() > readTo
        || followsLoss(flush)) {
      return outcomes.raisedTo(added.version(), Math.max(end, added.unknownTo()));
    }
    return outcomes.with(added).sureBelow(flush.ackFloor());
  }

  private Seeks seeksAfter(CursorEvent event) {
    if (event instanceof CursorOpened opened) {
      return new Seeks(opened.seekCount(), 0);
    }
    return event instanceof CursorSeeked seeked
        ? new Seeks(seeks.count() + 1, seeked.offset())
        : seeks;
  }

  private boolean followsLoss(CursorAdvanced flush) {
    return flush.follows() > flushNumber;
  }

  private CursorState parking(List<DeferredSpan> spans) {
    return new CursorState(ackFloor, acked, readTo, pending, retired, replayedTo, counters, spans);
  }

  /** Applies an event to the offsets and messages only; {@link #apply} updates the other fields. */
  private CursorState position(CursorEvent event) {
    if (event instanceof CursorAdvanced advanced) {
      return onAdvanced(advanced);
    }
    if (event instanceof CursorEmptied emptied) {
      return raisedTo(emptied.upTo());
    }
    if (event instanceof CursorRewound rewound) {
      return onRewound(rewound.tail());
    }
    if (event instanceof CursorSeeked seeked) {
      CursorState moved =
          seeked.isRewind() ? onRewound(seeked.offset()) : onSeeked(seeked.offset());
      return moved.replayingTo(Math.max(replayedTo, seeked.replayedTo()));
    }
    if (event instanceof CursorOpened opened) {
      return startingAt(opened.startOffset()).replayingTo(opened.replayedTo());
    }
    if (event instanceof CursorLeased) {
      return this;
    }
    throw new AssertionError("unhandled " + event);
  }

  private CursorState onAdvanced(CursorAdvanced event) {
    if (followsLoss(event)) {
      return raisedTo(event.ackFloor());
    }
    return event.readFrom() > readTo ? afterLoss(event) : advanced(event);
  }

  /**
   * Applies a flush when earlier flushes were lost in a power failure. The outcome of the messages
   * that the lost flushes covered is unknown, so they count as never delivered unless they are
   * known to be finished. If there are too many to track individually, only the new flush's ack
   * floor is applied, and the channel reads the messages again.
   */
  private CursorState afterLoss(CursorAdvanced next) {
    long from = Math.max(readTo, next.ackFloor());
    OffsetRanges unknown = acked.union(next.finished()).gapsWithin(from, next.readFrom());
    if (unknown.offsetCount() > UNKNOWN_MAX) {
      return raisedTo(next.ackFloor());
    }
    PendingMessages all = pending.merge(PendingMessages.neverDelivered(unknown), ackFloor, acked);
    return new CursorState(ackFloor, acked, readTo, all, retired, replayedTo)
        .parking(parked)
        .advanced(next);
  }

  private CursorState advanced(CursorAdvanced event) {
    DeferredSpan.Changes spans = event.parked();
    PendingMessages changes = event.pending();
    if (!spans.unfinished().isEmpty()) {
      // These deferred messages were stored only as part of a summary (a DeferredSpan) until now.
      // The write with their individual due times may have been lost, so mark them as never
      // delivered, which makes the channel read their due times from the log again.
      OffsetRanges read = spans.unfinished().within(0, readTo);
      OffsetRanges unparked = read.without(read.within(ackFloor, readTo).without(acked));
      changes = PendingMessages.neverDelivered(unparked).overriddenBy(changes);
    }
    OffsetRanges nowFinished = event.finished().union(spans.covered()).without(spans.unfinished());
    OffsetRanges finished = acked.without(spans.unfinished()).union(nowFinished);
    return settled(
        event.ackFloor(),
        finished,
        event.readTo(),
        pending.merge(changes.without(finished), event.ackFloor(), nowFinished),
        retired
            .with(
                event.dead(),
                event.expired(),
                event.skipped(),
                Math.max(ackFloor, event.ackFloor()))
            .withDropped(event.dropped()),
        spans.applyTo(parked));
  }

  private CursorState raisedTo(long floor) {
    return settled(floor, acked, readTo, pending, retired, parked);
  }

  private CursorState onSeeked(long offset) {
    RetiredMessages before = retired.below(offset);
    return new CursorState(
        offset, OffsetRanges.EMPTY, offset, PendingMessages.EMPTY, before, replayedTo);
  }

  private CursorState onRewound(long tail) {
    long floor = Math.min(ackFloor, tail);
    OffsetRanges finished = acked.within(floor, tail);
    PendingMessages left = pending.within(floor, tail);
    long read = Math.min(readTo, tail);
    long replayed = Math.min(replayedTo, tail);
    return new CursorState(floor, finished, read, left, retired.below(tail), replayed)
        .parking(DeferredSpan.within(parked, floor, tail));
  }

  /**
   * Builds the next cursor state; the ack floor and the read position never decrease. If the
   * offsets directly at the new floor are finished, the floor advances past them, but never past a
   * deferred message that is still waiting in one of the {@code spans}.
   */
  private CursorState settled(
      long newFloor,
      OffsetRanges finished,
      long newReadTo,
      PendingMessages newPending,
      RetiredMessages newRetired,
      List<DeferredSpan> spans) {
    long floor = Math.max(ackFloor, newFloor);
    boolean isAllAbove = spans.isEmpty() || spans.get(0).from() >= floor;
    List<DeferredSpan> left =
        isAllAbove ? spans : DeferredSpan.within(spans, floor, Long.MAX_VALUE);
    OffsetRanges above = finished.within(floor, Long.MAX_VALUE);
    if (!above.isEmpty() && above.start(0) == floor) {
      floor = Math.min(above.end(0), left.isEmpty() ? Long.MAX_VALUE : left.get(0).from());
      above = above.within(floor, Long.MAX_VALUE);
    }
    long read = Math.max(Math.max(readTo, newReadTo), floor);
    PendingMessages unfinished = newPending.within(floor, Long.MAX_VALUE);
    return new CursorState(floor, above, read, unfinished, newRetired, replayedTo).parking(left);
  }

  /**
   * The messages that count as finished although no client finished them.
   *
   * @param dead messages that were moved to the dead-letter topic
   * @param expired messages that had exceeded the topic's TTL when they came up for delivery
   * @param dropped number of messages that were dropped because the topic was full; it never
   *     decreases
   * @param skipped messages that were published for another channel only
   */
  public record RetiredMessages(
      OffsetTally dead, OffsetTally expired, long dropped, OffsetTally skipped) {
    public static final RetiredMessages NONE =
        new RetiredMessages(OffsetTally.EMPTY, OffsetTally.EMPTY, 0, OffsetTally.EMPTY);

    public boolean isEmpty() {
      return dead.isEmpty() && expired.isEmpty() && dropped == 0 && skipped.isEmpty();
    }

    /**
     * Adds dead, expired and skipped messages.
     *
     * @param floor no message below it will be added later
     */
    public RetiredMessages with(
        OffsetRanges moreDead, OffsetRanges moreExpired, OffsetRanges moreSkipped, long floor) {
      return moreDead.isEmpty() && moreExpired.isEmpty() && moreSkipped.isEmpty()
          ? this
          : new RetiredMessages(
              dead.with(moreDead, floor),
              expired.with(moreExpired, floor),
              dropped,
              skipped.with(moreSkipped, floor));
    }

    RetiredMessages withDropped(long count) {
      return count <= dropped ? this : new RetiredMessages(dead, expired, count, skipped);
    }

    /** Forgets the messages from {@code offset} on, because they will be read again or are lost. */
    public RetiredMessages below(long offset) {
      return isEmpty()
          ? this
          : new RetiredMessages(
              dead.below(offset), expired.below(offset), dropped, skipped.below(offset));
    }
  }
}
