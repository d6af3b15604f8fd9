package io.herald.broker.delivery;

import io.herald.persistence.partition.KeyLog;
import io.herald.protocol.message.DedupKey;

/**
 * The markers of a partition: for each canceled partition key, the offset below which its deferred
 * messages must not be delivered. The partition adds them, and its channels look them up.
 * Thread-safe.
 *
 * <p>A hash table with linear probing in plain arrays, because there may be millions. It holds 96
 * bits of each key's SHA-256 hash, so that no key cancels the messages of another.
 */
public final class CanceledKeys {
  private static final int SLOT_BYTES = 2 * Long.BYTES + Integer.BYTES;
  private static final int SLOTS_MIN = 8;

  private long[] lows = {};
  private int[] highs = {};
  private long[] offsets = {}; // 0 = the slot is free
  private long lowestOffset = Long.MAX_VALUE; // no marker has a lower one
  private volatile int size;

  public boolean isEmpty() {
    return size == 0;
  }

  public int size() {
    return size;
  }

  public synchronized long heapBytes() {
    return (long) offsets.length * SLOT_BYTES;
  }

  /** Whether a marker applies to a message, if that was deferred and has never been delivered. */
  public boolean cancels(String partitionKey, long offset) {
    return !isEmpty() && !partitionKey.isEmpty() && offset < before(DedupKey.of(partitionKey));
  }

  /** The offset of a key's latest marker; 0 if it has none. */
  public synchronized long before(DedupKey key) {
    return size == 0 ? 0 : offsets[slotOf(key.low(), (int) key.identifyingHigh())];
  }

  public void add(String partitionKey, long before) {
    add(DedupKey.of(partitionKey), before);
  }

  public void addAll(KeyLog markers) {
    for (int n = 0; n < markers.size(); n++) {
      add(markers.key(n), markers.offset(n));
    }
  }

  /** Adds a marker, unless the key has a later one. */
  private synchronized void add(DedupKey key, long before) {
    if (4L * (size + 1) > 3L * offsets.length) {
      rebuild(0, size + 1);
    }
    put(key.low(), (int) key.identifyingHigh(), before);
  }

  /** Removes the markers that cancel no message at or after this offset. */
  public synchronized void removeUpTo(long offset) {
    if (offset < lowestOffset) {
      return;
    }
    int kept = 0;
    for (long before : offsets) {
      kept += before > offset ? 1 : 0;
    }
    rebuild(offset, kept);
  }

  private void put(long low, int high, long before) {
    int slot = slotOf(low, high);
    if (before > offsets[slot]) {
      size = offsets[slot] == 0 ? size + 1 : size;
      lows[slot] = low;
      highs[slot] = high;
      offsets[slot] = before;
      lowestOffset = Math.min(lowestOffset, before);
    }
  }

  private int slotOf(long low, int high) {
    int slot = Math.floorMod(low, offsets.length);
    while (offsets[slot] != 0 && (lows[slot] != low || highs[slot] != high)) {
      slot = slot + 1 == offsets.length ? 0 : slot + 1;
    }
    return slot;
  }

  /**
   * Keeps the markers above an offset. The size changes once, because it is read without the lock.
   */
  private void rebuild(long above, int expected) {
    long[] oldLows = lows;
    int[] oldHighs = highs;
    long[] oldOffsets = offsets;
    int slots = expected == 0 ? 0 : Math.max(SLOTS_MIN, 2 * expected);
    lows = new long[slots];
    highs = new int[slots];
    offsets = new long[slots];
    lowestOffset = Long.MAX_VALUE;
    int kept = 0;
    for (int old = 0; old < oldOffsets.length; old++) {
      if (oldOffsets[old] > above) {
        int slot = slotOf(oldLows[old], oldHighs[old]);
        lows[slot] = oldLows[old];
        highs[slot] = oldHighs[old];
        offsets[slot] = oldOffsets[old];
        lowestOffset = Math.min(lowestOffset, oldOffsets[old]);
        kept++;
      }
    }
    size = kept;
  }
}
