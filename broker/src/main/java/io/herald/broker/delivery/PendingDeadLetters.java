package io.herald.broker.delivery;

import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.BLOCKED;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.DEAD_LETTERING;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.IN_FLIGHT;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.SPENT;
import static io.herald.persistence.cursor.BlockedReasons.BLOCKED_DUE_MILLIS;

import io.herald.broker.delivery.FailureReasons.Report;
import io.herald.broker.delivery.Outcomes.Outcome;
import io.herald.broker.delivery.UnfinishedMessages.MessageSlots;
import io.herald.persistence.cursor.BlockedReasons;
import io.herald.persistence.cursor.PendingMessages;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongPredicate;
import java.util.stream.Stream;

/**
 * Messages that have reached the attempt limit. They wait in a queue until the dead-letter topic
 * has stored them, and are then finished. They are redelivered only if that topic keeps rejecting
 * them. The queue does not survive a crash, but the failure counts do, so they are queued again.
 *
 * <p>With {@link Order#blocksOnFailure}, a message with a key is <em>blocked</em> instead. It stays
 * outside the queue until an operator retries or skips it.
 */
@SuppressWarnings("EnumOrdinal") // the ordinals of DeadLetterReason are never persisted
public final class PendingDeadLetters {
  private static final int UNANSWERED_MAX = 1_000;
  private static final int ENTRY_BYTES = 96;
  private static final long ANY_CONSUMER = -1;

  private final UnfinishedMessages messages;
  private final CursorChanges changes;
  private final LongPredicate blocks;
  private final RequeuedQueue queue = new RequeuedQueue();
  private final RequeuedQueue unreadable = new RequeuedQueue(); // set aside after a read failure
  private final FailureReasons reasons = new FailureReasons(); // for queued or blocked messages
  private final FailureReasons reports = new FailureReasons(); // of in-flight messages
  private final Map<Long, Long> unanswered = new LinkedHashMap<>(); // offset -> consumer ID
  private boolean isFailing;
  int attemptsMax; // 0 = no limit

  PendingDeadLetters(UnfinishedMessages messages, CursorChanges changes, LongPredicate blocks) {
    this.blocks = blocks;
    this.messages = messages;
    this.changes = changes;
  }

  /**
   * Whether a message has reached the attempt limit. A delivery that was interrupted by a broker
   * crash or failover is not a failure, because it may never have reached its consumer.
   */
  boolean isExhausted(int failures) {
    return attemptsMax > 0 && failures >= attemptsMax;
  }

  /** Reduces a failure count so that one more attempt remains before dead-lettering. */
  int beforeLastAttempt(int failures) {
    return Math.max(0, (isExhausted(failures) ? attemptsMax : failures) - 1);
  }

  /** Queues a message for dead-lettering or, if the channel blocks on failure, blocks its key. */
  void add(long offset, MessageSlots slots, int index, DeadLetterReason reason) {
    slots.consumer[index] = reason.ordinal();
    reasons.remove(offset);
    if (blocks.test(offset)) {
      messages.state(slots, index, BLOCKED);
      slots.time[index] = BLOCKED_DUE_MILLIS;
      changes.changed(offset);
    } else {
      messages.state(slots, index, SPENT);
      queue.addLast(offset);
    }
  }

  /** Blocks a recovered message; {@code why} is null if the cursor has no reason for it. */
  void recoverBlocked(long offset, String why) {
    int slot = messages.find(offset);
    messages.state(slot, BLOCKED);
    Optional<DeadLetterReason> generic =
        Stream.of(DeadLetterReason.values()).filter(each -> each.words.equals(why)).findAny();
    messages.slots(slot).consumer[UnfinishedMessages.index(slot)] =
        generic.orElse(DeadLetterReason.NOT_FINISHED).ordinal();
    if (why != null && generic.isEmpty()) {
      recordReason(offset, why, MemoryPressure.NONE);
    }
  }

  /** The reasons of the blocked messages among those of a flush. */
  BlockedReasons reasons(PendingMessages flushed) {
    if (messages.count(BLOCKED) == 0) {
      return BlockedReasons.NONE;
    }
    Map<Long, String> all = new HashMap<>();
    for (int n = 0; n < flushed.size(); n++) {
      if (isBlocked(flushed.offset(n))) {
        all.put(flushed.offset(n), why(flushed.offset(n)));
      }
    }
    return BlockedReasons.of(all);
  }

