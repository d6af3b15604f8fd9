package io.herald.persistence.cursor;

import io.herald.persistence.cursor.ChunkTree.Place;
import io.herald.persistence.serialization.Codec;
import io.herald.persistence.serialization.Codec.VarintReader;
import io.herald.persistence.serialization.Codec.VarintWriter;
import java.util.Arrays;
import java.util.Objects;
import java.util.SortedSet;

/**
 * An immutable set of offsets, stored as sorted, disjoint, non-adjacent ranges {@code [start,
 * end)}.
 *
 * <p>A set shares its unchanged parts with the set it was derived from ({@link ChunkTree}). Adding
 * or removing a few ranges, {@link #within} and {@link #contains} are therefore logarithmic in the
 * number of ranges. Reading the ranges in order takes constant time per range.
 */
public final class OffsetRanges {
  /** Approximate heap usage per range of a large set, regardless of the length of the range. */
  public static final int RANGE_BYTES = 10;

  public static final OffsetRanges EMPTY = new OffsetRanges(Ranges.NONE);

  /**
   * Encodes the number of ranges and then, for each range, its distance from the previous range's
   * end (from 0 for the first) and its length.
   */
  public static final Codec<OffsetRanges> CODEC =
      new Codec<>(OffsetRanges::write, OffsetRanges::read, EMPTY);

  private final ChunkTree<Ranges> tree;
  private Place<Ranges> recent; // the last chunk looked up; a data race is harmless

  private OffsetRanges(ChunkTree<Ranges> tree) {
    this.tree = tree;
  }

  private OffsetRanges with(ChunkTree<Ranges> changed) {
    if (changed.size == 0) {
      return EMPTY;
    }
    return changed == tree ? this : new OffsetRanges(changed);
  }

  /** Ranges from pairs of start (inclusive) and end (exclusive), in ascending order. */
  public static OffsetRanges of(long... startsAndEnds) {
    if (startsAndEnds.length % 2 != 0) {
      throw new IllegalArgumentException("a range needs a start and an end");
    }
    Builder builder = new Builder(startsAndEnds.length / 2);
    for (int i = 0; i < startsAndEnds.length; i += 2) {
      builder.append(startsAndEnds[i], startsAndEnds[i + 1]);
    }
    return builder.build();
  }

  public static OffsetRanges copyOf(SortedSet<Long> offsets) {
    Builder builder = new Builder(0);
    offsets.forEach(offset -> builder.append(offset, offset + 1));
    return builder.build();
  }

  public int rangeCount() {
    return tree.size;
  }

  public long start(int range) {
    return bound(range, 0);
  }

  /** The first offset after the range. */
  public long end(int range) {
    return bound(range, 1);
  }

  private long bound(int range, int side) {
    if (tree instanceof Ranges only) {
      return only.bound(2 * range + side);
    }
    Place<Ranges> place = recent;
    if (place == null || !place.has(range)) {
      place = tree.place(Objects.checkIndex(range, tree.size));
      recent = place;
    }
    return place.chunk().bound(2 * (range - place.first()) + side);
  }

  /** The first range that contains an offset or follows it; {@link #rangeCount} if none does. */
  public int rangeAt(long offset) {
    return tree.indexAt(offset);
  }

  public boolean isEmpty() {
    return tree.size == 0;
  }

  public long offsetCount() {
    return tree.offsetCount;
  }

  public boolean contains(long offset) {
    return overlaps(offset, offset + 1);
  }

  /** Whether any offset is in {@code [from, to)}, which must not be empty. */
  boolean overlaps(long from, long to) {
    return !isEmpty() && from < tree.to && tree.from < to && start(rangeAt(from)) < to;
  }

  public OffsetRanges union(OffsetRanges other) {
    if (other.rangeCount() > rangeCount()) {
      return other.union(this);
    }
    return other.isEmpty() ? this : with(tree.edited(new Adding(other)));
  }

  public OffsetRanges without(OffsetRanges other) {
    return isEmpty() || other.isEmpty() ? this : with(tree.edited(new Removing(other)));
  }

  /** The offsets in {@code [from, to)}. */
  public OffsetRanges within(long from, long to) {
    return with(tree.within(from, to));
  }

