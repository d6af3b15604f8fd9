package io.herald.broker.delivery;

import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.BLOCKED;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.DEFERRED;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.FINISHED;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.WAITING_FOR_KEY;

import io.herald.broker.delivery.LedgerView.KeyQueue;
import io.herald.broker.delivery.LedgerView.Ordering;
import io.herald.broker.delivery.Outcomes.Outcome;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.cursor.PendingMessages;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.function.LongPredicate;
import java.util.function.LongUnaryOperator;
import java.util.stream.LongStream;

/**
 * Delivers the messages of each key one at a time, in offset order (docs/design/delivery.md). A key
 * has one <em>active</em> message, which the ledger treats like any other. The rest wait in the
 * key's queue as bare offsets, without a <em>slot</em> (an entry in {@link UnfinishedMessages}).
 * When the active message is finished, the next one gets a slot and is queued for its first
 * delivery.
 *
 * <pre>
 *           key is free              finished              stored
 *   unread -------------&gt; active -------------&gt; finished --------&gt; key is released
 *      |                    ^                                           |
 *      +--&gt; waiting for key +-------------------------------------------+
 * </pre>
 *
 * <p>The cursor stores no keys. After recovery or a change of the setting, the channel therefore
 * rereads all unfinished messages to learn their keys ({@link #unknown}, {@link #learn}), and
 * delivers neither them nor unread messages until then. An unreadable message could have any key,
 * so all later messages with a key wait until it can be read.
 *
 * <p>In any channel, the {@linkplain #withholdTo withheld} messages wait in the same way, so that a
 * large backlog of them takes little memory. Each holds its key, if it has one. Once they can delay
 * others, all younger messages are <em>spared</em>: they are not withheld, and do not expire until
 * a whole TTL after the withholding has ended.
 */
public final class KeyOrder {
  /** The hash of a message that has no key and is therefore unordered. */
  public static final long NO_KEY = 0;

  /** This many messages may wait for their keys even if other channels have used up the memory. */
  static final int WAITING_MIN = 4096;

  /** Caps the messages that wait for their keys, because recovery must reread all of them. */
  static final int WAITING_MAX = 16_000_000;

  /** To save memory, recovery pauses rereading while this many messages are ready for delivery. */
  private static final int READY_MAX = 32_768;

  /**
   * A cursor flush starts early if more keys than this are waiting for it, to free their memory.
   */
  private static final int UNSTORED_MAX = 4096;

  /** Bounds the memory of {@code releasedSinceRecovery}; a larger set is discarded. */
  static final int RELEASED_KEYS_MAX = 65_536;

  private static final int HASH_BYTES = 64;

  private static final Comparator<KeyQueue> BUSIEST_LAST =
      Comparator.comparing(KeyQueue::isBlocked)
          .thenComparingLong(KeyQueue::waiting)
          .thenComparingLong(key -> -key.activeOffset());

  private final ChannelLedger ledger;
  private final UnfinishedMessages messages;
  private final Redeliveries redeliveries;
  private final CursorChanges changes;
  final OffsetSet waiting = new OffsetSet(); // offsets of messages that wait for their key
  private final OffsetSet unknown = new OffsetSet();
  private final KeyTable keys = new KeyTable(waiting);
  private List<KeyLine> unstored = new ArrayList<>(); // keys that wait for the next flush
  private List<KeyLine> storing = new ArrayList<>(); // keys that wait for the current flush
  private int awaited; // number of keys in unstored and storing that have a message queued
  private Order rule;
  private boolean isOn;
  private LongUnaryOperator hashes = offset -> 1;
  private boolean hasMemory = true;
  private long stoppedAt = -1; // where reading stopped because too many messages wait; -1 = none
  private long postponedTo; // the offset at which rereading of keys resumes
  private long recoveredTo; // the read position at recovery
  private long withholdsTo; // in epoch milliseconds; 0 = no message is to be withheld
  private long withheldTo; // the value above when a message was last withheld; 0 if none is
  long sparedAfter = Long.MAX_VALUE; // messages whose TTL began later are spared
  private long sparedUntil; // Long.MAX_VALUE until the withholding ends

  /** Hashes of the ordering keys released since recovery; null once all keys have been reread. */
  private Set<Long> releasedSinceRecovery;

