package io.herald.broker.delivery;

import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.DEFERRED;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.FETCHING;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.IN_FLIGHT;

import io.herald.broker.delivery.Dispatcher.ConsumerShare;
import io.herald.broker.delivery.FailureReasons.Report;
import io.herald.broker.delivery.UnfinishedMessages.MessageSlots;
import io.herald.common.retry.Backoff;
import io.herald.persistence.timeline.MessageEvent;
import java.time.Duration;
import java.util.function.LongPredicate;
import java.util.random.RandomGenerator;

/**
 * The messages that consumers have in flight, and how many more they may receive now.
 *
 * <p>There is no timer or heap for timeouts. The window tracks the earliest possible deadline, and
 * scans the unfinished messages only after it has passed.
 */
final class InFlightWindow {
  /**
   * The maximum requeue delay of a failed message with an ordering key, by attempt. Such a message
   * blocks later messages with the same key.
   */
  private static final Backoff ORDERED_BACKOFF =
      new Backoff(Duration.ofSeconds(1), Duration.ofDays(12));

  private final Limits limits;
  private final UnfinishedMessages messages;
  private final Redeliveries redeliveries;
  private final PendingDeadLetters deadLetters;
  private final Dispatcher dispatcher;
  private final CursorChanges changes;
  private final KeyOrder order;
  private final RandomGenerator random;
  Policy policy = Policy.NONE;
  private long deadlineBound = Long.MAX_VALUE; // lower bound of all deadlines
  private long lastScanMillis;
  private boolean paused;
  private int allowance = Integer.MAX_VALUE; // remaining deliveries; set by allow()
  long timeouts; // this counter and the next two are totals since startup
  long requeues;
  long finishes;
  int highestAttempt = 1;

  /** Called from the ledger's constructor, after the fields read here have been assigned. */
  InFlightWindow(ChannelLedger ledger, RandomGenerator random) {
    this.random = random;
    this.limits = ledger.limits;
    this.messages = ledger.messages;
    this.redeliveries = ledger.redeliveries;
    this.deadLetters = ledger.deadLetters;
    this.dispatcher = ledger.dispatcher;
    this.changes = ledger.changes;
    this.order = ledger.order;
  }

  int count() {
    return messages.count(IN_FLIGHT);
  }

  boolean isPaused() {
    return paused;
  }

  void pause(boolean nowPaused) {
    paused = nowPaused;
  }

  void allow(int deliveries) {
    allowance = deliveries;
  }

  /** Whether delivery is currently blocked, regardless of consumer capacity. */
  boolean isClosed() {
    return paused || allowance <= 0 || room() <= 0;
  }

  /** How many more messages the channel's max-in-flight allows. */
  int room() {
    return policy.maxInFlight() == 0 ? Integer.MAX_VALUE : policy.maxInFlight() - count();
  }

  /** How many messages could be delivered now, in addition to those being fetched. */
  int capacity() {
    int fetching = messages.count(FETCHING) - redeliveries.unreadable.size();
    long free = Math.min(dispatcher.spare(), Math.min(allowance, room())) - fetching;
    return paused ? 0 : (int) Math.max(0, Math.min(free, Integer.MAX_VALUE));
  }

  private void use(int deliveries) {
    allowance -= allowance == Integer.MAX_VALUE ? 0 : deliveries;
  }

  /** Marks new messages as in flight. The consumer's in-flight count must already include them. */
  void addNew(ConsumerShare consumer, int count, long now) {
    long deadline = now + consumer.msgTimeoutMillis;
    long first = messages.end();
    changes.observe(MessageEvent.DELIVERED, first, first + count, consumer.id, 1);
    messages.append(count, IN_FLIGHT, 1, consumer.slot, deadline, now);
    use(count);
    deadlineBound = Math.min(deadlineBound, deadline);
  }

  /** Marks a message as in flight again and returns its new attempt count. */
  int addAgain(ConsumerShare consumer, long offset, int slot, long now) {
    int attempts = Math.min(ChannelLedger.ATTEMPTS_MAX, messages.attempts(slot) + 1);
    long deadline = now + consumer.msgTimeoutMillis;
    int failures = messages.failures(slot);
    byte strikes = messages.strikes(slot);
    messages.replace(slot, IN_FLIGHT, attempts, consumer.slot, deadline, now);
    messages.strikes(slot, strikes);
    messages.slots(slot).failures[UnfinishedMessages.index(slot)] = (char) failures;
    use(1);
    highestAttempt = Math.max(highestAttempt, attempts);
    deadlineBound = Math.min(deadlineBound, deadline);
    changes.changed(offset);
    observe(MessageEvent.DELIVERED, offset, consumer.id, attempts);
    return attempts;
  }

