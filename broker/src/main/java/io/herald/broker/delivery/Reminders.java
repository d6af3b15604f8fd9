package io.herald.broker.delivery;

import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.DEFERRED;
import static io.herald.broker.delivery.UnfinishedMessages.MessageSlots.WAITING_FOR_KEY;

import io.herald.broker.delivery.Outcomes.Outcome;
import io.herald.protocol.message.DedupKey;
import java.util.function.LongFunction;

/**
 * Drops the deferred publishes that a partition's markers ({@link CanceledKeys}) have canceled.
 *
 * <p>Every such message is checked when it is read for delivery, so those that wait in the log need
 * no index. Those in memory are also indexed by key and dropped at once, because they may be
 * holding an ordering key.
 *
 * <p>A message is spared once a delivery of it has failed. Its attempts cannot decide, because
 * recovery may overcount them.
 */
public final class Reminders {
  private final ChannelLedger ledger;
  private final UnfinishedMessages messages;
  private final OffsetsByHash inMemory;
  private CanceledKeys markers = new CanceledKeys();
  private LongFunction<String> keys = offset -> "";
  private long canceledCount;

  Reminders(ChannelLedger ledger) {
    this.ledger = ledger;
    this.messages = ledger.messages;
    this.inMemory = new OffsetsByHash(offset -> messages.state(messages.find(offset)) == DEFERRED);
  }

  /**
   * Sets the markers.
   *
   * @param keyOf the partition key of a message that is being offered or admitted; empty = none
   */
  public void use(CanceledKeys partitionMarkers, LongFunction<String> keyOf) {
    markers = partitionMarkers;
    keys = keyOf;
  }

  public CanceledKeys markers() {
    return markers;
  }

  /** The number of messages that markers have dropped since this ledger was created. */
  public long canceledCount() {
    return canceledCount;
  }

  /** Drops a key's canceled messages that are in memory. Call this after its marker was added. */
  public void keyCanceled(String key, long nowMillis) {
    if (messages.count(DEFERRED) == 0) {
      return;
    }
    DedupKey hash = DedupKey.of(key);
    for (long offset : inMemory.takeBelow(hash.low(), markers.before(hash))) {
      dropIfPending(offset, nowMillis);
    }
  }

  /** Checks a deferred publish that was read again, for example to learn its ordering key. */
  public void reread(long offset, String key, long nowMillis) {
    if (markers.cancels(key, offset)) {
      dropIfPending(offset, nowMillis);
    } else if (messages.state(messages.find(offset)) == DEFERRED && isPending(offset)) {
      index(offset, key);
    }
  }

  private void dropIfPending(long offset, long nowMillis) {
    if (isPending(offset) && ledger.remove(offset)) {
      dropped(offset, nowMillis);
    }
  }

  /** Whether a message waits for its time or its ordering key, and was never delivered. */
  private boolean isPending(long offset) {
    int slot = messages.find(offset);
    byte state = messages.state(slot);
    return (state == DEFERRED || state == WAITING_FOR_KEY)
        ? !messages.wasDelivered(slot)
        : ledger.order.waiting.contains(offset);
  }

  /** Whether a deferred publish that is being offered or admitted is canceled. */
  boolean isCanceled(long offset) {
    return !markers.isEmpty() && markers.cancels(keys.apply(offset), offset);
  }

  /** Indexes a deferred publish that is being offered or admitted, and now waits in memory. */
  void deferred(long offset) {
    index(offset, keys.apply(offset));
  }

  private void index(long offset, String key) {
    if (!key.isEmpty()) {
      inMemory.add(DedupKey.of(key).low(), offset);
    }
  }

  /** Records that a message was finished because of a marker. */
  void dropped(long offset, long nowMillis) {
    ledger.changes.outcomes.add(Outcome.CANCELED, offset, nowMillis);
    canceledCount++;
  }

  void shrink() {
    inMemory.shrink(messages.count(DEFERRED));
  }

  long heapBytes() {
    return inMemory.heapBytes();
  }
}
