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
 * exceeded, a partition with more than an equal share evicts its oldest keys, as it does at {@code
 * --dedup-keys-max}. A topic keeps its minimum, however many partitions the other topics have. Runs
 * in the partition's actor.
 */
final class DedupMemory {
  /**
   * Heap size of a key in the {@link DedupWindow} and of a key in the log's state, respectively.
   */
  static final int WINDOW_BYTES = 120;

  static final int STORED_BYTES = 64;

  private static final int KEY_BYTES = WINDOW_BYTES + STORED_BYTES;

  /** Number of keys that a partition retains even if the budget is exhausted. */
  private static final int KEYS_MIN = 8;

  private static final Logger LOG = LoggerFactory.getLogger(DedupMemory.class);
  private static final LogLimit LINES = new LogLimit(Duration.ofMinutes(1));

  /** The number of partitions in this process whose keys are counted. */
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
   * Counts the keys and evicts some if necessary; called whenever keys were added.
   *
   * @return whether keys were evicted, in which case the caller must also drop them from its stored
   *     keys
   */
  boolean update(long storedKeys) {
    recount(storedKeys);
    long excess = budget.excessBytes(0);
    if (excess <= 0) {
      return false;
    }
    // Halve this partition's share once for every 25% by which the budget is exceeded. Idle
    // partitions give up their excess keys only at their next housekeeping run, so with a fixed
    // share, new partitions could exceed the budget without bound.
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
          "{}: deduplication keys exceed their memory budget; evicting the oldest"
              + " before --dedup-window ends; {}. Shorten --dedup-window, or raise HERALD_HEAP"
              + " to retain more{}",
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
