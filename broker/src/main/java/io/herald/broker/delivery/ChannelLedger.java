package io.herald.broker.delivery;

import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.DEFERRED;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.FETCHING;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.FINISHED;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.SPENT;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.WAITING;

import io.herald.broker.delivery.Dispatcher.ConsumerShare;
import io.herald.broker.delivery.FailureReasons.Report;
import io.herald.broker.delivery.Outcomes.Outcome;
import io.herald.persistence.cursor.CursorEvent.Counters;
import io.herald.persistence.cursor.CursorEvent.CursorAdvanced;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.DeferredSpan;
import io.herald.persistence.cursor.Lease;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.timeline.MessageEvent;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.Origins.Origin;
import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;
import java.util.stream.LongStream;

/**
 * Makes all delivery decisions for one channel in one partition: which consumer gets which message,
 * which messages are in flight, waiting or finished, and which changes must be stored.
 *
 * <p>Not thread-safe. It works with offsets, not message bodies, and callers pass the wall-clock
 * time, which should not go backward. The package description shows the states of a message.
 */
public final class ChannelLedger {
  /** The maximum attempt count, because the protocol field is an unsigned 16-bit integer. */
  public static final int ATTEMPTS_MAX = 65_535;

  /** Minimum time between timeout checks, each of which scans the unfinished messages. */
  static final long SCAN_GAP_MILLIS = 20;

  /** Heap bytes per unfinished message in the cursor. A flush needs two copies of the cursor. */
  private static final int STORED_MESSAGE_BYTES = 48;

  private static final int CANCELLED_BYTES = 96;

  /** The consumers' message filters, numbered from 1 to 62. Number 0 stands for "no filter". */
  @FunctionalInterface
  public interface Filters {
    /** All filters, as a bit mask. */
    long ALL = -1;

    Filters NONE = offset -> ALL;

    /** A bit mask of the filters that match a message that is being offered or redelivered. */
    long passed(long offset);
  }

  @FunctionalInterface
  public interface DeliverySink {
    /** Delivers {@code count} consecutive messages to a consumer, all with attempt 1. */
    void deliver(long consumer, long firstOffset, int count);
  }

  /** Receives redeliveries and deliveries of deferred messages. */
  @FunctionalInterface
  public interface RedeliverySink {
    /** Delivers a message to a consumer; {@code attempts} is what it is shown, 1 to 65,535. */
    void deliver(long consumer, long offset, int attempts);
  }

  /** Receives the events of every message while tracing is enabled. */
  @FunctionalInterface
  public interface MessageObserver {
    long NO_CONSUMER = 0;

    /** Receives an event; {@code consumer} is {@link #NO_CONSUMER} if none is involved. */
    void onEvent(MessageEvent what, long offset, long consumer, int attempts);
  }

  final Limits limits;
  final UnfinishedMessages messages;
  final Redeliveries redeliveries;
  final CursorChanges changes;
  final Dispatcher dispatcher;
  final InFlightWindow window;
  final NewMessages newMessages;
  final PendingDeadLetters deadLetters;
  final ParkedMessages parked;
  final KeyOrder order;
  final Reminders reminders;
  private final Isolation isolation;
  private final FetchedMessages fetched;
  private final Counters recoveredCounters;
  private OffsetRanges lost = OffsetRanges.EMPTY;
  private long respondedMillis;
  private long pacedMillis;

  /**
   * Recovers a ledger from a stored cursor. Unfinished messages will be redelivered. The caller
   * must {@link #resume} the cursor's leases.
   */
  public ChannelLedger(
      Limits limits, CursorState recovered, RandomGenerator random, Order rule, Policy policy) {
    this.limits = limits;
    pacedMillis = recovered.counters().pacedMillis();
    recoveredCounters = recovered.counters();
    messages = new UnfinishedMessages(recovered.ackFloor());
    changes = new CursorChanges(this, recovered);
    deadLetters = new PendingDeadLetters(messages, changes, offset -> order().blocks(offset));
    dispatcher = new Dispatcher(random.nextLong());
    redeliveries = new Redeliveries(messages, deadLetters, dispatcher);
    isolation = new Isolation(messages, redeliveries, dispatcher);
    order = new KeyOrder(this, rule);
    window = new InFlightWindow(this, random);
    parked = new ParkedMessages(this, recovered.parked());
    reminders = new Reminders(this);
    newMessages = new NewMessages(this, recovered);
    fetched = new FetchedMessages(this, isolation);
    redeliveries.recover(recovered, order);
    order.configure(rule);
    policy(policy);
  }

  // ---- consumers

