package io.herald.persistence.archive;

import io.herald.cluster.runtime.HeapBudget;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;

/** Caches the indexes of archived segments, so that a read takes one request. Thread-safe. */
final class IndexCache {
  /** The heap size of an entry without its content. */
  private static final int ENTRY_BYTES = 512;

  private final HeapBudget budget;
  private final long bytesMax;
  private final Map<Range, byte[]> ranges = new LinkedHashMap<>(64, 0.75f, true);
  private long bytes;

  record Range(String key, long objectBytes, long position, int bytes) {}

  IndexCache(HeapBudget budget) {
    this.budget = budget;
    this.bytesMax = Math.min(4 << 20, budget.bytesMax() / 16);
  }

  /** Returns null if the range is not cached. */
  synchronized byte[] get(Range range) {
    return ranges.get(range);
  }

  synchronized void put(Range range, byte[] content) {
    if (ranges.put(range, content) == null) {
      charge(range, 1);
    }
    Iterator<Range> oldestFirst = ranges.keySet().iterator();
    while (bytes > bytesMax) {
      charge(oldestFirst.next(), -1);
      oldestFirst.remove();
    }
  }

  /** Removes the ranges of an object that has been replaced, deleted or found to be corrupt. */
  synchronized void forget(String key) {
    for (Range range : ranges.keySet().stream().filter(any -> any.key().equals(key)).toList()) {
      ranges.remove(range);
      charge(range, -1);
    }
  }

  synchronized void clear() {
    ranges.keySet().forEach(range -> charge(range, -1));
    ranges.clear();
  }

  private void charge(Range range, long sign) {
    long more = sign * (range.bytes() + ENTRY_BYTES);
    bytes += more;
    budget.add(more);
  }
}
