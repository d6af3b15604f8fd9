package io.herald.broker.delivery;

import java.util.Arrays;
import java.util.Comparator;
import java.util.HashSet;
import java.util.PriorityQueue;
import java.util.Set;
import java.util.function.LongBinaryOperator;
import java.util.function.LongPredicate;

/**
 * Deferred offsets, in a binary min-heap ordered by due time and offset. Finding an offset needs a
 * scan, so removed ones stay in the heap until they reach its top or many have piled up.
 */
final class DeferredQueue {
  private static final int REMOVED_BYTES = 64;

  /** The heap is rebuilt once more than one in this many entries is removed. */
  private static final int REMOVED_ONE_IN = 16;

  private long[] dues = new long[1];
  private long[] offsets = new long[1];
  private int size; // including the removed offsets
  private Set<Long> removed = Set.of();

  int size() {
    return size - removed.size();
  }

  /** When the first message is due, in epoch milliseconds; Long.MAX_VALUE if there is none. */
  long nextDueMillis() {
    return size == 0 ? Long.MAX_VALUE : dues[0];
  }

  void add(long offset, long due) {
    if (!removed.isEmpty() && removed.contains(offset)) {
      purge();
    }
    if (size == dues.length) {
      dues = Arrays.copyOf(dues, 2 * size);
      offsets = Arrays.copyOf(offsets, 2 * size);
    }
    siftUp(size++, due, offset);
  }

  long heapBytes() {
    return 2L * Long.BYTES * dues.length + (long) REMOVED_BYTES * removed.size();
  }

  void shrink() {
    if (UnfinishedMessages.isSparse(size, dues.length)) {
      dues = Arrays.copyOf(dues, 2 * size + 1);
      offsets = Arrays.copyOf(offsets, dues.length);
    }
  }

  /** Removes the offset that is due first; the queue must not be empty. */
  long removeFirst() {
    long first = offsets[0];
    do {
      size--;
      siftDown(0, dues[size], offsets[size]);
    } while (!removed.isEmpty() && removed.remove(offsets[0]));
    return first;
  }

  /**
   * Up to {@code max} offsets that are due first, without removing them. Visits only the necessary
   * part of the heap, because the next offset is always a child of one already found.
   */
  long[] first(int max) {
    purge();
    long[] first = new long[Math.min(Math.max(0, max), size)];
    PriorityQueue<Integer> candidates =
        new PriorityQueue<>(
            Comparator.comparingLong((Integer i) -> dues[i]).thenComparingLong(i -> offsets[i]));
    if (size > 0) {
      candidates.add(0);
    }
    for (int taken = 0; taken < first.length; taken++) {
      int at = candidates.remove();
      first[taken] = offsets[at];
      for (int child = 2 * at + 1; child <= 2 * at + 2 && child < size; child++) {
        candidates.add(child);
      }
    }
    return first;
  }

  /** All offsets, in no particular order. */
  long[] all() {
    purge();
    return Arrays.copyOf(offsets, size);
  }

  /** Removes an offset, which must be in the queue. */
  void remove(long wanted) {
    if (offsets[0] == wanted) {
      var unused = removeFirst();
      return;
    }
    removed = removed.isEmpty() ? new HashSet<>() : removed;
    removed.add(wanted);
    if (removed.size() > size / REMOVED_ONE_IN) {
      purge();
    }
  }

  private void purge() {
    if (!removed.isEmpty()) {
      removeIf(offset -> false);
    }
  }

  void removeIf(LongPredicate isRemoved) {
    int kept = 0;
    for (int i = 0; i < size; i++) {
      if (!removed.contains(offsets[i]) && !isRemoved.test(offsets[i])) {
        dues[kept] = dues[i];
        offsets[kept++] = offsets[i];
      }
    }
    size = kept;
    removed = Set.of();
    reorder();
  }

  /** Replaces each due time with {@code change(offset, due)}. */
  void changeDues(LongBinaryOperator change) {
    purge();
    for (int i = 0; i < size; i++) {
      dues[i] = change.applyAsLong(offsets[i], dues[i]);
    }
    reorder();
  }

  private void reorder() {
    for (int i = size / 2 - 1; i >= 0; i--) {
      siftDown(i, dues[i], offsets[i]);
    }
  }

  private void siftUp(int hole, long due, long offset) {
    int at = hole;
    while (at > 0) {
      int parent = (at - 1) / 2;
      if (!before(due, offset, parent)) {
        break;
      }
      dues[at] = dues[parent];
      offsets[at] = offsets[parent];
      at = parent;
    }
    dues[at] = due;
    offsets[at] = offset;
  }

  private void siftDown(int hole, long due, long offset) {
    int at = hole;
    for (int child = 2 * at + 1; child < size; child = 2 * at + 1) {
      if (child + 1 < size && before(dues[child + 1], offsets[child + 1], child)) {
        child++;
      }
      if (before(due, offset, child)) {
        break;
      }
      dues[at] = dues[child];
      offsets[at] = offsets[child];
      at = child;
    }
    dues[at] = due;
    offsets[at] = offset;
  }

  private boolean before(long due, long offset, int other) {
    return due < dues[other] || (due == dues[other] && offset < offsets[other]);
  }
}