  /**
   * Adds a connection, or a single request from a polling client, with ready count 0. In an
   * unordered channel, it receives new messages only if no closer consumer has capacity.
   *
   * @param sampleRate percentage of messages that it receives, 1..99; 0 = all
   * @param poller identifies the polling client, so that its speed is measured across all of its
   *     requests; null for a connection
   */
  public void addConsumer(
      long consumer, long msgTimeoutMillis, int sampleRate, Proximity proximity, Object poller) {
    dispatcher.add(consumer, msgTimeoutMillis, sampleRate, proximity, poller);
  }

  /**
   * Starts the round-robin at a different consumer in each partition, so that the partitions do not
   * all deliver to the same consumer at once. Call this after adding a connection.
   */
  public void staggerTurns(int partition) {
    dispatcher.staggerTurns(partition);
  }

  /**
   * Removes a consumer, requeues its messages immediately (nsqd waits for their timeout) and
   * returns their number. One of them may have crashed the consumer; see {@link Answers}.
   */
  public int removeConsumer(long consumer) {
    return remove(consumer, DeadLetterReason.LEFT);
  }

  /**
   * Removes a consumer whose node has become unreachable, requeues its messages and returns their
   * number. They do not count as failed.
   */
  public int loseConsumer(long consumer) {
    return remove(consumer, DeadLetterReason.NOT_FINISHED);
  }

  private int remove(long consumer, DeadLetterReason reason) {
    ConsumerShare gone = dispatcher.find(consumer);
    if (gone == null) {
      return 0;
    }
    int inFlight = gone.inFlight;
    window.releaseAll(gone, reason, respondedMillis);
    dispatcher.remove(gone);
    deadLetters.consumerLeft(consumer);
    return inFlight;
  }

  /**
   * Sets the consumers' message filters. Messages that were waiting for a consumer with a matching
   * filter are offered again.
   *
   * @param finishUnwanted whether messages that pass no filter are finished; otherwise, they wait
   */
  public void filter(Filters filters, boolean finishUnwanted) {
    dispatcher.filter(filters, finishUnwanted);
    redeliveries.reconsider();
  }

  public void filter(long consumer, int filter) {
    dispatcher.find(consumer).filter = filter;
  }

  /** Records that a consumer's client may finish messages unprocessed after too many attempts. */
  public void mayGiveUp(long consumer) {
    dispatcher.find(consumer).mayGiveUp = true;
  }

  /** Records whether a consumer has unanswered deliveries from other partitions. */
  public void busyElsewhere(long consumer, boolean isBusy) {
    dispatcher.find(consumer).answers.isBusyElsewhere = isBusy;
  }

  /** Puts a recovered message in flight again. Its consumer must have been added. */
  public void resume(Lease lease) {
    int slot = messages.find(lease.offset());
    if (messages.state(slot) == FETCHING) {
      ConsumerShare consumer = dispatcher.find(lease.consumer());
      dispatcher.delivered(consumer, 1);
      int attempts = messages.attempts(slot);
      window.put(consumer, lease.offset(), attempts, lease.sinceMillis(), lease.untilMillis());
    }
  }

  /** Whether any waiting messages may match this consumer's filter. */
  public boolean isAnyWaitingFor(long consumer) {
    return redeliveries.isAnyFor(dispatcher.find(consumer).filter);
  }

  /** Handles RDY, the number of messages that the consumer may have in flight. */
  public void ready(long consumer, int count) {
    dispatcher.ready(consumer, count, false);
  }

  /**
   * Sets a consumer's ready count in this partition to 0, because its connection has assigned the
   * whole RDY count to other partitions. The connection raises it again if messages are waiting
   * here.
   */
  public void readyElsewhere(long consumer) {
    dispatcher.ready(consumer, 0, true);
  }

  /** Sets the time of the FINs, REQs and disconnects that follow. */
  public void respondingAt(long nowMillis) {
    respondedMillis = nowMillis;
    dispatcher.slow.timeIs(nowMillis);
  }

  /** Records a FIN, REQ or TOUCH for a message that the consumer no longer has in flight. */
  public void respondedLate(long consumer, boolean isTouch) {
    ConsumerShare share = dispatcher.find(consumer);
    dispatcher.slow.alive(share.client);
    if (!isTouch) {
      share.answers.answeredLate();
    }
  }

  /**
   * Detects slow consumers and limits their in-flight messages. Call this before delivering.
   *
   * @return whether {@link #isSlow} may have changed for any consumer
   */
  public boolean limitConsumers(long nowMillis) {
    dispatcher.slow.timeIs(nowMillis);
    return dispatcher.slow.revise(dispatcher, inFlightCount(), redeliveries.isAnyFailedWaiting());
  }

