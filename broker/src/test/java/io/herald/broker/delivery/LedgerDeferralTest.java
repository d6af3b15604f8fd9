package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.cursor.CursorState;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.Deferrals;
import java.util.Random;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Tests messages that are deferred by REQ or DPUB. */
class LedgerDeferralTest extends LedgerFixture {
  @Test
  void aRequeueWithDelayWaitsUntilItIsDue() {
    consumer(1, 1);
    offer(1);
    assertThat(Ledgers.requeue(ledger, 1, 0, 5_000, NOW)).isTrue();
    assertThat(ledger.deferredCount()).isEqualTo(1);
    assertThat(ledger.nextWakeMillis()).isEqualTo(NOW + 5_000);
    assertThat(ledger.redeliverable(NOW + 4_999)).isZero();
    assertThat(ledger.redeliverable(NOW + 5_000)).isEqualTo(1);
    redeliverAll(NOW + 5_000);
    assertThat(delivered).containsExactly("1:0+1", "1:0 x2");
  }

  /** With Herald's clients, the first delay would be 90 s. */
  @Test
  void aFailedMessageDoesNotHoldUpAnOrderedTopicForLong() {
    ledger = Ledgers.of(LIMITS, CursorState.startingAt(0), new Random(1), Ledgers.BY_PARTITION);
    consumer(1, 1);
    offer(1);
    long now = NOW;
    for (long seconds : new long[] {1, 2, 4, 8}) {
      Ledgers.requeue(ledger, 1, 0, ledger.defaultDelay(0, 90_000), now);
      assertThat(ledger.nextWakeMillis()).isEqualTo(now + 1_000 * seconds);
      now += 1_000 * seconds;
      redeliverAll(now);
    }
    Ledgers.requeue(ledger, 1, 0, ledger.defaultDelay(0, 500), now);
    assertThat(ledger.nextWakeMillis()).isEqualTo(now + 500);
    redeliverAll(now + 500);
    ledger.requeue(1, 0, 90_000, Integer.MAX_VALUE, "as the consumer wants it", now + 500);
    assertThat(ledger.nextWakeMillis()).isEqualTo(now + 90_500);
    assertThat(ledger.requeue(1, 7, 0, Integer.MAX_VALUE, "not in flight", now)).isFalse();
  }

  @Test
  void aRequeueDelayDoesNotRestartTheTtl() {
    ledger.ttl(2_000);
    consumer(1, 1);
    offer(1);
    Ledgers.requeue(ledger, 1, 0, 1_900, NOW);
    redeliverAll(NOW + 2_000);
    assertThat(ledger.expiredCount()).isEqualTo(1);
  }

  @Test
  void aRequeueDelayIsClamped() {
    consumer(1, 1);
    offer(1);
    Ledgers.requeue(ledger, 1, 0, Long.MAX_VALUE, NOW);
    assertThat(ledger.nextWakeMillis()).isEqualTo(NOW + LIMITS.maxReqTimeoutMillis());
  }

  @Test
  void deferralsBeyondTheLimitAreRejectedAndStayInFlight() {
    consumer(1, 10);
    offer(4);
    for (int offset = 0; offset < 3; offset++) {
      assertThat(Ledgers.requeue(ledger, 1, offset, 1000, NOW)).isTrue();
    }
    assertThat(Ledgers.requeue(ledger, 1, 3, 1000, NOW)).isFalse();
    assertThat(ledger.finish(1, 3)).isTrue();
  }

  @Test
  void aDeferredPublishIsSetAsideAndFirstDeliveredWhenDue() {
    consumer(1, 10);
    assertThat(offer(5, 2, NOW + 100)).isEqualTo(5);
    assertThat(delivered).containsExactly("1:0+2", "1:3+2");
    offer(1, 5, NOW + 100);
    assertThat(delivered).hasSize(2);
    assertThat(ledger.expire(NOW + 99)).isZero();
    assertThat(ledger.expire(NOW + 100)).isEqualTo(2);
    redeliverAll(NOW + 100);
    assertThat(delivered).contains("1:2 x1", "1:5 x1");
  }

  @Test
  void upcomingMessagesAreThoseThatAreDeliveredNext() {
    consumer(1, 10);
    offer(5);
    Ledgers.requeue(ledger, 1, 0, 900, NOW);
    Ledgers.requeue(ledger, 1, 1, 500, NOW);
    Ledgers.requeue(ledger, 1, 2, 500, NOW);
    Ledgers.requeue(ledger, 1, 3, 0, NOW);
    assertThat(ledger.view().upcoming(9, NOW + 900)).containsExactly(0, 1, 2, 3);
    assertThat(ledger.view().upcoming(9, NOW + 899)).containsExactly(1, 2, 3);
    assertThat(ledger.view().upcoming(2, NOW + 900)).containsExactly(1, 3);
    assertThat(ledger.view().upcoming(0, NOW + 900)).isEmpty();
  }

