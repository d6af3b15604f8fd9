package io.herald.broker.delivery;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.delivery.LedgerView.MessageState.Place;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.protocol.message.MessageBatch.Deferrals;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongToIntFunction;
import java.util.function.LongUnaryOperator;
import java.util.stream.LongStream;

/**
 * The reference model for {@link ChannelLedger}: the delivery rules, written as plainly as
 * possible, with a map entry per message. Where the ledger has a choice, the model only validates
 * it.
 */
final class NaiveChannel {
  enum Where {
    IN_FLIGHT,
    WAITING,
    FETCHING,
    DEFERRED,
    PARKED,
    SPENT,
    DEAD_LETTERING
  }

  static final class Message {
    final long offset;
    Where where;
    int attempts;
    int failures;
    int sharedLosses; // since its last answer
    int group; // the most messages in flight with it, including itself; 0 = any number
    int turn; // the number of its delivery on the consumer
    boolean hasTimedOut;
    long due;
    long consumer;
    long deadline;
    long deliveredAt;
    DeadLetterReason reason;

    Message(long offset) {
      this.offset = offset;
    }

    Message copy() {
      Message copy = new Message(offset);
      copy.where = where;
      copy.attempts = attempts;
      copy.failures = failures;
      copy.due = due;
      return copy;
    }
  }

  static final class Consumer {
    final long id;
    final long msgTimeout;
    final int sampleRate;
    final List<Long> got = new ArrayList<>(); // including messages that are no longer in flight
    int readyCount;
    int inFlight;
    boolean isOutputFull;
    boolean isWithheld; // the ledger keeps it for suspects
    boolean isConfirmed; // its reservation
    boolean mayGiveUp;
    boolean hasTimedOut;
    int turns;
    int answeredTurn; // the latest delivery that it may have answered
    int surelyAnsweredTurn;
    final List<Integer> groups = new ArrayList<>(); // of its suspects in flight

    Consumer(long id, long msgTimeout, int sampleRate) {
      this.id = id;
      this.msgTimeout = msgTimeout;
      this.sampleRate = sampleRate;
    }

    int inFlightMax() {
      return groups.stream().reduce(readyCount, Math::min);
    }

    void answered(Message message) {
      answeredTurn = Math.max(answeredTurn, message.turn);
      surelyAnsweredTurn = Math.max(surelyAnsweredTurn, message.hasTimedOut ? 0 : message.turn);
    }
  }

  /**
   * The content of a flush: all unfinished messages below readTo, and the other tracked offsets.
   */
  record Flush(long readTo, TreeMap<Long, Message> unfinished, Remembered remembered) {
    static Flush from(long readTo) {
      return new Flush(readTo, new TreeMap<>(), new Remembered());
    }

    /** The stored state after all messages below the offset were dropped. */
    Flush emptied(long upTo) {
      unfinished.headMap(upTo).clear();
      remembered.cancelled.headSet(upTo).clear();
      long read = remembered.passCancelled(Math.max(readTo, upTo));
      return new Flush(read, unfinished, remembered);
    }
  }

  /** Offsets that will not be delivered and whose specific outcome is tracked. */
  static final class Remembered {
    final TreeSet<Long> dead = new TreeSet<>();
    final TreeSet<Long> expired = new TreeSet<>();
    final TreeSet<Long> skipped = new TreeSet<>();
    final TreeSet<Long> cancelled = new TreeSet<>(); // cancelled and not read yet
    long dropped;

    Remembered copy() {
      Remembered copy = new Remembered();
      copy.dead.addAll(dead);
      copy.expired.addAll(expired);
      copy.skipped.addAll(skipped);
      copy.cancelled.addAll(cancelled);
      copy.dropped = dropped;
      return copy;
    }

    /**
     * Discards the state at or after this offset, because those messages are unread again or no
     * longer exist.
     */
    void cutAt(long offset) {
      dead.tailSet(offset).clear();
      expired.tailSet(offset).clear();
      skipped.tailSet(offset).clear();
      cancelled.tailSet(offset).clear();
    }

