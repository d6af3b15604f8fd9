package io.herald.broker.partition;

import io.herald.broker.delivery.DedupWindow;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.cluster.runtime.NodeRuntime;
import io.herald.common.retry.LogLimit;
import io.herald.persistence.partition.PartitionId;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Charges the deduplication keys of a partition to {@link HeapBudget#KEYS}. While that budget is
 * exceeded, a partition that uses more than an equal share of it evicts its oldest keys. The budget
 * also guarantees each topic a minimum amount of memory. Runs in the partition's actor.
 */
final class DedupMemory {
  /** Heap size of a deduplication key in the lookup table. */
  static final int WINDOW_BYTES = 120;

  static final int STORED_BYTES = 64;

  private static final int KEY_BYTES = WINDOW_BYTES + STORED_BYTES;

  /** Number of keys that a partition retains even if the budget is exhausted. */
  private static final int KEYS_MIN = 8;

  private static final Logger LOG = LoggerFactory.getLogger(DedupMemory.class);
  private static final LogLimit LINES = new LogLimit(Duration.ofMinutes(1));

  /** The number of partitions in this process that have deduplication keys. */
  private static final NodeRuntime.Local<AtomicInteger> USERS =
      new NodeRuntime.Local<>(AtomicInteger::new);

  private final PartitionId id;
  private final DedupWindow window;
  private final HeapBudget budget;
  private long countedBytes;

  DedupMemory(PartitionId id, DedupWindow window, HeapBudget budget) {
    this.id = id;
    this.window = window;
    this.budget = budget.of(id.topic());
  }

  /**
   * Charges the deduplication keys to the memory budget, and evicts some if it is exceeded. Returns
   * whether it evicted any, in which case the caller must also drop them from its stored keys.
   */
  boolean update(long storedKeys) {
    recount(storedKeys);
    long excess = budget.excessBytes(0);
    if (excess <= 0) {
      return false;
    }
    // Halve this partition's share for every 25% by which the budget is exceeded. With a fixed
    // share, memory could grow without bound as partitions are added, because idle partitions
    // evict keys only periodically.
    long halvings = Math.min(Integer.SIZE, 4 * excess / budget.bytesMax());
    long share = (budget.bytesMax() / Math.max(1, USERS.get().get()) / KEY_BYTES) >> halvings;
    long kept = Math.max(Math.max(KEYS_MIN, share), window.size() - excess / KEY_BYTES - 1);
    if (window.size() <= kept) {
      return false;
    }
    window.keepNewest((int) kept);
    String ending = LINES.suffix(NodeClock.monotonicNanos());
    if (ending != null) {
      LOG.warn(
          "{}: deduplication keys exceed their memory budget;"
              + " evicting the oldest before --dedup-window ends; {}."
              + " Shorten --dedup-window, or raise HERALD_HEAP to retain more{}",
          id,
          budget.describe(),
          ending);
    }
    return true;
  }

  /** Charges the keys to the budget without evicting any. */
  void recount(long storedKeys) {
    count((long) window.size() * WINDOW_BYTES + storedKeys * STORED_BYTES);
  }

  /** Releases the memory when the partition has stopped. */
  void release() {
    count(0);
  }

  private void count(long bytes) {
    long before = countedBytes;
    countedBytes = bytes;
    budget.add(bytes - before);
    if ((before == 0) != (countedBytes == 0)) {
      USERS.get().addAndGet(before == 0 ? 1 : -1);
    }
  }
}
