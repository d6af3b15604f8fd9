package io.herald.broker.delivery;

import io.herald.broker.delivery.LedgerView.MessageState.Place;
import io.herald.broker.delivery.Outcomes.Ending;
import io.herald.broker.delivery.Outcomes.Outcome;
import io.herald.broker.delivery.UnfinishedMessages.MessageSlots;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.LongStream;

/** A read-only view of a ledger: the state of any message, and lists of messages by state. */
public final class LedgerView {
  private final ChannelLedger ledger;
  private final UnfinishedMessages messages;

  LedgerView(ChannelLedger ledger) {
    this.ledger = ledger;
    this.messages = ledger.messages;
  }

  /** The state of the message at this offset. An offset past the log's end counts as unread. */
  public MessageState at(long offset) {
    if (offset >= messages.end()) {
      return ledger.cancelledUnread().contains(offset)
          ? MessageState.FINISHED
          : MessageState.UNREAD;
    }
    int slot = messages.find(offset);
    Place place = place(messages.state(slot));
    if (place == Place.FINISHED) {
      return ledger.order.waiting.contains(offset)
          ? MessageState.WAITING_FOR_KEY
          : finished(offset);
    }
    MessageSlots slots = messages.slots(slot);
    int i = UnfinishedMessages.index(slot);
    int attempts = slots.attempts[i];
    if (place == Place.IN_FLIGHT) {
      long consumer = ledger.dispatcher.at(slots.consumer[i]).id;
      return new MessageState(place, attempts, consumer, slots.delivered[i], slots.time[i]);
    }
    return new MessageState(place, attempts, 0, 0, place == Place.DEFERRED ? slots.time[i] : 0);
  }

  /**
   * The first unread or unfinished offset at or after {@code from}. Ignores deferred messages that
   * are stored only in the log and are not tracked in memory.
   */
  public long nextUnfinished(long from) {
    return from >= messages.end()
        ? from
        : Math.min(messages.next(from), ledger.order.waiting.next(from));
  }

  /** How many more messages can be cancelled or dropped ahead of the read position. */
  public long roomForCancelled() {
    return ledger.newMessages.roomForCancelled();
  }

  private MessageState finished(long offset) {
    if (ledger.changes.dead.contains(offset)) {
      return MessageState.DEAD_LETTERED;
    }
    return ledger.changes.expired.contains(offset) ? MessageState.EXPIRED : MessageState.FINISHED;
  }

  /** The outcome of a message in the state {@link Place#FINISHED}, such as filtered or skipped. */
  public Ending ending(long offset) {
    CursorChanges changes = ledger.changes;
    Ending recorded = changes.outcomes.of(offset);
    boolean isUncertain =
        mayBeDeadLettered(offset)
            || changes.expired.hasForgotten(offset)
            || changes.skipped.hasForgotten(offset)
            || changes.skipped.contains(offset);
    return recorded.outcome() == Outcome.FINISHED && isUncertain ? Ending.UNKNOWN : recorded;
  }

  /** Whether a message is too old for {@link #at} to tell whether it was dead-lettered. */
  public boolean mayBeDeadLettered(long offset) {
    return ledger.changes.dead.hasForgotten(offset);
  }

  /** Up to {@code max} in-flight offsets, in ascending order. */
  public long[] inFlight(int max) {
    return messages.first(Math.min(max, ledger.window.count()), MessageSlots.IN_FLIGHT);
  }

  /** Up to {@code max} deferred offsets, ordered by due time. */
  public long[] deferred(int max) {
    return ledger.redeliveries.deferred.first(max);
  }

  /** Up to {@code max} offsets that await redelivery: those being fetched, then the queued ones. */
  public long[] waiting(int max) {
    int fetchingMax = Math.min(max, messages.count(MessageSlots.FETCHING));
    long[] fetching = messages.first(fetchingMax, MessageSlots.FETCHING);
    long[] requeued = ledger.redeliveries.firstWaiting(max - fetching.length);
    return LongStream.concat(LongStream.of(fetching), LongStream.of(requeued)).toArray();
  }