    /** The number of retired messages for each outcome. */
    List<Long> counts() {
      return List.of((long) dead.size(), (long) expired.size(), dropped, (long) skipped.size());
    }

    /** The offset at which reading continues. */
    long passCancelled(long read) {
      long next = read;
      while (cancelled.remove(next)) {
        next++;
      }
      return next;
    }
  }

  /** In place of a message's due time: it is for another channel. */
  static final long FOREIGN = -1;

  final Limits limits;
  final List<Long> log = new ArrayList<>(); // due time of every published message, 0 = not deferred
  final List<Long> published = new ArrayList<>(); // publish times
  final Map<Long, Consumer> consumers = new HashMap<>();
  TreeMap<Long, Message> unfinished = new TreeMap<>();
  Deque<Long> queue = new ArrayDeque<>();
  Deque<Long> suspects = new ArrayDeque<>();
  Deque<Long> spent = new ArrayDeque<>();
  Remembered remembered = new Remembered();
  int attemptsMax;
  Policy policy = Policy.NONE;
  LongUnaryOperator chosenDue; // the ledger chooses the jitter of a retry
  LongToIntFunction chosenFailures; // after a loss whose cause the model cannot tell
  LongToIntFunction chosenGroup;
  long ttl;
  final Map<Where, Integer> counts = new HashMap<>();
  long read;
  boolean paused;
  long now;
  long timeouts;
  long sampledAway;

  Flush durable = Flush.from(0);
  Flush underWay;
  private long durablyEmptiedTo;

  NaiveChannel(Limits limits, long now) {
    this.limits = limits;
    this.now = now;
  }

  long tail() {
    return log.size();
  }

  boolean isForeign(long offset) {
    return offset < tail() && log.get((int) offset) == FOREIGN;
  }

  /** The end of a run of messages that are all for this channel, or all for others. */
  long runEnd(long from, boolean areForeign) {
    long end = from;
    while (end < tail() && isForeign(end) == areForeign) {
      end++;
    }
    return end;
  }

  /** Cancellations among these messages are discarded with them. */
  void passOver(long end) {
    skip(read, end);
    remembered.cancelled.headSet(end).clear();
    read = remembered.passCancelled(end);
  }

  /** Skips messages for another channel, except cancelled ones; returns how many. */
  private long skip(long from, long end) {
    List<Long> foreign =
        LongStream.range(from, end)
            .filter(offset -> isForeign(offset) && !remembered.cancelled.contains(offset))
            .boxed()
            .toList();
    remembered.skipped.addAll(foreign);
    return foreign.size();
  }

  /** All messages for another channel. */
  OffsetRanges foreign() {
    OffsetRanges.Builder all = new OffsetRanges.Builder(10);
    LongStream.range(0, tail()).filter(this::isForeign).forEach(at -> all.append(at, at + 1));
    return all.build();
  }

  int count(Where where) {
    return counts.getOrDefault(where, 0);
  }

  long floor() {
    return unfinished.isEmpty() ? read : unfinished.firstKey();
  }

  int capacity() {
    int spare = 0;
    for (Consumer consumer : consumers.values()) {
      spare +=
          consumer.isOutputFull || consumer.isWithheld
              ? 0
              : Math.max(0, consumer.inFlightMax() - consumer.inFlight);
    }
    int free = Math.min(spare, room()) - count(Where.FETCHING);
    return paused ? 0 : Math.max(0, free);
  }

  private int room() {
    int max = policy.maxInFlight();
    return max == 0 ? Integer.MAX_VALUE : max - count(Where.IN_FLIGHT);
  }

  boolean everyConsumerSamples() {
    return !consumers.isEmpty() && consumers.values().stream().allMatch(c -> c.sampleRate > 0);
  }

  void move(Message message, Where to) {
    if (message.where != null) {
      counts.merge(message.where, -1, Integer::sum);
    }
    if (message.where == Where.IN_FLIGHT) {
      consumers.get(message.consumer).inFlight--;
      consumers.get(message.consumer).groups.remove(Integer.valueOf(message.group));
    }
    message.where = to;
    if (to == null) {
      unfinished.remove(message.offset);
      return;
    }
    counts.merge(to, 1, Integer::sum);
    unfinished.put(message.offset, message);
  }

