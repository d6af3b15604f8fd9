package io.herald.persistence.cursor;

import io.herald.persistence.serialization.Codec;
import io.herald.persistence.serialization.Codec.VarintReader;
import io.herald.persistence.serialization.Codec.VarintWriter;
import java.util.Arrays;

/**
 * An immutable set of offsets, held as sorted, disjoint, non-adjacent ranges {@code [start, end)}.
 *
 * <p>Uses 16 bytes per range, regardless of its length. {@link #contains} is logarithmic in the
 * number of ranges; the other operations are linear.
 */
public final class OffsetRanges {
  public static final OffsetRanges EMPTY = new OffsetRanges(new long[0]);

  /** {@code count { start - previous end (from 0) end - start }}. */
  public static final Codec<OffsetRanges> CODEC =
      new Codec<>(OffsetRanges::write, OffsetRanges::read, EMPTY);

  private final long[] bounds; // start, end, start, end, … strictly ascending

  private OffsetRanges(long[] bounds) {
    this.bounds = bounds;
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

  public int rangeCount() {
    return bounds.length / 2;
  }

  public long start(int range) {
    return bounds[2 * range];
  }

  /** The first offset after the range. */
  public long end(int range) {
    return bounds[2 * range + 1];
  }

  public boolean isEmpty() {
    return bounds.length == 0;
  }

  /** The total number of offsets. */
  public long offsetCount() {
    long count = 0;
    for (int i = 0; i < rangeCount(); i++) {
      count += end(i) - start(i);
    }
    return count;
  }

  public boolean contains(long offset) {
    int found = Arrays.binarySearch(bounds, offset);
    // An offset that follows an odd number of bounds is inside a range.
    return found >= 0 ? found % 2 == 0 : (-found - 1) % 2 == 1;
  }

  public OffsetRanges union(OffsetRanges other) {
    if (other.isEmpty()) {
      return this;
    }
    if (isEmpty()) {
      return other;
    }
    Builder builder = new Builder(rangeCount() + other.rangeCount());
    int mine = 0;
    int theirs = 0;
    while (mine < rangeCount() || theirs < other.rangeCount()) {
      boolean takeMine =
          theirs == other.rangeCount()
              || (mine < rangeCount() && start(mine) <= other.start(theirs));
      if (takeMine) {
        builder.append(start(mine), end(mine));
        mine++;
      } else {
        builder.append(other.start(theirs), other.end(theirs));
        theirs++;
      }
    }
    return builder.build();
  }

  /** The offsets that are not in {@code other}. */
  public OffsetRanges without(OffsetRanges other) {
    if (isEmpty() || other.isEmpty()) {
      return this;
    }
    long from = bounds[0];
    long to = bounds[bounds.length - 1];
    return gapsWithin(from, to).union(other).gapsWithin(from, to);
  }

  /** The offsets in {@code [from, to)}. */
  public OffsetRanges within(long from, long to) {
    if (isEmpty() || (from <= bounds[0] && bounds[bounds.length - 1] <= to)) {
      return this;
    }
    Builder builder = new Builder(rangeCount());
    for (int i = 0; i < rangeCount(); i++) {
      builder.append(Math.max(start(i), from), Math.min(end(i), to));
    }
    return builder.build();
  }

  /** The missing offsets in {@code [from, to)}. */
  public OffsetRanges gapsWithin(long from, long to) {
    Builder builder = new Builder(rangeCount() + 1);
    long gap = from;
    for (int i = 0; i < rangeCount() && start(i) < to; i++) {
      builder.append(gap, Math.min(start(i), to));
      gap = Math.max(gap, end(i));
    }
    builder.append(gap, to);
    return builder.build();
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof OffsetRanges ranges && Arrays.equals(bounds, ranges.bounds);
  }

  @Override
  public int hashCode() {
    return Arrays.hashCode(bounds);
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
    for (long bound : ranges.bounds) {
      out.unsigned(bound - before);
      before = bound;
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

  /**
   * Collects ranges in ascending order of start. Merges overlapping and adjacent ranges and ignores
   * empty ones.
   */
  public static final class Builder {
    private long[] bounds;
    private int length;

    public Builder(int rangesExpected) {
      bounds = new long[2 * rangesExpected];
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
      if (length == bounds.length) {
        bounds = Arrays.copyOf(bounds, Math.max(8, 2 * length));
      }
      bounds[length++] = start;
      bounds[length++] = end;
    }

    public OffsetRanges build() {
      return length == 0 ? EMPTY : new OffsetRanges(Arrays.copyOf(bounds, length));
    }
  }
}
