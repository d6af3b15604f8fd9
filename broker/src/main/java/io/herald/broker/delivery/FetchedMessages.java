package io.herald.broker.delivery;

import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.FETCHING;

import io.herald.broker.delivery.ChannelLedger.RedeliverySink;
import io.herald.broker.delivery.Dispatcher.ConsumerShare;
import io.herald.broker.delivery.Outcomes.Outcome;
import io.herald.broker.delivery.UnfinishedMessages.MessageSlots;

/**
 * Decides what becomes of a requeued or due message once its bytes have been fetched: it is
 * delivered, waits again, or ends. {@link ChannelLedger} documents the methods.
 */
final class FetchedMessages {
  private final UnfinishedMessages messages;
  private final Redeliveries redeliveries;
  private final CursorChanges changes;
  private final Dispatcher dispatcher;
  private final InFlightWindow window;
  private final NewMessages newMessages;
  private final PendingDeadLetters deadLetters;
  private final KeyOrder order;
  private final Reminders reminders;
  private final Isolation isolation;

  /** Called from the ledger's constructor, after the fields read here have been assigned. */
  FetchedMessages(ChannelLedger ledger, Isolation isolation) {
    this.messages = ledger.messages;
    this.redeliveries = ledger.redeliveries;
    this.changes = ledger.changes;
    this.dispatcher = ledger.dispatcher;
    this.window = ledger.window;
    this.newMessages = ledger.newMessages;
    this.deadLetters = ledger.deadLetters;
    this.order = ledger.order;
    this.reminders = ledger.reminders;
    this.isolation = isolation;
  }

  boolean admit(long offset, boolean isForIt, long dueMillis, long nowMillis) {
    int slot = messages.find(offset);
    if (messages.state(slot) != FETCHING) {
      return false;
    } else if (!isForIt) {
      finishFetched(offset);
      changes.skipped(offset, offset + 1);
      return false;
    } else if (dueMillis > 0 && !messages.wasDelivered(slot) && reminders.isCanceled(offset)) {
      finishFetched(offset);
      reminders.dropped(offset, nowMillis);
      return false;
    } else if (!order.admits(offset, slot)) {
      return false;
    } else if (redeliveries.capped(dueMillis, nowMillis) <= nowMillis
        || messages.wasDelivered(slot)) {
      // A message that was delivered has been due once, even if the clock has gone back since.
      return true;
    }
    redeliveries.deferAsNew(offset, dueMillis);
    reminders.deferred(offset);
    changes.changed(offset);
    return false;
  }

  Redelivery redeliver(long offset, long publishedMillis, long nowMillis, RedeliverySink sink) {
    int slot = messages.find(offset);
    if (messages.state(slot) != FETCHING) {
      return Redelivery.GONE;
    }
    MessageSlots slots = messages.slots(slot);
    int index = UnfinishedMessages.index(slot);
    boolean isFirstDelivery = slots.attempts[index] == 0;
    if (newMessages.isExpired(publishedMillis, nowMillis)) {
      if (isFirstDelivery) {
        order.expiresUndelivered(offset);
      }
      finishFetched(offset);
      changes.expired(offset, offset + 1);
      return Redelivery.EXPIRED;
    } else if (order.withholds(publishedMillis)) {
      order.withholdFetched(slot);
      isolation.fetchEnded(offset);
      return Redelivery.PUT_ASIDE;
    }
    if (deadLetters.isExhausted(slots.failures[index])) {
      deadLetters.add(offset, slots, index, DeadLetterReason.NOT_FINISHED);
      return Redelivery.SPENT;
    }

    Redelivery outcome = assign(offset, slot, isFirstDelivery, nowMillis, sink);
    isolation.fetchEnded(offset);
    return outcome;
  }

  private Redelivery assign(
      long offset, int slot, boolean isFirstDelivery, long nowMillis, RedeliverySink sink) {
    long wanted = dispatcher.wanted(offset, isFirstDelivery);
    if (dispatcher.isUnwanted(offset, isFirstDelivery, wanted)) {
      finishFetched(offset);
      changes.outcomes.add(Outcome.FILTERED, offset, 0);
      newMessages.unwantedCount++;
      return Redelivery.UNWANTED;
    }
    dispatcher.slow.timeIs(nowMillis);
    int group = Losses.group(messages.losses(slot));
    boolean isSuspect = group > 0;
    ConsumerShare consumer = null;
    if (!window.isClosed()) {
      consumer =
          isSuspect
              ? isolation.pick(offset, group, wanted)
              : dispatcher.pick(offset, isFirstDelivery, wanted);
    }
    if (consumer == null && isSuspect) {
      redeliveries.putAsideSuspect(offset, slot, wanted);
      return Redelivery.PUT_ASIDE;
    } else if (consumer == null && (!dispatcher.isFiltering() || window.isClosed())) {
      redeliveries.putBack(offset, slot);
      return Redelivery.PUT_BACK;
    } else if (consumer == null) {
      redeliveries.putAside(offset, slot, wanted);
      return Redelivery.PUT_ASIDE;
    }
    int attempts = window.addAgain(consumer, offset, slot, nowMillis);
    sink.deliver(consumer.id, offset, attempts);
    return Redelivery.DELIVERED;
  }

  void unreadable(long offset) {
    if (messages.state(messages.find(offset)) == FETCHING) {
      redeliveries.unreadable.addLast(offset);
      isolation.fetchEnded(offset);
    }
  }

  boolean skip(long offset) {
    if (messages.state(messages.find(offset)) != FETCHING) {
      return false;
    }
    finishFetched(offset);
    changes.outcomes.add(Outcome.LOST, offset, 0);
    return true;
  }

  private void finishFetched(long offset) {
    messages.finish(messages.find(offset));
    changes.finished(offset);
  }
}