  boolean isTooOld(long offset) {
    long born = Math.max(published.get((int) offset), log.get((int) offset));
    return ttl > 0 && born + ttl <= now;
  }

  boolean isSpent(Message message) {
    return attemptsMax > 0 && message.failures >= attemptsMax;
  }

  /**
   * Checks what the ledger has made of a timeout or disconnect. It may charge a message only if
   * that was alone or overtaken, and must if the consumer's answers leave no doubt of it.
   */
  private void lose(Message message, DeadLetterReason reason, boolean isAlone) {
    Consumer consumer = consumers.get(message.consumer);
    boolean isTimeout = reason == DeadLetterReason.TIMED_OUT;
    boolean mayBeOwn = isAlone || (isTimeout && consumer.answeredTurn > message.turn);
    boolean isOwn =
        (isAlone && !consumer.hasTimedOut)
            || (isTimeout && consumer.surelyAnsweredTurn > message.turn);
    int added = chosenFailures.applyAsInt(message.offset) - message.failures;
    int most = message.group == 1 ? 1 + message.sharedLosses : 1;
    assertThat(added)
        .as("failures of %d", message.offset)
        .isBetween(isOwn ? 1 : 0, mayBeOwn ? most : 0);
    message.failures += added;
    message.sharedLosses += added == 0 ? 1 : 1 - added;
    message.hasTimedOut |= isTimeout;
    consumer.hasTimedOut |= isTimeout;
    if (added > 0) {
      retry(message, reason, 0);
    } else {
      toQueue(message, reason);
    }
    int group = chosenGroup.applyAsInt(message.offset);
    assertThat(group == 0 || message.group > 0 || message.sharedLosses >= 3).as("suspect").isTrue();
    message.group = group;
  }

  /** Ends a suspicion. The message must have left its consumer. */
  private static void clear(Message message) {
    message.sharedLosses = 0;
    message.group = 0;
  }

  void putAside(long offset) {
    assertThat(unfinished.get(offset).group).as("%d is a suspect", offset).isPositive();
    move(unfinished.get(offset), Where.WAITING);
    suspects.addLast(offset);
  }

  private void requeueSuspects() {
    suspects.stream()
        .sorted(Comparator.comparing(at -> unfinished.get(at).group))
        .forEach(queue::add);
    suspects.clear();
  }

  private static void checkGroup(Consumer consumer, Message message) {
    if (message.group > 0) {
      consumer.groups.add(message.group);
    } else {
      assertThat(consumer.isWithheld).as("%d goes to a held consumer", message.offset).isFalse();
    }
    assertThat(consumer.inFlight)
        .as("others with %d", message.offset)
        .isLessThan(consumer.inFlightMax());
    assertThat(message.group != 1 || consumer.isConfirmed).as("alone in all partitions").isTrue();
  }

  /** Checks that this consumer may get this message now, as this attempt. */
  void deliver(long consumerId, long offset, int attempts) {
    Consumer consumer = consumers.get(consumerId);
    if (paused || consumer.isOutputFull || consumer.inFlight >= consumer.readyCount) {
      throw new AssertionError(offset + " delivered to consumer " + consumerId + " without room");
    }
    assertThat(room()).as("room within max-in-flight").isPositive();
    if (isTooOld(offset) || remembered.cancelled.contains(offset)) {
      throw new AssertionError(offset + " is not to be delivered any more");
    }
    Message message = unfinished.get(offset);
    if (message == null) {
      if (offset < read || isForeign(offset) || log.get((int) offset) > now) {
        throw new AssertionError(offset + " is not new, or new but not yet due, or foreign");
      }
      message = new Message(offset);
    } else if (message.where != Where.FETCHING || message.due > now) {
      throw new AssertionError(offset + " is not to be redelivered now");
    }
    assertThat(isSpent(message)).as("%d may not be delivered so often", offset).isFalse();
    checkGroup(consumer, message);
    int shown = message.attempts++ == 0 ? 1 : Math.max(2, message.failures + 1);
    if (attempts != (consumer.mayGiveUp && attemptsMax > 0 ? Math.min(5, shown) : shown)) {
      throw new AssertionError(offset + " delivered as " + attempts + ", not " + shown);
    }
    message.turn = ++consumer.turns;
    move(message, Where.IN_FLIGHT);
    message.consumer = consumerId;
    message.due = 0;
    message.deliveredAt = now;
    message.deadline = now + consumer.msgTimeout;
    consumer.inFlight++;
    consumer.got.add(offset);
  }

