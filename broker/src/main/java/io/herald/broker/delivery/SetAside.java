package io.herald.broker.delivery;

import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.IntUnaryOperator;
import java.util.function.LongPredicate;

/**
 * Waiting messages that no consumer with capacity may receive, so that other messages overtake
 * them. Each message is in one queue per filter that it passes; once it is taken from one queue, it
 * stays in the others for a while and is skipped there.
 */
final class SetAside {
  /**
   * Maximum number of messages set aside. This limits how far a channel reads ahead to find matches
   * for its idle consumers.
   */
  static final int MAX = 20_000;

  private static final RequeuedQueue NONE = new RequeuedQueue(); // always empty

  private static final int ENTRY_BYTES = 96;

  private Map<Long, Long> filters = new LinkedHashMap<>(); // bit mask of filters, by offset
  private final Map<Integer, RequeuedQueue> queues = new HashMap<>(); // by filter
  private int queued;

  int size() {
    return filters.size();
  }

  long heapBytes() {
    return (long) ENTRY_BYTES * filters.size() + 2L * Long.BYTES * queued;
  }

  void shrink() {
    if (filters.isEmpty() && !queues.isEmpty()) {
      filters = new LinkedHashMap<>();
      queues.clear();
      queued = 0;
    }
    queues.values().forEach(RequeuedQueue::shrink);
  }

  void add(long offset, long passed) {
    filters.put(offset, passed);
    queue(offset, passed);
    if (queued > MAX + Long.SIZE * filters.size()) { // most entries are stale
      queues.clear();
      queued = 0;
      filters.forEach(this::queue);
    }
  }

  private void queue(long offset, long passed) {
    for (long left = passed; left != 0; left &= left - 1) {
      int filter = Long.numberOfTrailingZeros(left);
      queues.computeIfAbsent(filter, any -> new RequeuedQueue()).addLast(offset);
      queued++;
    }
  }

  /**
   * Takes up to {@code max} messages in total. {@code capacity} gives the limit for each filter.
   */
  long[] take(int max, IntUnaryOperator capacity) {
    long[] taken = new long[Math.min(max, filters.size())];
    int count = 0;
    for (Map.Entry<Integer, RequeuedQueue> each : queues.entrySet()) {
      RequeuedQueue queue = each.getValue();
      int left = queue.size() == 0 ? 0 : capacity.applyAsInt(each.getKey());
      while (left > 0 && count < taken.length && queue.size() > 0) {
        long offset = queue.removeFirst();
        queued--;
        if (filters.remove(offset) != null) {
          taken[count++] = offset;
          left--;
        }
      }
    }
    return Arrays.copyOf(taken, count);
  }

  boolean isAny(int filter) {
    RequeuedQueue queue = queues.getOrDefault(filter, NONE);
    while (queue.size() > 0 && !filters.containsKey(queue.peek())) {
      var unused = queue.removeFirst();
      queued--;
    }
    return queue.size() > 0;
  }

  /** Removes all messages, and appends them to a queue in insertion order. */
  void moveTo(RequeuedQueue queue) {
    filters.keySet().forEach(queue::addLast);
    filters.clear();
  }

  boolean remove(long offset) {
    return filters.remove(offset) != null;
  }

  /** Up to {@code max} offsets, in insertion order, without removing them. */
  long[] first(int max) {
    return filters.keySet().stream().limit(Math.max(0, max)).mapToLong(Long::longValue).toArray();
  }

  void removeIf(LongPredicate isRemoved) {
    filters.keySet().removeIf(isRemoved::test);
  }
}
