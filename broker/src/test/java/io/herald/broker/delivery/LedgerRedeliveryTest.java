package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.cursor.PendingMessages;
import io.herald.protocol.message.MessageBatch.Deferrals;
import org.junit.jupiter.api.Test;

/** Tests redeliveries, and how they share capacity with new messages. */
class LedgerRedeliveryTest extends LedgerFixture {
  @Test
  void messagesBeingFetchedArePutBackWhenTheChannelIsPaused() {
    consumer(1, 10);
    offer(1);
    Ledgers.requeue(ledger, 1, 0, 0, NOW);
    ledger.takeRedeliveries(1, false, NOW);
    ledger.pause(true);
    assertThat(ledger.redeliver(0, NOW, NOW, again)).isEqualTo(Redelivery.PUT_BACK);
    assertThat(ledger.waitingCount()).isEqualTo(1);
  }

  @Test
  void requeuedMessagesAreDeliveredInOrderAfterWaitingOnes() {
    consumer(1, 3);
    offer(3);
    Ledgers.requeue(ledger, 1, 2, 0, NOW);
    Ledgers.requeue(ledger, 1, 0, 0, NOW);
    Ledgers.requeue(ledger, 1, 1, 0, NOW);
    assertThat(ledger.requeueCount()).isEqualTo(3);
    assertThat(ledger.takeRedeliveries(10, false, NOW)).containsExactly(2, 0, 1);
  }

  @Test
  void attemptsSaturate() {
    PendingMessages.Builder pending = new PendingMessages.Builder(1);
    pending.append(0, 0, 65_534, 65_534);
    ledger = ledgerFrom(new CursorState(0, OffsetRanges.EMPTY, 1, pending.build()));
    consumer(1, 1);
    for (int i = 0; i < 3; i++) {
      redeliverAll(NOW);
      Ledgers.requeue(ledger, 1, 0, 0, NOW);
    }
    assertThat(delivered).containsExactly("1:0 x65535", "1:0 x65535", "1:0 x65535");
  }

  @Test
  void aMessageWithoutAConsumerGoesBackToTheFront() {
    consumer(1, 2);
    offer(2);
    Ledgers.requeue(ledger, 1, 0, 0, NOW);
    Ledgers.requeue(ledger, 1, 1, 0, NOW);
    ledger.takeRedeliveries(1, false, NOW);
    ledger.ready(1, 0);
    assertThat(ledger.redeliver(0, NOW, NOW, again)).isEqualTo(Redelivery.PUT_BACK);
    ledger.ready(1, 2);
    assertThat(ledger.takeRedeliveries(5, false, NOW)).containsExactly(0, 1);
  }

  @Test
  void messagesBeingFetchedUseCapacity() {
    consumer(1, 2);
    offer(1);
    Ledgers.requeue(ledger, 1, 0, 0, NOW);
    ledger.takeRedeliveries(1, false, NOW);
    assertThat(ledger.capacity()).isEqualTo(1);
    ledger.unreadable(0);
    ledger.readable(0, 1);
    assertThat(ledger.capacity()).isEqualTo(2);
  }

  @Test
  void aMessageWhoseBytesAreGoneCountsAsFinished() {
    consumer(1, 2);
    offer(1);
    assertThat(ledger.skip(0)).isFalse();
    Ledgers.requeue(ledger, 1, 0, 0, NOW);
    ledger.takeRedeliveries(1, false, NOW);
    assertThat(ledger.skip(0)).isTrue();
    assertThat(ledger.ackFloor()).isEqualTo(1);
    assertThat(ledger.capacity()).isEqualTo(2);
  }

  /**
   * Delivers the available messages to a consumer that receives one message at a time and requeues
   * it.
   */
  private void requeueEverything(int published, int deliveries) {
    while (delivered.size() < deliveries) {
      for (long offset : ledger.takeRedeliveries(10, ledger.readOffset() < published, NOW)) {
        ledger.redeliver(offset, NOW, NOW, again);
        Ledgers.requeue(ledger, 1, offset, 0, NOW);
      }
      long next = ledger.readOffset();
      if (next < published && offer(1) > 0) {
        Ledgers.requeue(ledger, 1, next, 0, NOW);
      }
    }
  }