  /** Which of these messages were published as deferred, and when they are due. */
  Deferrals deferrals(long base, int count) {
    List<Long> offsets = new ArrayList<>();
    for (long offset = base; offset < base + count; offset++) {
      if (log.get((int) offset) > 0) {
        offsets.add(offset);
      }
    }
    long[] deferred = offsets.stream().mapToLong(Long::longValue).toArray();
    long[] due = offsets.stream().mapToLong(offset -> log.get(offset.intValue())).toArray();
    return new Deferrals(deferred, due);
  }

  /**
   * Records how many messages the ledger accepted; those that it did not deliver are deferred or
   * dropped.
   */
  void taken(long base, int taken, ParkedMessages parked) {
    for (long offset = base; offset < base + taken; offset++) {
      if (unfinished.containsKey(offset) || remembered.cancelled.remove(offset)) {
        continue;
      }
      long due = log.get((int) offset);
      if (due > now || parked.contains(offset, due)) {
        Message message = new Message(offset);
        message.due = due;
        move(message, parked.contains(offset, due) ? Where.PARKED : Where.DEFERRED);
      } else if (isTooOld(offset)) {
        remembered.expired.add(offset);
      } else {
        assertThat(everyConsumerSamples()).as("%d may be sampled away", offset).isTrue();
        sampledAway++;
      }
    }
    read = remembered.passCancelled(base + taken);
  }

  /** The ledger chooses which messages it loads; it must then show them as deferred. */
  void loaded(LedgerView view) {
    for (Message message : List.copyOf(unfinished.values())) {
      if (message.where == Where.PARKED && view.at(message.offset).place() == Place.DEFERRED) {
        move(message, Where.DEFERRED);
      }
    }
  }

  private long deferredByRequeue() {
    return unfinished.values().stream()
        .filter(message -> message.where == Where.DEFERRED && message.attempts > 0)
        .count();
  }

  boolean isInFlight(long consumer, long offset) {
    Message message = unfinished.get(offset);
    return message != null && message.where == Where.IN_FLIGHT && message.consumer == consumer;
  }

  boolean finish(long consumer, long offset) {
    if (!isInFlight(consumer, offset)) {
      return false;
    }
    consumers.get(consumer).answered(unfinished.get(offset));
    move(unfinished.get(offset), null);
    return true;
  }

  void giveUp(long offset) {
    Message message = unfinished.get(offset);
    message.failures++;
    consumers.get(message.consumer).answered(message);
    toSpent(message, DeadLetterReason.GAVE_UP);
    clear(message);
  }

  /** A REQ for a failed delivery. */
  boolean requeue(long consumer, long offset, long delay, int attemptsMaxNow) {
    if (!isInFlight(consumer, offset)) {
      return false;
    }
    Message message = unfinished.get(offset);
    message.failures++;
    if (message.failures >= attemptsMaxNow) {
      toSpent(message, DeadLetterReason.REQUEUED);
    } else if (delay > 0 && !isSpent(message) && isFullOfDeferred()) {
      message.failures--;
      return false;
    } else {
      retry(message, DeadLetterReason.REQUEUED, Math.min(delay, limits.maxReqTimeoutMillis()));
    }
    consumers.get(consumer).answered(message);
    clear(message);
    return true;
  }

  /** A REQ that is no failure, for a message in flight. There must be room to defer it. */
  void postpone(long offset, long delay) {
    Message message = unfinished.get(offset);
    consumers.get(message.consumer).answered(message);
    comeBack(message, DeadLetterReason.REQUEUED, delay);
    clear(message);
  }

