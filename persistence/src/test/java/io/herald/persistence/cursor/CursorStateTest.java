package io.herald.persistence.cursor;

import static io.herald.persistence.cursor.PendingMessagesTest.pending;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.cursor.CursorEvent.Counters;
import io.herald.persistence.cursor.CursorEvent.CursorAdvanced;
import io.herald.persistence.cursor.CursorEvent.CursorEmptied;
import io.herald.persistence.cursor.CursorEvent.CursorOpened;
import io.herald.persistence.cursor.CursorEvent.CursorRewound;
import io.herald.persistence.cursor.CursorEvent.CursorSeeked;
import io.herald.persistence.cursor.DeferredSpan.Changes;
import org.junit.jupiter.api.Test;

class CursorStateTest {
  private static final CursorState HALFWAY =
      new CursorState(10, OffsetRanges.of(12, 15, 20, 25), 40, pending(11, 900, 3, 30, 0, 2));

  @Test
  void aCursorOpensAtTheGivenOffset() {
    CursorState opened = CursorState.startingAt(0).apply(new CursorOpened(7, 0, 0));
    assertThat(opened).isEqualTo(CursorState.startingAt(7));
  }

  @Test
  void afterALostFlushOfAnOrderedChannelOnlyTheFloorAdvances() {
    CursorState first = HALFWAY.apply(finishing(10, 30).numbered(1, 0));
    CursorState lost = first.apply(new CursorEmptied(0)).apply(finishing(11, 34).numbered(3, 2));
    assertThat(lost.ackFloor()).isEqualTo(11);
    assertThat(lost.acked()).isEqualTo(first.acked());
    assertThat(lost.flushNumber()).isEqualTo(1);

    CursorState resumed = lost.apply(finishing(11, 32).numbered(2, 1));
    assertThat(resumed.acked().contains(32)).isTrue();
    assertThat(resumed.flushNumber()).isEqualTo(2);
  }

  private static CursorAdvanced finishing(long floor, long offset) {
    OffsetRanges none = OffsetRanges.EMPTY;
    OffsetRanges finished = OffsetRanges.of(offset, offset + 1);
    return new CursorAdvanced(
        floor,
        finished,
        40,
        PendingMessages.EMPTY,
        none,
        none,
        0,
        none,
        40,
        Counters.ZERO,
        Changes.NONE);
  }

  @Test
  void anAdvanceAddsFinishedOffsets() {
    CursorState advanced =
        HALFWAY.apply(
            new CursorAdvanced(
                10,
                OffsetRanges.of(15, 18),
                44,
                pending(42, 1000, 0),
                OffsetRanges.EMPTY,
                OffsetRanges.EMPTY,
                0,
                OffsetRanges.EMPTY,
                0,
                Counters.ZERO,
                Changes.NONE));
    assertThat(advanced)
        .isEqualTo(
            new CursorState(
                10,
                OffsetRanges.of(12, 18, 20, 25),
                44,
                pending(11, 900, 3, 30, 0, 2, 42, 1000, 0)));
  }

  @Test
  void aFloorThatReachesFinishedMessagesMovesPastThem() {
    CursorState advanced =
        HALFWAY.apply(
            new CursorAdvanced(
                12,
                OffsetRanges.EMPTY,
                40,
                PendingMessages.EMPTY,
                OffsetRanges.EMPTY,
                OffsetRanges.EMPTY,
                0,
                OffsetRanges.EMPTY,
                0,
                Counters.ZERO,
                Changes.NONE));
    assertThat(advanced.ackFloor()).isEqualTo(15);
    assertThat(advanced.acked()).isEqualTo(OffsetRanges.of(20, 25));
    assertThat(advanced.pending()).isEqualTo(pending(30, 0, 2));
  }

  @Test
  void aSeekResetsEverything() {
    for (long offset : new long[] {3, 21, 100}) {
      CursorState sought = HALFWAY.apply(new CursorSeeked(offset, 0, false));
      assertThat(sought)
          .usingRecursiveComparison()
          .ignoringFields("seeks")
          .isEqualTo(new CursorState(offset, OffsetRanges.EMPTY, offset, PendingMessages.EMPTY));
      CursorState.Seeks again = sought.apply(new CursorSeeked(offset + 1, 0, false)).seeks();
      assertThat(again.generation(offset)).isEqualTo(sought.seeks().generation(offset));
      assertThat(again.generation(offset + 1)).isGreaterThan(sought.seeks().generation(offset + 1));
    }
  }