  /**
   * Returns the time at which {@link #limitConsumers} must be called again; Long.MAX_VALUE = never.
   * Call this after delivering.
   */
  public long scheduleLimits(boolean hasUnread) {
    boolean isAnyWaiting = readyCount() > 0 || (hasUnread && !order.stopsReading());
    return dispatcher.slow.roundEnded(isAnyWaiting && !isPaused());
  }

  /**
   * Holds consumers for the messages that must be retried in small groups, or releases them. Call
   * this before delivering, and then tell the consumers of the {@link Isolation#reservations}.
   */
  public void isolateSuspects(boolean hasUnread) {
    isolation.revise(isPaused(), hasUnread && !order.stopsReading());
  }

  public Isolation isolation() {
    return isolation;
  }

  /** Whether a consumer is much slower than another, or has not responded since a timeout. */
  public boolean isSlow(long consumer) {
    ConsumerShare share = dispatcher.find(consumer);
    return share != null && share.client.isSlow();
  }

  /** Stops deliveries to a consumer while its output buffer is full. */
  public void outputFull(long consumer, boolean isFull) {
    dispatcher.outputFull(consumer, isFull);
  }

  /** Pauses or resumes delivery. FIN, REQ, TOUCH and timeouts still work while paused. */
  public void pause(boolean nowPaused) {
    window.isPaused = nowPaused;
  }

  /** Limits how many messages may be delivered now, regardless of consumer capacity. */
  public void allow(int deliveries) {
    window.allowance = deliveries;
  }

  /** Records that a slow rate limit has let a message through, so that a restart remembers it. */
  public void notePaced(long nowMillis) {
    pacedMillis = nowMillis;
    changes.isRequired = true;
  }

  /** Sets the policy for later deliveries and failures. */
  public void policy(Policy policy) {
    window.policy = policy;
  }

  /** Applies the policy to the timeout that a consumer has negotiated, and returns the result. */
  public long applyTimeout(long consumer, long givenMillis, Policy.Timeout kind) {
    long millis = window.policy.timeoutMillis(givenMillis, kind, limits);
    dispatcher.find(consumer).msgTimeoutMillis = millis;
    return millis;
  }

  /** Whether the policy's max-in-flight is reached. */
  public boolean isWindowFull() {
    return window.room() <= 0;
  }

  /** Sets the number of failed deliveries after which a message is dead-lettered; 0 = never. */
  public void limitAttempts(int max) {
    redeliveries.limitAttempts(max);
  }

  /** Sets the age after which messages are no longer delivered; 0 = no limit. */
  public void ttl(long millis) {
    newMessages.ttlMillis = millis;
  }

  /**
   * Records the delay of a deferred publish. Call this before passing its due time to the ledger.
   */
  public void noteDelay(long millis) {
    redeliveries.noteDelay(millis);
  }

  /**
   * While the clock is trusted, a due time far beyond the channel's longest delay must come from an
   * incorrect clock, so its message becomes due immediately.
   */
  public void trustClock(boolean isTrusted, long nowMillis) {
    if (isTrusted != trustsClock()) {
      redeliveries.trustClock(isTrusted, nowMillis, changes);
      parked.timeIs(nowMillis);
    }
  }

  public boolean trustsClock() {
    return redeliveries.isClockTrusted;
  }

  // ---- memory

  /** Limits how many more messages the ledger accepts while the node is low on memory. */
  public void limitMemory(MemoryPressure pressure) {
    redeliveries.pressure = pressure;
  }

  /** Estimates, in constant time, the heap that this ledger and its copy of the cursor use. */
  public long heapBytes() {
    return messages.heapBytes()
        + redeliveries.heapBytes()
        + changes.heapBytes()
        + deadLetters.heapBytes()
        + parked.heapBytes()
        + order.heapBytes()
        + reminders.heapBytes()
        + (long) STORED_MESSAGE_BYTES * messages.count()
        + (long) CANCELLED_BYTES * newMessages.cancelled.rangeCount();
  }

  /** Whether new messages wait because of {@link #limitMemory}. */
  public boolean isLowOnMemory() {
    return redeliveries.roomForNew() <= 0;
  }

  // ---- new messages

  /** How many messages consumers could receive now, besides those being fetched for redelivery. */
  public int capacity() {
    return window.capacity();
  }

  /** Whether an unread message could be delivered now. */
  public boolean wantsUnread() {
    return capacity() > order.reserved() && !order.stopsReading();
  }

