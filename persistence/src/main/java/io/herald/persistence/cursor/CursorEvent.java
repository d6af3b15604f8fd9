package io.herald.persistence.cursor;

import io.herald.persistence.cursor.CursorState.Counters;
import io.herald.persistence.cursor.CursorState.PendingMessages;
import io.herald.persistence.serialization.LazilyStored;

/** A change to a channel's cursor on one partition, applied by {@link CursorState#apply}. */
public sealed interface CursorEvent {

  /**
   * The channel was created; it starts reading at {@code startOffset}, which the partition has
   * recorded.
   *
   * @param replayedTo see {@link CursorState}
   */
  record CursorOpened(long startOffset, long replayedTo) implements CursorEvent, LazilyStored {}

  /**
   * One flush: all changes to the channel's messages since the previous flush. It is safe to apply
   * twice or out of order. If it is lost, messages are redelivered; the next flush reveals the loss
   * because its {@code readFrom} is past the recorded read position.
   *
   * @param ackFloor every offset below it is finished
   * @param finished offsets at or above the floor that were finished since the last flush
   * @param readTo the first offset never read
   * @param pending new attempts, failures and due times; an entry with one attempt and nothing else
   *     removes the stored one
   * @param dead offsets that went to the dead-letter topic since the last flush; they also count as
   *     finished
   * @param expired offsets that were too old to be delivered; they also count as finished
   * @param dropped how many messages were dropped unfinished since the channel was created
   * @param skipped offsets of messages for other channels; they also count as finished
   * @param readFrom {@code readTo} of the previous flush
   * @param counters their current values
   * @param parked changes to the deferred messages parked in the log; see {@link CursorState}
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

    /** A flush that leaves the counters and the parked messages unchanged. */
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
   * A power failure truncated the log at {@code tail}, before the cursor's read position, because
   * the last writes were only in the page cache. New messages will reuse these offsets, so the
   * cursor discards its state from {@code tail} onward.
   */
  record CursorRewound(long tail) implements CursorEvent {}

  /**
   * The channel was moved backward or forward: everything below {@code offset} counts as finished,
   * and the rest as unread.
   *
   * @param replayedTo see {@link CursorState}
   */
  record CursorSeeked(long offset, long replayedTo) implements CursorEvent {}
}