  /** Whether a message has failed and blocks later messages with its key. */
  public boolean isBlocked(long offset) {
    return messages.state(messages.find(offset)) == BLOCKED;
  }

  /** Moves a blocked message to the queue of messages to dead-letter. */
  void unblock(long offset) {
    messages.state(messages.find(offset), SPENT);
    queue.addLast(offset);
  }

  /** Blocks a previously blocked message again, because it could not be dead-lettered. */
  boolean blockAgain(long offset) {
    int slot = messages.find(offset);
    boolean isBlocked = wasBlocked(slot) && blocks.test(offset);
    if (isBlocked) {
      messages.state(slot, BLOCKED);
    }
    return isBlocked;
  }

  private boolean wasBlocked(int slot) {
    return messages.slots(slot).time[UnfinishedMessages.index(slot)] == BLOCKED_DUE_MILLIS;
  }

  void forgetReason(long offset) {
    reasons.remove(offset);
    reports.remove(offset); // a later delivery must not inherit this reason
  }

  /** Whether any message has a failure reason. The cursor stores only some reasons. */
  public boolean hasReasons() {
    return !reasons.isEmpty();
  }

  long heapBytes() {
    return queue.heapBytes()
        + unreadable.heapBytes()
        + reasons.heapBytes()
        + reports.heapBytes()
        + (long) ENTRY_BYTES * unanswered.size();
  }

  void shrink() {
    queue.shrink();
    unreadable.shrink();
    reports.removeIf(offset -> messages.state(messages.find(offset)) != IN_FLIGHT);
  }

  /** Records the consumer's failure reason, if the message is blocked or awaits dead-lettering. */
  void recordReason(long offset, String why, MemoryPressure pressure) {
    if (messages.state(messages.find(offset)) == SPENT || isBlocked(offset)) {
      reasons.put(offset, new Report(attempts(offset), why, attemptsMax), pressure);
    }
  }

  /** Attaches a reason to the current delivery of an in-flight message. */
  void report(long offset, String why, int limit, MemoryPressure pressure) {
    reports.put(offset, new Report(attempts(offset), why, limit), pressure);
  }

  /** The reason attached to the latest delivery of an unfinished message; null if there is none. */
  Report report(long offset) {
    Report report = reports.get(offset);
    return report != null && report.attempts() == attempts(offset) ? report : null;
  }

  /** Records that a message was dead-lettered while its consumer still has to send FIN or REQ. */
  public void expectAnswer(long consumer, long offset) {
    unanswered.put(offset, consumer);
    if (unanswered.size() > UNANSWERED_MAX) {
      unanswered.remove(unanswered.keySet().iterator().next());
    }
  }

  /**
   * Records that a FIN or REQ for a dead-lettered message may still arrive from any consumer. After
   * a failover or timeout, the channel may not know which consumer has the message.
   */
  public void expectAnswer(long offset) {
    expectAnswer(unanswered.getOrDefault(offset, ANY_CONSUMER), offset);
  }

  /**
   * Whether this consumer may still respond to a message that has already been dead-lettered.
   *
   * @param isLast true for FIN and REQ, after which no response is expected; false for TOUCH
   */
  public boolean takeAnswer(long consumer, long offset, boolean isLast) {
    Long expected = unanswered.get(offset);
    boolean isExpected = expected != null && (expected == consumer || expected == ANY_CONSUMER);
    if (isExpected && isLast) {
      unanswered.remove(offset);
    }
    return isExpected;
  }

  void consumerLeft(long consumer) {
    unanswered.values().removeIf(expected -> expected == consumer);
  }

  /** Whether a message waits in this queue or is being published. */
  public boolean contains(long offset) {
    return messages.state(messages.find(offset)) == SPENT || isInProgress(offset);
  }

  /** Whether the message was recently dead-lettered or is blocking its ordering key. */
  public boolean isSettled(long offset) {
    return changes.dead.contains(offset) || isBlocked(offset);
  }

  /** The number of messages being published to the dead-letter topic. */
  public int inProgress() {
    return messages.count(DEAD_LETTERING);
  }