  private void comeBack(Message message, DeadLetterReason reason, long delay) {
    if (delay == 0 || isSpent(message)) {
      toQueue(message, reason);
    } else {
      message.due = now + delay;
      move(message, Where.DEFERRED);
    }
  }

  boolean isFullOfDeferred() {
    return count(Where.DEFERRED) >= limits.maxDeferred()
        && deferredByRequeue() >= limits.maxDeferred();
  }

  private void retry(Message message, DeadLetterReason reason, long requested) {
    if (policy.retries().min().isZero() || isSpent(message) || isFullOfDeferred()) {
      comeBack(message, reason, requested);
      return;
    }
    long max = policy.retries().max().toMillis();
    double exact =
        Math.min(
            (double) max, policy.retries().min().toMillis() * Math.pow(2, message.failures - 1));
    message.due = chosenDue.applyAsLong(message.offset);
    assertThat(message.due - now)
        .as("the wait of %d after %d failures", message.offset, message.failures)
        .isBetween(
            Math.max(requested, Math.min(max, Math.round(0.8 * exact))),
            Math.max(requested, Math.min(max, Math.round(1.2 * exact))));
    move(message, Where.DEFERRED);
  }

  boolean touch(long consumer, long offset) {
    if (!isInFlight(consumer, offset)) {
      return false;
    }
    Message message = unfinished.get(offset);
    long cap = policy.maxMsgTimeoutMillis();
    long last = message.deliveredAt + (cap > 0 ? cap : limits.maxMsgTimeoutMillis());
    long wanted = now + consumers.get(consumer).msgTimeout;
    message.deadline = Math.max(message.deadline, Math.min(wanted, last));
    return true;
  }

  int expire() {
    int freed = promote();
    for (Message message : new ArrayList<>(unfinished.values())) {
      if (message.where == Where.IN_FLIGHT && message.deadline <= now) {
        lose(message, DeadLetterReason.TIMED_OUT, consumers.get(message.consumer).inFlight == 1);
        timeouts++;
        freed++;
      }
    }
    return freed;
  }

  int promote() {
    if (count(Where.DEFERRED) == 0) {
      return 0;
    }
    List<Message> due = new ArrayList<>();
    for (Message message : unfinished.values()) {
      if (message.where == Where.DEFERRED && message.due <= now) {
        due.add(message);
      }
    }
    due.sort(Comparator.comparingLong((Message m) -> m.due).thenComparingLong(m -> m.offset));
    due.forEach(message -> toQueue(message, DeadLetterReason.NOT_FINISHED));
    return due.size();
  }

  private void toQueue(Message message, DeadLetterReason reason) {
    if (isSpent(message)) {
      toSpent(message, reason);
    } else {
      move(message, Where.WAITING);
      queue.addLast(message.offset);
    }
  }

  void toSpent(Message message, DeadLetterReason reason) {
    message.reason = reason;
    move(message, Where.SPENT);
    spent.addLast(message.offset);
  }

  void limitAttempts(int max) {
    List<Long> overLimit = spent.stream().filter(it -> isSpent(unfinished.get(it))).toList();
    attemptsMax = max;
    requeueSuspects();
    for (long offset : List.copyOf(queue)) {
      queue.remove(offset);
      toQueue(unfinished.get(offset), DeadLetterReason.NOT_FINISHED);
    }
    for (long offset : overLimit) {
      if (!isSpent(unfinished.get(offset))
          && unfinished.get(offset).reason != DeadLetterReason.GAVE_UP) {
        spent.remove(offset);
        toQueue(unfinished.get(offset), null);
      }
    }
  }

  void takeDeadLetters(long[] offsets) {
    for (long offset : offsets) {
      assertThat(spent.pollFirst()).as("first to be dead-lettered").isEqualTo(offset);
      move(unfinished.get(offset), Where.DEAD_LETTERING);
    }
  }

