package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Tests consumers that receive only a sample of the messages. */
class LedgerSamplingTest extends LedgerFixture {
  @Test
  void aSamplingConsumerLeavesTheRestToTheOthers() {
    ledger.addConsumer(1, TIMEOUT, 10, Proximity.ZONE, null);
    ledger.ready(1, 100_000);
    consumer(2, 100_000);
    assertThat(offer(10_000)).isEqualTo(10_000);
    assertThat(ledger.inFlightCount(1)).isBetween(200, 1100);
    assertThat(ledger.inFlightCount()).isEqualTo(10_000);
    assertThat(unwantedCount()).isZero();
  }

  @Test
  void messagesSkippedBySamplingWaitForANonSamplingConsumer() {
    ledger.addConsumer(1, TIMEOUT, 1, Proximity.ZONE, null);
    ledger.ready(1, 1000);
    consumer(2, 0);
    int taken = offer(10_000);
    assertThat(taken).isLessThan(2000);
    assertThat(unwantedCount()).isZero();
    ledger.ready(2, 1);
    assertThat(offer(1)).isEqualTo(1);
    assertThat(ledger.inFlightCount(2)).isEqualTo(1);
  }

  @Test
  void aDeferredMessageWaitingForAnotherConsumerDoesNotBlockAFailedOne() {
    ledger.addConsumer(1, TIMEOUT, 1, Proximity.ZONE, null);
    consumer(2, 1);
    offer(1);
    offer(1, 1, NOW + 1);
    ledger.ready(2, 0);
    Ledgers.requeue(ledger, 2, 0, 0, NOW + 2);
    ledger.ready(1, 1);
    redeliverAll(NOW + 3);
    assertThat(delivered).containsExactly("2:0+1", "1:0 x2");
    ledger.finish(1, 0);
    assertThat(ledger.takeRedeliveries(9, false, NOW + 3)).as("in vain, again and again").isEmpty();
    ledger.ready(2, 1);
    redeliverAll(NOW + 3);
    assertThat(delivered).last().isEqualTo("2:1 x1");
  }

  @Test
  void ifAllConsumersSampleTheRestIsFinished() {
    ledger.addConsumer(1, TIMEOUT, 25, Proximity.ZONE, null);
    ledger.ready(1, 100_000);
    assertThat(offer(20_000)).isEqualTo(20_000);
    assertThat(ledger.inFlightCount()).isBetween(4_700, 5_300);
    assertThat(unwantedCount() + ledger.inFlightCount()).isEqualTo(20_000);
  }
}