  /** Records whether the latest publish to the dead-letter topic has failed. */
  public void attempted(boolean hasFailed) {
    isFailing = hasFailed;
  }

  /** The number of messages that stay in the channel because they cannot be published or read. */
  public int stuckCount() {
    return isFailing ? messages.count(SPENT) + inProgress() : unreadable.size();
  }

  /**
   * Takes up to {@code max} messages to publish to the dead-letter topic. Report each outcome with
   * {@link #published}, {@link #putBack}, {@link #unreadable} or {@link #lose}, or defer the
   * message.
   */
  public long[] take(int max) {
    long[] taken = new long[Math.min(Math.max(0, max), queue.size())];
    for (int i = 0; i < taken.length; i++) {
      taken[i] = queue.removeFirst();
      messages.state(messages.find(taken[i]), DEAD_LETTERING);
    }
    return taken;
  }

  /**
   * Whether a message is still being dead-lettered; the channel may have been emptied meanwhile.
   */
  public boolean isInProgress(long offset) {
    return messages.state(messages.find(offset)) == DEAD_LETTERING;
  }

  public int attempts(long offset) {
    return messages.attempts(messages.find(offset));
  }

  /** Why the message's last attempt failed. The message must be blocked or await dead-lettering. */
  public DeadLetterReason reason(long offset) {
    int slot = messages.find(offset);
    return DeadLetterReason.values()[messages.slots(slot).consumer[UnfinishedMessages.index(slot)]];
  }

  /** The reason as a string; the consumer's own reason if it gave one. */
  public String why(long offset) {
    Report given = reasons.get(offset);
    return given == null ? reason(offset).words : given.why();
  }

  /** Finishes a message that the dead-letter topic has stored. */
  public boolean published(long offset) {
    if (!isInProgress(offset)) {
      return false;
    }
    int attempts = attempts(offset);
    finish(offset);
    changes.dead(offset, attempts);
    return true;
  }

  /** Finishes a message whose bytes are damaged or missing. */
  public boolean lose(long offset) {
    if (!isInProgress(offset)) {
      return false;
    }
    finish(offset);
    changes.outcomes.add(Outcome.LOST, offset, 0);
    return true;
  }

  private void finish(long offset) {
    reasons.remove(offset);
    messages.finish(messages.find(offset));
    changes.finished(offset);
  }

  /** Returns a message to the head of the queue, because it could not be published. */
  public void putBack(long offset) {
    int slot = messages.find(offset);
    if (messages.state(slot) == DEAD_LETTERING) {
      messages.state(slot, SPENT);
      queue.addFirst(offset);
    }
  }

  /** Sets aside a dead letter that cannot be read from the log, so that the others can proceed. */
  public void unreadable(long offset) {
    if (isInProgress(offset)) {
      unreadable.addLast(offset);
    }
  }

  /** Whether any of these messages has been set aside by {@link #unreadable}. */
  public boolean isAnyUnreadable(List<Long> offsets) {
    return Arrays.stream(unreadable.first(unreadable.size()))
        .anyMatch(Set.copyOf(offsets)::contains);
  }

  void readable(long from, long to) {
    unreadable.drain(from, to, this::putBack);
  }

  long[] first(int max) {
    return queue.first(max);
  }

  /**
   * Removes and returns the messages that may be redelivered because the limit was raised. Those
   * below the former limit are here because their consumer has rejected them.
   */
  long[] takeUnspent(int formerMax) {
    long[] unspent = new long[queue.size()];
    int count = 0;
    for (int left = queue.size(); left > 0; left--) {
      long offset = queue.removeFirst();
      int slot = messages.find(offset);
      if (wasBlocked(slot)
          || formerMax == 0
          || messages.failures(slot) < formerMax
          || isExhausted(messages.failures(slot))
          || reason(offset) == DeadLetterReason.GAVE_UP) {
        queue.addLast(offset);
      } else {
        unspent[count++] = offset;
        reasons.remove(offset);
      }
    }
    return Arrays.copyOf(unspent, count);
  }

  void removeIf(LongPredicate isRemoved) {
    queue.removeIf(isRemoved);
    unreadable.removeIf(isRemoved);
    reasons.removeIf(isRemoved);
    reports.removeIf(isRemoved);
  }
}
