package io.herald.broker.delivery;

import java.util.function.LongConsumer;
import java.util.function.LongPredicate;

/** A first-in, first-out queue of offsets, in a ring buffer that doubles when it is full. */
final class RequeuedQueue {
  private long[] ring = new long[1];
  private int head;
  private int size;

  int size() {
    return size;
  }

  void addLast(long offset) {
    growIfFull();
    ring[(head + size++) & (ring.length - 1)] = offset;
  }

  void addFirst(long offset) {
    growIfFull();
    head = (head - 1) & (ring.length - 1);
    ring[head] = offset;
    size++;
  }

  /** The first offset; the queue must not be empty. */
  long peek() {
    return ring[head];
  }

  /** Removes the first offset; the queue must not be empty. */
  long removeFirst() {
    long offset = ring[head];
    head = (head + 1) & (ring.length - 1);
    size--;
    return offset;
  }

  void remove(long wanted) {
    removeIf(offset -> offset == wanted);
  }

  /** Up to {@code max} offsets, without removing them. */
  long[] first(int max) {
    int count = Math.min(Math.max(0, max), size);
    return copy(count, count);
  }

  private long[] copy(int count, int capacity) {
    long[] copy = new long[capacity];
    for (int i = 0; i < count; i++) {
      copy[i] = ring[(head + i) & (ring.length - 1)];
    }
    return copy;
  }

  /** Removes the offsets in {@code [from, to)} and visits them in reverse queue order. */
  void drain(long from, long to, LongConsumer visitor) {
    long[] all = first(size);
    removeIf(offset -> offset >= from && offset < to);
    for (int i = all.length - 1; i >= 0; i--) {
      if (all[i] >= from && all[i] < to) {
        visitor.accept(all[i]);
      }
    }
  }

  void removeIf(LongPredicate isRemoved) {
    int kept = 0;
    for (int i = 0; i < size; i++) {
      long offset = ring[(head + i) & (ring.length - 1)];
      if (!isRemoved.test(offset)) {
        ring[(head + kept++) & (ring.length - 1)] = offset;
      }
    }
    size = kept;
  }

  long heapBytes() {
    return (long) Long.BYTES * ring.length;
  }

  void shrink() {
    if (UnfinishedMessages.isSparse(size, ring.length)) {
      ring = copy(size, Integer.highestOneBit(size + 1) * 2);
      head = 0;
    }
  }

  private void growIfFull() {
    if (size == ring.length) {
      ring = copy(size, 2 * size);
      head = 0;
    }
  }
}