  @Test
  void aRequeuedMessageIsQueuedAfterTheBacklog() {
    consumer(1, 1);
    requeueEverything(5, 12);
    assertThat(delivered)
        .containsExactly(
            "1:0+1", "1:1+1", "1:2+1", "1:3+1", "1:4+1", "1:0 x2", "1:1 x2", "1:2 x2", "1:3 x2",
            "1:4 x2", "1:0 x3", "1:1 x3");
  }

  @Test
  void newerMessagesDoNotDelayARequeuedMessage() {
    consumer(1, 1);
    offer(1);
    Ledgers.requeue(ledger, 1, 0, 0, NOW);
    assertThat(ledger.takeRedeliveries(10, true, NOW)).isEmpty();
    assertThat(ledger.offer(1, 1, Deferrals.NONE, NOW + 1, NOW + 1, sink)).isEqualTo(1);
    ledger.finish(1, 1);
    assertThat(ledger.takeRedeliveries(10, true, NOW + 1)).containsExactly(0);
  }

  @Test
  void aLargeBacklogDoesNotDelayARequeuedMessageForever() {
    consumer(1, 1);
    offer(1);
    Ledgers.requeue(ledger, 1, 0, 0, NOW);
    long timeout = Redeliveries.WAIT_MILLIS_MAX;
    assertThat(ledger.takeRedeliveries(10, true, NOW + timeout - 1)).isEmpty();
    assertThat(ledger.takeRedeliveries(10, true, NOW + timeout)).containsExactly(0);
  }

  @Test
  void tooManyWaitingMessagesBlockNewOnes() {
    int most = Redeliveries.WAITING_MAX;
    consumer(1, most + 1);
    assertThat(offer(most)).isEqualTo(most);
    ledger.removeConsumer(1);
    consumer(2, 1);
    assertThat(offer(1)).isZero();
    redeliverAll(NOW); // despite the unread messages
    ledger.finish(2, 0);
    assertThat(offer(1)).isEqualTo(1);
  }

  @Test
  void redeliveriesGetAllCapacityWhileNewMessagesAreStuck() {
    ledger.limitMemory(MemoryPressure.SEVERE);
    consumer(1, 100);
    assertThat(offer(100)).isEqualTo(MemoryPressure.SEVERE.activeMax);
    for (int attempts = 2; attempts < 10; attempts++) {
      Ledgers.requeue(ledger, 1, 0, 0, NOW);
      assertThat(ledger.takeRedeliveries(10, true, NOW)).containsExactly(0);
      assertThat(offer(1)).isZero();
      ledger.redeliver(0, NOW, NOW, again);
    }
    assertThat(delivered).endsWith("1:0 x9");
  }

  @Test
  void capacityReservedForStuckNewMessagesIsNotLost() {
    ledger.addConsumer(1, TIMEOUT, 1, Proximity.ZONE, null);
    ledger.ready(1, 1);
    consumer(2, 2);
    assertThat(offer(2)).isEqualTo(2);
    ledger.ready(2, 0); // from here on, only the sampling consumer has capacity, and it receives 1%
    Ledgers.requeue(ledger, 2, 0, 0, NOW);
    Ledgers.requeue(ledger, 2, 1, 0, NOW);
    for (int i = 0; i < 5; i++) {
      for (long offset : ledger.takeRedeliveries(10, true, NOW)) {
        ledger.redeliver(offset, NOW, NOW, again);
        ledger.finish(1, offset);
      }
      assertThat(offer(1)).isZero();
      assertThat(ledger.nextWakeMillis()).isEqualTo(ledger.waitingCount() > 0 ? 0 : Long.MAX_VALUE);
    }
    assertThat(ledger.finishCount()).isEqualTo(2);
  }
}