  /** The missing offsets in {@code [from, to)}. */
  public OffsetRanges gapsWithin(long from, long to) {
    Builder gaps = new Builder(0);
    appendGaps(from, to, gaps);
    return gaps.build();
  }

  private void appendGaps(long from, long to, Builder gaps) {
    long gap = from;
    for (int i = rangeAt(from); i < rangeCount() && start(i) < to; i++) {
      gaps.append(gap, start(i));
      gap = end(i);
    }
    gaps.append(gap, to);
  }

  @Override
  public boolean equals(Object other) {
    if (!(other instanceof OffsetRanges ranges) || ranges.rangeCount() != rangeCount()) {
      return false;
    }
    for (int i = 0; i < rangeCount(); i++) {
      if (start(i) != ranges.start(i) || end(i) != ranges.end(i)) {
        return false;
      }
    }
    return true;
  }

  @Override
  public int hashCode() {
    return isEmpty() ? 0 : Objects.hash(tree.size, tree.from, tree.to, tree.offsetCount);
  }

  @Override
  public String toString() {
    StringBuilder text = new StringBuilder("{");
    for (int i = 0; i < rangeCount(); i++) {
      text.append(i == 0 ? "" : ", ").append(start(i)).append("..").append(end(i) - 1);
    }
    return text.append('}').toString();
  }

  private static void write(OffsetRanges ranges, VarintWriter out) {
    out.unsigned(ranges.rangeCount());
    long before = 0;
    for (int i = 0; i < ranges.rangeCount(); i++) {
      long start = ranges.start(i);
      out.unsigned(start - before);
      before = ranges.end(i);
      out.unsigned(before - start);
    }
  }

  private static OffsetRanges read(VarintReader in) {
    int count = in.count(2);
    Builder ranges = new Builder(count);
    long before = 0;
    for (int i = 0; i < count; i++) {
      long start = before + in.unsigned();
      before = start + in.unsigned();
      ranges.append(start, before);
    }
    return ranges.build();
  }

  /** Collects ranges in ascending order of start, and merges those that overlap or touch. */
  public static final class Builder {
    private ChunkTree<Ranges> full = Ranges.NONE;
    private long[] bounds; // start and end pairs of the chunk being filled
    private int length;

    public Builder(int rangesExpected) {
      bounds = new long[2 * Math.min(rangesExpected, ChunkTree.CHUNK_MAX)];
    }

    public void append(long start, long end) {
      if (start >= end) {
        return;
      }
      if (length > 0 && start <= bounds[length - 1]) {
        if (start < bounds[length - 2]) {
          throw new IllegalArgumentException("range " + start + ".." + end + " is out of order");
        }
        bounds[length - 1] = Math.max(bounds[length - 1], end);
        return;
      }
      if (length == 2 * ChunkTree.CHUNK_MAX) {
        full = tree();
        length = 0;
      } else if (length == bounds.length) {
        bounds = Arrays.copyOf(bounds, Math.min(Math.max(8, 2 * length), 2 * ChunkTree.CHUNK_MAX));
      }
      bounds[length++] = start;
      bounds[length++] = end;
    }

    /** Appends the ranges {@code [first, end)} of a chunk, in bulk where they cannot overlap. */
    private void append(Ranges chunk, int first, int end) {
      int next = first;
      while (next < end) {
        int count = Math.min(end - next, (bounds.length - length) / 2);
        if (count == 0 || (length > 0 && chunk.start(next) <= bounds[length - 1])) {
          append(chunk.start(next), chunk.end(next));
          next++;
        } else {
          chunk.copy(next, next + count, bounds, length);
          length += 2 * count;
          next += count;
        }
      }
    }

    public OffsetRanges build() {
      return EMPTY.with(tree());
    }

    private ChunkTree<Ranges> tree() {
      return length == 0 ? full : ChunkTree.join(full, Ranges.of(Arrays.copyOf(bounds, length)));
    }
  }

  private record Adding(OffsetRanges added) implements ChunkTree.Edit<Ranges> {
    @Override
    public boolean touches(ChunkTree<Ranges> part, long low, long high) {
      return added.overlaps(low, high);
    }