  boolean isDeadLettering(long offset) {
    Message message = unfinished.get(offset);
    return message != null && message.where == Where.DEAD_LETTERING;
  }

  void deadLetterLater(long offset) {
    move(unfinished.get(offset), Where.SPENT);
    spent.addFirst(offset);
  }

  void deferAsNew(long offset, long due) {
    Message message = unfinished.get(offset);
    message.attempts = 0;
    message.failures = 0;
    clear(message);
    message.due = due;
    move(message, Where.DEFERRED);
  }

  /** Only deferred messages, read or unread, can be cancelled. */
  boolean cancel(long offset) {
    Message message = unfinished.get(offset);
    if (message != null
        && (message.where == Where.DEFERRED
            || (message.where == Where.PARKED && message.due > now))) {
      move(message, null);
      return true;
    }
    if (offset < read || offset >= tail()) {
      return false;
    }
    if (remembered.cancelled.contains(offset)) {
      return true;
    }
    if (log.get((int) offset) <= now || remembered.cancelled.size() >= limits.maxDeferred()) {
      return false;
    }
    remembered.cancelled.add(offset);
    read = remembered.passCancelled(read);
    return true;
  }

  /** Waiting and unread messages can be dropped. */
  boolean drop(long offset) {
    Message message = unfinished.get(offset);
    if (message != null && message.where == Where.WAITING) {
      queue.remove(offset);
      suspects.remove(offset);
      move(message, null);
      return true;
    }
    if (message != null && message.where == Where.PARKED) {
      return false;
    }
    if (offset < read || remembered.cancelled.contains(offset)) {
      return cancel(offset);
    }
    if (remembered.cancelled.size() >= limits.maxDeferred()) {
      return false;
    }
    remembered.cancelled.add(offset);
    read = remembered.passCancelled(read);
    return true;
  }

  /** Fetches the oldest waiting messages, regardless of capacity. */
  void fetchOldest(long[] offsets, int max) {
    long[] waiting =
        unfinished.values().stream()
            .filter(message -> message.where == Where.WAITING)
            .mapToLong(message -> message.offset)
            .limit(paused ? 0 : max)
            .toArray();
    assertThat(offsets).isEqualTo(waiting);
    for (long offset : offsets) {
      suspects.remove(offset);
      queue.remove(offset);
      move(unfinished.get(offset), Where.FETCHING);
    }
  }

  void fetch(long[] offsets) {
    for (long offset : offsets) {
      boolean isUntried = isUntried(offset);
      long first = queue.stream().filter(at -> isUntried(at) == isUntried).findFirst().orElse(-1L);
      assertThat(first).as("first of those that wait like it").isEqualTo(offset);
      queue.remove(offset);
      move(unfinished.get(offset), Where.FETCHING);
    }
  }

  void fetchSuspect(long offset) {
    suspects.remove(offset);
    move(unfinished.get(offset), Where.FETCHING);
  }

  private boolean isUntried(long offset) {
    return unfinished.get(offset).attempts == 0;
  }

  boolean isFetching(long offset) {
    Message message = unfinished.get(offset);
    return message != null && message.where == Where.FETCHING;
  }

  void putBack(long offset) {
    move(unfinished.get(offset), Where.WAITING);
    queue.addFirst(offset);
  }

  int removeConsumer(long consumer, boolean hasLeft) {
    int inFlight = consumers.get(consumer).inFlight;
    for (Message message : new ArrayList<>(unfinished.values())) {
      if (message.where == Where.IN_FLIGHT && message.consumer == consumer) {
        if (hasLeft) {
          lose(message, DeadLetterReason.LEFT, inFlight == 1);
        } else {
          toQueue(message, DeadLetterReason.NOT_FINISHED);
        }
      }
    }
    consumers.remove(consumer);
    return inFlight;
  }

  void empty(long upTo) {
    for (Message message : new ArrayList<>(unfinished.headMap(upTo).values())) {
      move(message, null);
    }
    queue.removeIf(offset -> offset < upTo);
    suspects.removeIf(offset -> offset < upTo);
    spent.removeIf(offset -> offset < upTo);
    remembered.cancelled.headSet(upTo).clear();
    read = remembered.passCancelled(Math.max(read, upTo));
  }