  /** Called from the ledger's constructor, after the fields read here have been assigned. */
  KeyOrder(ChannelLedger ledger, Order rule) {
    this.ledger = ledger;
    this.messages = ledger.messages;
    this.redeliveries = ledger.redeliveries;
    this.changes = ledger.changes;
    apply(rule);
  }

  // ---- settings

  /**
   * Sets the function that maps an offset to the hash of its ordering key, or to {@link #NO_KEY}.
   * It is called only for messages that are about to be delivered. By default, all messages share a
   * key.
   */
  public void hashes(LongUnaryOperator ofOffset) {
    hashes = ofOffset;
  }

  /** Changes the ordering settings. Messages in flight stay in flight, even if they share a key. */
  public void configure(Order next) {
    boolean areKeysChanged = !next.by().equals(rule.by());
    apply(next);
    if (areKeysChanged) {
      forgetKeys();
      markUnknown();
    }
    if (!blocksOnFailure()) {
      LongStream.of(blocked(Integer.MAX_VALUE)).forEach(ledger.deadLetters::unblock);
    }
  }

  private void apply(Order next) {
    rule = next;
    isOn = next.by().isSet();
    ledger.dispatcher.isOrdered = isOn;
  }

  /** Whether the channel is ordered. */
  public boolean isOn() {
    return isOn;
  }

  /** Whether the whole partition is delivered in order. */
  boolean hasOneKey() {
    return !rule.readsAhead();
  }

  private boolean blocksOnFailure() {
    return isOn && rule.blocksOnFailure();
  }

  /** Sets whether the node has memory for more messages to wait for their keys. */
  public void limitMemory(boolean hasRoom) {
    hasMemory = hasRoom;
  }

  long heapBytes() {
    return waiting.heapBytes()
        + (long) OffsetRanges.RANGE_BYTES * waiting.runs()
        + unknown.heapBytes()
        + keys.heapBytes()
        + (releasedSinceRecovery == null ? 0 : (long) HASH_BYTES * releasedSinceRecovery.size());
  }

  // ---- new messages

  long hash(long offset) {
    return isOn ? hashes.applyAsLong(offset) : NO_KEY;
  }

  boolean isTaken(long hash) {
    return hash != NO_KEY && (isLearning() || keys.withHash(hash) != null);
  }

  /** Makes the next unread message the active message of its key, which must be free. */
  void take(long hash) {
    if (hash != NO_KEY) {
      keys.add(hash, messages.end());
    }
  }

  /** Undoes {@link #take}, because no consumer accepted the message. */
  void untake() {
    KeyLine key = keys.forget(messages.end());
    if (key != null) {
      keys.advance(key);
    }
  }

  /**
   * Accepts the next unread message, which has an ordering key but cannot be delivered now. If the
   * key is in use, the message joins the key's queue. Otherwise it becomes the key's active
   * message, and the caller must add it to {@code messages}.
   *
   * @return false if reading must stop at this message
   */
  boolean accept(long hash) {
    return accept(hash, false);
  }

  /** With {@code hasSlot}, the caller adds the message to {@code messages} even if it must wait. */
  boolean accept(long hash, boolean hasSlot) {
    KeyLine key = keys.withHash(hash);
    long offset = messages.end();
    if (!hasRoom() && (isTaken(hash) || rule.readsAhead())) {
      stoppedAt = offset;
      return false;
    } else if (isLearning()) {
      unknown.add(offset);
      postponedTo = offset + 1;
    } else if (key == null) {
      take(hash);
      return true;
    } else {
      enqueue(key, offset, hasSlot);
    }
    if (!hasSlot) {
      waiting.add(offset);
      messages.append(1, FINISHED, 0, -1, 0, 0);
    }
    return true;
  }

  private void enqueue(KeyLine key, long offset, boolean hasSlot) {
    keys.enqueue(key, offset, hasSlot);
    if (key.isFinished && !key.isAwaited) {
      key.isAwaited = true;
      awaited++;
    }
  }

  private boolean hasRoom() {
    MemoryPressure pressure = redeliveries.pressure;
    if (!rule.readsAhead()
        || waiting.size() >= WAITING_MAX
        || (long) waiting.runs() + messages.count() >= CursorState.RANGES_MAX) {
      return false;
    }
    return (hasMemory && pressure == MemoryPressure.NONE)
        || waiting.size() + redeliveries.untriedDeferred
            < Math.min(WAITING_MIN, pressure.activeMax);
  }