  /**
   * Takes the next unread messages, and delivers as many as consumers have capacity for. A message
   * needs no capacity if it is deferred, expired or canceled, or must wait for its ordering key.
   *
   * <p>Stops early if too many messages are unfinished, or if the sample rates of all consumers
   * with capacity exclude the next message. Call it again when the channel's state has changed.
   *
   * @param baseOffset must be {@link #readOffset}
   * @return the number of messages accepted
   */
  public int offer(
      long baseOffset,
      int count,
      Deferrals deferrals,
      long publishedMillis,
      long nowMillis,
      DeliverySink sink) {
    if (baseOffset != messages.end()) {
      throw new IllegalArgumentException(
          "offered offset " + baseOffset + ", but the next offset is " + messages.end());
    }
    return window.isPaused
        ? 0
        : newMessages.offer(baseOffset, count, deferrals, publishedMillis, nowMillis, sink);
  }

  /**
   * Like {@link #offer}, for restored messages that were delivered before their backup. They need
   * no capacity, because they are queued for redelivery, with the attempts of their origin.
   *
   * @param bornMillis when their TTL began
   */
  public int offerTried(
      int count, Origin origin, Deferrals deferrals, long bornMillis, long nowMillis) {
    return window.isPaused
        ? 0
        : newMessages.offerTried(count, origin, deferrals, bornMillis, nowMillis);
  }

  /** Skips unread messages up to {@code upTo}, because their bytes are damaged or missing. */
  public void skipUnread(long upTo) {
    skipUnread(upTo, Outcome.LOST);
  }

  public void skipUnread(long upTo, Outcome why) {
    if (upTo > messages.end()) { // skipping nothing must have no side effects
      recordRemoval(why, messages.end(), upTo);
      parked.close();
      newMessages.skip(upTo);
    }
  }

  /** Skips unread messages that are for another channel; they count as finished. */
  public void skipForeign(long upTo) {
    newMessages.skipForeign(upTo);
  }

  // ---- redeliveries

  /** The number of messages waiting for redelivery. */
  public int redeliverable(long nowMillis) {
    redeliveries.promoteDue(nowMillis);
    return redeliveries.waiting();
  }

  /**
   * Selects messages for redelivery, so that the caller can fetch their bytes from the log. Each
   * selected message reserves consumer capacity until it is passed to {@link #redeliver}, {@link
   * #unreadable} or {@link #skip}.
   *
   * <p>While new messages are waiting, redeliveries get only part of the capacity. The caller
   * should therefore deliver new messages next, and then call this method again.
   */
  public long[] takeRedeliveries(int max, boolean newMessagesWait, long nowMillis) {
    redeliveries.promoteDue(nowMillis);
    boolean newWait = newMessagesWait && !order.stopsReading();
    long[] suspects = isolation.take(Math.min(max, window.allowed()));
    if (suspects.length > 0) {
      return suspects;
    } else if (dispatcher.isFiltering()) {
      return capacity() > 0
          ? redeliveries.takeFiltered(max, newWait, nowMillis)
          : Redeliveries.NOTHING;
    }
    return redeliveries.take(max, capacity(), newWait, nowMillis);
  }

  /**
   * Like {@link #takeRedeliveries}, but takes the oldest messages even if no consumer has capacity,
   * so that the caller can find expired ones.
   */
  public long[] takeOldest(int max) {
    return window.isPaused ? Redeliveries.NOTHING : redeliveries.takeOldest(max);
  }

  /**
   * Checks whether a message fetched for redelivery may be delivered now. If not, it is deferred
   * until it is due, skipped because it is for another channel or canceled, or queued for its
   * ordering key. These checks may have run when it was first read, but a power failure can lose
   * their results.
   *
   * @param dueMillis when it is due, if it was published as deferred; otherwise 0
   */
  public boolean admit(long offset, boolean isForIt, long dueMillis, long nowMillis) {
    return fetched.admit(offset, isForIt, dueMillis, nowMillis);
  }

  /**
   * Delivers a fetched message, if a consumer has capacity.
   *
   * @param publishedMillis when it was published or, if it was deferred, when it was due
   */
  public Redelivery redeliver(
      long offset, long publishedMillis, long nowMillis, RedeliverySink sink) {
    return fetched.redeliver(offset, publishedMillis, nowMillis, sink);
  }

  /**
   * Sets aside a message that could not be fetched. It still blocks later messages with its key and
   * keeps its attempt count, but it uses no capacity.
   */
  public void unreadable(long offset) {
    fetched.unreadable(offset);
  }

  /** Resumes all work that was set aside because offsets in {@code [from, to)} were unreadable. */
  public void readable(long from, long to) {
    redeliveries.unreadable.drain(
        from, to, offset -> redeliveries.putBack(offset, messages.find(offset)));
    deadLetters.readable(from, to);
    parked.readable(from, to);
    order.readable();
  }

  /** Finishes a message whose bytes turned out to be damaged or missing. */
  public boolean skip(long offset) {
    return fetched.skip(offset);
  }

  public PendingDeadLetters deadLetters() {
    return deadLetters;
  }