  /** The first message in the redelivery queues; Long.MAX_VALUE if they are empty. */
  public long nextRedelivery() {
    return ledger.redeliveries.firstQueued();
  }

  /** Whether a message has been read, is not parked or waiting for its key, and is unfinished. */
  public boolean isTracked(long offset) {
    return messages.state(messages.find(offset)) != MessageSlots.FINISHED;
  }

  /** The number of messages for which {@link #isTracked} is true. */
  public int trackedCount() {
    return messages.count();
  }

  /**
   * Up to {@code max} waiting or deferred offsets, in ascending order: those that have waited
   * longest or are due first, but none that is due after {@code untilMillis}. Scans all unfinished
   * messages.
   */
  public long[] upcoming(int max, long untilMillis) {
    LongStream.Builder offsets = LongStream.builder();
    LongStream.Builder times = LongStream.builder();
    messages.forEach(
        (offset, slots, i) -> {
          byte state = slots.state[i];
          long time = Math.max(slots.delivered[i], slots.time[i]);
          if (state == MessageSlots.WAITING
              || (state == MessageSlots.DEFERRED && time <= untilMillis)) {
            offsets.add(offset);
            times.add(time);
          }
        });
    return earliest(offsets.build().toArray(), times.build().toArray(), max);
  }

  /** The {@code max} offsets with the lowest times, in their given order. */
  private static long[] earliest(long[] offsets, long[] times, int max) {
    if (offsets.length <= max) {
      return offsets;
    }
    long[] sorted = times.clone();
    Arrays.sort(sorted);
    long cutoff = sorted[max];
    long ties = Arrays.stream(sorted, 0, max).filter(time -> time == cutoff).count();
    long[] earliest = new long[max];
    int count = 0;
    for (int n = 0; count < max; n++) {
      if (times[n] < cutoff || (times[n] == cutoff && ties-- > 0)) {
        earliest[count++] = offsets[n];
      }
    }
    return earliest;
  }

  public Ordering ordering() {
    return ledger.order.totals();
  }

  /**
   * How many messages consumers could process in parallel, including those in flight. An ordered
   * channel does not know the keys of unread messages, so while its consumers are busy, it assumes
   * that all unread messages could be processed in parallel.
   *
   * @param depth the channel's depth, which includes the unread messages
   */
  public long processable(long depth) {
    long allowed = (long) ledger.inFlightCount() + Math.max(0, ledger.window.room());
    long possible = ledger.order.processable(depth - ledger.waitingCount());
    if (ledger.isPaused()) {
      return ledger.inFlightCount();
    }
    return ledger.window.policy.maxInFlight() == 0 ? possible : Math.min(possible, allowed);
  }

  /** The failures of an in-flight message. */
  public int failures(long offset) {
    return messages.failures(messages.find(offset));
  }

  public Limits limits() {
    return ledger.limits;
  }

  /** The timeout of a consumer's messages. The consumer must exist. */
  public long timeoutMillis(long consumer) {
    return ledger.dispatcher.find(consumer).msgTimeoutMillis;
  }

  /** Whether no touch can extend the timeout of a message that is in flight. */
  public boolean isAtMaxTimeout(MessageState inFlight) {
    return inFlight.untilMillis() >= ledger.window.lastDeadline(inFlight.sinceMillis());
  }

  /**
   * Estimates how many messages of the channel's depth wait behind a blocked ordering key; 0 if no
   * key is blocked. To run in constant time, it also counts most messages that wait for other keys.
   */
  public long blockedDepth(long depth) {
    return ledger.order.blockedDepth(depth);
  }

  /** How many new messages had no key while the channel was ordered; redeliveries do not count. */
  public long unkeyedCount() {
    return ledger.newMessages.unkeyedCount;
  }

  /** Up to {@code max} keys: the blocked ones, then those with the most waiting messages. */
  public List<KeyQueue> busiestKeys(int max) {
    return ledger.order.busiest(max);
  }