  /** Whether unread messages cannot be delivered now, even if a consumer is ready. */
  public boolean stopsReading() {
    return blocksUnread() || isStopped();
  }

  /**
   * Whether all unread messages must wait: either the keys of earlier messages are being reread, or
   * memory is short and many keys are waiting for a slow cursor flush.
   */
  boolean blocksUnread() {
    return (isLearning() && unknown.next(postponedTo) != Long.MAX_VALUE)
        || (!hasMemory && unstored.size() + storing.size() > UNSTORED_MAX);
  }

  private boolean isStopped() {
    return stoppedAt == messages.end() && !hasRoom();
  }

  /** Whether reading has stopped because too many messages wait for their keys. */
  public boolean isLimitReached() {
    return isOn && rule.readsAhead() && isStopped();
  }

  /**
   * The consumer capacity reserved for queued messages that will soon be deliverable. Without this
   * reservation, consumers would look idle while ordering keys wait for a cursor flush, and the
   * channel would read its whole backlog.
   */
  int reserved() {
    return isOn ? awaited + redeliveries.untriedQueued() : 0;
  }

  // ---- withheld messages

  /**
   * Withholds the messages whose TTL began at or before this time, because they seem expired by a
   * clock that may be wrong; 0 = none. They stay unfinished while others pass them. They are
   * delivered after all if a later call neither covers them nor finds them expired.
   *
   * @param misdatedFromMillis messages from this time on are younger than they seem
   * @return whether a withholding that may have delayed other messages has just ended
   */
  public boolean withholdTo(long bornMillis, long misdatedFromMillis, long nowMillis) {
    boolean hasEnded = sparedUntil == Long.MAX_VALUE && bornMillis == 0;
    if (hasEnded) {
      sparedUntil = nowMillis + ledger.newMessages.ttlMillis;
    } else if (sparedUntil == Long.MAX_VALUE) {
      sparedAfter = Math.min(sparedAfter, misdatedFromMillis - 1);
    } else if (nowMillis >= sparedUntil) {
      sparedAfter = Long.MAX_VALUE;
    }
    withholdsTo = Math.min(bornMillis, sparedAfter);
    if (withheldTo > 0 && waitingCount() == 0) {
      withheldTo = 0;
    } else if (withheldTo > withholdsTo && !isExpired(withheldTo, nowMillis)) {
      withheldTo = 0;
      forgetKeys();
      markUnknown(); // rereading them releases those that no longer seem expired
    }
    return hasEnded;
  }

  private void spareYounger() {
    sparedAfter = withholdsTo;
    sparedUntil = Long.MAX_VALUE;
  }

  private void noteWithheld() {
    withheldTo = withholdsTo;
    if (isOn || isFullOfWithheld()) {
      spareYounger();
    }
  }

  /** The latest start of a TTL for which {@link #withholds} is true; 0 if there is none. */
  public long withholdsTo() {
    return withholdsTo;
  }

  /** Whether a message that was published or became due at this time must be withheld. */
  public boolean withholds(long bornMillis) {
    return withholdsTo > 0 && bornMillis <= withholdsTo;
  }

  /** Accepts the next unread message without delivering it; false if reading must stop at it. */
  boolean withholdNext() {
    long offset = messages.end();
    long hash = hash(offset);
    if (isTaken(hash)) {
      return accept(hash);
    } else if (rule.readsAhead() && !hasRoom()) {
      stoppedAt = offset;
      spareYounger();
      return false;
    }
    noteWithheld();
    take(hash);
    messages.append(1, hash == NO_KEY ? FINISHED : WAITING_FOR_KEY, 0, -1, 0, 0);
    if (hash == NO_KEY) {
      waiting.add(offset);
    } else {
      changes.changed(offset);
    }
    return true;
  }

  void withholdFetched(int slot) {
    messages.state(slot, WAITING_FOR_KEY);
    noteWithheld();
  }

  /** Withholds a reread message without a key, if it has no slot; returns whether it had none. */
  public boolean withholdReread(long offset) {
    noteWithheld();
    return waiting.contains(offset) && unknown.remove(offset);
  }