  /** The deferred messages that are not loaded into memory yet. The ledger's counts omit them. */
  public ParkedMessages parked() {
    return parked;
  }

  public KeyOrder order() {
    return order;
  }

  public Reminders reminders() {
    return reminders;
  }

  /** Defers a message that was taken from {@link #deadLetters} and resets its attempt count. */
  public void deferAsNew(long offset, long dueMillis) {
    if (deadLetters.isInProgress(offset)) {
      redeliveries.deferAsNew(offset, dueMillis);
      changes.changed(offset);
    }
  }

  /**
   * Returns all pending dead letters to the channel, because the dead-letter topic rejects them.
   * Messages that were blocking their ordering key do so again. The others are redelivered without
   * raising their attempt count, because go-nsq and pynsq discard a message with too many attempts.
   */
  public void returnDeadLetters() {
    for (long offset : deadLetters.take(Integer.MAX_VALUE)) {
      if (!deadLetters.blockAgain(offset)) {
        int slot = messages.find(offset);
        int failures = deadLetters.beforeLastAttempt(messages.failures(slot));
        redeliveries.release(offset, Math.max(0, messages.attempts(slot) - 1));
        messages.slots(slot).failures[UnfinishedMessages.index(slot)] = (char) failures;
        deadLetters.forgetReason(offset);
        changes.changed(offset);
      }
    }
  }

  /**
   * Cancels a deferred message, so that it is never delivered.
   *
   * @param dueMillis when it is due, if it was published as deferred; otherwise 0
   * @return false if it is not deferred, or if too many unread messages have been cancelled
   */
  public boolean cancel(long offset, long dueMillis, long nowMillis) {
    boolean isCancelled = removeDeferred(offset, dueMillis, nowMillis);
    if (isCancelled) {
      changes.outcomes.add(Outcome.CANCELED, offset, nowMillis);
    }
    return isCancelled;
  }

  private boolean removeDeferred(long offset, long dueMillis, long nowMillis) {
    if (parked.contains(offset, dueMillis)) {
      boolean isCancelled = dueMillis > nowMillis && parked.hasRoomToCancel();
      if (isCancelled) {
        parked.cancel(offset);
      }
      return isCancelled;
    }
    boolean isDeferred =
        offset >= messages.end()
            ? dueMillis > nowMillis || cancelledUnread().contains(offset)
            : messages.state(messages.find(offset)) == DEFERRED
                || (dueMillis > nowMillis && waitsUntried(offset));
    return isDeferred && remove(offset);
  }

  /** Whether a message of an ordered channel is unfinished and was never delivered. */
  private boolean waitsUntried(long offset) {
    int slot = messages.find(offset);
    return order.waiting.contains(offset)
        || (order.isOn() && messages.state(slot) != FINISHED && !messages.wasDelivered(slot));
  }

  /**
   * Finishes a waiting, blocked or unread message, so that it is never delivered.
   *
   * @param atMillis the time to show in the message's trace; 0 = unknown
   * @return false if it is in another state, or if too many unread messages have been dropped
   */
  public boolean drop(long offset, Outcome why, long atMillis) {
    boolean isDropped = remove(offset);
    if (isDropped) {
      changes.outcomes.add(why, offset, atMillis);
    }
    return isDropped;
  }

  /** Like {@link #drop}, but the caller records the outcome. */
  boolean remove(long offset) {
    return offset >= messages.end()
        ? newMessages.cancel(offset)
        : order.drop(offset) || redeliveries.drop(offset, changes);
  }

  /**
   * Retries or dead-letters a failed message that blocks its ordering key. A retry is delivered as
   * attempt 1, because go-nsq and pynsq discard a message with too many attempts.
   *
   * @return false if the message is not blocking its key
   */
  public boolean unblock(long offset, boolean isRetry) {
    if (!deadLetters.isBlocked(offset)) {
      return false;
    } else if (isRetry) {
      messages.replace(messages.find(offset), WAITING, 0, -1, 0, 0);
      deadLetters.forgetReason(offset);
      redeliveries.resume(offset);
      changes.changed(offset);
    } else {
      deadLetters.unblock(offset);
    }
    return true;
  }

  // ---- FIN, REQ and TOUCH

  /** Handles FIN; returns false if this consumer does not have the message in flight. */
  public boolean finish(long consumer, long offset) {
    return window.finish(consumer, offset);
  }

  /**
   * Handles a FIN that comes after its timeout; returns whether it counts. It does from the third
   * timeout on, unlike in nsqd. Otherwise, a job that always outlasts its timeout would be repeated
   * forever, because shared losses bring no client to give up.
   */
  public boolean finishLate(long consumer, long offset) {
    return window.finishLate(dispatcher.find(consumer), offset);
  }