  @Test
  void theReplayBoundaryIsRetained() {
    CursorState replaying = HALFWAY.apply(new CursorSeeked(3, 40, false));
    assertThat(replaying.apply(new CursorEmptied(5)).replayedTo()).isEqualTo(40);
    assertThat(replaying.apply(new CursorSeeked(1, 9, false)).replayedTo()).isEqualTo(40);
    assertThat(replaying.apply(new CursorRewound(30)).replayedTo())
        .as("what is written there next is new")
        .isEqualTo(30);
    assertThat(CursorState.startingAt(0).apply(new CursorOpened(7, 12, 0)).replayedTo())
        .isEqualTo(12);
  }

  @Test
  void applyingAnEventIsIdempotent() {
    CursorAdvanced event =
        new CursorAdvanced(
            11,
            OffsetRanges.of(30, 31),
            50,
            pending(45, 7000, 1),
            OffsetRanges.EMPTY,
            OffsetRanges.EMPTY,
            0,
            OffsetRanges.EMPTY,
            0,
            Counters.ZERO,
            Changes.NONE);
    CursorState once = HALFWAY.apply(event);
    assertThat(once.apply(event)).isEqualTo(once);
  }

  @Test
  void anOlderEventAppliedLateRevertsNothing() {
    CursorState emptied = HALFWAY.apply(new CursorEmptied(60));
    CursorState late =
        emptied.apply(
            new CursorAdvanced(
                10,
                OffsetRanges.of(30, 31),
                44,
                pending(42, 1000, 0),
                OffsetRanges.EMPTY,
                OffsetRanges.EMPTY,
                0,
                OffsetRanges.EMPTY,
                0,
                Counters.ZERO,
                Changes.NONE));
    assertThat(late).isEqualTo(CursorState.startingAt(60));
  }

  @Test
  void messagesReadInALostEventCountAsNeverDelivered() {
    CursorState advanced = HALFWAY.apply(advanced(OffsetRanges.of(41, 43), 48, 46));
    assertThat(advanced.pending())
        .isEqualTo(pending(11, 900, 3, 30, 0, 2, 40, 0, 0, 43, 0, 0, 44, 7000, 1));
    assertThat(advanced.unfinished().within(40, 99)).isEqualTo(OffsetRanges.of(40, 41, 43, 48));
    assertThat(HALFWAY.apply(advanced(OffsetRanges.EMPTY, 48, 40)).pending())
        .as("nothing is lost")
        .isEqualTo(pending(11, 900, 3, 30, 0, 2, 44, 7000, 1));
  }

  @Test
  void aRestoreGapInALostEventIsReadAgainInsteadOfListed() {
    long end = 20_000_000_000L;
    CursorState replayed =
        HALFWAY
            .apply(advanced(OffsetRanges.of(end, end + 2), end + 5, end))
            .apply(advanced(OffsetRanges.EMPTY, end + 9, end + 5));
    assertThat(replayed).isEqualTo(HALFWAY);

    CursorState readAgain = replayed.apply(advanced(OffsetRanges.of(46, end), end + 9, 40));
    assertThat(readAgain.unfinished().within(40, Long.MAX_VALUE))
        .isEqualTo(OffsetRanges.of(40, 46, end, end + 9));
  }

  private static CursorAdvanced advanced(OffsetRanges finished, long readTo, long readFrom) {
    return new CursorAdvanced(
        10,
        finished,
        readTo,
        pending(44, 7000, 1, 45, 0, 1),
        OffsetRanges.EMPTY,
        OffsetRanges.EMPTY,
        0,
        OffsetRanges.EMPTY,
        readFrom,
        Counters.ZERO,
        Changes.NONE);
  }

