package io.herald.broker.partition;

import io.herald.broker.delivery.KeyWindow;
import io.herald.broker.stats.LogLimit;
import io.herald.config.HeapBudget;
import io.herald.persistence.partition.PartitionId;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Charges the deduplication keys of a partition to {@link HeapBudget#KEYS}. While that is exceeded,
 * a partition with more than an equal share forgets its oldest keys, as it does at {@code
 * --publish-keys-max}. So a flood of keys in one topic leaves other topics theirs. Runs in the
 * partition's actor.
 */
final class KeyMemory {
  /** A key in the {@link KeyWindow}, and one in the state of the log. */
  static final int WINDOW_BYTES = 120;

  static final int STORED_BYTES = 64;

  private static final int KEY_BYTES = WINDOW_BYTES + STORED_BYTES;

  /** Keys that a partition keeps however full the budget is. */
  private static final int KEYS_MIN = 8;

  private static final Logger LOG = LoggerFactory.getLogger(KeyMemory.class);
  private static final LogLimit LINES = new LogLimit(Duration.ofMinutes(1));

  /** The partitions of this process whose keys are counted. */
  private static final AtomicInteger USERS = new AtomicInteger();

  private final PartitionId id;
  private final KeyWindow window;
  private final HeapBudget budget;
  private long countedBytes;

  KeyMemory(PartitionId id, KeyWindow window, HeapBudget budget) {
    this.id = id;
    this.window = window;
    this.budget = budget;
  }

  /**
   * Counts the keys, and forgets some if necessary; called whenever keys were added.
   *
   * @return whether it has forgotten keys, which the caller must then drop from its stored ones
   */
  boolean update(long storedKeys) {
    recount(storedKeys);
    long excess = budget.bytes() - budget.limitBytes();
    if (excess <= 0) {
      return false;
    }
    // Idle partitions keep more than their share until their next housekeeping. Meanwhile the share
    // is halved as the excess grows, or each new partition would add to it without a bound.
    long halvings = Math.min(Integer.SIZE, 4 * excess / budget.bytesMax());
    long share = (budget.bytesMax() / Math.max(1, USERS.get()) / KEY_BYTES) >> halvings;
    long kept = Math.max(Math.max(KEYS_MIN, share), window.size() - excess / KEY_BYTES - 1);
    if (window.size() <= kept) {
      return false;
    }
    window.keepNewest((int) kept);
    String ending = LINES.ending(System.nanoTime());
    if (ending != null) {
      LOG.warn(
          "{}: deduplication keys exceed their memory budget; forgetting the oldest before"
              + " --publish-key-window ends. Raise HERALD_HEAP to keep more{}",
          id,
          ending);
    }
    return true;
  }

  /** Counts the keys without forgetting any. */
  void recount(long storedKeys) {
    count((long) window.size() * WINDOW_BYTES + storedKeys * STORED_BYTES);
  }

  /** The partition has stopped. */
  void release() {
    count(0);
  }

  private void count(long bytes) {
    long before = countedBytes;
    countedBytes = bytes;
    budget.add(bytes - before);
    if ((before == 0) != (countedBytes == 0)) {
      USERS.addAndGet(before == 0 ? 1 : -1);
    }
  }
}