  /** Dead-letters an in-flight message that its client may have abandoned with a FIN. */
  public void deadLetterAbandoned(long offset) {
    window.giveUp(offset);
    int slot = messages.find(offset);
    deadLetters.add(
        offset, messages.slots(slot), UnfinishedMessages.index(slot), DeadLetterReason.GAVE_UP);
  }

  /** Like {@link #deadLetterAbandoned}, but the message starts again at attempt 1. */
  public void retryAbandoned(long offset, long dueMillis) {
    window.giveUp(offset);
    redeliveries.deferAsNew(offset, dueMillis);
  }

  /**
   * Handles REQ. Without a delay, the message goes to the end of the queue; otherwise it is
   * deferred. A failure reason is recorded in the dead letter.
   *
   * @param attemptsMax dead-letters the message after this many failed deliveries, even if the
   *     channel's limit is higher
   * @return false if the message is not in flight to this consumer, or too many are deferred
   */
  public boolean requeue(
      long consumer, long offset, long delayMillis, int attemptsMax, String why, long nowMillis) {
    Report report =
        why.isEmpty() && isInFlight(consumer, offset) ? deadLetters.report(offset) : null;
    if (report != null) {
      int limit = Math.min(attemptsMax, report.attemptsMax());
      return requeue(consumer, offset, delayMillis, limit, report.why(), nowMillis);
    }
    boolean isDone = window.requeue(consumer, offset, delayMillis, attemptsMax, nowMillis);
    if (isDone && !why.isEmpty()) {
      deadLetters.recordReason(offset, why, redeliveries.pressure);
    }
    return isDone;
  }

  /** Shortens a requeue delay that no application has chosen, if the message holds up its key. */
  public long defaultDelay(long offset, long delayMillis) {
    return window.defaultDelay(offset, delayMillis);
  }

  /**
   * Keeps the current delivery of an in-flight message from counting as a failure, if it ends with
   * a plain REQ, a timeout or a disconnect. The message then waits only as long as that REQ asks.
   */
  public void postpone(long offset) {
    deadLetters.forgetReason(offset);
    int slot = messages.find(offset);
    messages.losses(slot, messages.losses(slot) | Losses.POSTPONED);
  }

  /**
   * Attaches a non-empty failure reason and an attempt limit to an in-flight message. They take
   * effect if this delivery ends with a REQ, a timeout or a disconnect.
   */
  public void reportFailure(long offset, int attemptsMax, String why) {
    deadLetters.report(offset, why, attemptsMax, redeliveries.pressure);
  }

  public boolean isInFlight(long consumer, long offset) {
    return window.isInFlight(consumer, offset);
  }

  /** Whether the message is in flight to this consumer, which owes no earlier answer for it. */
  public boolean isAnswerUnambiguous(long consumer, long offset) {
    return window.isAnswerUnambiguous(consumer, offset);
  }

  /** The attempts that this consumer was shown, if it has the message in flight; otherwise 0. */
  public int attempts(long consumer, long offset) {
    return window.attempts(consumer, offset);
  }

  /** The highest attempt count that a consumer was shown since this ledger was created. */
  public int highestAttempt() {
    return window.highestAttempt;
  }

  /** Handles TOUCH: restarts the timeout, up to a maximum of max-msg-timeout after delivery. */
  public boolean touch(long consumer, long offset, long nowMillis) {
    return window.touch(consumer, offset, nowMillis);
  }

  // ---- time

  /** Requeues timed-out messages and deferred messages that are due. Returns their number. */
  public int expire(long nowMillis) {
    dispatcher.slow.timeIs(nowMillis);
    return redeliveries.promoteDue(nowMillis) + window.expire(nowMillis);
  }

  /**
   * When to call {@link #expire} and try to deliver again; Long.MAX_VALUE = never. Returns 0 if
   * requeued messages are waiting and new messages have left some consumer capacity unused.
   */
  public long nextWakeMillis() {
    if (isolation.isStale) {
      return 0;
    } else if (isAllInFlight()) {
      return window.nextWakeMillis();
    } else if (redeliveries.hasUnusedCapacity(capacity())) {
      return 0;
    }
    long due = Math.min(redeliveries.deferred.nextDueMillis(), parked.nextWakeMillis(isPaused()));
    return Math.min(window.nextWakeMillis(), due);
  }

  // ---- empty, seek and flush

  /** Drops all messages below {@code upTo}, in any state; later FINs for them fail. */
  public void empty(long upTo) {
    removeBelow(upTo, Outcome.EMPTIED);
  }

