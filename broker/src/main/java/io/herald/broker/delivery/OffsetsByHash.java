package io.herald.broker.delivery;

import java.util.Arrays;
import java.util.function.LongPredicate;
import java.util.stream.LongStream;

/**
 * Maps well-distributed hashes to any number of offsets each. A chained hash table in plain arrays,
 * because there may be millions. Entries that are no longer needed are dropped when it is full.
 */
final class OffsetsByHash {
  private static final int ENTRY_BYTES = 2 * Long.BYTES + 2 * Integer.BYTES;
  private static final int CAPACITY_MIN = 8;
  private static final int END = -1;
  private static final long TAKEN = -1;

  private final LongPredicate isNeeded;
  private long[] hashes = {};
  private long[] offsets = {};
  private int[] next = {};
  private int[] heads = {};
  private int size;

  OffsetsByHash(LongPredicate isNeeded) {
    this.isNeeded = isNeeded;
  }

  void add(long hash, long offset) {
    if (size == offsets.length) {
      rebuild();
    }
    int bucket = Math.floorMod(hash, heads.length);
    hashes[size] = hash;
    offsets[size] = offset;
    next[size] = heads[bucket];
    heads[bucket] = size++;
  }

  /** Removes and returns a hash's offsets below {@code end}, from the latest to the earliest. */
  long[] takeBelow(long hash, long end) {
    if (size == 0) {
      return Redeliveries.NOTHING;
    }
    LongStream.Builder taken = LongStream.builder();
    int bucket = Math.floorMod(hash, heads.length);
    int previous = END;
    for (int at = heads[bucket]; at != END; at = next[at]) {
      if (hashes[at] != hash || offsets[at] >= end) {
        previous = at;
        continue;
      }
      taken.add(offsets[at]);
      offsets[at] = TAKEN;
      if (previous == END) {
        heads[bucket] = next[at];
      } else {
        next[previous] = next[at];
      }
    }
    return taken.build().toArray();
  }

  /** Frees memory if at most this many entries are still needed. */
  void shrink(int neededMax) {
    if (UnfinishedMessages.isSparse(neededMax, offsets.length / 2)) {
      rebuild();
    }
  }

  long heapBytes() {
    return (long) ENTRY_BYTES * offsets.length;
  }

  private void rebuild() {
    int kept = 0;
    for (int at = 0; at < size; at++) {
      if (offsets[at] != TAKEN && isNeeded.test(offsets[at])) {
        hashes[kept] = hashes[at];
        offsets[kept++] = offsets[at];
      }
    }
    int capacity = Math.max(CAPACITY_MIN, kept + kept / 2 + 1);
    hashes = Arrays.copyOf(hashes, capacity);
    offsets = Arrays.copyOf(offsets, capacity);
    next = new int[capacity];
    heads = new int[capacity];
    Arrays.fill(heads, END);
    size = 0;
    for (int at = 0; at < kept; at++) {
      add(hashes[at], offsets[at]);
    }
  }
}