  boolean isInFlight(long consumer, long offset) {
    return recipient(messages.find(offset), consumer) != null;
  }

  int attempts(long consumer, long offset) {
    int slot = messages.find(offset);
    return recipient(slot, consumer) == null ? 0 : messages.attempts(slot);
  }

  boolean finish(long consumer, long offset) {
    int slot = messages.find(offset);
    ConsumerShare recipient = recipient(slot, consumer);
    if (recipient == null) {
      return false;
    }
    if (changes.isObserved()) {
      observe(MessageEvent.FINISHED, offset, consumer, messages.attempts(slot));
    }
    dispatcher.slow.finished(
        recipient.client, messages.slots(slot).delivered[UnfinishedMessages.index(slot)]);
    dispatcher.released(recipient);
    messages.finish(slot);
    changes.finished(offset);
    finishes++;
    return true;
  }

  /** Ends a delivery with a FIN that may not mean success. The caller decides what follows. */
  void giveUp(long offset) {
    int slot = messages.find(offset);
    released(
        offset, messages.slots(slot), UnfinishedMessages.index(slot), DeadLetterReason.GAVE_UP);
  }

  boolean requeue(
      long consumer, long offset, long delayMillis, int attemptsMax, boolean hasFailed, long now) {
    int slot = messages.find(offset);
    if (recipient(slot, consumer) == null) {
      return false;
    }
    MessageSlots slots = messages.slots(slot);
    int i = UnfinishedMessages.index(slot);
    long delay = Math.min(delayMillis, limits.maxReqTimeoutMillis());
    if (hasFailed && order.isOrdered(offset)) {
      delay = Math.min(delay, ORDERED_BACKOFF.exactDelay(slots.attempts[i] - 1L).toMillis());
    }
    int failures = slots.failures[i] + 1;
    if (failures >= attemptsMax) {
      released(offset, slots, i, DeadLetterReason.REQUEUED);
      deadLetters.add(offset, slots, i, DeadLetterReason.REQUEUED);
    } else if (delay <= 0 || deadLetters.isExhausted(failures)) {
      release(offset, slots, i, DeadLetterReason.REQUEUED, now, now);
    } else if (policy.delaysRetries() || redeliveries.hasRoomToDefer(limits.maxDeferred())) {
      released(offset, slots, i, DeadLetterReason.REQUEUED);
      slots.delivered[i] = now;
      retry(offset, slots, i, DeadLetterReason.REQUEUED, delay, now);
    } else {
      return false;
    }
    requeues++;
    return true;
  }

  boolean touch(long consumer, long offset, long now) {
    int slot = messages.find(offset);
    ConsumerShare recipient = recipient(slot, consumer);
    if (recipient == null) {
      return false;
    }
    MessageSlots slots = messages.slots(slot);
    int i = UnfinishedMessages.index(slot);
    dispatcher.slow.alive(recipient.client);
    long extended = Math.min(now + recipient.msgTimeoutMillis, lastDeadline(slots.delivered[i]));
    slots.time[i] = Math.max(slots.time[i], extended); // a lowered setting must not cut a job short
    return true;
  }

  /** The time beyond which no touch extends a delivery that began at {@code deliveredMillis}. */
  long lastDeadline(long deliveredMillis) {
    return deliveredMillis + policy.timeoutMillisMax(limits);
  }

  int expire(long now) {
    if (now < deadlineBound) {
      return 0;
    }
    long before = timeouts;
    deadlineBound = Long.MAX_VALUE;
    lastScanMillis = now;
    messages.forEach(
        (offset, slots, i) -> {
          if (slots.state[i] != IN_FLIGHT) {
            return;
          }
          if (slots.time[i] <= now) {
            timeouts++;
            dispatcher.slow.timedOut(dispatcher.at(slots.consumer[i]));
            release(offset, slots, i, DeadLetterReason.TIMED_OUT, now, now);
          } else {
            deadlineBound = Math.min(deadlineBound, slots.time[i]);
          }
        });
    return (int) (timeouts - before);
  }

  long nextWakeMillis() {
    return count() == 0
        ? Long.MAX_VALUE
        : Math.max(deadlineBound, lastScanMillis + ChannelLedger.SCAN_GAP_MILLIS);
  }

  void releaseAll(ConsumerShare consumer, DeadLetterReason reason, long now) {
    if (consumer.inFlight == 0) {
      return;
    }
    messages.forEach(
        (offset, slots, i) -> {
          if (slots.state[i] == IN_FLIGHT && slots.consumer[i] == consumer.slot) {
            release(offset, slots, i, reason, slots.delivered[i], now);
          }
        });
  }

