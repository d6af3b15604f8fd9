package io.herald.broker.delivery;

import io.herald.persistence.cursor.OffsetRanges;
import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.LongConsumer;

/**
 * A sorted set of offsets that uses about two bytes for each. Offsets are added in ascending order
 * and removed in any order.
 */
final class OffsetSet {
  private static final int CHUNK_OFFSETS = 512;
  private static final int CHUNK_BYTES = 112;

  /** Nearby offsets, as ascending distances from a base. Never empty. */
  private static final class Chunk {
    final long base;
    char[] distances = new char[4];
    int size;

    Chunk(long base) {
      this.base = base;
    }

    long at(int index) {
      return base + distances[index];
    }

    /** The index of the first entry at or after {@code offset}; {@link #size} if there is none. */
    int ceiling(long offset) {
      if (offset <= at(0) || offset > at(size - 1)) {
        return offset <= at(0) ? 0 : size;
      }
      int found = Arrays.binarySearch(distances, 0, size, (char) (offset - base));
      return found >= 0 ? found : -found - 1;
    }

    /** How many of the entry's two neighbors (offset - 1 and offset + 1) are in this chunk. */
    int neighbors(int index) {
      int before = index > 0 && distances[index - 1] + 1 == distances[index] ? 1 : 0;
      return before + (index + 1 < size && distances[index] + 1 == distances[index + 1] ? 1 : 0);
    }
  }

  private final TreeMap<Long, Chunk> chunks = new TreeMap<>(); // by base
  private Chunk last; // the chunk to extend; null = start a new one
  private int size;
  private int runs;
  private long heapBytes;

  int size() {
    return size;
  }

  boolean isEmpty() {
    return size == 0;
  }

  /** A slight overestimate of the number of contiguous ranges. */
  int runs() {
    return runs;
  }

  long heapBytes() {
    return heapBytes;
  }

  /** Adds an offset that is greater than all others. */
  void add(long offset) {
    if (last == null || last.size == CHUNK_OFFSETS || offset - last.base > Character.MAX_VALUE) {
      last = new Chunk(offset);
      chunks.put(offset, last);
      heapBytes += heapBytes(last);
    } else if (last.size == last.distances.length) {
      resize(last, 2 * last.size);
    }
    last.distances[last.size++] = (char) (offset - last.base);
    runs += 1 - last.neighbors(last.size - 1);
    size++;
  }

  boolean contains(long offset) {
    return indexIn(chunkOf(offset), offset) >= 0;
  }

  boolean remove(long offset) {
    Chunk chunk = chunkOf(offset);
    int index = indexIn(chunk, offset);
    if (index < 0) {
      return false;
    }
    runs += chunk.neighbors(index) - 1;
    size--;
    chunk.size--;
    System.arraycopy(chunk.distances, index + 1, chunk.distances, index, chunk.size - index);
    if (chunk.size == 0) {
      discard(chunk);
    } else if (chunk.size < chunk.distances.length / 4) {
      resize(chunk, chunk.distances.length / 2);
    }
    return true;
  }

  void removeBelow(long floor) {
    while (first() < floor) {
      Chunk chunk = chunks.firstEntry().getValue();
      remove(chunk.at(chunk.ceiling(floor) - 1)); // removing from the end shifts fewer entries
    }
  }

  void removeFrom(long from) {
    while (size > 0) {
      Chunk chunk = chunks.lastEntry().getValue();
      long highest = chunk.at(chunk.size - 1);
      if (highest < from) {
        return;
      }
      remove(highest);
    }
  }

  void clear() {
    chunks.clear();
    last = null;
    size = 0;
    runs = 0;
    heapBytes = 0;
  }

  /** The smallest offset; Long.MAX_VALUE if there is none. */
  long first() {
    return size == 0 ? Long.MAX_VALUE : chunks.firstEntry().getValue().at(0);
  }

  /** The smallest offset at or after {@code from}; Long.MAX_VALUE if there is none. */
  long next(long from) {
    long[] next = from(from, 1);
    return next.length == 0 ? Long.MAX_VALUE : next[0];
  }

  /** Up to {@code max} offsets at or after {@code from}, in ascending order. */
  long[] from(long from, int max) {
    long[] found = new long[Math.max(0, Math.min(max, size))];
    int count = 0;
    for (Chunk chunk : chunksFrom(from)) {
      for (int i = chunk.ceiling(from); i < chunk.size && count < found.length; i++) {
        found[count++] = chunk.at(i);
      }
      if (count == found.length) {
        return found;
      }
    }
    return Arrays.copyOf(found, count);
  }

  int countBelow(long offset) {
    return chunks.headMap(offset).values().stream().mapToInt(chunk -> chunk.ceiling(offset)).sum();
  }

  /** Visits the offsets in {@code [from, to)} in ascending order. */
  void forEach(long from, long to, LongConsumer visitor) {
    for (Chunk chunk : chunksFrom(from)) {
      if (chunk.base >= to) {
        return;
      }
      for (int i = chunk.ceiling(from); i < chunk.size && chunk.at(i) < to; i++) {
        visitor.accept(chunk.at(i));
      }
    }
  }

  /** The offsets that are also in these ranges. */
  OffsetRanges within(OffsetRanges ranges) {
    OffsetRanges.Builder found = new OffsetRanges.Builder(0);
    for (int range = 0; range < ranges.rangeCount() && size > 0; range++) {
      forEach(ranges.start(range), ranges.end(range), offset -> found.append(offset, offset + 1));
    }
    return found.build();
  }

  private Iterable<Chunk> chunksFrom(long offset) {
    Chunk first = chunkOf(offset);
    return chunks.tailMap(first == null ? offset : first.base).values();
  }

  private Chunk chunkOf(long offset) {
    Map.Entry<Long, Chunk> entry = size == 0 ? null : chunks.floorEntry(offset);
    return entry == null ? null : entry.getValue();
  }

  private static int indexIn(Chunk chunk, long offset) {
    int index = chunk == null ? -1 : chunk.ceiling(offset);
    return index >= 0 && index < chunk.size && chunk.at(index) == offset ? index : -1;
  }

  private void discard(Chunk chunk) {
    chunks.remove(chunk.base);
    heapBytes -= heapBytes(chunk);
    last = chunk.equals(last) ? null : last;
  }

  private void resize(Chunk chunk, int capacity) {
    heapBytes -= heapBytes(chunk);
    chunk.distances = Arrays.copyOf(chunk.distances, capacity);
    heapBytes += heapBytes(chunk);
  }

  private static long heapBytes(Chunk chunk) {
    return CHUNK_BYTES + (long) Character.BYTES * chunk.distances.length;
  }
}