  /** Drops those of these messages that are unread. Earlier ones are still delivered. */
  public void emptyUnread(OffsetRanges offsets) {
    OffsetRanges unread = unreadWithin(offsets, Long.MAX_VALUE);
    changes.outcomes.add(Outcome.EMPTIED, unread);
    newMessages.cancel(unread);
  }

  private void removeBelow(long upTo, Outcome why) {
    recordRemoval(why, 0, upTo);
    order.removeBelow(upTo);
    window.remove(offset -> offset < upTo);
    messages.skipTo(upTo);
    parked.removeBelow(upTo);
    newMessages.emptied(upTo);
  }

  /**
   * Drops all messages below {@code upTo}, as {@link #empty} does, because the topic is full.
   *
   * @param foreign unread messages addressed to other channels, which count as skipped
   * @return the number of this channel's unfinished messages that were dropped
   */
  public long dropBelow(long upTo, OffsetRanges foreign) {
    long notForIt = newMessages.skip(foreign.within(messages.end(), upTo));
    long unfinished = seekEffect(Seek.skipTo(upTo)).skipped() - notForIt;
    removeBelow(upTo, Outcome.DROPPED);
    changes.droppedCount += unfinished;
    return unfinished;
  }

  /** Records {@code why} for the unfinished messages in a range that is about to be removed. */
  private void recordRemoval(Outcome why, long from, long to) {
    long end = Math.min(to, readOffset());
    if (from < end) {
      LedgerView view = view();
      for (long at = view.nextUnfinished(from); at < end; at = view.nextUnfinished(at + 1)) {
        changes.outcomes.add(why, at, 0);
      }
      for (DeferredSpan span : DeferredSpan.within(parked.spans(), from, end)) {
        // If consumers have finished some messages in this range, we do not know which ones. In
        // that case, record ENDED ("finished or removed") for the whole range.
        boolean isSolid = !span.isEstimate() && span.count() == span.to() - span.from();
        changes.outcomes.add(
            isSolid ? why : Outcome.ENDED, OffsetRanges.of(span.from(), span.to()));
      }
    }
    long unreadFrom = Math.max(from, readOffset());
    if (unreadFrom < to) {
      changes.outcomes.add(why, cancelledUnread().gapsWithin(unreadFrom, to));
    }
  }

  /**
   * Finishes permanently lost messages that the channel has already read; later FINs for them fail.
   * The caller skips the unread ones when it reaches them.
   *
   * @param offsets all lost offsets of the partition
   */
  public void lose(OffsetRanges offsets) {
    lost = offsets;
    for (int range = 0; range < offsets.rangeCount(); range++) {
      recordRemoval(Outcome.LOST, offsets.start(range), Math.min(offsets.end(range), readOffset()));
    }
    long[] slotted = slottedWithin(offsets);
    long[] queuedFirst = order.remove(offsets, slotted);
    window.remove(offsets::contains);
    LongStream.of(queuedFirst).forEach(changes::finished);
    parked.remove(offsets);
  }

  /** The offsets passed to the last call of {@link #lose}. */
  public OffsetRanges lost() {
    return lost;
  }

  /** How many of these messages have been read and are unfinished; deferred ones are estimated. */
  public long unfinishedWithin(OffsetRanges offsets) {
    return slottedWithin(offsets).length
        + order.waiting.within(offsets).offsetCount()
        + parked.countWithin(offsets);
  }

  /** The given offsets that are unread, not cancelled, and below {@code upTo}. */
  public OffsetRanges unreadWithin(OffsetRanges offsets, long upTo) {
    OffsetRanges unread = offsets.within(readOffset(), upTo);
    return unread.without(cancelledUnread());
  }

  private long[] slottedWithin(OffsetRanges offsets) {
    LongStream.Builder found = LongStream.builder();
    messages.forEach(
        (offset, slots, index) -> {
          if (offsets.contains(offset)) {
            found.add(offset);
          }
        });
    return found.build().toArray();
  }

  public SeekEffect seekEffect(Seek seek) {
    return SeekEffect.of(this, seek);
  }

  /**
   * Moves the channel's read position. Messages that become unread are delivered as attempt 1. If a
   * rewound or skipped message is in flight, its FIN fails, unless the consumer has received the
   * message again.
   *
   * <p>Call this only when the seek has been stored and no flush is in progress, because the flush
   * would restore the old position.
   */
  public void seek(Seek seek) {
    if (seek.isRewind() && seek.offset() > readOffset()) {
      throw new IllegalArgumentException(
          "cannot rewind from " + readOffset() + " to " + seek.offset());
    }
    if (!seek.isRewind()) {
      recordRemoval(Outcome.SKIPPED, 0, seek.offset());
    }
    parked.removeFrom(seek.keptTo());
    window.remove(offset -> offset >= seek.keptTo());
    redeliveries.restarted();
    messages.restartAt(seek.offset());
    order.removeFrom(seek.keptTo());
    newMessages.cancelled = OffsetRanges.EMPTY;
    changes.restarted(seek);
    if (seek.earlier() == Seek.Earlier.RETRIED) {
      window.retryAll();
    }
  }