  @Test
  void aDeferredPublishNeedsNoCapacity() {
    assertThat(offer(1, 0, NOW + 100)).isEqualTo(1);
    assertThat(ledger.deferredCount()).isEqualTo(1);
  }

  /**
   * Covers in-memory, parked, requeued and unread messages that were deferred while the clock was a
   * year ahead.
   */
  @Test
  void dueTimesFromAnIncorrectClockAreIgnored() {
    long wrong = NOW + 31_536_000_000L;
    Limits limits = new Limits(3, 900_000, 3_600_000, new Limits.Parking(1, 10, 100));
    ledger = Ledgers.of(limits, CursorState.startingAt(0), new Random(1));
    long[] dues = {wrong + 9, wrong + 9, wrong + 9, NOW + 9, wrong + 9};
    Deferrals all = new Deferrals(new long[] {1, 2, 3, 4, 5}, dues);
    consumer(1, 10);
    ledger.offer(0, 4, all, wrong, wrong, sink);
    Ledgers.requeue(ledger, 1, 0, 9, wrong);

    ledger = Ledgers.of(limits, flushed(CursorState.startingAt(0)), new Random(1));
    ledger.trustClock(true, NOW);
    consumer(1, 10);
    delivered.clear();
    ledger.offer(4, 2, all, NOW, NOW, sink);
    assertThat(ledger.nextWakeMillis()).isLessThanOrEqualTo(NOW);
    ParkedMessages.Scan scan = ledger.parked().beginScan(NOW);
    scan.add(new MessageBatch(0, 6, new byte[0], 0, 0, all), (found, dueAt) -> {});
    assertThat(ledger.parked().load(scan)).isZero();
    for (long offset : ledger.takeRedeliveries(10, false, NOW)) {
      assertThat(ledger.admit(offset, true, all.dueMillisOf(offset), NOW)).isTrue();
      ledger.redeliver(offset, NOW, NOW, again);
    }
    assertThat(delivered).containsOnly("1:5+1", "1:0 x2", "1:1 x1", "1:2 x1", "1:3 x1");
  }

  @Test
  void aDeferredPublishThatIsAlreadyDueIsDeliveredNormally() {
    consumer(1, 10);
    assertThat(offer(5, 2, NOW)).isEqualTo(5);
    assertThat(delivered).containsExactly("1:0+5");
  }

  @Test
  void deferredMessagesBeyondTheLimitDoNotHoldUpOthers() {
    consumer(1, 10);
    long[] later = {NOW + 1, NOW + 1, NOW + 1, NOW + 1};
    Deferrals deferrals = new Deferrals(new long[] {0, 1, 2, 3}, later);
    assertThat(ledger.offer(0, 6, deferrals, NOW, NOW, sink)).isEqualTo(6);
    assertThat(delivered).containsExactly("1:4+2");
    assertThat(Ledgers.requeue(ledger, 1, 4, 1000, NOW))
        .as("nor do they take the room of REQ")
        .isTrue();
  }

  @Test
  void theReadablePartOfASpanIsLoadedWhileTheRestWaits() {
    Limits limits = new Limits(3, 900_000, 3_600_000, new Limits.Parking(2, 20, 100));
    ledger = Ledgers.of(limits, CursorState.startingAt(0), new Random(1));
    consumer(1, 10);
    long due = NOW + 60_000;
    long[] offsets = LongStream.range(0, 8).toArray();
    Deferrals deferrals = new Deferrals(offsets, LongStream.of(offsets).map(any -> due).toArray());
    MessageBatch batch = new MessageBatch(0, 8, new byte[0], 0, 0, deferrals);
    ledger.offer(0, 8, deferrals, NOW, NOW, sink);
    ParkedMessages parked = ledger.parked();
    parked.unreadable(parked.beginScan(due), 5);

    ParkedMessages.Scan rest = parked.beginScan(due);
    rest.add(batch, (found, dueAt) -> {});
    assertThat(parked.load(rest)).isZero();
    assertThat(ledger.view().deferred(9)).containsExactly(0, 1, 5, 6, 7);
    assertThat(parked.beginScan(due)).isNull();
    assertThat(parked.isAnyDeliverable(due)).isFalse();

    ledger.readable(0, 5);
    assertThat(parked.beginScan(due).from()).isEqualTo(2);
  }
}