  /** Whether the withheld messages have so many slots that no deferred ones may be loaded. */
  boolean isFullOfWithheld() {
    int max = Math.min(Redeliveries.WAITING_MAX, redeliveries.pressure.activeMax);
    return withheldTo > 0 && messages.count(WAITING_FOR_KEY) >= max;
  }

  // ---- messages that have been read

  /**
   * Whether a fetched message may be delivered. If not, marks it as waiting for its ordering key.
   */
  boolean admits(long offset, int slot) {
    if (!isOn) {
      return true;
    }
    if (!unknown.contains(offset)) {
      KeyLine key = keys.of(offset);
      long hash = key == null ? hash(offset) : NO_KEY;
      // The key is untracked only if the message was deferred before the ordering setting changed.
      // In that case, register the key now.
      key = hash == NO_KEY ? key : join(hash, offset, true);
      if (key == null || key.active == offset) {
        return true;
      }
    }
    messages.state(slot, WAITING_FOR_KEY);
    return false;
  }

  private KeyLine join(long hash, long offset, boolean hasSlot) {
    KeyLine key = keys.withHash(hash);
    if (key == null) {
      return keys.add(hash, offset);
    }
    enqueue(key, offset, hasSlot);
    return key;
  }

  /** Whether later messages may have to wait for this one, because it has or may have a key. */
  boolean isOrdered(long offset) {
    return isOn && (keys.of(offset) != null || unknown.contains(offset));
  }

  /** Whether this message blocks its key at the attempt limit, instead of being dead-lettered. */
  boolean blocks(long offset) {
    return blocksOnFailure() && isOrdered(offset);
  }

  /** Records that a message was finished, so that its key can be released. */
  void finished(long offset) {
    if (isOn) {
      finished(offset, rule.waitsForFlush());
    }
  }

  /**
   * Releases the key of a message that expired undelivered, without waiting for a cursor flush. If
   * each expired message needed a flush, a busy key's messages could expire faster than they are
   * removed.
   */
  void expiresUndelivered(long offset) {
    if (isOn) {
      finished(offset, false);
    }
  }

  private void finished(long offset, boolean waitsForFlush) {
    KeyLine key = keys.forget(offset);
    if (key == null) {
      return;
    } else if (key.active != offset) {
      keys.wentStale(1);
    } else if (waitsForFlush) {
      key.isFinished = true;
      key.isAwaited = key.size() > 0;
      awaited += key.isAwaited ? 1 : 0;
      unstored.add(key);
    } else if (advance(key)) {
      release(new long[] {key.active}, 0);
    }
  }

  private boolean advance(KeyLine key) {
    awaited -= key.isAwaited ? 1 : 0;
    key.isAwaited = false;
    key.isFinished = false;
    if (keys.advance(key)) {
      return true;
    }
    stoppedAt = -1;
    if (releasedSinceRecovery != null) {
      releasedSinceRecovery.add(key.hash);
      releasedSinceRecovery =
          releasedSinceRecovery.size() > RELEASED_KEYS_MAX ? null : releasedSinceRecovery;
    }
    return false;
  }

  /** Queues messages for delivery after their keys were released; the offsets must be ascending. */
  private void release(long[] offsets, int attempts) {
    long[] slotless = new long[offsets.length];
    int count = 0;
    for (long offset : offsets) {
      if (waiting.remove(offset)) {
        slotless[count++] = offset;
      } else if (messages.state(messages.find(offset)) == WAITING_FOR_KEY) {
        redeliveries.resume(offset);
      }
    }
    messages.insert(slotless, count);
    for (int n = 0; n < count; n++) {
      redeliveries.release(slotless[n], attempts);
      changes.changed(slotless[n]);
    }
  }

  // ---- flushes

  /** Whether any ordering keys stay locked until the next cursor flush is stored. */
  boolean hasUnstored() {
    return !unstored.isEmpty();
  }

  /** Whether any ordering keys stay locked until the cursor flush in progress is stored. */
  boolean isStoring() {
    return !storing.isEmpty();
  }

  /** Whether the next flush should start without the usual delay. */
  public boolean isFlushAwaited() {
    return hasUnstored() && (awaited > 0 || isStopped() || unstored.size() > UNSTORED_MAX);
  }