  void dropBelow(long upTo) {
    remove(offset -> offset < upTo);
    messages.skipTo(upTo);
  }

  /** Removes the messages at or after an offset, in any state, because they will be read again. */
  void removeFrom(long from) {
    remove(offset -> offset >= from);
    redeliveries.restarted();
  }

  /** Requeues every unfinished message that has been delivered, and resets its attempt count. */
  void retryAll() {
    LongPredicate wasDelivered =
        offset -> {
          int slot = messages.find(offset);
          return messages.state(slot) != MessageSlots.FINISHED && messages.attempts(slot) > 0;
        };
    redeliveries.removeIf(wasDelivered);
    deadLetters.removeIf(wasDelivered);
    messages.forEach(
        (offset, slots, i) -> {
          if (slots.attempts[i] == 0) {
            return;
          }
          if (slots.state[i] == IN_FLIGHT) {
            dispatcher.released(dispatcher.at(slots.consumer[i]));
          }
          messages.replace(messages.find(offset), MessageSlots.WAITING, 0, -1, 0, 0);
          redeliveries.resume(offset);
          changes.changed(offset);
        });
  }

  /** Stops tracking the matching messages, in any state. The caller records their outcome. */
  void remove(LongPredicate isRemoved) {
    messages.forEach(
        (offset, slots, i) -> {
          if (!isRemoved.test(offset)) {
            return;
          }
          if (slots.state[i] == IN_FLIGHT) {
            dispatcher.released(dispatcher.at(slots.consumer[i]));
          }
          messages.finish(messages.find(offset));
        });
    redeliveries.removeIf(isRemoved);
    deadLetters.removeIf(isRemoved);
  }

  /** Returns the consumer if it has the message in flight; otherwise null. */
  private ConsumerShare recipient(int slot, long consumer) {
    if (messages.state(slot) != IN_FLIGHT) {
      return null;
    }
    int index = messages.slots(slot).consumer[UnfinishedMessages.index(slot)];
    ConsumerShare recipient = dispatcher.at(index);
    return recipient.id == consumer ? recipient : null;
  }

  private void release(
      long offset, MessageSlots slots, int i, DeadLetterReason reason, long since, long now) {
    released(offset, slots, i, reason);
    slots.delivered[i] = since;
    Report report = deadLetters.report(offset);
    if (report != null && slots.failures[i] >= report.attemptsMax()) {
      deadLetters.add(offset, slots, i, reason);
    } else {
      retry(offset, slots, i, reason, 0, now);
    }
    if (report != null) {
      deadLetters.recordReason(offset, report.why(), redeliveries.pressure);
    }
  }

  /** Defers or queues a message whose delivery has ended. Only failures wait. */
  private void retry(
      long offset, MessageSlots slots, int i, DeadLetterReason reason, long requested, long now) {
    boolean mayWait =
        reason != DeadLetterReason.NOT_FINISHED
            && !deadLetters.isExhausted(slots.failures[i])
            && redeliveries.hasRoomToDefer(limits.maxDeferred());
    long delay = mayWait ? policy.retryDelayMillis(slots.failures[i], requested, random) : 0;
    if (delay > 0) {
      messages.state(slots, i, DEFERRED);
      slots.time[i] = now + delay;
      redeliveries.noteDelay(delay);
      redeliveries.defer(offset, now + delay);
    } else {
      redeliveries.requeue(offset, slots, i, reason);
    }
  }

  private void released(long offset, MessageSlots slots, int i, DeadLetterReason reason) {
    ConsumerShare recipient = dispatcher.at(slots.consumer[i]);
    observe(eventOf(reason), offset, recipient.id, slots.attempts[i]);
    if (reason == DeadLetterReason.REQUEUED) {
      dispatcher.slow.requeued(recipient.client);
    }
    dispatcher.released(recipient);
    slots.time[i] = 0;
    slots.strikes[i] = Strikes.after(slots.strikes[i], reason);
    if (reason != DeadLetterReason.NOT_FINISHED) {
      slots.failures[i] = (char) Math.min(slots.failures[i] + 1, slots.attempts[i]);
      changes.changed(offset);
    }
    redeliveries.notFinished(slots.attempts[i]);
  }

  private static MessageEvent eventOf(DeadLetterReason reason) {
    return switch (reason) {
      case TIMED_OUT -> MessageEvent.TIMED_OUT;
      case REQUEUED -> MessageEvent.REQUEUED;
      case GAVE_UP -> MessageEvent.FINISHED;
      case LEFT, NOT_FINISHED -> MessageEvent.CLIENT_LEFT;
    };
  }

  private void observe(MessageEvent what, long offset, long consumer, int attempts) {
    changes.observe(what, offset, offset + 1, consumer, attempts);
  }
}
