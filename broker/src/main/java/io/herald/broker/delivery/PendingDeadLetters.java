package io.herald.broker.delivery;

import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.DEAD_LETTERING;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.SPENT;

import io.herald.broker.delivery.UnfinishedMessages.MessageSlots;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Messages that have reached the attempt limit. They are not redelivered; they wait in a queue
 * until the dead-letter topic has stored them, and are then finished.
 *
 * <p>Until then they are unfinished, so they hold back the ack floor and, in an ordered topic, all
 * later messages. The queue does not survive a crash, but the failure counts do, so the messages
 * are queued again.
 */
@SuppressWarnings("EnumOrdinal") // reasons are only in memory
public final class PendingDeadLetters {
  private static final int WHY_MAX = 1_000; // characters
  private static final int WHYS_MAX = 1_000;
  private static final int WHYS_MIN =
      4; // retained even if the memory budget for channels is exhausted

  private final UnfinishedMessages messages;
  private final CursorChanges changes;
  private final RequeuedQueue queue = new RequeuedQueue();
  private final Map<Long, String> reasonTexts =
      new LinkedHashMap<>(); // reasons from REQ, by offset
  private int attemptsMax; // 0 = no limit

  PendingDeadLetters(UnfinishedMessages messages, CursorChanges changes) {
    this.messages = messages;
    this.changes = changes;
  }

  void attemptsMax(int max) {
    attemptsMax = max;
  }

  /**
   * Whether a message has reached the limit. Only deliveries that failed at a consumer count,
   * because a delivery interrupted by a crash, a failover or a move may never have reached its
   * consumer.
   */
  boolean isExhausted(int failures) {
    return attemptsMax > 0 && failures >= attemptsMax;
  }

  /** Adds a message that was not delivered successfully. */
  void add(long offset, MessageSlots slots, int index, DeadLetterReason reason) {
    messages.state(slots, index, SPENT);
    slots.consumer[index] = reason.ordinal();
    queue.addLast(offset);
    reasonTexts.remove(offset);
  }

  long heapBytes() {
    return queue.heapBytes() + 2L * WHY_MAX * reasonTexts.size();
  }

  void shrink() {
    queue.shrink();
  }

  /** Records the consumer's reason for a failure, if the message is waiting to be published. */
  void recordReason(long offset, String why, MemoryPressure pressure) {
    boolean hasRoom = !pressure.isExceeded() || reasonTexts.size() < WHYS_MIN;
    if (hasRoom && messages.state(messages.find(offset)) == SPENT) {
      reasonTexts.put(offset, why.length() > WHY_MAX ? why.substring(0, WHY_MAX) + "…" : why);
      if (reasonTexts.size() > WHYS_MAX) {
        reasonTexts.remove(reasonTexts.keySet().iterator().next());
      }
    }
  }

  /** The number of messages being published to the dead-letter topic. */
  public int inProgress() {
    return messages.count(DEAD_LETTERING);
  }

  /**
   * Takes up to {@code max} messages for publishing. Report the outcome of each with {@link
   * #published}, {@link #putBack}, {@link #lose} or {@link ChannelLedger#deferAsNew}.
   */
  public long[] take(int max) {
    long[] taken = new long[Math.min(Math.max(0, max), queue.size())];
    for (int i = 0; i < taken.length; i++) {
      taken[i] = queue.removeFirst();
      messages.state(messages.find(taken[i]), DEAD_LETTERING);
    }
    return taken;
  }

  /** Whether a taken message still exists; the channel may have been emptied in the meantime. */
  public boolean isInProgress(long offset) {
    return messages.state(messages.find(offset)) == DEAD_LETTERING;
  }

  public int attempts(long offset) {
    return messages.attempts(messages.find(offset));
  }

  /** Why the last attempt of a message in this queue failed. */
  public DeadLetterReason reason(long offset) {
    int slot = messages.find(offset);
    return DeadLetterReason.values()[messages.slots(slot).consumer[UnfinishedMessages.index(slot)]];
  }

  /** The reason as a string; the consumer's own reason if it gave one. */
  public String why(long offset) {
    return reasonTexts.getOrDefault(offset, reason(offset).words);
  }

  /** Finishes a message that the dead-letter topic has stored. */
  public boolean published(long offset) {
    if (!lose(offset)) {
      return false;
    }
    changes.dead(offset);
    return true;
  }

  /** Finishes a message whose bytes are damaged or missing. */
  public boolean lose(long offset) {
    if (!isInProgress(offset)) {
      return false;
    }
    reasonTexts.remove(offset);
    messages.finish(messages.find(offset));
    changes.finished(offset);
    return true;
  }

  /** Returns a message to the head of the queue, because it could not be published. */
  public void putBack(long offset) {
    int slot = messages.find(offset);
    if (messages.state(slot) == DEAD_LETTERING) {
      messages.state(slot, SPENT);
      queue.addFirst(offset);
    }
  }

  /** Up to {@code max} waiting offsets, in order. */
  long[] first(int max) {
    return queue.first(max);
  }

  /** Removes the messages that may be delivered again, because the limit was raised. */
  long[] takeUnspent() {
    long[] unspent = new long[queue.size()];
    int count = 0;
    for (int left = queue.size(); left > 0; left--) {
      long offset = queue.removeFirst();
      if (isExhausted(messages.failures(messages.find(offset)))) {
        queue.addLast(offset);
      } else {
        unspent[count++] = offset;
        reasonTexts.remove(offset);
      }
    }
    return Arrays.copyOf(unspent, count);
  }

  void removeBelow(long floor) {
    queue.removeBelow(floor);
    reasonTexts.keySet().removeIf(offset -> offset < floor);
  }
}
