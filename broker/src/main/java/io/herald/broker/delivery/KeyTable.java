package io.herald.broker.delivery;

import java.util.Collection;
import java.util.HashMap;
import java.util.Map;

/**
 * The ordering keys that have unfinished messages. A key can be looked up by its hash, or by the
 * offset of any of its messages that is in {@link UnfinishedMessages}.
 *
 * <p>A waiting message that expires or is dropped stays in its key's queue, because removing it
 * would require a search. Such stale entries are skipped, and purged once they are the majority.
 */
final class KeyTable {
  /** Heap size of a key, including its entries in both maps. */
  private static final int KEY_BYTES = 144;

  private static final int OFFSET_BYTES = 64;

  private final OffsetSet waiting; // queued messages that are tracked only by offset
  private Map<Long, KeyLine> byHash = new HashMap<>();
  private Map<Long, KeyLine> byOffset = new HashMap<>();
  private int sizeMax; // peak number of keys since the maps were allocated
  private long queueBytes;
  private long stale; // upper bound on the number of stale queue entries

  KeyTable(OffsetSet waiting) {
    this.waiting = waiting;
  }

  int size() {
    return byHash.size();
  }

  Collection<KeyLine> all() {
    return byHash.values();
  }

  long heapBytes() {
    return (long) KEY_BYTES * byHash.size() + (long) OFFSET_BYTES * byOffset.size() + queueBytes;
  }

  KeyLine withHash(long hash) {
    return byHash.get(hash);
  }

  /** The ordering key of a message; null if it has none or is in {@link #waiting}. */
  KeyLine of(long offset) {
    return byOffset.get(offset);
  }

  KeyLine add(long hash, long offset) {
    KeyLine key = new KeyLine(hash, offset);
    byHash.put(hash, key);
    byOffset.put(offset, key);
    sizeMax = Math.max(sizeMax, byHash.size());
    return key;
  }

  void enqueue(KeyLine key, long offset, boolean hasSlot) {
    queueBytes -= key.queueBytes();
    key.add(offset);
    queueBytes += key.queueBytes();
    if (hasSlot) {
      byOffset.put(offset, key);
    }
  }

  /** Removes a message from the index by offset; returns its key, or null if it was not indexed. */
  KeyLine forget(long offset) {
    return byOffset.remove(offset);
  }

  /**
   * Moves a key on to its next queued message; removes the key and returns false if it has none.
   */
  boolean advance(KeyLine key) {
    queueBytes -= key.queueBytes();
    while (key.size() > 0) {
      long next = key.remove();
      if (stale == 0 || isQueued(next)) {
        key.active = next;
        byOffset.put(next, key);
        queueBytes += key.queueBytes();
        return true;
      }
      stale--;
    }
    byHash.remove(key.hash);
    return false;
  }

  private boolean isQueued(long offset) {
    return waiting.contains(offset) || byOffset.containsKey(offset);
  }

  /** Records that queued messages were finished, which leaves stale entries in their queues. */
  void wentStale(long count) {
    stale += count;
    if (stale > (long) waiting.size() + byHash.size()) {
      purge();
    }
  }

  /** Removes the stale entries, so that the sizes of the queues are exact. */
  void purge() {
    if (stale > 0) {
      stale = 0;
      queueBytes = 0;
      for (KeyLine key : all()) {
        key.retain(this::isQueued);
        queueBytes += key.queueBytes();
      }
    }
  }

  void shrink() {
    if (sizeMax > 4096 && byHash.size() < sizeMax / 16) {
      byHash = new HashMap<>(byHash);
      byOffset = new HashMap<>(byOffset);
      sizeMax = byHash.size();
    }
  }

  void clear() {
    byHash = new HashMap<>();
    byOffset = new HashMap<>();
    sizeMax = 0;
    queueBytes = 0;
    stale = 0;
  }
}