  /** Whether the end of a flush will make messages deliverable. */
  public boolean isAboutToRelease() {
    return awaited > 0 || (isStopped() && !(unstored.isEmpty() && storing.isEmpty()));
  }

  /** Records the start of a flush that includes all finished messages. */
  void flushBegan() {
    keys.shrink();
    if (hasUnstored()) {
      storing = unstored;
      unstored = new ArrayList<>();
    }
  }

  void flushFailed() {
    unstored.addAll(storing);
    storing = new ArrayList<>();
  }

  void flushConfirmed() {
    if (storing.isEmpty()) {
      return;
    }
    LongStream.Builder next = LongStream.builder();
    for (KeyLine key : storing) {
      if (advance(key)) {
        next.add(key.active);
      }
    }
    storing = new ArrayList<>();
    release(next.build().sorted().toArray(), 0);
  }

  // ---- learning keys

  /** Completes recovery; {@link #waiting} must already be filled from the stored cursor. */
  void recovered() {
    markUnknown();
    releasedSinceRecovery = isLearning() ? new HashSet<>() : null;
    recoveredTo = messages.end();
  }

  private void markUnknown() {
    if (!isOn && waitingCount() == 0) {
      return;
    }
    long[] next = {0};
    messages.forEach(
        (offset, slots, index) -> {
          waiting.forEach(next[0], offset, unknown::add);
          unknown.add(offset);
          next[0] = offset;
        });
    waiting.forEach(next[0], Long.MAX_VALUE, unknown::add);
  }

  private void forgetKeys() {
    keys.clear();
    unknown.clear();
    postponedTo = 0;
    unstored = new ArrayList<>();
    storing = new ArrayList<>();
    awaited = 0;
    stoppedAt = -1;
    releasedSinceRecovery = null;
  }

  boolean isLearning() {
    return !unknown.isEmpty();
  }

  /** The next messages to reread for their keys: up to {@code max} offsets, in ascending order. */
  public long[] unknown(int max) {
    return isLearning()
            && redeliveries.waiting() < Math.min(READY_MAX, redeliveries.pressure.activeMax)
        ? unknown.from(postponedTo, max)
        : Redeliveries.NOTHING;
  }

  /**
   * Records the ordering keys of the first {@code count} messages that {@link #unknown} returned.
   * Must not be called if the ordering setting has changed since then.
   *
   * @param keyHashes the hash of each message's key; {@link #NO_KEY} if the message has no key, is
   *     missing, or is addressed to another channel
   */
  public void learn(long[] offsets, long[] keyHashes, int count) {
    LongStream.Builder delivered = LongStream.builder();
    LongStream.Builder untried = LongStream.builder();
    for (int n = 0; n < count; n++) {
      long offset = offsets[n];
      long hash = keyHashes[n];
      byte state = messages.state(messages.find(offset));
      if (hash != NO_KEY && unknown.first() != offset) {
        postpone(offset);
        continue;
      } else if (!unknown.remove(offset)) {
        continue;
      } else if (state == FINISHED && !waiting.contains(offset)) {
        if (hash != NO_KEY && keys.withHash(hash) == null) { // its FIN may not be stored yet
          keys.add(hash, offset);
          finished(offset);
        }
        continue;
      }
      if (hash == NO_KEY || join(hash, offset, state != FINISHED).active == offset) {
        // Assume an earlier delivery attempt only for the first recovered message of each key,
        // because ordering kept the later ones from being delivered before the restart.
        boolean isFirst =
            releasedSinceRecovery != null
                && !releasedSinceRecovery.contains(hash)
                && offset < recoveredTo;
        (isFirst ? delivered : untried).add(offset);
      }
      if (hash == NO_KEY && state == BLOCKED) {
        ledger.deadLetters.unblock(offset);
      }
    }
    release(delivered.build().toArray(), PendingMessages.DEFAULT_ATTEMPTS);
    release(untried.build().toArray(), 0);
    releasedSinceRecovery = isLearning() ? releasedSinceRecovery : null;
    stoppedAt = -1;
  }

  /**
   * Postpones rereading the ordering key of an unreadable message. Messages must be passed to this
   * method or to {@link #learn} in offset order.
   */
  public void postpone(long offset) {
    if (unknown.next(postponedTo) == offset) {
      postponedTo = offset + 1;
    }
  }

