package io.herald.broker.partition;

import io.herald.cluster.runtime.HeapBudget;
import io.herald.protocol.message.MessageBatch;
import java.util.ArrayList;
import java.util.List;

/**
 * The newest batches of a partition in memory, so that channels without a backlog never read from
 * disk. One partition uses at most a quarter of the node's cache budget. Once the budget is three
 * quarters full, the remainder is reserved for the newest batch of each partition.
 */
final class TailCache {
  /** An ephemeral topic caches a newest batch of up to this size even if the budget is exceeded. */
  private static final int ONLY_COPY_BYTES = 1 << 10;

  private final HeapBudget budget;
  private final List<MessageBatch> batches = new ArrayList<>(); // sorted by offset
  private int dropped; // number of null entries at the beginning
  private final long messagesMax; // applies in addition to the budget
  private final boolean isOnlyCopy; // true for an ephemeral topic, which has no disk copy
  private long bytes;
  private long messages;
  private long uncharged; // bytes not yet charged to the budget

  TailCache(HeapBudget budget, long messagesMax, boolean isOnlyCopy) {
    this.budget = budget;
    this.messagesMax = messagesMax;
    this.isOnlyCopy = isOnlyCopy;
  }

  void add(MessageBatch batch) {
    batches.add(batch);
    account(batch, 1);
    while (messages > messagesMax) {
      dropMessages(messages - messagesMax);
    }

    while (size() > 1 && (bytes > budget.bytesMax() / 4 || isBudgetLow())) {
      dropOldest();
    }
    charge();
    // Check whether the other caches alone exceed the budget. This cache is left out
    // because a single batch may be larger than the whole budget.
    boolean isTooMuch = budget.effectiveBytes(0) - bytes > budget.bytesMax();
    if (isTooMuch && (!isOnlyCopy || batch.sizeBytes() > ONLY_COPY_BYTES)) {
      clear();
    }
  }

  /**
   * Whether this cache must evict its older batches, because the node's cache budget is three
   * quarters full and the topic uses more than its guaranteed minimum.
   */
  private boolean isBudgetLow() {
    long all = budget.bytes() + uncharged;
    long used = isOnlyCopy && all <= budget.bytesMax() ? budget.effectiveBytes(uncharged) : all;
    return used > budget.bytesMax() / 4 * 3 && !budget.isGuaranteed(uncharged);
  }

  private int size() {
    return batches.size() - dropped;
  }

  /**
   * The cached batch that contains this offset, followed by up to {@code aheadBytes} of later
   * batches. Empty if the offset is not cached.
   */
  List<MessageBatch> find(long offset, int aheadBytes) {
    int at = indexOf(offset);
    if (at < 0) {
      return List.of();
    }
    int end = at + 1;
    long ahead = 0;
    while (end < batches.size()
        && batches.get(end).baseOffset() == batches.get(end - 1).endOffset()
        && ahead + batches.get(end).sizeBytes() <= aheadBytes) {
      ahead += batches.get(end++).sizeBytes();
    }
    return List.copyOf(batches.subList(at, end));
  }

  private int indexOf(long offset) {
    int low = dropped;
    int high = batches.size() - 1;
    while (low <= high) {
      int middle = (low + high) >>> 1;
      MessageBatch batch = batches.get(middle);
      if (batch.contains(offset)) {
        return middle;
      }
      if (batch.baseOffset() > offset) {
        high = middle - 1;
      } else {
        low = middle + 1;
      }
    }
    return -1;
  }

  /** The first offset in the cache; {@code tail} if it is empty. */
  long firstOffset(long tail) {
    return size() == 0 ? tail : batches.get(dropped).baseOffset();
  }

  void clear() {
    while (size() > 0) {
      dropOldest();
    }
    charge();
  }

  /** Drops the batches that start below an offset. */
  void dropBelow(long offset) {
    while (size() > 0 && firstOffset(offset) < offset) {
      dropOldest();
    }
    charge();
  }

  /** Drops messages from the oldest batch, but not more than it contains. */
  private void dropMessages(long excess) {
    MessageBatch oldest = batches.get(dropped);
    if (oldest.count() > excess) {
      MessageBatch rest = oldest.from(oldest.baseOffset() + excess);
      rest = rest.from() > rest.bytes().length / 2 ? rest.compacted() : rest;
      account(oldest, -1);
      batches.set(dropped, rest);
      account(rest, 1);
    } else {
      dropOldest();
    }
  }

  private void dropOldest() {
    account(batches.set(dropped, null), -1);
    dropped++;
    if (dropped > batches.size() / 2) {
      batches.subList(0, dropped).clear();
      dropped = 0;
    }
  }

  private void account(MessageBatch batch, int sign) {
    long heapBytes = sign * batch.heapBytes();
    bytes += heapBytes;
    messages += (long) sign * batch.count();
    uncharged += heapBytes;
  }

  private void charge() {
    budget.add(uncharged);
    uncharged = 0;
  }
}
