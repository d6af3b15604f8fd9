package io.herald.tools.pipe;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * The items that wait for an output, in order. A batch is full when it reaches the output's item
 * limit or {@link OutputWriter#BATCH_BYTES}. Not thread-safe.
 */
final class Batches {
  private final Deque<List<Item>> waiting = new ArrayDeque<>();
  private final int itemsMax;
  private long lastBytes; // of the newest batch

  Batches(int itemsMax) {
    this.itemsMax = itemsMax;
  }

  /** Adds items that have arrived together. They are split only if they exceed the item limit. */
  void add(List<Item> items) {
    for (int from = 0; from < items.size(); from += itemsMax) {
      List<Item> part = items.subList(from, from + Math.min(items.size() - from, itemsMax));
      long bytes = 0;
      for (Item item : part) {
        bytes += item.body().length;
      }
      List<Item> last = waiting.peekLast();
      if (last != null
          && last.size() + part.size() <= itemsMax
          && lastBytes + bytes <= OutputWriter.BATCH_BYTES) {
        last.addAll(part);
        lastBytes += bytes;
      } else {
        waiting.add(new ArrayList<>(part));
        lastBytes = bytes;
      }
    }
  }

  boolean isEmpty() {
    return waiting.isEmpty();
  }

  /** Whether the oldest batch can no longer grow. */
  boolean hasFullBatch() {
    return waiting.size() > 1;
  }

  List<Item> remove() {
    return waiting.remove();
  }
}