  /** Like {@link #empty}, but counts the unfinished messages, including unread ones. */
  long dropBelow(long upTo) {
    long unread = Math.max(0, upTo - read) - remembered.cancelled.headSet(upTo).size();
    unread -= skip(read, upTo);
    long lost = unfinished.headMap(upTo).size() + unread;
    empty(upTo);
    remembered.dropped += lost;
    return lost;
  }

  /** How many messages are finished at or above, and not finished below, an offset. */
  SeekEffect seekEffect(Seek seek) {
    long offset = seek.offset();
    long replayed = 0;
    long skipped = 0;
    for (long at = 0; at < Math.max(tail(), offset); at++) {
      boolean isFinished =
          at < read ? !unfinished.containsKey(at) : remembered.cancelled.contains(at);
      replayed += isFinished && at >= offset ? 1 : 0;
      skipped += !isFinished && at < offset ? 1 : 0;
    }
    long dropped =
        unfinished.tailMap(seek.keptTo()).values().stream()
            .filter(each -> each.where == Where.IN_FLIGHT)
            .count();
    return new SeekEffect(replayed, seek.isRewind() ? 0 : skipped, (int) dropped);
  }

  /** Takes effect durably and immediately, superseding all earlier flushes. */
  void seek(Seek seek) {
    long offset = seek.offset();
    for (Message message : new ArrayList<>(unfinished.tailMap(seek.keptTo()).values())) {
      move(message, null);
    }
    queue.removeIf(each -> each >= seek.keptTo());
    suspects.removeIf(each -> each >= seek.keptTo());
    spent.removeIf(each -> each >= seek.keptTo());
    read = offset;
    remembered.cutAt(offset);
    remembered.cancelled.clear();
    Remembered kept = durable.remembered;
    kept.cutAt(offset);
    kept.cancelled.tailSet(seek.keptTo()).clear();
    durable.unfinished.tailMap(seek.keptTo()).clear();
    durable =
        new Flush(
            seek.isRewind() ? Math.min(durable.readTo, offset) : offset, durable.unfinished, kept);
    durablyEmptiedTo = Math.min(durablyEmptiedTo, seek.keptTo());
  }

  /** The stored number of retired messages for each outcome. */
  List<Long> storedCounts() {
    return durable.remembered.counts();
  }

  void emptiedDurably(long upTo) {
    durablyEmptiedTo = Math.max(durablyEmptiedTo, upTo);
    durable = durable.emptied(upTo);
  }

  void beginFlush() {
    TreeMap<Long, Message> copies = new TreeMap<>();
    unfinished.forEach((offset, message) -> copies.put(offset, message.copy()));
    underWay = new Flush(read, copies, remembered.copy());
  }

  void flushed() {
    durable = underWay.emptied(durablyEmptiedTo);
  }

  /** The log was truncated; new messages will reuse the offsets. */
  void rewind(long tail) {
    log.subList((int) tail, log.size()).clear();
    published.subList((int) tail, published.size()).clear();
    durable.remembered.cutAt(tail);
    durable = new Flush(Math.min(durable.readTo, tail), durable.unfinished, durable.remembered);
    durable.unfinished.tailMap(tail).clear();
    durablyEmptiedTo = Math.min(durablyEmptiedTo, tail);
  }

  /** Only flushed state survives. */
  void crash() {
    consumers.clear();
    counts.clear();
    queue.clear();
    suspects.clear();
    spent.clear();
    remembered = durable.remembered.copy();
    unfinished = new TreeMap<>();
    read = durable.readTo;
    underWay = null;
    for (Message flushed : durable.unfinished.values()) {
      Message message = flushed.copy();
      message.where = null;
      if (flushed.where == Where.PARKED) {
        move(message, Where.PARKED);
      } else if (message.due > 0) {
        move(message, Where.DEFERRED);
      } else {
        toQueue(message, DeadLetterReason.NOT_FINISHED);
      }
    }
  }
}
