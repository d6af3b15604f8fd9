package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.delivery.LedgerView.MessageState;
import io.herald.broker.delivery.LedgerView.MessageState.Place;
import io.herald.broker.delivery.NaiveChannel.Message;
import io.herald.broker.delivery.NaiveChannel.Where;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.OffsetRanges;
import java.util.Comparator;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/** Compares a ledger's view of its messages with the naive channel's state. */
final class ViewCheck {
  private final ChannelLedger ledger;
  private final LedgerView view;
  private final NaiveChannel model;

  ViewCheck(ChannelLedger ledger, NaiveChannel model) {
    this.ledger = ledger;
    this.view = ledger.view();
    this.model = model;
  }

  /** Checks every message except those finished long ago, every list, and the counts. */
  void everything(CursorState stored, boolean isFlushed) {
    for (long offset = Math.max(0, model.floor() - 2); offset < model.tail() + 2; offset++) {
      message(offset);
    }
    for (int max : new int[] {0, 1, 10, 1_000_000}) {
      lists(max);
    }
    if (isFlushed) {
      CursorState.RetiredMessages retired = stored.retired();
      assertThat(model.remembered.counts())
          .as("what is stored of those that retired")
          .containsExactly(
              retired.dead().count(),
              retired.expired().count(),
              retired.dropped(),
              retired.skipped().count());
    }
    assertThat(ledger.cancelledUnread()).isEqualTo(OffsetRanges.copyOf(model.remembered.cancelled));
    LedgerCounts ledgerCounts = view.counts();
    assertThat(ledgerCounts.against(stored, isFlushed)).isEmpty();
    assertThat(ledgerCounts.inFlight()).isEqualTo(model.count(Where.IN_FLIGHT));
    assertThat(ledgerCounts.deferred() - ledgerCounts.parked())
        .isEqualTo(model.count(Where.DEFERRED));
    assertThat(ledgerCounts.deadLettering())
        .isEqualTo(model.count(Where.SPENT) + model.count(Where.DEAD_LETTERING));
    assertThat(ledgerCounts.waiting())
        .isEqualTo(model.count(Where.WAITING) + model.count(Where.FETCHING));
    assertThat(ledgerCounts.finishedFrom(0) + ledgerCounts.parked())
        .isEqualTo(model.read - model.unfinished.size() + model.count(Where.PARKED));
    if (isFlushed) {
      assertThat(stored.parked()).isEqualTo(ledger.parked().spans());
    }
  }

  /** Checks one message. */
  void message(long offset) {
    Message message = model.unfinished.get(offset);
    boolean isParked = message != null && message.where == Where.PARKED;
    long due = offset < model.tail() ? model.log.get((int) offset) : 0;
    assertThat(ledger.parked().contains(offset, due))
        .as("%d is parked", offset)
        .isEqualTo(isParked);
    assertThat(view.at(offset)).as("state of %d", offset).isEqualTo(expected(offset));
  }

  private MessageState expected(long offset) {
    Message message = model.unfinished.get(offset);
    if (message == null || message.where == Where.PARKED) {
      if (model.remembered.dead.contains(offset)
          && offset >= ledger.changes.dead.known.foldedTo()) {
        return MessageState.DEAD_LETTERED;
      }
      if (model.remembered.expired.contains(offset)
          && offset >= ledger.changes.expired.known.foldedTo()) {
        return MessageState.EXPIRED;
      }
      boolean isCancelled = model.remembered.cancelled.contains(offset);
      return offset < model.read || isCancelled ? MessageState.FINISHED : MessageState.UNREAD;
    }
    boolean isPendingDeadLetter =
        message.where == Where.SPENT || message.where == Where.DEAD_LETTERING;
    Place place = isPendingDeadLetter ? Place.DEAD_LETTERING : Place.valueOf(message.where.name());
    return switch (message.where) {
      case IN_FLIGHT ->
          new MessageState(
              place, message.attempts, message.consumer, message.deliveredAt, message.deadline);
      case DEFERRED -> new MessageState(place, message.attempts, 0, 0, message.due);
      case PARKED -> throw new AssertionError();
      case WAITING, FETCHING, SPENT, DEAD_LETTERING ->
          new MessageState(place, message.attempts, 0, 0, 0);
    };
  }

  private void lists(int max) {
    Comparator<Message> byDue =
        Comparator.comparingLong((Message m) -> m.due).thenComparingLong(m -> m.offset);
    assertThat(view.inFlight(max)).isEqualTo(first(max, offsets(in(Where.IN_FLIGHT))));
    assertThat(view.deferred(max)).isEqualTo(first(max, offsets(in(Where.DEFERRED).sorted(byDue))));
    LongStream queued = // those that were never delivered come first
        model.queue.stream()
            .sorted(Comparator.comparing(at -> model.unfinished.get(at).attempts > 0))
            .mapToLong(Long::longValue);
    LongStream suspects =
        model.suspects.stream()
            .sorted(Comparator.comparing(at -> model.unfinished.get(at).group))
            .mapToLong(Long::longValue);
    LongStream waiting =
        LongStream.concat(offsets(in(Where.FETCHING)), LongStream.concat(suspects, queued));
    assertThat(view.waiting(max)).isEqualTo(first(max, waiting));
  }

  private Stream<Message> in(Where where) {
    return model.unfinished.values().stream().filter(message -> message.where == where);
  }

  private static LongStream offsets(Stream<Message> messages) {
    return messages.mapToLong(message -> message.offset);
  }

  private static long[] first(int max, LongStream offsets) {
    return offsets.limit(max).toArray();
  }
}
