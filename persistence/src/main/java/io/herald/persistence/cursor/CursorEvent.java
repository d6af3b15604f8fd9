package io.herald.persistence.cursor;

import io.herald.persistence.serialization.LazilyStored;
import java.util.ArrayList;
import java.util.List;

/** A change to a channel's cursor on one partition, applied by {@link CursorState#apply}. */
public sealed interface CursorEvent {

  /** The number of entries in the event's collections, as a measure of its stored size. */
  default long entryCount() {
    return 0;
  }

  /**
   * The channel starts at {@code startOffset}. The manifest also stores the start offset, so a
   * cursor's event log may begin without this event.
   *
   * @param replayedTo see {@link CursorState}
   * @param seekCount the initial {@link CursorState.Seeks#count}
   */
  record CursorOpened(long startOffset, long replayedTo, long seekCount)
      implements CursorEvent, LazilyStored {}

  /**
   * One flush: all changes to the channel's messages since the previous flush. It is safe to apply
   * twice or out of order. If it is lost, messages are redelivered; the next flush reveals the loss
   * because its {@code readFrom} is past the recorded read position.
   *
   * @param ackFloor every offset below it is finished
   * @param finished offsets at or above the floor that were finished since the last flush
   * @param readTo the first offset never read
   * @param pending new attempts, failures and due times; an entry with one attempt, no failures and
   *     no due time removes the stored entry
   * @param dead offsets that went to the dead-letter topic since the last flush; they also count as
   *     finished
   * @param expired offsets that were too old to be delivered; they also count as finished
   * @param dropped how many messages were dropped unfinished since the channel was created
   * @param skipped offsets of messages for other channels; they also count as finished
   * @param readFrom {@code readTo} of the previous flush
   * @param counters the current requeue and timeout counts
   * @param parked changes to the deferred messages parked in the log; see {@link CursorState}
   * @param number increases with each flush of an ordered channel; otherwise 0
   * @param follows the number of an earlier flush that this flush depends on, or 0 if there is
   *     none. If the earlier flush was lost, its messages are redelivered. Only this flush's ack
   *     floor is applied then, so that later messages with the same keys are redelivered too
   * @param outcomes how the messages ended that neither a consumer finished nor are listed above
   * @param reasons why the messages in {@code pending} that are blocked have failed
   */
  record CursorAdvanced(
      long ackFloor,
      OffsetRanges finished,
      long readTo,
      PendingMessages pending,
      OffsetRanges dead,
      OffsetRanges expired,
      long dropped,
      OffsetRanges skipped,
      long readFrom,
      Counters counters,
      DeferredSpan.Changes parked,
      long number,
      long follows,
      StoredOutcomes.Changes outcomes,
      BlockedReasons reasons)
      implements CursorEvent, LazilyStored {

    /** Creates a cursor flush that can be applied even if earlier flushes were lost. */
    public CursorAdvanced(
        long ackFloor,
        OffsetRanges finished,
        long readTo,
        PendingMessages pending,
        OffsetRanges dead,
        OffsetRanges expired,
        long dropped,
        OffsetRanges skipped,
        long readFrom,
        Counters counters,
        DeferredSpan.Changes parked) {
      this(
          ackFloor,
          finished,
          readTo,
          pending,
          dead,
          expired,
          dropped,
          skipped,
          readFrom,
          counters,
          parked,
          0,
          0,
          StoredOutcomes.Changes.NONE,
          BlockedReasons.NONE);
    }

    public CursorAdvanced numbered(long newNumber, long newFollows) {
      return with(newNumber, newFollows, outcomes, reasons);
    }

    /** A copy with outcomes and the reasons of blocked messages. */
    public CursorAdvanced explained(StoredOutcomes.Changes newOutcomes, BlockedReasons newReasons) {
      return with(number, follows, newOutcomes, newReasons);
    }

    private CursorAdvanced with(
        long newNumber,
        long newFollows,
        StoredOutcomes.Changes newOutcomes,
        BlockedReasons newReasons) {
      return new CursorAdvanced(
          ackFloor,
          finished,
          readTo,
          pending,
          dead,
          expired,
          dropped,
          skipped,
          readFrom,
          counters,
          parked,
          newNumber,
          newFollows,
          newOutcomes,
          newReasons);
    }

    @Override
    public long entryCount() {
      long count = (long) pending.size() + parked.spans().size() + parked.unfinished().rangeCount();
      return count
          + finished.rangeCount()
          + dead.rangeCount()
          + expired.rangeCount()
          + skipped.rangeCount()
          + outcomes.added().rangeCount();
    }

    /**
     * Splits the flush by offset, so that each part fits in one write. Applying the parts in order
     * has the same effect. Until the last part is applied, some finished messages count as
     * unfinished.
     *
     * @param rangesMax the limit for each of the finished, dead, expired and skipped ranges of a
     *     part; at least 1
     */
    public List<CursorAdvanced> split(int rangesMax) {
      if (entryCount() <= rangesMax) {
        return List.of(this);
      }
      List<CursorAdvanced> parts = new ArrayList<>();
      long from = 0;
      while (from < Long.MAX_VALUE) {
        long to = Long.MAX_VALUE;
        for (OffsetRanges ranges : List.of(finished, dead, expired, skipped)) {
          int next = ranges.rangeAt(from) + rangesMax;
          to = next < ranges.rangeCount() ? Math.min(to, ranges.start(next)) : to;
        }
        parts.add(part(from, to, parts.isEmpty()));
        from = to;
      }
      return parts;
    }

    private CursorAdvanced part(long from, long to, boolean isFirst) {
      return new CursorAdvanced(
          Math.min(ackFloor, to),
          finished.within(from, to).without(parked.unfinished()),
          readTo,
          isFirst ? pending : PendingMessages.EMPTY,
          dead.within(from, to),
          expired.within(from, to),
          dropped,
          skipped.within(from, to),
          isFirst ? readFrom : readTo,
          counters,
          isFirst ? parked : DeferredSpan.Changes.NONE,
          to == Long.MAX_VALUE ? number : 0,
          follows,
          to == Long.MAX_VALUE ? outcomes : StoredOutcomes.Changes.NONE,
          isFirst ? reasons : BlockedReasons.NONE);
    }
  }

