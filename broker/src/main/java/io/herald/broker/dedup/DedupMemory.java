package io.herald.broker.dedup;

import io.herald.broker.delivery.DedupTable;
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
 * Charges the deduplication keys of a partition to two budgets, so that neither kind of key can
 * crowd out the other. If the budget for publishers' own keys has no room, new ones are rejected.
 * While the budget for automatic keys is exceeded, a partition that uses more than an equal share
 * of it evicts its oldest. Runs in the partition's actor.
 */
final class DedupMemory {
  /** The additional heap for a key in the state of the manifest or the open segment. */
  static final int STORED_BYTES = 40;

  static final int AUTOMATIC_BYTES = DedupTable.KEY_BYTES + STORED_BYTES;

  /**
   * A topic may use this many times the memory that is still free. A flood therefore leaves a fifth
   * of the budget, and busy topics converge on equal shares as their keys expire.
   */
  private static final int TIMES_FREE = 4;

  /** Number of automatic keys that a partition retains even if the budget is exhausted. */
  private static final int KEYS_MIN = 8;

  private static final Logger LOG = LoggerFactory.getLogger(DedupMemory.class);
  private static final LogLimit EVICTIONS = new LogLimit(Duration.ofMinutes(1));
  private static final LogLimit REJECTIONS = new LogLimit(Duration.ofMinutes(1));

  /** The number of partitions in this process that have automatic keys. */
  private static final NodeRuntime.Local<AtomicInteger> USERS =
      new NodeRuntime.Local<>(AtomicInteger::new);

  private final PartitionId id;
  private final DedupWindow window;
  private final HeapBudget chosen;
  private final HeapBudget automatic;
  private long chosenBytes;
  private long automaticBytes;

  DedupMemory(PartitionId id, DedupWindow window, HeapBudget chosen, HeapBudget automatic) {
    this.id = id;
    this.window = window;
    this.chosen = chosen.of(id.topic());
    this.automatic = automatic.of(id.topic());
  }

  /** Whether the topic has memory for another key that a publisher has chosen. */
  boolean hasRoom() {
    long free = chosen.limitBytes() - chosen.bytes();
    return chosen.ownBytes() < TIMES_FREE * free || chosen.isGuaranteed(DedupTable.KEY_BYTES);
  }

  /** Logs that there is no room, and returns the reason for the publisher. */
  String rejection() {
    String ending = REJECTIONS.suffix(NodeClock.monotonicNanos());
    if (ending != null) {
      LOG.warn(
          "{}: rejecting publishes with new deduplication keys until older keys expire; {}."
              + " Raise HERALD_HEAP, or shorten --dedup-window{}",
          id,
          chosen.describe(),
          ending);
    }
    return "topic %s has too many deduplication keys, so this message is not stored;"
            .formatted(id.topic())
        + " retry when older keys have expired";
  }

  /** Evicts automatic keys if their budget is exceeded, and returns whether it did. */
  boolean evict() {
    long excess = automatic.excessBytes(0);
    if (excess <= 0) {
      return false;
    }
    // Halve this partition's share for every 25% by which the budget is exceeded. With a fixed
    // share, memory could grow without bound as partitions are added, because idle partitions
    // evict keys only periodically.
    long halvings = Math.min(Integer.SIZE, 4 * excess / automatic.bytesMax());
    long users = Math.max(1, USERS.get().get());
    long share = (automatic.bytesMax() / users / AUTOMATIC_BYTES) >> halvings;
    int size = window.automatic().size();
    long kept = Math.max(Math.max(KEYS_MIN, share), size - excess / AUTOMATIC_BYTES - 1);
    if (size <= kept) {
      return false;
    }
    window.automatic().keepNewest((int) kept);
    String ending = EVICTIONS.suffix(NodeClock.monotonicNanos());
    if (ending != null) {
      LOG.warn(
          "{}: automatic deduplication keys exceed their memory budget;"
              + " evicting the oldest before --dedup-window ends; {}."
              + " Raise HERALD_HEAP to retain more{}",
          id,
          automatic.describe(),
          ending);
    }
    return true;
  }

  /**
   * Charges the keys to the budgets.
   *
   * @param storedChosen publishers' own keys in the state of the manifest and the open segment
   * @param storedOthers the other keys there
   */
  void recount(long storedChosen, long storedOthers) {
    count(bytes(window.chosen(), storedChosen), bytes(window.automatic(), storedOthers));
  }

  private static long bytes(DedupTable table, long stored) {
    return (long) table.size() * DedupTable.KEY_BYTES + stored * STORED_BYTES;
  }

  /** Releases the memory when the partition has stopped. */
  void release() {
    count(0, 0);
  }

  private void count(long ofChosen, long ofAutomatic) {
    chosen.add(ofChosen - chosenBytes);
    automatic.add(ofAutomatic - automaticBytes);
    if ((automaticBytes == 0) != (ofAutomatic == 0)) {
      USERS.get().addAndGet(ofAutomatic == 0 ? -1 : 1);
    }
    chosenBytes = ofChosen;
    automaticBytes = ofAutomatic;
  }
}
