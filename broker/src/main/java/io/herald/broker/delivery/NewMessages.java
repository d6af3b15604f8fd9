package io.herald.broker.delivery;

import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.DEFERRED;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.FINISHED;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.WAITING;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.WAITING_FOR_KEY;

import io.herald.broker.delivery.ChannelLedger.DeliverySink;
import io.herald.broker.delivery.Dispatcher.ConsumerShare;
import io.herald.broker.delivery.Outcomes.Outcome;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.Origins.Origin;

/**
 * Handles messages that are read for the first time. They are delivered, deferred, or finished
 * immediately because they have expired, were cancelled, or are skipped by all sampling consumers.
 */
final class NewMessages implements Dispatcher.Allotment {
  /** A longer range of cancelled messages is passed in one step, and counts as this many. */
  private static final int LONG_RANGE = 4096;

  private final Limits limits;
  private final UnfinishedMessages messages;
  private final Redeliveries redeliveries;
  private final CursorChanges changes;
  private final Dispatcher dispatcher;
  private final InFlightWindow window;
  private final ParkedMessages parked;
  private final KeyOrder order;
  private final Reminders reminders;

  /** Messages that were cancelled, redriven or emptied before the channel read them. */
  OffsetRanges cancelled;

  long ttlMillis; // 0 = messages never expire
  private long now;
  private DeliverySink sink;
  private int given;
  long unkeyedCount;
  long unwantedCount;

  /** Called from the ledger's constructor, after the fields read here have been assigned. */
  NewMessages(ChannelLedger ledger, CursorState recovered) {
    this.limits = ledger.limits;
    this.messages = ledger.messages;
    this.redeliveries = ledger.redeliveries;
    this.changes = ledger.changes;
    this.dispatcher = ledger.dispatcher;
    this.window = ledger.window;
    this.parked = ledger.parked;
    this.order = ledger.order;
    this.reminders = ledger.reminders;
    this.cancelled = recovered.acked().within(recovered.readTo(), Long.MAX_VALUE);
  }

  /** Whether a message that was published or became due at {@code bornMillis} is past the TTL. */
  boolean isExpired(long bornMillis, long nowMillis) {
    return ttlMillis > 0 && bornMillis <= expiredTo(nowMillis);
  }

  private long expiredTo(long nowMillis) {
    return Math.min(nowMillis - ttlMillis, order.sparedAfter);
  }

  int offer(
      long base,
      int count,
      Deferrals deferrals,
      long publishedMillis,
      long nowMillis,
      DeliverySink to) {
    now = nowMillis;
    sink = to;
    given = 0;
    long end = base + count;
    boolean isOld = isExpired(publishedMillis, now);
    boolean seemsOld = order.withholds(publishedMillis);
    long passed = parked.passUpTo(isOld ? expiredTo(now) : seemsOld ? order.withholdsTo() : now);
    long notBefore = reminders.markers().isEmpty() ? passed : 0; // markers cancel overdue ones too
    int deferral = deferrals.nextWaiting(0, base, notBefore);
    while (messages.end() < end && !mustWait() && !yields(messages.end() - base)) {
      long at = messages.end();
      boolean isDeferralLeft = deferral < deferrals.size();
      long runEnd = isDeferralLeft ? Math.min(deferrals.offset(deferral), end) : end;
      int run = (int) (nextCancelled(at, runEnd) - at);
      int taken = isOld ? expire(at, run) : seemsOld ? withhold(run) : share(at, run);
      passCancelled();
      if (taken < run || mustWait()) {
        break;
      }
      at = messages.end();
      if (at < end && isDeferralLeft && at == deferrals.offset(deferral)) {
        if (!takeDeferred(at, deferrals.dueMillis(deferral), publishedMillis)) {
          break;
        }
        passCancelled();
      }
      deferral = deferrals.nextWaiting(deferral, messages.end(), notBefore);
      while (deferral < deferrals.size() && deferrals.offset(deferral) < messages.end()) {
        deferral = deferrals.nextWaiting(deferral + 1, messages.end(), notBefore);
      }
    }
    parked.offered();
    long at = messages.end();
    boolean isStuck = at < end && window.capacity() > 0 && !yields(at - base);
    redeliveries.newOffered(given, isStuck, publishedMillis);
    return (int) (Math.min(at, end) - base);
  }

  /** Whether new messages must wait for ordering keys, or because too many are unfinished. */
  private boolean mustWait() {
    return order.blocksUnread() || redeliveries.isFull();
  }

