package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.delivery.Dispatcher.ConsumerShare;
import io.herald.broker.delivery.LedgerCounts.Difference;
import io.herald.broker.delivery.LedgerView.MessageState;
import io.herald.broker.delivery.LedgerView.MessageState.Place;
import io.herald.broker.delivery.UnfinishedMessages.MessageSlots;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.cursor.PendingMessages;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests the ledger's view, and that its consistency check detects discrepancies. */
class LedgerCountsTest extends LedgerFixture {
  private final UnfinishedMessages messages = ledger.messages;
  private final Redeliveries redeliveries = ledger.redeliveries;

  private List<Difference> differences() {
    return ledger.view().counts().differences();
  }

  @Test
  void everyStateIsShownWithItsDetails() {
    consumer(7, 3);
    offer(4); // 0 to 2 go to the consumer
    ledger.finish(7, 0);
    Ledgers.requeue(ledger, 7, 1, 0, NOW + 5);
    assertThat(ledger.view().at(0).place()).isEqualTo(Place.FINISHED);
    assertThat(ledger.view().at(1)).isEqualTo(new MessageState(Place.WAITING, 1, 0, 0, 0));
    assertThat(ledger.view().at(2))
        .isEqualTo(new MessageState(Place.IN_FLIGHT, 1, 7, NOW, NOW + TIMEOUT));
    assertThat(ledger.view().at(3).place()).isEqualTo(Place.UNREAD);
    Ledgers.requeue(ledger, 7, 2, 1000, NOW + 10);
    assertThat(ledger.view().at(2))
        .isEqualTo(new MessageState(Place.DEFERRED, 1, 0, 0, NOW + 1010));
    ledger.takeRedeliveries(1, false, NOW + 20);
    assertThat(ledger.view().at(1).place()).isEqualTo(Place.FETCHING);
    assertThat(ledger.view().waiting(9)).containsExactly(1);
    assertThat(ledger.view().deferred(9)).containsExactly(2);
  }

  @Test
  void aHealthyLedgerIsConsistent() {
    consumer(7, 3);
    offer(9);
    ledger.finish(7, 1);
    Ledgers.requeue(ledger, 7, 2, 0, NOW);
    LedgerCounts counts = ledger.view().counts();
    assertThat(counts.differences()).isEmpty();
    assertThat(counts.inFlight() + counts.waiting() + counts.deferred() + counts.finishedFrom(0))
        .isEqualTo(ledger.readOffset());
    assertThat(counts.unfinished()).isEqualTo(OffsetRanges.of(0, 1, 2, ledger.readOffset()));
  }

  @Test
  void aWaitingMessageThatIsInNoQueueIsReported() {
    messages.append(3, MessageSlots.WAITING, 1, -1, 0, 0);
    for (int offset : new int[] {0, 2}) {
      int slot = messages.find(offset);
      redeliveries.requeue(offset, messages.slots(slot), slot, DeadLetterReason.REQUEUED);
    }
    assertThat(differences())
        .contains(new Difference("waiting, but not queued", OffsetRanges.of(1, 2)));
  }

  @Test
  void wronglyQueuedAndDuplicateMessagesAreReported() {
    messages.append(1, MessageSlots.DEFERRED, 0, -1, NOW, 0);
    redeliveries.defer(0, NOW);
    redeliveries.deferred.add(5, NOW);
    redeliveries.defer(0, NOW);
    assertThat(differences())
        .contains(
            new Difference("queued, but not deferred", OffsetRanges.of(5, 6)),
            new Difference("deferred, and queued twice", OffsetRanges.of(0, 1)));
  }

  @Test
  void anInFlightMessageWithoutAConsumerIsReported() {
    messages.append(2, MessageSlots.IN_FLIGHT, 1, 3, NOW, NOW);
    assertThat(differences())
        .containsExactly(
            new Difference(
                "in flight with a consumer that has disconnected", OffsetRanges.of(0, 2)));
  }

  @Test
  void wrongConsumerCountersAreReported() {
    ConsumerShare consumer = ledger.dispatcher.add(7, TIMEOUT, 0, Proximity.ZONE, null);
    messages.append(2, MessageSlots.IN_FLIGHT, 1, consumer.slot, NOW, NOW);
    consumer.inFlight = 1;
    assertThat(differences())
        .containsExactly(
            new Difference("in flight with consumer 7: 2, counted as 1", OffsetRanges.EMPTY));
  }

  @Test
  void anUnfinishedMessageStoredAsFinishedIsAlwaysReported() {
    consumer(7, 10);
    offer(10);
    ledger.finish(7, 3);
    CursorState stored = new CursorState(2, OffsetRanges.of(3, 4), 10, PendingMessages.EMPTY);
    assertThat(ledger.view().counts().against(stored, false))
        .containsExactly(
            new Difference("not finished, but stored as finished", OffsetRanges.of(0, 2)));
  }

  @Test
  void anUnstoredFinishIsReportedOnlyAfterAFullFlush() {
    consumer(7, 10);
    offer(10);
    ledger.finish(7, 0);
    CursorState stored = new CursorState(0, OffsetRanges.EMPTY, 4, PendingMessages.EMPTY);
    assertThat(ledger.view().counts().against(stored, false)).isEmpty();
    assertThat(ledger.view().counts().against(stored, true))
        .containsExactly(
            new Difference("finished, but not stored as finished", OffsetRanges.of(0, 1)));
  }
}
