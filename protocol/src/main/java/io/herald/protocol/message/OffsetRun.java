package io.herald.protocol.message;

import java.util.List;

/** Consecutive messages that share a property, such as a partition key. */
interface OffsetRun {
  /** The offset after the last message. */
  long to();

  /**
   * The index of the first run that ends after an offset, or the number of runs if none does. A
   * binary search that allocates nothing.
   *
   * @param runs in ascending order and without overlaps
   */
  static int firstEndingAfter(List<? extends OffsetRun> runs, long offset) {
    int low = 0;
    int high = runs.size();
    while (low < high) {
      int middle = (low + high) >>> 1;
      if (runs.get(middle).to() <= offset) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }
}
