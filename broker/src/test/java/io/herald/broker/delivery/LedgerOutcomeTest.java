package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.delivery.Outcomes.Outcome;
import io.herald.config.OrderBy;
import io.herald.persistence.cursor.BlockedReasons;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.cursor.StoredOutcomes;
import io.herald.testkit.Seeds;
import java.util.BitSet;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** What a recovered ledger knows about messages that have ended or are blocked. */
class LedgerOutcomeTest extends LedgerFixture {
  private static final CursorState START = CursorState.startingAt(0);

  private Outcome outcome(long offset) {
    return ledger.view().ending(offset).outcome();
  }

  @Test
  void outcomesFromBeforeFormat9StayUnknown() {
    consumer(1, 10);
    offer(2);
    ledger.finish(1, 0);
    CursorState old =
        START.apply(ledger.delta().explained(StoredOutcomes.Changes.NONE, BlockedReasons.NONE));
    assertThat(old.outcomes()).isEqualTo(StoredOutcomes.NONE);

    ledger = ledgerFrom(old);
    consumer(1, 10);
    offer(1);
    ledger.finish(1, 2);
    ledger.empty(4);
    ledger = ledgerFrom(flushed(old));
    assertThat(outcome(0)).isEqualTo(Outcome.ENDED);
    assertThat(outcome(1)).isEqualTo(Outcome.EMPTIED);
    assertThat(outcome(2)).isEqualTo(Outcome.FINISHED);
    assertThat(outcome(3)).isEqualTo(Outcome.EMPTIED);
  }

  @Test
  void aRestoredCursorKeepsItsOutcomes() {
    consumer(1, 10);
    offer(2);
    ledger.finish(1, 1);
    CursorState restored = flushed(START);

    ledger = ledgerFrom(restored);
    ledger.skipUnread(1000); // the gap that a restore leaves
    ledger = ledgerFrom(flushed(restored));
    assertThat(outcome(1)).isEqualTo(Outcome.FINISHED);
  }

  @Test
  void outcomesMayBeRecordedInAnyOrder() {
    long seed = Seeds.first();
    Random random = new Random(seed);
    Outcomes outcomes = new Outcomes(START);
    BitSet canceled = new BitSet();
    for (int n = 0; n < 3000; n++) {
      int from = random.nextInt(20_000);
      int to = from + 1 + random.nextInt(8);
      outcomes.add(Outcome.CANCELED, OffsetRanges.of(from, to));
      canceled.set(from, to);
    }
    for (int offset = 0; offset < canceled.length(); offset++) {
      assertThat(outcomes.of(offset).outcome())
          .as("offset %d with -Dseed=%d", offset, seed)
          .isEqualTo(canceled.get(offset) ? Outcome.CANCELED : Outcome.FINISHED);
    }
  }

  @Test
  void theOldestOfTooManyRangesBecomeUnknown() {
    int count = 2 * StoredOutcomes.RANGES_MAX + 100;
    consumer(1, count);
    ledger.filter(offset -> offset % 2 == 0 ? 0 : 1, true);
    offer(count);
    for (int offset = 1; offset < count; offset += 2) {
      ledger.finish(1, offset);
    }
    CursorState stored = flushed(START);
    assertThat(stored.outcomes().rangeCount()).isLessThanOrEqualTo(StoredOutcomes.RANGES_MAX);
    ledger = ledgerFrom(stored);
    assertThat(outcome(0)).isEqualTo(Outcome.ENDED);
    assertThat(outcome(count - 2)).isEqualTo(Outcome.FILTERED);
    assertThat(outcome(count - 1)).isEqualTo(Outcome.FINISHED);
  }

  @Test
  void aBlockedKeyKeepsItsReason() {
    Order blocking = new Order(OrderBy.KEY, true, true);
    ledger = Ledgers.of(LIMITS, START, new Random(1), blocking);
    ledger.order().hashes(offset -> offset + 1);
    ledger.limitAttempts(1);
    consumer(1, 10);
    offer(2);
    ledger.requeue(1, 0, 0, 1, "card declined", NOW);
    ledger.expire(NOW + TIMEOUT);
    StoredCursor cursor = new StoredCursor();
    cursor.persist(ledger.delta());
    cursor.recoverFromSnapshot();

    ledger = Ledgers.of(LIMITS, cursor.state(), new Random(1), blocking);
    assertThat(ledger.view().failureReason(0)).isEqualTo("card declined");
    assertThat(ledger.view().failureReason(1)).isEqualTo("timed out");
    ledger.empty(2);
    assertThat(flushed(cursor.state()).reasons()).isEqualTo(BlockedReasons.NONE);
  }
}