  void readable() {
    postponedTo = 0;
  }

  // ---- removing

  /**
   * Lists up to {@code max} stalled messages, starting at offset {@code from}. A message is stalled
   * if it blocks its ordering key, waits for that key, or waits for a REQ delay. Stalled messages
   * need a separate TTL check, because they are not being delivered.
   */
  public long[] stalled(long from, int max) {
    LongStream.Builder slotted = LongStream.builder();
    if (messages.count(BLOCKED) + messages.count(WAITING_FOR_KEY) + redeliveries.requeuedDeferred()
        > 0) {
      messages.forEach(
          (offset, slots, index) -> {
            boolean isDelayed = slots.state[index] == DEFERRED && slots.attempts[index] > 0;
            if (offset >= from && (isDelayed || isStalledState(slots.state[index]))) {
              slotted.add(offset);
            }
          });
    }
    return lowest(slotted.build(), waiting.from(from, max), max);
  }

  private static long[] lowest(LongStream some, long[] others, int max) {
    return LongStream.concat(some, LongStream.of(others)).sorted().limit(max).toArray();
  }

  private static boolean isStalledState(byte state) {
    return state == BLOCKED || state == WAITING_FOR_KEY;
  }

  /** Whether {@link #stalled} would return any messages. */
  public boolean isAnyStalled() {
    return stalledCount() + redeliveries.requeuedDeferred() > 0;
  }

  /** Expires these messages, which {@link #stalled} returned, unless they have resumed since. */
  public void expire(long[] offsets) {
    for (long offset : offsets) {
      if (isStalled(offset) && ledger.remove(offset)) {
        changes.expired(offset, offset + 1);
      }
    }
    if (offsets.length > 0 && redeliveries.requeuedDeferred() > 0) {
      redeliveries.expireRequeued(offsets, changes);
    }
  }

  /** Whether a message that was published or became due at {@code bornMillis} is past the TTL. */
  public boolean isExpired(long bornMillis, long nowMillis) {
    return ledger.newMessages.isExpired(bornMillis, nowMillis);
  }

  /** Finishes a lost message, if it is still blocking its ordering key or waiting for it. */
  public boolean lose(long offset) {
    return isStalled(offset) && ledger.drop(offset, Outcome.LOST, 0);
  }

  private boolean isStalled(long offset) {
    return waiting.contains(offset) || isStalledState(messages.state(messages.find(offset)));
  }

  /** Finishes a message if it is in {@link #waiting}; returns whether it was. */
  boolean drop(long offset) {
    if (!waiting.remove(offset)) {
      return false;
    }
    changes.finished(offset, offset + 1);
    keys.wentStale(1);
    return true;
  }

  /** Finishes all messages in {@link #waiting}, because the channel skips its backlog. */
  public void skipWaiting() {
    int count = waiting.size();
    if (count > 0) {
      waiting.forEach(0, Long.MAX_VALUE, offset -> changes.finished(offset, offset + 1));
      waiting.forEach(
          0, Long.MAX_VALUE, offset -> changes.outcomes.add(Outcome.SKIPPED, offset, 0));
      waiting.clear();
      keys.wentStale(count);
    }
  }

  /**
   * Finishes the {@code offsets} that are in {@link #waiting}. The caller passes the remaining
   * offsets as {@code slotted}, and must finish them in the returned order. Each key's oldest
   * message comes last, because finishing it would release the key's next message for delivery.
   */
  long[] remove(OffsetRanges offsets, long[] slotted) {
    for (int range = 0; range < offsets.rangeCount(); range++) {
      long end = offsets.end(range);
      for (long at = nextWaiting(offsets.start(range)); at < end; at = nextWaiting(at)) {
        drop(at);
      }
      for (long at = unknown.next(offsets.start(range)); at < end; at = unknown.next(at)) {
        unknown.remove(at);
      }
    }
    releasedSinceRecovery = isLearning() ? releasedSinceRecovery : null;
    stoppedAt = -1;
    postponedTo = 0;
    LongPredicate isActive = offset -> keys.of(offset) != null && keys.of(offset).active == offset;
    return LongStream.concat(
            LongStream.of(slotted).filter(isActive.negate()),
            LongStream.of(slotted).filter(isActive))
        .toArray();
  }

