package io.herald.broker.delivery;

import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.BURYING;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.SPENT;

import io.herald.broker.delivery.UnfinishedMessages.MessageSlots;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Messages that have reached the limit of attempts. They are not delivered again, but wait in a
 * queue until the dead-letter topic has stored them, and are finished then.
 *
 * <p>Until then they are unfinished, so they hold back the ack floor and, in an ordered topic, the
 * messages behind them. The queue does not survive a crash. The failures do, so the messages return
 * to it.
 */
@SuppressWarnings("EnumOrdinal") // reasons are only in memory
public final class PendingDeadLetters {
  private static final int WHY_MAX = 1_000; // characters
  private static final int WHYS_MAX = 1_000;
  private static final int WHYS_MIN = 4; // kept even if the node is out of memory for channels

  private final UnfinishedMessages messages;
  private final CursorChanges changes;
  private final RequeuedQueue queue = new RequeuedQueue();
  private final Map<Long, String> whys = new LinkedHashMap<>(); // reasons from REQ, by offset
  private int attemptsMax; // 0 = no limit

  PendingDeadLetters(UnfinishedMessages messages, CursorChanges changes) {
    this.messages = messages;
    this.changes = changes;
  }

  void attemptsMax(int max) {
    attemptsMax = max;
  }

  /**
   * Whether a message has reached the limit. Only deliveries that a consumer has failed count. One
   * that a crash, a failover or a move has interrupted may never have reached its consumer.
   */
  boolean isSpent(int failures) {
    return attemptsMax > 0 && failures >= attemptsMax;
  }

  /** Adds a message that was not delivered successfully. */
  void add(long offset, MessageSlots slots, int index, DeadLetterReason reason) {
    messages.state(slots, index, SPENT);
    slots.consumer[index] = reason.ordinal();
    queue.addLast(offset);
    whys.remove(offset);
  }

  long heapBytes() {
    return queue.heapBytes() + 2L * WHY_MAX * whys.size();
  }

  void shrink() {
    queue.shrink();
  }

  /** Records the consumer's reason for a failure, if the message waits to be published. */
  void because(long offset, String why, MemoryPressure pressure) {
    boolean hasRoom = !pressure.isExceeded() || whys.size() < WHYS_MIN;
    if (hasRoom && messages.state(messages.find(offset)) == SPENT) {
      whys.put(offset, why.length() > WHY_MAX ? why.substring(0, WHY_MAX) + "…" : why);
      if (whys.size() > WHYS_MAX) {
        whys.remove(whys.keySet().iterator().next());
      }
    }
  }

  /** Messages that are being published to the dead-letter topic. */
  public int underWay() {
    return messages.count(BURYING);
  }

  /**
   * Takes up to {@code max} messages for publishing. Report the outcome of each with {@link
   * #published}, {@link #giveBack}, {@link #lose} or {@link ChannelLedger#beginAnew}.
   */
  public long[] take(int max) {
    long[] taken = new long[Math.min(Math.max(0, max), queue.size())];
    for (int i = 0; i < taken.length; i++) {
      taken[i] = queue.removeFirst();
      messages.state(messages.find(taken[i]), BURYING);
    }
    return taken;
  }

  /** Whether a taken message still exists; the channel may have been emptied in the meantime. */
  public boolean isUnderWay(long offset) {
    return messages.state(messages.find(offset)) == BURYING;
  }

  public int attempts(long offset) {
    return messages.attempts(messages.find(offset));
  }

  /** Why the last attempt of a message in this queue failed. */
  public DeadLetterReason reason(long offset) {
    int slot = messages.find(offset);
    return DeadLetterReason.values()[messages.slots(slot).consumer[UnfinishedMessages.index(slot)]];
  }

  /** The same as text: the consumer's reason, if it gave one. */
  public String why(long offset) {
    return whys.getOrDefault(offset, reason(offset).words);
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
    if (!isUnderWay(offset)) {
      return false;
    }
    whys.remove(offset);
    messages.finish(messages.find(offset));
    changes.finished(offset);
    return true;
  }

  /** Returns a message to the head of the queue, because it could not be published. */
  public void giveBack(long offset) {
    int slot = messages.find(offset);
    if (messages.state(slot) == BURYING) {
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
      if (isSpent(messages.failures(messages.find(offset)))) {
        queue.addLast(offset);
      } else {
        unspent[count++] = offset;
        whys.remove(offset);
      }
    }
    return Arrays.copyOf(unspent, count);
  }

  void removeBelow(long floor) {
    queue.removeBelow(floor);
    whys.keySet().removeIf(offset -> offset < floor);
  }
}