  /** The channel has stopped with these deliveries under way. Any later event ends the leases. */
  record CursorLeased(List<Lease> leases) implements CursorEvent {
    @Override
    public long entryCount() {
      return leases.size();
    }
  }

  /** Every message below {@code upTo} was dropped. */
  record CursorEmptied(long upTo) implements CursorEvent {}

  /**
   * A power failure truncated the log at {@code tail}, before the cursor's read position, because
   * the last writes were only in the page cache. New messages will reuse these offsets, so the
   * cursor discards its state from {@code tail} onward.
   */
  record CursorRewound(long tail) implements CursorEvent {}

  /**
   * The channel was moved backward or forward: everything from {@code offset} on counts as unread.
   *
   * @param replayedTo messages below this offset count as replayed; see {@link CursorState}
   * @param isRewind if true, the messages below {@code offset} keep their state; if false, they
   *     count as finished
   */
  record CursorSeeked(long offset, long replayedTo, boolean isRewind) implements CursorEvent {}

  /**
   * Values that only grow during the life of a channel.
   *
   * @param requeued the number of REQ commands
   * @param timedOut the number of timeouts
   * @param longestDelayMillis the longest delay of any deferred publish or REQ. It tells a long
   *     delay from a wrong clock, whatever today's limits are
   * @param pacedMillis when a rate limit below one message per second last let a message through;
   *     otherwise 0. Since data format 9
   */
  record Counters(long requeued, long timedOut, long longestDelayMillis, long pacedMillis) {
    public static final Counters ZERO = new Counters(0, 0, 0);

    public Counters(long requeued, long timedOut, long longestDelayMillis) {
      this(requeued, timedOut, longestDelayMillis, 0);
    }

    Counters max(Counters other) {
      return new Counters(
          Math.max(requeued, other.requeued),
          Math.max(timedOut, other.timedOut),
          Math.max(longestDelayMillis, other.longestDelayMillis),
          Math.max(pacedMillis, other.pacedMillis));
    }
  }
}