  private boolean yields(long taken) {
    return taken > 0 && dispatcher.mustYield();
  }

  private int capacity() {
    return Math.max(0, Math.min(window.capacity() - order.reserved(), redeliveries.roomForNew()));
  }

  /** Distributes consecutive messages to the consumers; returns how many were accepted. */
  private int share(long first, int count) {
    if (!order.isOn()) {
      return dispatcher.share(first, count, capacity(), this);
    }
    int taken = 0;
    while (taken < count && !yields(taken) && capacity() > 0 && shareInOrder(first + taken)) {
      taken++;
    }
    return taken;
  }

  private boolean shareInOrder(long offset) {
    long hash = order.hash(offset);
    if (order.isTaken(hash)) {
      return order.accept(hash);
    }
    order.take(hash);
    boolean isAccepted = dispatcher.shareSingly(offset, 1, 1, this) == 1;
    if (!isAccepted) {
      order.untake();
      return false;
    }
    countIfUnkeyed(hash);
    return true;
  }

  private void countIfUnkeyed(long hash) {
    if (order.isOn() && hash == KeyOrder.NO_KEY) {
      unkeyedCount++;
    }
  }

  /** Accepts a deferred publish; returns false if there is no room to deliver or queue it now. */
  private boolean takeDeferred(long offset, long storedDue, long publishedMillis) {
    long due = redeliveries.capped(storedDue, now);
    long hash = order.hash(offset);
    boolean hasKey = hash != KeyOrder.NO_KEY;
    if (due != storedDue || hasKey) {
      parked.close(); // this message must not join a range of parked messages
    }
    if (!hasKey && parked.park(offset, due, now)) {
      countIfUnkeyed(hash);
      return true;
    } else if (reminders.isCanceled(offset)) {
      messages.append(1, FINISHED, 0, -1, 0, 0);
      changes.finished(offset);
      reminders.dropped(offset, now);
      return true;
    } else if (isExpired(Math.max(publishedMillis, due), now)) {
      return expire(offset, 1) == 1;
    } else if (order.withholds(Math.max(publishedMillis, due))) {
      return withhold(1) == 1;
    } else if (due <= now) {
      return share(offset, 1) == 1;
    } else if (order.isTaken(hash)) {
      return order.accept(hash); // the message is deferred later, when its key is free
    } else if (hasKey && !order.accept(hash)) {
      return false;
    }
    countIfUnkeyed(hash);
    messages.append(1, DEFERRED, 0, -1, due, 0);
    redeliveries.defer(offset, due);
    reminders.deferred(offset);
    changes.changed(offset);
    return true;
  }

  /** See {@link ChannelLedger#offerTried}. */
  int offerTried(int count, Origin origin, Deferrals deferrals, long bornMillis, long nowMillis) {
    now = nowMillis;
    long base = messages.end();
    long end = base + count;
    while (messages.end() < end && !mustWait() && !yields(messages.end() - base)) {
      long at = messages.end();
      long due = redeliveries.capped(deferrals.dueMillisOf(at), now);
      if (due > 0) {
        parked.close(); // this message must not join a range of parked messages
      }
      boolean isTaken =
          isExpired(bornMillis, now)
              ? expire(at, 1) == 1
              : takeTried(at, origin, due > now ? due : 0);
      if (!isTaken) {
        break;
      }
      passCancelled();
    }
    parked.offered();
    long at = messages.end();
    redeliveries.newOffered(0, at < end && window.capacity() > 0 && !yields(at - base), bornMillis);
    return (int) (Math.min(at, end) - base);
  }

  /** Gives a message the state in which a recovery would find it; false if it must stay unread. */
  private boolean takeTried(long offset, Origin origin, long due) {
    if (due > 0 && !redeliveries.hasRoomToDefer(limits.maxDeferred())) {
      return takeDeferred(offset, due, due); // it can wait in the log, but without its attempts
    }
    long hash = order.hash(offset);
    boolean waitsForKey = order.isTaken(hash);
    if (!waitsForKey) {
      order.take(hash);
    } else if (!order.accept(hash, true)) {
      return false;
    }
    countIfUnkeyed(hash);
    byte state = due > 0 ? DEFERRED : waitsForKey ? WAITING_FOR_KEY : WAITING;
    messages.append(1, state, origin.attempts(), -1, due, 0);
    int slot = messages.find(offset);
    int index = UnfinishedMessages.index(slot);
    messages.slots(slot).failures[index] = (char) origin.failures();
    messages.losses(slot, due > 0 ? Losses.DELIVERED : Losses.NONE);
    changes.changed(offset);
    if (state == DEFERRED) {
      redeliveries.defer(offset, due);
    } else if (state == WAITING) {
      redeliveries.requeue(offset, messages.slots(slot), index, DeadLetterReason.NOT_FINISHED);
    }
    return true;
  }

