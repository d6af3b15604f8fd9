package io.herald.persistence.cursor;

import io.herald.persistence.cursor.CursorState.Counters;
import io.herald.persistence.cursor.CursorState.PendingMessages;
import io.herald.persistence.serialization.LazilyStored;

/** A change of a channel's cursor on one partition; applied by {@link CursorState#apply}. */
public sealed interface CursorEvent {

  /**
   * The channel was created; it reads from {@code startOffset} on, which the partition knows.
   *
   * @param replayedTo see {@link CursorState}
   */
  record CursorOpened(long startOffset, long replayedTo) implements CursorEvent, LazilyStored {}

  /**
   * One flush: all changes to the channel's messages since the previous flush. Applying it twice,
   * or after a later one, does no harm. If it is lost, messages are delivered again. The next one
   * shows the loss, because its {@code readFrom} is beyond what is known to be read.
   *
   * @param ackFloor every offset below it is finished
   * @param finished offsets at or above the floor that were finished since the last flush
   * @param readTo the first offset never read
   * @param pending new attempts, failures and due times; an entry with one attempt and nothing else
   *     removes the stored one
   * @param dead offsets that went to the dead-letter topic since the last flush; all of them count
   *     as finished, too
   * @param expired offsets that were too old to be delivered; all of them count as finished, too
   * @param dropped how many messages were dropped unfinished since the channel began
   * @param skipped offsets of messages for other channels; all of them count as finished, too
   * @param readFrom {@code readTo} of the previous flush
   * @param counters as they are now
   * @param parked changes of the messages that wait in the log; see {@link CursorState}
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
      DeferredSpan.Changes parked)
      implements CursorEvent, LazilyStored {

    /** A flush that leaves the counters and the parked messages as they are. */
    public CursorAdvanced(
        long ackFloor,
        OffsetRanges finished,
        long readTo,
        PendingMessages pending,
        OffsetRanges dead,
        OffsetRanges expired,
        long dropped,
        OffsetRanges skipped,
        long readFrom) {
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
          Counters.ZERO,
          DeferredSpan.Changes.NONE);
    }
  }

  record ChannelPaused(boolean paused) implements CursorEvent {}

  /** Every message below {@code upTo} was dropped. */
  record CursorEmptied(long upTo) implements CursorEvent {}

  /**
   * After a power cut, the log ends at {@code tail}, although the cursor had read further, because
   * the last writes were only in the page cache. New messages will get these offsets, so the cursor
   * forgets its state from there on.
   */
  record CursorRewound(long tail) implements CursorEvent {}

  /**
   * The channel was moved, backwards or forwards: everything below {@code offset} counts as
   * finished, and everything from there on as never read.
   *
   * @param replayedTo see {@link CursorState}
   */
  record CursorSeeked(long offset, long replayedTo) implements CursorEvent {}
}