    @Override
    public ChunkTree<Ranges> rewrite(Ranges chunk, long low, long high) {
      Builder all = new Builder(chunk.size + added.rangeCount());
      int own = 0;
      for (int i = added.rangeAt(low); i < added.rangeCount() && added.start(i) < high; i++) {
        long start = Math.max(added.start(i), low);
        int before = chunk.countBelow(start);
        before += before < chunk.size && chunk.start(before) <= start ? 1 : 0;
        all.append(chunk, own, before);
        own = before;
        all.append(start, Math.min(added.end(i), high));
      }
      all.append(chunk, own, chunk.size);
      return all.tree();
    }
  }

  private record Removing(OffsetRanges removed) implements ChunkTree.Edit<Ranges> {
    @Override
    public boolean touches(ChunkTree<Ranges> part, long low, long high) {
      return removed.overlaps(part.from, part.to);
    }

    @Override
    public ChunkTree<Ranges> rewrite(Ranges chunk, long low, long high) {
      Builder left = new Builder(chunk.size + 1);
      for (int i = 0; i < chunk.size; i++) {
        removed.appendGaps(chunk.start(i), chunk.end(i), left);
      }
      return left.tree();
    }
  }

  /** A chunk of ranges. Its bounds are start, end, start, end and so on, strictly ascending. */
  private static final class Ranges extends ChunkTree.Chunk<Ranges> {
    static final Ranges NONE = new Ranges(0, 0, 0, new int[0], null);

    /** Chunks with up to this many ranges keep 64-bit offsets; 32-bit ones would save little. */
    private static final int SMALL = 32;

    private final int[] relative; // offsets from the chunk's start; null if absolute is used
    private final long[] absolute; // for chunks with few ranges or a huge extent; otherwise null

    private Ranges(long from, long to, long offsetCount, int[] relative, long[] absolute) {
      super((relative == null ? absolute.length : relative.length) / 2, from, to, offsetCount);
      this.relative = relative;
      this.absolute = absolute;
    }

    /** A chunk that takes ownership of the array, which must not be empty. */
    static Ranges of(long[] bounds) {
      long from = bounds[0];
      long to = bounds[bounds.length - 1];
      long count = 0;
      for (int i = 0; i < bounds.length; i += 2) {
        count += bounds[i + 1] - bounds[i];
      }
      if (bounds.length <= 2 * SMALL || Long.compareUnsigned(to - from, Integer.MAX_VALUE) > 0) {
        return new Ranges(from, to, count, null, bounds);
      }
      int[] relative = new int[bounds.length];
      for (int i = 0; i < bounds.length; i++) {
        relative[i] = (int) (bounds[i] - from);
      }
      return new Ranges(from, to, count, relative, null);
    }

    /** Copies the bounds of the ranges {@code [first, end)}. */
    void copy(int first, int end, long[] target, int position) {
      if (relative == null) {
        System.arraycopy(absolute, 2 * first, target, position, 2 * (end - first));
        return;
      }
      for (int i = 0; i < 2 * (end - first); i++) {
        target[position + i] = from + relative[2 * first + i];
      }
    }

    long bound(int index) {
      return relative == null ? absolute[index] : from + relative[index];
    }

    long start(int range) {
      return bound(2 * range);
    }

    long end(int range) {
      return bound(2 * range + 1);
    }

    @Override
    Ranges self() {
      return this;
    }

    @Override
    int countBelow(long offset) {
      int low = 0;
      int high = size;
      while (low < high) {
        int middle = (low + high) >>> 1;
        if (end(middle) <= offset) {
          low = middle + 1;
        } else {
          high = middle;
        }
      }
      return low;
    }

    @Override
    ChunkTree<Ranges> slice(long low, long high) {
      int first = countBelow(low);
      if (first == size || low >= high || start(first) >= high) {
        return NONE;
      }
      int last = Math.min(countBelow(high), size - 1);
      last -= start(last) >= high ? 1 : 0;
      long[] bounds = new long[2 * (last + 1 - first)];
      copy(first, last + 1, bounds, 0);
      bounds[0] = Math.max(bounds[0], low);
      bounds[bounds.length - 1] = Math.min(bounds[bounds.length - 1], high);
      return of(bounds);
    }

    @Override
    boolean continuesIn(Ranges next) {
      return to == next.from;
    }

    @Override
    ChunkTree<Ranges> followedBy(Ranges next) {
      Builder both = new Builder(size + next.size);
      both.append(this, 0, size);
      both.append(next, 0, next.size);
      return both.tree();
    }
  }
}