  /** Up to {@code max} offsets that wait for their key, in ascending order. */
  public long[] waitingForKey(int max) {
    return ledger.order.firstWaiting(max);
  }

  /** Up to {@code max} blocked offsets, in ascending order. */
  public long[] blocked(int max) {
    return ledger.order.blocked(max);
  }

  /** Why a message is blocked or being dead-lettered; empty in other states. */
  public String failureReason(long offset) {
    PendingDeadLetters failed = ledger.deadLetters;
    return failed.isBlocked(offset) || failed.contains(offset) ? failed.why(offset) : "";
  }

  public LedgerCounts counts() {
    return new LedgerCounts.Audit(ledger).counts();
  }

  /** The key with the most waiting messages, whether or not it is blocked. */
  public Optional<KeyQueue> longestQueue() {
    return busiestKeys(ordering().blockedKeys() + 1).stream()
        .max(Comparator.comparingLong(KeyQueue::waiting));
  }

  private static Place place(byte state) {
    return switch (state) {
      case MessageSlots.IN_FLIGHT -> Place.IN_FLIGHT;
      case MessageSlots.WAITING -> Place.WAITING;
      case MessageSlots.WAITING_FOR_KEY -> Place.WAITING_FOR_KEY;
      case MessageSlots.BLOCKED -> Place.BLOCKED;
      case MessageSlots.FETCHING -> Place.FETCHING;
      case MessageSlots.DEFERRED -> Place.DEFERRED;
      case MessageSlots.SPENT, MessageSlots.DEAD_LETTERING -> Place.DEAD_LETTERING;
      default -> Place.FINISHED;
    };
  }

  /**
   * The state of ordered delivery; all zero in an unordered channel.
   *
   * @param activeKeys keys with an unfinished message that has been read
   * @param waitingForKey messages that have been read and wait for an earlier one with their key
   * @param blockedKeys keys whose message has failed and waits for an operator
   * @param isLimitReached whether reading has stopped because too many messages wait
   */
  public record Ordering(
      int activeKeys, long waitingForKey, int blockedKeys, boolean isLimitReached) {}

  /** One ordering key: its current message, and how many messages are queued behind it. */
  public record KeyQueue(long activeOffset, long waiting, boolean isBlocked) {}

  /**
   * The state of a message in a channel. Times are in epoch milliseconds, and fields that do not
   * apply are 0.
   *
   * @param sinceMillis when it was delivered, if it is in flight
   * @param untilMillis when it times out (in flight) or is due (deferred)
   */
  public record MessageState(
      Place place, int attempts, long consumer, long sinceMillis, long untilMillis) {

    /** The states; the package description shows the transitions. */
    public enum Place {
      UNREAD,
      /** Waiting for redelivery: requeued, timed out or due. */
      WAITING,
      /** Waiting for an earlier message with the same key. */
      WAITING_FOR_KEY,
      /** Has failed, and blocks its ordering key until an operator retries or skips it. */
      BLOCKED,
      /** Being read from the log for delivery. */
      FETCHING,
      IN_FLIGHT,
      DEFERRED,
      /** Being moved to the dead-letter topic. */
      DEAD_LETTERING,
      /** Will not be redelivered; {@link LedgerView#ending} tells why. */
      FINISHED,
      DEAD_LETTERED,
      /** Too old to be delivered. */
      EXPIRED
    }

    static final MessageState UNREAD = new MessageState(Place.UNREAD, 0, 0, 0, 0);
    static final MessageState WAITING_FOR_KEY = new MessageState(Place.WAITING_FOR_KEY, 0, 0, 0, 0);
    static final MessageState FINISHED = new MessageState(Place.FINISHED, 0, 0, 0, 0);
    static final MessageState DEAD_LETTERED = new MessageState(Place.DEAD_LETTERED, 0, 0, 0, 0);
    static final MessageState EXPIRED = new MessageState(Place.EXPIRED, 0, 0, 0, 0);
  }
}
