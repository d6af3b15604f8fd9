package io.herald.broker.channel;

import io.herald.cluster.runtime.HeapBudget;
import java.util.HashMap;
import java.util.Iterator;
import java.util.Map;
import java.util.function.LongPredicate;

/**
 * A channel's cache of single messages, by offset. The store reads whole batches, so messages with
 * scattered delays would each cost a batch. They are instead copied many at a time, by {@link
 * SpanReader} and {@link Prefetch}. A copy stays until its message is finished, because a retry may
 * fail again. Any copy may be evicted. Runs in its {@link Channel}.
 */
final class MessageCopies {
  private final HeapBudget budget;
  private Map<Long, MessageCopy> byOffset = Map.of();
  private long bytes;
  private long parkedBytes; // of the copies in SpanCopies, which are not in this cache yet
  private long countedBytes;

  MessageCopies(HeapBudget budget) {
    this.budget = budget;
  }

  /** The copy of a message, or null. */
  MessageCopy find(long offset) {
    return bytes == 0 ? null : byOffset.get(offset);
  }

  int size() {
    return byOffset.size();
  }

  /** The size of the copies that {@link #find} returns. */
  long bytes() {
    return bytes;
  }

  void add(MessageCopy copy) {
    byOffset = bytes == 0 ? new HashMap<>() : byOffset;
    MessageCopy replaced = byOffset.put(copy.offset, copy);
    bytes += copy.heapBytes() - (replaced == null ? 0 : replaced.heapBytes());
  }

  void remove(long offset) {
    MessageCopy removed = bytes == 0 ? null : byOffset.remove(offset);
    if (removed != null) {
      removed(removed);
    }
  }

  void removeIf(LongPredicate isRemoved) {
    for (Iterator<MessageCopy> all = byOffset.values().iterator(); all.hasNext(); ) {
      MessageCopy copy = all.next();
      if (isRemoved.test(copy.offset)) {
        all.remove();
        removed(copy);
      }
    }
  }

  private void removed(MessageCopy copy) {
    bytes -= copy.heapBytes();
    byOffset = bytes == 0 ? Map.of() : byOffset; // a map's table never shrinks
  }

  /** Counts memory for copies of parked messages, or releases it if {@code more} is negative. */
  void countParked(long more) {
    parkedBytes += more;
  }

  /**
   * The most memory for this channel's copies. It leaves a fifth of what is available to other
   * channels, and shrinks as they take it, so that busy channels end up with equal shares.
   */
  long capacity() {
    return Math.max(0, budget.limitBytes() - budget.bytes() + countedBytes) / 5 * 4;
  }

  long freeBytes() {
    return Math.max(0, capacity() - bytes - parkedBytes);
  }

  /** Whether copies must be evicted. The margin keeps small changes in capacity from doing so. */
  boolean isOverfull() {
    return bytes + parkedBytes > capacity() / 8 * 9;
  }

  /** Whether no memory is in use or charged. */
  boolean isEmpty() {
    return bytes + parkedBytes + countedBytes == 0;
  }

  /** Charges the copies to the budget. */
  void recount() {
    countedBytes = budget.recountChannel(countedBytes, bytes + parkedBytes);
  }

  /** Returns all memory to the budget, because the channel has stopped. */
  void release() {
    countedBytes = budget.recountChannel(countedBytes, 0);
  }
}
