package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.cursor.CursorState;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.testkit.Seeds;
import io.herald.testkit.Volume;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests consumers with filters, which here match on the remainder of the offset. */
class LedgerFilterTest extends LedgerFixture {
  private static final int EVEN = 1;
  private static final int ODD = 2;

  private static long passed(long offset) {
    return 1L << (offset % 2 == 0 ? EVEN : ODD);
  }

  private void consumer(long id, int readyCount, int filter) {
    consumer(id, readyCount);
    ledger.filter(id, filter);
  }

  @Test
  void aMessageIsOvertakenUntilAConsumerThatWantsItIsReady() {
    ledger.filter(LedgerFilterTest::passed, false);
    consumer(1, 100, EVEN);
    consumer(2, 0, ODD);
    assertThat(offer(6)).isEqualTo(6);
    assertThat(delivered).containsExactly("1:0+1", "1:2+1", "1:4+1");
    assertThat(ledger.waitingCount()).isEqualTo(3);
    redeliverAll(NOW);
    assertThat(delivered).hasSize(3);

    ledger.ready(2, 2);
    redeliverAll(NOW);
    assertThat(delivered.subList(3, 5)).containsExactly("2:1 x1", "2:3 x1");
    ledger.finish(2, 1);
    redeliverAll(NOW);
    assertThat(delivered).endsWith("2:5 x1").hasSize(6);
    assertThat(ledger.view().counts().differences()).isEmpty();
  }

  @Test
  void unwantedMessagesWaitOrAreFinished() {
    ledger.filter(LedgerFilterTest::passed, false);
    consumer(1, 100, EVEN);
    ledger.filter(offset -> offset % 2 == 0 ? 1L << EVEN : 0, false);
    assertThat(offer(6)).isEqualTo(6);
    assertThat(ledger.waitingCount()).isEqualTo(3);

    consumer(2, 1, ODD);
    ledger.filter(LedgerFilterTest::passed, false); // a matching consumer has subscribed
    redeliverAll(NOW);
    assertThat(delivered).endsWith("2:1 x1").hasSize(4);

    ledger.removeConsumer(2);
    ledger.filter(offset -> offset % 2 == 0 ? 1L << EVEN : 0, true);
    redeliverAll(NOW);
    assertThat(ledger.waitingCount()).isZero();
    assertThat(unwantedCount()).isEqualTo(3);
    assertThat(offer(2)).isEqualTo(2);
    assertThat(unwantedCount()).isEqualTo(4);
  }

  /** Otherwise it would be fetched repeatedly. */
  @Test
  void aWaitingMessageInAnOrderedTopicIsNotFetchedForANonMatchingConsumer() {
    ledger = Ledgers.of(LIMITS, CursorState.startingAt(0), new Random(1), Ledgers.BY_PARTITION);
    ledger.filter(LedgerFilterTest::passed, false);
    consumer(1, 1, EVEN);
    offer(2);
    Ledgers.requeue(ledger, 1, 0, 0, NOW);
    ledger.ready(1, 0);
    consumer(2, 1, ODD);
    redeliverAll(NOW);
    assertThat(ledger.takeRedeliveries(100, true, NOW)).isEmpty();
    ledger.ready(1, 1);
    redeliverAll(NOW);
    assertThat(delivered).containsExactly("1:0+1", "1:0 x2");
  }

  @Test
  void samplingWithAFilterLeavesNoMessagesStranded() {
    ledger.filter(offset -> 1L << EVEN, false);
    ledger.addConsumer(1, TIMEOUT, 20, Proximity.ZONE, null);
    ledger.filter(1, EVEN);
    ledger.ready(1, 10_000);
    consumer(2, 100, ODD);
    assertThat(offer(1000)).isEqualTo(1000);
    assertThat(ledger.waitingCount()).isZero();
    assertThat(ledger.inFlightCount() + unwantedCount()).isEqualTo(1000);
    assertThat(ledger.inFlightCount(1)).isBetween(100, 300);
  }

  @Test
  void setAsideMessagesSurviveARestart() {
    ledger.filter(LedgerFilterTest::passed, false);
    consumer(1, 100, EVEN);
    offer(4);
    ledger.finish(1, 0);
    ledger.finish(1, 2);
    ledger = ledgerFrom(flushed(CursorState.startingAt(0)));
    consumer(2, 100);
    redeliverAll(NOW);
    assertThat(delivered).endsWith("2:1 x1", "2:3 x1").hasSize(4);
  }

  /**
   * However consumers join, leave or settle messages, they get all matching messages and no others.
   */
  @Test
  void everyMessageGoesToAMatchingConsumer() {
    for (int round = 0; round < Volume.of(200, 20_000); round++) {
      long seed = Seeds.first() + round;
      try {
        play(new Random(seed));
      } catch (AssertionError | RuntimeException failure) {
        throw new AssertionError("seed " + seed, failure);
      }
    }
  }

  private void play(Random random) {
    ledger = ledgerFrom(CursorState.startingAt(0));
    int kinds = 1 + random.nextInt(5);
    ledger.filter(offset -> 1L << (1 + offset % kinds), false);
    Map<Long, Integer> wishes = new HashMap<>();
    Set<Long> finished = new HashSet<>();
    Set<Long> inFlight = new HashSet<>();
    long id = 0;
    for (int step = 0; finished.size() < 300; step++) {
      assertThat(step).isLessThan(100_000);
      if (wishes.size() < kinds || random.nextInt(20) == 0) {
        int kind = wishes.size() < kinds ? wishes.size() : random.nextInt(kinds);
        consumer(++id, random.nextInt(5), 1 + kind);
        wishes.put(id, kind);
      }
      long any = 1 + random.nextLong(id);
      ledger.ready(any, random.nextInt(8));
      long end = ledger.readOffset();
      if (end < 300) {
        int count = 1 + random.nextInt((int) (300 - end));
        ledger.offer(
            end,
            count,
            Deferrals.NONE,
            NOW,
            NOW,
            (consumer, first, many) -> {
              for (long offset = first; offset < first + many; offset++) {
                assertThat(offset % kinds).isEqualTo(wishes.get(consumer).longValue());
                inFlight.add(offset);
              }
            });
      }
      for (long offset : ledger.takeRedeliveries(random.nextInt(50), false, NOW)) {
        ledger.redeliver(
            offset,
            NOW,
            NOW,
            (consumer, given, attempts) -> {
              assertThat(given % kinds).isEqualTo(wishes.get(consumer).longValue());
              inFlight.add(given);
            });
      }
      for (long offset : Set.copyOf(inFlight)) {
        long recipient = ledger.view().at(offset).consumer();
        int dice = random.nextInt(10);
        if (dice < 3) {
          assertThat(ledger.finish(recipient, offset)).isTrue();
          finished.add(offset);
          inFlight.remove(offset);
        } else if (dice == 3) {
          Ledgers.requeue(ledger, recipient, offset, 0, NOW);
          inFlight.remove(offset);
        }
      }
      assertThat(ledger.view().counts().differences()).isEmpty();
    }
    assertThat(ledger.ackFloor()).isEqualTo(300);
  }
}
