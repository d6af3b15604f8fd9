package io.herald.broker.delivery;

import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.BLOCKED;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.DEFERRED;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.FETCHING;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.SPENT;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.WAITING;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.WAITING_FOR_KEY;

import io.herald.broker.delivery.UnfinishedMessages.MessageSlots;
import io.herald.persistence.cursor.BlockedReasons;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.Lease;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.cursor.PendingMessages;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.LongPredicate;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Messages that have been read and are waiting: requeued messages in order, deferred messages until
 * they are due, and messages whose bytes are being fetched.
 *
 * <p>As in nsqd, a message that is requeued or becomes due is queued after the unread messages
 * published before that moment, so it cannot starve the backlog. Three things differ from nsqd:
 *
 * <ul>
 *   <li>Each failed redelivery lets {@value #OTHERS_PER_FAILURE} other messages go first, if any
 *       are waiting. Messages that fail repeatedly thus get 1% of the deliveries, however many
 *       there are, and a consumer in backoff, which tries one message at a time, can recover.
 *   <li>After {@value #WAIT_MILLIS_MAX} ms, a message skips ahead of the unread messages.
 *   <li>In an ordered channel, messages do not wait behind the backlog, because that would also
 *       delay all later messages with the same key.
 * </ul>
 */
final class Redeliveries {
  static final int OTHERS_PER_FAILURE = 99;
  static final long WAIT_MILLIS_MAX = 600_000;
  static final long[] NOTHING = {};

  /** With this many waiting messages and dead letters, no new messages are delivered. */
  static final int WAITING_MAX = 1_000_000;

  /**
   * To save memory, recovery loads at most this many unfinished messages in full, and only the
   * offsets of the rest. Messages with stored attempts or a due time are always loaded in full.
   */
  private static final int RECOVERED_MAX = UnfinishedMessages.RING_MAX;

  /** Queued messages, plus those set aside because no ready consumer's filter matches them. */
  private static final class Line {
    final RequeuedQueue queue = new RequeuedQueue();
    final SetAside aside = new SetAside();

    long heapBytes() {
      return queue.heapBytes() + aside.heapBytes();
    }
  }

  private final UnfinishedMessages messages;
  private final PendingDeadLetters deadLetters;
  private final Dispatcher dispatcher;
  private final Line untried = new Line(); // waiting messages that were never delivered
  private final Line failed = new Line();

  /** Suspects whose turn has come, by group size; {@link Isolation} delivers them. */
  final NavigableMap<Integer, SetAside> suspects = new TreeMap<>();

  final DeferredQueue deferred = new DeferredQueue();

  /** Messages that could not be read from the log. Their state remains FETCHING. */
  final RequeuedQueue unreadable = new RequeuedQueue();

  MemoryPressure pressure = MemoryPressure.NONE;
  private long nowMillis; // the latest known time
  int untriedDeferred; // deferred messages that were never delivered
  boolean isClockTrusted;
  long longestDelayMillis;
  private long othersFirst; // deliveries to make before a failed message is retried
  private long readMillis; // publish time of the last batch read from the log
  private boolean isTurnOfNew; // with filters, new messages and redeliveries take turns
  private boolean newStuck; // new messages are waiting, but do not use the free capacity

  Redeliveries(UnfinishedMessages messages, PendingDeadLetters deadLetters, Dispatcher dispatcher) {
    this.messages = messages;
    this.deadLetters = deadLetters;
    this.dispatcher = dispatcher;
  }

  /** Restores the unfinished messages from the stored cursor. Leased ones are left FETCHING. */
  void recover(CursorState cursor, KeyOrder order) {
    longestDelayMillis = cursor.counters().longestDelayMillis();
    int slotsLeft = dispatcher.isOrdered ? 0 : RECOVERED_MAX;
    OffsetRanges unfinished = cursor.unfinished();
    PendingMessages pending = cursor.pending();
    Set<Long> leased = cursor.leases().stream().map(Lease::offset).collect(Collectors.toSet());
    int next = 0;
    for (int range = 0; range < unfinished.rangeCount(); range++) {
      for (long offset = unfinished.start(range); offset < unfinished.end(range); offset++) {
        boolean isListed = next < pending.size() && pending.offset(next) == offset;
        boolean isLeased = !leased.isEmpty() && leased.contains(offset);
        if (!isListed && !isLeased && slotsLeft <= 0) {
          order.waiting.add(offset);
          continue;
        }
        slotsLeft -= isListed ? 0 : 1;
        int attempts = isListed ? pending.attempts(next) : PendingMessages.DEFAULT_ATTEMPTS;
        int failures = isListed ? pending.failures(next) : 0;
        long due = isListed ? pending.dueMillis(next) : 0;
        next += isListed ? 1 : 0;
        messages.appendRecovered(offset, due > 0 ? DEFERRED : WAITING, attempts, failures, due);
        messages.losses(messages.find(offset), due > 0 && attempts > 0 ? Losses.DELIVERED : 0);
        if (due == BlockedReasons.BLOCKED_DUE_MILLIS) {
          deadLetters.recoverBlocked(offset, cursor.reasons().byOffset().get(offset));
        } else if (due > 0) {
          defer(offset, due);
        } else if (isLeased) {
          messages.state(messages.find(offset), FETCHING);
        } else {
          line(offset).queue.addLast(offset);
        }
      }
    }
    messages.skipTo(cursor.readTo());
    order.recovered();
  }

  int waiting() {
    return messages.count(WAITING);
  }

  boolean isFull() {
    return waiting() + unreadable.size() + messages.count(SPENT) + messages.count(BLOCKED)
            >= WAITING_MAX
        || roomForNew() <= 0;
  }

  /** How many more new messages, other than deferred ones, the memory pressure allows. */
  int roomForNew() {
    return pressure.activeMax - (messages.count() - messages.count(DEFERRED));
  }

  /** Whether one more message may be deferred by REQ. */
  boolean hasRoomToDefer(int max) {
    return requeuedDeferred() < Math.min(max, pressure.deferredMax);
  }

  /** Messages that wait for the delay of a REQ. */
  int requeuedDeferred() {
    return deferred.size() - untriedDeferred;
  }

  /** Expires the given messages if they are still waiting for the delay of a REQ. */
  void expireRequeued(long[] offsets, CursorChanges changes) {
    for (long offset : offsets) {
      int slot = messages.find(offset);
      if (messages.state(slot) == DEFERRED && messages.attempts(slot) > 0) {
        messages.finish(slot);
        changes.finished(offset);
        changes.expired(offset, offset + 1);
      }
    }
    deferred.removeIf(offset -> messages.state(messages.find(offset)) != DEFERRED);
  }

  /** Counts the queued messages that were never delivered. */
  int untriedQueued() {
    return untried.queue.size();
  }

  /** Deferred and waiting messages that were never delivered. */
  int untriedCount() {
    return untriedDeferred + untried.queue.size() + untried.aside.size();
  }

  /**
   * Whether to load more deferred messages from the log. True if fewer than {@code count / 2} are
   * queued for their first delivery, unless too many messages are waiting for a consumer with a
   * matching filter.
   */
  boolean needsUntried(int count) {
    return 2 * untried.queue.size() < count
        && untried.aside.size() < Math.min(SetAside.MAX, pressure.activeMax);
  }

  long heapBytes() {
    return deferred.heapBytes()
        + unreadable.heapBytes()
        + untried.heapBytes()
        + failed.heapBytes()
        + (suspects.isEmpty()
            ? 0
            : suspects.values().stream().mapToLong(SetAside::heapBytes).sum());
  }

  void shrink() {
    deferred.shrink();
    unreadable.shrink();
    suspects.values().removeIf(each -> each.size() == 0);
    for (Line line : List.of(untried, failed)) {
      line.queue.shrink();
      line.aside.shrink();
    }
  }

  private int queued() {
    return untried.queue.size() + failed.queue.size();
  }

  private Line line(long offset) {
    return messages.attempts(messages.find(offset)) == 0 ? untried : failed;
  }

  boolean hasRoomAside() {
    return waiting() < SetAside.MAX && roomForNew() > 0;
  }

  /** Sets a waiting message aside for the consumers whose filters match it. */
  void setAside(long offset, long passed) {
    line(offset).aside.add(offset, passed);
  }

  /** Whether any waiting messages may match this filter. */
  boolean isAnyFor(int filter) {
    return queued() > 0 || untried.aside.isAny(filter) || failed.aside.isAny(filter);
  }

  /** Re-offers all messages that were set aside, because the filters or settings have changed. */
  void reconsider() {
    untried.aside.moveTo(untried.queue);
    suspects.values().forEach(each -> each.moveTo(failed.queue));
    failed.aside.moveTo(failed.queue);
  }

  /** Like {@link #putAside}, for a suspect. */
  void putAsideSuspect(long offset, int slot, long passed) {
    messages.state(slot, WAITING);
    long filters = dispatcher.isFiltering() ? passed : 1; // 1 is the bit of "no filter"
    int group = Losses.group(messages.losses(slot));
    suspects.computeIfAbsent(group, any -> new SetAside()).add(offset, filters);
  }

  long[] firstWaiting(int max) {
    return Stream.concat(
            suspects.values().stream().map(each -> each.first(max)),
            Stream.of(
                untried.queue.first(max),
                failed.queue.first(max),
                untried.aside.first(max),
                failed.aside.first(max)))
        .flatMapToLong(LongStream::of)
        .limit(Math.max(0, max))
        .toArray();
  }

  /** Queues a message for redelivery, or for dead-lettering if it has reached the attempt limit. */
  void requeue(long offset, MessageSlots slots, int index, DeadLetterReason reason) {
    if (deadLetters.isExhausted(slots.failures[index])) {
      deadLetters.add(offset, slots, index, reason);
    } else {
      messages.state(slots, index, WAITING);
      line(offset).queue.addLast(offset);
    }
  }

  /** Queues a message that is in no queue, such as one whose ordering key was just released. */
  void release(long offset, int attempts) {
    messages.replace(messages.find(offset), WAITING, attempts, -1, 0, nowMillis);
    (attempts == 0 ? untried : failed).queue.addLast(offset);
  }

  /** Queues a message that was blocked or waited for its key. */
  void resume(long offset) {
    messages.state(messages.find(offset), WAITING);
    line(offset).queue.addLast(offset);
  }

  void defer(long offset, long due) {
    deferred.add(offset, due);
    untriedDeferred += untried(offset);
  }

  /** 1 if the message was never delivered, otherwise 0. */
  private int untried(long offset) {
    return messages.attempts(messages.find(offset)) == 0 ? 1 : 0;
  }

  /**
   * Finishes a waiting message without delivering it. Unless it is deferred, this scans a queue.
   */
  boolean drop(long offset, CursorChanges changes) {
    int slot = messages.find(offset);
    switch (messages.state(slot)) {
      case DEFERRED -> {
        deferred.remove(offset);
        untriedDeferred -= untried(offset);
      }
      case WAITING -> removeWaiting(offset);
      case FETCHING -> {
        int before = unreadable.size();
        unreadable.remove(offset);
        if (unreadable.size() == before) {
          return false;
        }
      }
      case BLOCKED -> deadLetters.forgetReason(offset);
      case WAITING_FOR_KEY -> {} // the key's queue will skip the stale entry
      default -> {
        return false;
      }
    }
    messages.finish(slot);
    changes.finished(offset);
    return true;
  }

  private void removeWaiting(long offset) {
    Line line = line(offset);
    if (!line.aside.remove(offset)
        && suspects.values().stream().noneMatch(it -> it.remove(offset))) {
      line.queue.remove(offset);
    }
  }

  /**
   * Sets the attempt limit; 0 = none. Waiting messages that have reached the new limit are
   * dead-lettered. Messages that await dead-lettering only because of the former limit are
   * redelivered.
   */
  void limitAttempts(int max) {
    int formerMax = deadLetters.attemptsMax;
    deadLetters.attemptsMax = max;
    reconsider();
    for (int left = failed.queue.size(); left > 0; left--) {
      long offset = failed.queue.removeFirst();
      int slot = messages.find(offset);
      requeue(
          offset,
          messages.slots(slot),
          UnfinishedMessages.index(slot),
          DeadLetterReason.NOT_FINISHED);
    }
    for (long offset : deadLetters.takeUnspent(formerMax)) {
      messages.state(messages.find(offset), WAITING);
      failed.queue.addLast(offset);
    }
  }

  void noteDelay(long millis) {
    longestDelayMillis = Math.max(longestDelayMillis, millis);
  }

  void trustClock(boolean isTrusted, long now, CursorChanges changes) {
    isClockTrusted = isTrusted;
    deferred.changeDues(
        (offset, due) -> {
          if (capped(due, now) == due) {
            return due;
          }
          int slot = messages.find(offset);
          messages.slots(slot).time[UnfinishedMessages.index(slot)] = now;
          changes.changed(offset);
          return now;
        });
  }

  /** Returns {@code due}, or {@code now} if {@code due} must have come from a wrong clock. */
  long capped(long due, long now) {
    return isClockTrusted && due - now > Limits.plausibleDelayMillis(longestDelayMillis)
        ? now
        : due;
  }

  /** Defers a message and resets its attempt and failure counts. */
  void deferAsNew(long offset, long due) {
    messages.replace(messages.find(offset), DEFERRED, 0, -1, due, 0);
    defer(offset, due);
  }

  /** Moves due messages to the end of the queue; returns how many were moved. */
  int promoteDue(long now) {
    nowMillis = now;
    int promoted = 0;
    while (deferred.nextDueMillis() <= now) {
      long offset = deferred.removeFirst();
      untriedDeferred -= untried(offset);
      int slot = messages.find(offset);
      MessageSlots slots = messages.slots(slot);
      requeue(offset, slots, UnfinishedMessages.index(slot), DeadLetterReason.NOT_FINISHED);
      promoted++;
    }
    return promoted;
  }

  /** Records a failed delivery. If it was a redelivery, other messages go before the next retry. */
  void failed(int attempts) {
    othersFirst += attempts > 1 ? OTHERS_PER_FAILURE : 0;
  }

  /**
   * Records an attempt to deliver a batch of new messages. {@code areStuck} means that some remain
   * undelivered although consumers have free capacity.
   */
  void newOffered(int delivered, boolean areStuck, long publishedMillis) {
    othersDelivered(delivered);
    isTurnOfNew &= delivered == 0;
    newStuck = areStuck;
    readMillis = publishedMillis;
  }

  private void othersDelivered(int deliveries) {
    othersFirst = Math.max(0, othersFirst - deliveries);
  }

  /** Whether a message that has not failed would use free capacity. */
  boolean isFirstDeliveryWaiting(boolean newWaiting) {
    return (newWaiting && !newStuck) || hasUntried();
  }

  /** Whether queued redeliveries could use consumer capacity that new messages left unused. */
  boolean hasUnusedCapacity(int capacity) {
    return newStuck && capacity > 0 && (hasFailed() || hasUntried());
  }

  /** Takes the waiting messages to fetch and deliver next, up to the consumers' free capacity. */
  long[] take(int max, int capacity, boolean newWaiting, long now) {
    return fetching(fill(NOTHING, Math.min(max, capacity), newWaiting && !newStuck, now));
  }

  /**
   * Like {@link #take}, for consumers with filters. Takes queued messages regardless of capacity,
   * because a message must be read to find out which filters match it. While new messages are
   * waiting, every second call returns nothing, so that the new messages get a turn.
   */
  long[] takeFiltered(int max, boolean newWaiting, long now) {
    boolean newWait = newWaiting && !newStuck;
    isTurnOfNew = newWait && !isTurnOfNew;
    if (newWait && !isTurnOfNew) {
      return NOTHING;
    }
    long[] wanted = othersFirst > 0 ? NOTHING : failed.aside.take(max, dispatcher::spare);
    if (wanted.length == 0) {
      wanted = untried.aside.take(max, dispatcher::spare);
      boolean areFirst = othersFirst > 0 && wanted.length > 0;
      othersDelivered(wanted.length);
      if (areFirst) {
        return fetching(wanted);
      }
    }
    if (wanted.length == 0 && !newWait && untried.queue.size() == 0) {
      wanted = failed.aside.take(max, dispatcher::spare);
    }
    return fetching(fill(wanted, max, newWait, now));
  }

  /** Extends {@code taken} with the next queued messages, up to a total of {@code max}. */
  private long[] fill(long[] taken, int max, boolean newWait, long now) {
    int most = Math.max(taken.length, Math.min(max, taken.length + queued()));
    long[] filled = Arrays.copyOf(taken, most);
    int count = taken.length;
    for (Line next = next(newWait, now); count < most && next != null; next = next(newWait, now)) {
      filled[count++] = next.queue.removeFirst();
      othersDelivered(next == untried ? 1 : 0);
    }
    return count == most ? filled : Arrays.copyOf(filled, count);
  }

  /** The queue that supplies the next message; null if new messages are next. */
  private Line next(boolean newWait, long now) {
    boolean hasUntried = hasUntried();
    if (!newWait && !hasUntried) {
      othersFirst = untried.aside.size() == 0 ? 0 : othersFirst;
      return hasFailed() ? failed : null;
    }
    long untriedSince = hasUntried ? waitingSince(untried) : Long.MAX_VALUE;
    long failedSince = othersFirst > 0 || !hasFailed() ? Long.MAX_VALUE : waitingSince(failed);
    long since = Math.min(untriedSince, failedSince);
    long newSince = dispatcher.isOrdered ? Long.MAX_VALUE : readMillis;
    if (newWait && since >= newSince && since > now - WAIT_MILLIS_MAX) {
      return null;
    }
    return failedSince < untriedSince ? failed : untried;
  }

  boolean isAnyFailedWaiting() {
    return failed.queue.size() + failed.aside.size() > 0;
  }

  long firstQueued() {
    RequeuedQueue queue = hasFailed() ? failed.queue : untried.queue;
    return queue.size() == 0 ? Long.MAX_VALUE : queue.peek();
  }

  private boolean hasFailed() {
    return failed.queue.size() > 0;
  }

  private boolean hasUntried() {
    return untried.queue.size() > 0 && !dispatcher.waitsForSampler(untried.queue.peek());
  }

  /** The time at which a non-empty queue's first message was requeued or became due. */
  private long waitingSince(Line line) {
    int slot = messages.find(line.queue.peek());
    MessageSlots slots = messages.slots(slot);
    int i = UnfinishedMessages.index(slot);
    return Math.max(slots.delivered[i], slots.time[i]);
  }

  long[] fetching(long[] taken) {
    for (long offset : taken) {
      messages.state(messages.find(offset), FETCHING);
    }
    return taken;
  }

  /** Takes the oldest waiting messages regardless of capacity, so that their TTL can be checked. */
  long[] takeOldest(int max) {
    long[] oldest = messages.first(Math.min(max, waiting()), WAITING);
    for (long offset : oldest) {
      removeWaiting(offset);
    }
    return fetching(oldest);
  }

  void putBack(long offset, int slot) {
    messages.state(slot, WAITING);
    line(offset).queue.addFirst(offset);
  }

  /** Like {@link #putBack}, for a message that matches no consumer with spare capacity. */
  void putAside(long offset, int slot, long passed) {
    messages.state(slot, WAITING);
    line(offset).aside.add(offset, passed);
  }

  /** Resets the state that shares deliveries between new and failed messages, after a seek. */
  void restarted() {
    othersFirst = 0;
    readMillis = 0;
    newStuck = false;
  }

  void removeIf(LongPredicate isRemoved) {
    for (Line line : List.of(untried, failed)) {
      line.queue.removeIf(isRemoved);
      line.aside.removeIf(isRemoved);
    }
    suspects.values().forEach(each -> each.removeIf(isRemoved));
    deferred.removeIf(isRemoved);
    unreadable.removeIf(isRemoved);
    untriedDeferred = LongStream.of(deferred.all()).mapToInt(this::untried).sum();
  }
}
