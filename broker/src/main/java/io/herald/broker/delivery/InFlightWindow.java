package io.herald.broker.delivery;

import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.DEFERRED;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.FETCHING;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.IN_FLIGHT;

import io.herald.broker.delivery.Dispatcher.ConsumerShare;
import io.herald.broker.delivery.FailureReasons.Report;
import io.herald.broker.delivery.Losses.Blame;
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
   * Limits a client's default requeue delay for a message with an ordering key, by its failures.
   * Such a message blocks later messages with the same key.
   */
  private static final Backoff ORDERED_BACKOFF =
      new Backoff(Duration.ofSeconds(1), Duration.ofDays(12));

  static final int NO_LIMIT = Integer.MAX_VALUE;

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
  boolean isPaused;
  int allowance = Integer.MAX_VALUE; // remaining deliveries
  long timeouts; // this counter and the next two are totals since startup
  long requeues;
  long finishes;
  int highestAttempt = 1; // that a consumer was shown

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

  /** Whether delivery is currently blocked, regardless of consumer capacity. */
  boolean isClosed() {
    return allowed() <= 0;
  }

  /** How many messages may be delivered now, regardless of consumer capacity. */
  int allowed() {
    return isPaused ? 0 : Math.min(allowance, room());
  }

  /** How many more messages the channel's max-in-flight allows. */
  int room() {
    return policy.maxInFlight() == 0 ? Integer.MAX_VALUE : policy.maxInFlight() - count();
  }

  /** How many messages could be delivered now, in addition to those being fetched. */
  int capacity() {
    int fetching = messages.count(FETCHING) - redeliveries.unreadable.size();
    long free = Math.min(dispatcher.spare(), Math.min(allowance, room())) - fetching;
    return isPaused ? 0 : (int) Math.max(0, Math.min(free, Integer.MAX_VALUE));
  }

  private void use(int deliveries) {
    allowance -= allowance == Integer.MAX_VALUE ? 0 : deliveries;
  }

  /** Marks new messages as in flight. The consumer's in-flight count must already include them. */
  void addNew(ConsumerShare consumer, int count, long now) {
    long deadline = now + consumer.msgTimeoutMillis;
    long first = messages.end();
    changes.observe(MessageEvent.DELIVERED, first, first + count, consumer.id, 1);
    messages.append(
        count, IN_FLIGHT, 1, consumer.slot, deadline, now, consumer.answers.delivered());
    use(count);
    deadlineBound = Math.min(deadlineBound, deadline);
  }

  /** Marks a message as in flight again, and returns the attempts that its consumer is shown. */
  int addAgain(ConsumerShare consumer, long offset, int slot, long now) {
    int attempts = Math.min(ChannelLedger.ATTEMPTS_MAX, messages.attempts(slot) + 1);
    put(consumer, offset, attempts, now, now + consumer.msgTimeoutMillis);
    if (consumer.mayGiveUp && deadLetters.attemptsMax > 0) {
      messages.losses(slot, messages.losses(slot) | Losses.CAPPED);
    }
    use(1);
    observe(MessageEvent.DELIVERED, offset, consumer.id, attempts);
    int shown = shownAttempts(slot);
    highestAttempt = Math.max(highestAttempt, shown);
    return shown;
  }

  /** Puts a message in flight. The consumer's in-flight count must already include it. */
  void put(ConsumerShare consumer, long offset, int attempts, long since, long deadline) {
    int slot = messages.find(offset);
    MessageSlots slots = messages.slots(slot);
    int i = UnfinishedMessages.index(slot);
    messages.state(slots, i, IN_FLIGHT);
    slots.attempts[i] = (char) attempts;
    slots.consumer[i] = consumer.slot;
    slots.sequence[i] = consumer.answers.delivered();
    slots.delivered[i] = since;
    slots.time[i] = deadline;
    deadlineBound = Math.min(deadlineBound, deadline);
    changes.changed(offset);
  }

  /** Only a message's own failures may bring a client closer to giving up on it. */
  private int shownAttempts(int slot) {
    int attempts = Math.max(messages.failures(slot) + 1, Math.min(messages.attempts(slot), 2));
    boolean isCapped = Losses.has(messages.losses(slot), Losses.CAPPED);
    return Math.min(attempts, isCapped ? Limits.CLIENT_ATTEMPTS : ChannelLedger.ATTEMPTS_MAX);
  }

  boolean isInFlight(long consumer, long offset) {
    return recipient(messages.find(offset), consumer) != null;
  }

  int attempts(long consumer, long offset) {
    int slot = messages.find(offset);
    return recipient(slot, consumer) == null ? 0 : shownAttempts(slot);
  }

  boolean isAnswerUnambiguous(long consumer, long offset) {
    int slot = messages.find(offset);
    ConsumerShare recipient = recipient(slot, consumer);
    return recipient != null && recipient.answers.isUnambiguous(messages.losses(slot));
  }

  boolean finish(long consumer, long offset) {
    int slot = messages.find(offset);
    ConsumerShare recipient = recipient(slot, consumer);
    if (recipient == null) {
      return false;
    }
    if (changes.observer != null) {
      observe(MessageEvent.FINISHED, offset, consumer, messages.attempts(slot));
    }
    MessageSlots slots = messages.slots(slot);
    int i = UnfinishedMessages.index(slot);
    dispatcher.slow.finished(recipient.client, slots.delivered[i]);
    recipient.answers.answered(slots.sequence[i], offset, slots.losses[i]);
    dispatcher.released(recipient, slots.losses[i]);
    messages.finish(slot);
    changes.finished(offset);
    finishes++;
    return true;
  }

  boolean finishLate(ConsumerShare consumer, long offset) {
    int slot = messages.find(offset);
    if (messages.state(slot) == MessageSlots.FINISHED
        || !consumer.answers.isAnyOverdue()
        || Losses.timeouts(messages.losses(slot)) < Losses.TIMEOUTS_MAX
        || (consumer.mayGiveUp && messages.failures(slot) >= Limits.CLIENT_ATTEMPTS)
        || order.isOrdered(offset)) { // its key must wait for the consumer that has it now
      return false;
    }
    int attempts = messages.attempts(slot);
    if (messages.state(slot) == IN_FLIGHT) {
      ConsumerShare other =
          dispatcher.at(messages.slots(slot).consumer[UnfinishedMessages.index(slot)]);
      other.answers.withdrawn();
      dispatcher.released(other, messages.losses(slot));
      messages.finish(slot);
      changes.finished(offset);
    } else if (!redeliveries.drop(offset, changes)) {
      return false;
    }
    observe(MessageEvent.FINISHED, offset, consumer.id, attempts);
    finishes++;
    return true;
  }

  /** Ends a delivery with a FIN that may not mean success. The caller decides what follows. */
  void giveUp(long offset) {
    int slot = messages.find(offset);
    MessageSlots slots = messages.slots(slot);
    released(offset, slots, UnfinishedMessages.index(slot), DeadLetterReason.GAVE_UP, Blame.OWN);
  }

  /** Limits a delay that a client has chosen by default, if later messages wait for this one. */
  long defaultDelay(long offset, long delayMillis) {
    int slot = messages.find(offset);
    return messages.state(slot) == IN_FLIGHT && order.isOrdered(offset)
        ? Math.min(delayMillis, ORDERED_BACKOFF.exactDelay(messages.failures(slot)).toMillis())
        : delayMillis;
  }

  boolean requeue(long consumer, long offset, long delayMillis, int attemptsMax, long now) {
    int slot = messages.find(offset);
    if (recipient(slot, consumer) == null) {
      return false;
    }
    MessageSlots slots = messages.slots(slot);
    int i = UnfinishedMessages.index(slot);
    long delay = Math.min(delayMillis, limits.maxReqTimeoutMillis());
    boolean isPostponed = attemptsMax == NO_LIMIT && Losses.has(slots.losses[i], Losses.POSTPONED);
    int failures = slots.failures[i] + (isPostponed ? 0 : 1);
    if (failures >= attemptsMax) {
      released(offset, slots, i, DeadLetterReason.REQUEUED, Blame.OWN);
      deadLetters.add(offset, slots, i, DeadLetterReason.REQUEUED);
    } else if (delay <= 0
        || deadLetters.isExhausted(failures)
        || redeliveries.hasRoomToDefer(limits.maxDeferred())) {
      Blame blame = isPostponed ? Blame.POSTPONED : Blame.OWN;
      slots.delivered[i] = now;
      release(offset, slots, i, DeadLetterReason.REQUEUED, blame, delay, now);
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
            ConsumerShare consumer = dispatcher.at(slots.consumer[i]);
            dispatcher.slow.timedOut(consumer);
            Blame blame = consumer.answers.timedOut(slots.sequence[i], offset, consumer.inFlight);
            slots.delivered[i] = now;
            lose(offset, slots, i, DeadLetterReason.TIMED_OUT, blame, now);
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
    int inFlight = consumer.inFlight;
    if (inFlight == 0) {
      return;
    }
    messages.forEach(
        (offset, slots, i) -> {
          if (slots.state[i] == IN_FLIGHT && slots.consumer[i] == consumer.slot) {
            Blame blame =
                reason == DeadLetterReason.LEFT
                    ? consumer.answers.disconnected(offset, inFlight)
                    : Blame.CONSUMER;
            lose(offset, slots, i, reason, blame, now);
          }
        });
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
            dispatcher.released(dispatcher.at(slots.consumer[i]), slots.losses[i]);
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
            dispatcher.released(dispatcher.at(slots.consumer[i]), slots.losses[i]);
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

  /** Ends a delivery that got no answer. What its consumer has reported over HTTP comes first. */
  private void lose(
      long offset, MessageSlots slots, int i, DeadLetterReason reason, Blame inferred, long now) {
    Blame blame = inferred;
    if (Losses.has(slots.losses[i], Losses.POSTPONED)) {
      blame = Blame.POSTPONED;
    } else if (reason != DeadLetterReason.NOT_FINISHED && deadLetters.report(offset) != null) {
      blame = Blame.OWN;
    }
    release(offset, slots, i, reason, blame, 0, now);
  }

  /** Ends a delivery, and queues, defers or dead-letters its message. */
  private void release(
      long offset,
      MessageSlots slots,
      int i,
      DeadLetterReason reason,
      Blame blame,
      long requestedDelay,
      long now) {
    boolean hasFailed = released(offset, slots, i, reason, blame);
    Report report = hasFailed ? deadLetters.report(offset) : null;
    if (report != null && slots.failures[i] >= report.attemptsMax()) {
      deadLetters.add(offset, slots, i, reason);
    } else if (deadLetters.isExhausted(slots.failures[i])
        || !redeliveries.hasRoomToDefer(limits.maxDeferred())) {
      redeliveries.requeue(offset, slots, i, reason);
    } else if (hasFailed) {
      retry(
          offset,
          slots,
          i,
          policy.retryDelayMillis(slots.failures[i], requestedDelay, random),
          now);
    } else {
      retry(offset, slots, i, requestedDelay, now);
    }
    if (report != null) {
      deadLetters.recordReason(offset, report.why(), redeliveries.pressure);
    }
  }

  private void retry(long offset, MessageSlots slots, int i, long delay, long now) {
    if (delay > 0) {
      messages.state(slots, i, DEFERRED);
      slots.time[i] = now + delay;
      redeliveries.noteDelay(delay);
      redeliveries.defer(offset, now + delay);
    } else {
      redeliveries.resume(offset);
    }
  }

  /** Takes a message from its consumer, and returns whether it has failed. */
  private boolean released(
      long offset, MessageSlots slots, int i, DeadLetterReason reason, Blame blame) {
    ConsumerShare recipient = dispatcher.at(slots.consumer[i]);
    int losses = slots.losses[i];
    int failures = Losses.failures(losses, blame);
    observe(eventOf(reason), offset, recipient.id, slots.attempts[i]);
    if (reason == DeadLetterReason.REQUEUED || reason == DeadLetterReason.GAVE_UP) {
      recipient.answers.answered(slots.sequence[i], offset, losses);
    }
    if (reason == DeadLetterReason.REQUEUED) {
      dispatcher.slow.requeued(recipient.client);
    }
    boolean isTimeout = reason == DeadLetterReason.TIMED_OUT;
    slots.losses[i] = Losses.after(losses, blame, isTimeout, recipient.inFlightPeak);
    dispatcher.released(recipient, losses);
    slots.time[i] = 0;
    slots.failures[i] = (char) Math.min(slots.failures[i] + failures, slots.attempts[i]);
    if (failures > 0 || blame == Blame.POSTPONED) {
      changes.changed(offset);
    }
    if (failures > 0) {
      redeliveries.failed(slots.attempts[i]);
    }
    return failures > 0;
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