  private int expire(long from, int count) {
    messages.append(count, FINISHED, 0, -1, 0, 0);
    changes.finished(from, from + count);
    changes.expired(from, from + count);
    return count;
  }

  /** Messages are cheaper to keep unread, so this passes them only for a consumer that is ready. */
  private int withhold(int count) {
    int taken = 0;
    while (taken < count && window.capacity() > 0 && order.withholdNext()) {
      taken++;
    }
    return taken;
  }

  void skip(long upTo) {
    while (messages.end() < upTo) {
      long to = nextCancelled(messages.end(), upTo);
      changes.finished(messages.end(), to);
      messages.skipTo(to);
      passCancelled();
    }
  }

  void skipForeign(long upTo) {
    skip(OffsetRanges.of(messages.end(), upTo));
    skip(upTo);
  }

  /** Marks the unread messages as skipped, except canceled ones, and returns their number. */
  long skip(OffsetRanges unread) {
    OffsetRanges skipped = unread.without(cancelled);
    for (int range = 0; range < skipped.rangeCount(); range++) {
      changes.skipped(skipped.start(range), skipped.end(range));
    }
    return skipped.offsetCount();
  }

  /** Cancels an unread message; returns false if too many have already been cancelled. */
  boolean cancel(long offset) {
    if (cancelled.contains(offset)) {
      return true;
    }
    if (offset > messages.end() && roomForCancelled() == 0) {
      return false;
    }
    cancel(OffsetRanges.of(offset, offset + 1));
    return true;
  }

  /** Finishes unread messages, none of which may be cancelled already. */
  void cancel(OffsetRanges unread) {
    cancelled = cancelled.union(unread);
    for (int range = 0; range < unread.rangeCount(); range++) {
      changes.finished(unread.start(range), unread.end(range));
    }
    passCancelled();
  }

  long roomForCancelled() {
    long max = Math.min(limits.maxDeferred(), redeliveries.pressure.deferredMax);
    long used = Math.min(cancelled.offsetCount(), (long) LONG_RANGE * cancelled.rangeCount());
    return Math.max(0, max - used);
  }

  /** Records that all messages below {@code upTo} were dropped. */
  void emptied(long upTo) {
    cancelled = cancelled.within(upTo, Long.MAX_VALUE);
    passCancelled();
  }

  /** The first cancelled offset in this range, or {@code end} if there is none. */
  private long nextCancelled(long from, long end) {
    int next = cancelled.isEmpty() ? 0 : cancelled.rangeAt(from);
    return next == cancelled.rangeCount()
        ? end
        : Math.min(Math.max(from, cancelled.start(next)), end);
  }

  /** Skips cancelled messages at the read position; they are already stored as finished. */
  private void passCancelled() {
    if (cancelled.isEmpty() || cancelled.start(0) != messages.end()) {
      return;
    }
    long end = cancelled.end(0);
    cancelled = cancelled.within(end, Long.MAX_VALUE);
    parked.close();
    if (end - messages.end() > LONG_RANGE) {
      messages.skipTo(end);
    } else {
      messages.append((int) (end - messages.end()), FINISHED, 0, -1, 0, 0);
    }
  }

  @Override
  public void give(ConsumerShare consumer, long firstOffset, int count) {
    window.addNew(consumer, count, now);
    given += count;
    sink.deliver(consumer.id, firstOffset, count);
  }

  @Override
  public boolean setAside(long offset, long passed) {
    if (!redeliveries.hasRoomAside()) {
      return false;
    }
    messages.append(1, WAITING, 0, -1, 0, 0);
    changes.changed(offset);
    redeliveries.setAside(offset, passed);
    return true;
  }

  @Override
  public void drop(long offset) {
    unwantedCount++;
    changes.outcomes.add(Outcome.FILTERED, offset, 0);
    messages.append(1, FINISHED, 0, -1, 0, 0);
    changes.finished(offset);
  }
}