  public boolean hasChanges() {
    return changes.isPresent();
  }

  /**
   * Starts a flush: returns all changes since the last confirmed one, or null if there are none or
   * a flush is in progress. Report the outcome with {@link #deltaConfirmed} or {@link
   * #deltaFailed}.
   */
  public CursorAdvanced delta() {
    messages.shrink();
    redeliveries.shrink();
    deadLetters.shrink();
    reminders.shrink();
    return changes.begin(counters());
  }

  public void deltaConfirmed() {
    changes.confirmed();
  }

  /** The flush failed; its changes become part of the next one. */
  public void deltaFailed() {
    changes.failed();
  }

  // ---- tracing and inspection

  /** Sets the observer for tracing; null removes it. */
  public void observer(MessageObserver observer) {
    changes.observer = observer;
  }

  /** Records that a FIN may have meant giving up, although the message stays finished. */
  public void gaveUp(long offset, long nowMillis) {
    changes.outcomes.add(Outcome.GAVE_UP, offset, nowMillis);
  }

  public LedgerView view() {
    return new LedgerView(this);
  }

  // ---- counts

  /** The next unread offset. */
  public long readOffset() {
    return messages.end();
  }

  /** The unread messages that were cancelled or dropped. */
  public OffsetRanges cancelledUnread() {
    return newMessages.cancelled;
  }

  /** All messages below this offset are finished. */
  public long ackFloor() {
    return Math.min(messages.floor(), Math.min(parked.floor(), order.waiting.first()));
  }

  /** The first offset that is neither finished nor deferred. May scan all unfinished messages. */
  public long oldestDue() {
    long first = messages.count(DEFERRED) == 0 ? messages.floor() : messages.firstExcept(DEFERRED);
    return Math.min(first, order.waiting.first());
  }

  public boolean isPaused() {
    return window.isPaused;
  }

  /** Makes {@link #offer} stop early, after at least one message, while this condition is true. */
  public void yieldWhen(BooleanSupplier condition) {
    dispatcher.yieldsWhen = condition;
  }

  /** Counts the messages that have been read and are not in flight, deferred or finished. */
  public int waitingCount() {
    return readyCount()
        + redeliveries.unreadable.size()
        + order.stalledCount()
        + messages.count(SPENT)
        + deadLetters.inProgress();
  }

  /** Messages that have been read and wait only for a consumer, including those being fetched. */
  public int readyCount() {
    return messages.count(WAITING) + messages.count(FETCHING) - redeliveries.unreadable.size();
  }

  public int deferredCount() {
    return messages.count(DEFERRED);
  }

  /** Whether no message that has been read is waiting, deferred or being dead-lettered. */
  public boolean isAllInFlight() {
    return window.count() == messages.count() && parked.isEmpty() && order.waiting.isEmpty();
  }

  /** Whether messages wait to be published to the dead-letter topic. */
  public boolean hasDeadLetters() {
    return messages.count(SPENT) > 0;
  }

  public int inFlightCount() {
    return window.count();
  }

  /** The number of messages that this consumer has in flight; 0 for an unknown consumer. */
  public int inFlightCount(long consumer) {
    ConsumerShare share = dispatcher.find(consumer);
    return share == null ? 0 : share.inFlight;
  }

  public int consumerCount() {
    return dispatcher.consumerCount();
  }

  /** Requeues and timeouts since the channel was created. */
  public Counters counters() {
    return new Counters(
        recoveredCounters.requeued() + window.requeues,
        recoveredCounters.timedOut() + window.timeouts,
        redeliveries.longestDelayMillis,
        pacedMillis);
  }

  public long timeoutCount() {
    return window.timeouts;
  }

  public long requeueCount() {
    return window.requeues;
  }

  /** Number of messages finished without delivery because of sample rates or filters. */
  public long unwantedCount() {
    return newMessages.unwantedCount;
  }

  public long finishCount() {
    return window.finishes;
  }

  /** Number of unfinished messages that the channel has dropped since it was created. */
  public long droppedCount() {
    return changes.droppedCount;
  }

  /** Number of messages dead-lettered since the channel was created. */
  public long deadLetteredCount() {
    return changes.dead.count();
  }

  /** Number of messages for other channels that this channel has skipped since it was created. */
  public long skippedCount() {
    return changes.skipped.count();
  }

  /** Number of messages that have expired since the channel was created. */
  public long expiredCount() {
    return changes.expired.count();
  }
}