  @Test
  void emptyingDropsOnlyLowerOffsets() {
    CursorState emptied = HALFWAY.apply(new CursorEmptied(22));
    assertThat(emptied).isEqualTo(new CursorState(25, OffsetRanges.EMPTY, 40, pending(30, 0, 2)));
  }

  @Test
  void unfinishedMessagesAreTheGapsBelowReadTo() {
    assertThat(HALFWAY.unfinished()).isEqualTo(OffsetRanges.of(10, 12, 15, 20, 25, 40));
    assertThat(CursorState.startingAt(0).unfinished().isEmpty()).isTrue();
  }

  @Test
  void aRewindDiscardsStateBeyondTheTail() {
    assertThat(HALFWAY.apply(new CursorRewound(22)))
        .isEqualTo(new CursorState(10, OffsetRanges.of(12, 15, 20, 22), 22, pending(11, 900, 3)));
    assertThat(HALFWAY.apply(new CursorRewound(4))).isEqualTo(CursorState.startingAt(4));
    assertThat(HALFWAY.apply(new CursorRewound(100))).isEqualTo(HALFWAY);
  }

  @Test
  void retiredMessagesAreCountedOnlyOnce() {
    CursorAdvanced event =
        new CursorAdvanced(
            12,
            OffsetRanges.EMPTY,
            44,
            PendingMessages.EMPTY,
            OffsetRanges.of(10, 11),
            OffsetRanges.of(11, 12, 40, 42),
            0,
            OffsetRanges.of(42, 44),
            40,
            Counters.ZERO,
            Changes.NONE);
    CursorState once = HALFWAY.apply(event);
    assertThat(once.retired().dead().count()).isEqualTo(1);
    assertThat(once.retired().expired().count()).isEqualTo(3);
    assertThat(once.retired().skipped().count()).isEqualTo(2);
    assertThat(once.apply(event)).isEqualTo(once);
  }

  @Test
  void messagesToRedeliverAreNotRetired() {
    CursorState.RetiredMessages retired =
        CursorState.RetiredMessages.NONE.with(
            OffsetRanges.of(3, 5), OffsetRanges.of(7, 9), OffsetRanges.of(2, 3, 5, 7), 10);
    CursorState state =
        new CursorState(10, OffsetRanges.EMPTY, 12, PendingMessages.EMPTY, retired, 0);
    CursorState.RetiredMessages left = state.apply(new CursorSeeked(4, 0, false)).retired();
    assertThat(left.dead().recent()).isEqualTo(OffsetRanges.of(3, 4));
    assertThat(left.expired().isEmpty()).isTrue();
    assertThat(left.skipped().recent()).isEqualTo(OffsetRanges.of(2, 3));
    assertThat(state.apply(new CursorRewound(8)).retired().expired().count()).isEqualTo(1);
    assertThat(state.apply(new CursorEmptied(30)).retired()).isEqualTo(retired);
  }

  @Test
  void theDroppedCountNeverDecreases() {
    CursorState counted =
        CursorState.startingAt(0)
            .apply(dropped(3))
            .apply(dropped(2)) // from an earlier flush that was written again
            .apply(
                new CursorAdvanced(
                    6,
                    OffsetRanges.EMPTY,
                    9,
                    PendingMessages.EMPTY,
                    OffsetRanges.EMPTY,
                    OffsetRanges.EMPTY,
                    0,
                    OffsetRanges.EMPTY,
                    0,
                    Counters.ZERO,
                    Changes.NONE));
    assertThat(counted.ackFloor()).isEqualTo(6);
    assertThat(counted.retired().dropped()).isEqualTo(3);
    assertThat(
            counted
                .apply(new CursorEmptied(8))
                .apply(new CursorSeeked(2, 0, false))
                .apply(new CursorRewound(1))
                .retired()
                .dropped())
        .isEqualTo(3);
  }

  private static CursorAdvanced dropped(long count) {
    return new CursorAdvanced(
        5,
        OffsetRanges.EMPTY,
        9,
        PendingMessages.EMPTY,
        OffsetRanges.EMPTY,
        OffsetRanges.EMPTY,
        count,
        OffsetRanges.EMPTY,
        0,
        Counters.ZERO,
        Changes.NONE);
  }
}