  /** Drops the messages below an offset. Call this before removing them from {@code messages}. */
  void removeBelow(long floor) {
    int before = waiting.size();
    waiting.removeBelow(floor);
    unknown.removeBelow(floor);
    postponedTo = 0;
    releasedSinceRecovery = isLearning() ? releasedSinceRecovery : null;
    keys.wentStale((long) before - waiting.size());
    if (isOn) {
      // Finish each key's oldest message last, because that releases the next message.
      LongStream.Builder active = LongStream.builder();
      messages.forEach(
          (offset, slots, index) -> {
            KeyLine key = offset < floor ? keys.of(offset) : null;
            if (key != null && key.active == offset) {
              active.add(offset);
            } else if (key != null) {
              finished(offset);
            }
          });
      active.build().forEach(this::finished);
    }
  }

  /**
   * Forgets the messages at or after an offset. The caller must first remove them from {@code
   * messages}. The ordering keys of the remaining messages will be reread.
   */
  void removeFrom(long from) {
    waiting.removeFrom(from);
    forgetKeys();
    markUnknown();
  }

  // ---- inspection

  /** The number of messages that wait for their key, or are withheld. */
  public int waitingCount() {
    return waiting.size() + messages.count(WAITING_FOR_KEY);
  }

  long processable(long unread) {
    long inFlight = ledger.inFlightCount();
    long known = inFlight + ledger.readyCount() + awaited;
    long possible = unread;
    if (isOn && (hasOneKey() ? blockedCount() + ledger.deferredCount() > 0 : isStopped())) {
      possible = 0;
    } else if (isOn && inFlight == 0) {
      possible = Math.min(1, unread); // keys of unread messages are unknown, so assume one key
    }
    boolean needsReading = isLearning() || redeliveries.unreadable.size() > 0;
    long all = Math.max(known + possible, needsReading ? 1 : 0);
    return isOn && hasOneKey() ? Math.min(1, all) : all;
  }

  long blockedDepth(long depth) {
    if (blockedCount() == 0) {
      return 0;
    }
    long unread = hasOneKey() || isStopped() ? depth - ledger.waitingCount() : 0;
    long next = Math.min(waitingCount(), (long) ledger.inFlightCount() + awaited);
    return unread + stalledCount() - Math.max(next, isLearning() ? 1 : 0);
  }

  /** The number of permanently failed messages, which block their keys until an operator acts. */
  public int blockedCount() {
    return messages.count(BLOCKED);
  }

  /** The number of messages that are blocked or wait for their key. */
  public int stalledCount() {
    return waitingCount() + messages.count(BLOCKED);
  }

  /** The first offset from {@code from} on that waits for its key; Long.MAX_VALUE if none does. */
  public long nextWaiting(long from) {
    return waiting.isEmpty() ? Long.MAX_VALUE : waiting.next(from);
  }

  long[] firstWaiting(int max) {
    long[] slotted =
        messages.first(Math.min(max, messages.count(WAITING_FOR_KEY)), WAITING_FOR_KEY);
    return lowest(LongStream.of(slotted), waiting.from(0, max), Math.max(0, max));
  }

  long[] blocked(int max) {
    return messages.first(Math.min(max, messages.count(BLOCKED)), BLOCKED);
  }

  Ordering totals() {
    int idle = unstored.size() + storing.size() - awaited;
    return new Ordering(
        keys.size() - idle, isOn ? waitingCount() : 0, messages.count(BLOCKED), isLimitReached());
  }

  List<KeyQueue> busiest(int max) {
    keys.purge();
    PriorityQueue<KeyQueue> busiest = new PriorityQueue<>(BUSIEST_LAST);
    for (KeyLine key : keys.all()) {
      if (!key.isFinished || key.size() > 0) {
        boolean isBlocked = messages.state(messages.find(key.active)) == BLOCKED;
        busiest.add(new KeyQueue(key.active, key.size(), isBlocked));
      }
      if (busiest.size() > Math.max(0, max)) {
        busiest.remove();
      }
    }
    return busiest.stream().sorted(BUSIEST_LAST.reversed()).toList();
  }
}
