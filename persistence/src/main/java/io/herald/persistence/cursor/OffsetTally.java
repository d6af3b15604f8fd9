package io.herald.persistence.cursor;

/**
 * A set of offsets with bounded memory. It stores the newest offsets and only counts the older
 * ones. Immutable.
 *
 * @param foldedCount the number of offsets below {@code foldedTo}
 * @param foldedTo offsets below it are only counted
 * @param recent the offsets at or above {@code foldedTo}
 * @param openCount the length of the range just below {@code foldedTo} in which offsets may still
 *     be added. Duplicates in that range are not detected, and are counted twice
 */
public record OffsetTally(long foldedCount, long foldedTo, OffsetRanges recent, long openCount) {
  /** The most offset ranges to store. Beyond that, the older half is replaced by a count. */
  public static final int RANGES_MAX = 1024;

  /**
   * Replaces RANGES_MAX while an old message is unfinished. Offsets between the old ranges may then
   * still be added, and the ranges are needed to detect duplicates.
   */
  static final int OPEN_RANGES_MAX = 8192;

  public static final OffsetTally EMPTY = new OffsetTally(0, 0, OffsetRanges.EMPTY);

  public OffsetTally(long foldedCount, long foldedTo, OffsetRanges recent) {
    this(foldedCount, foldedTo, recent, 0);
  }

  public long count() {
    return foldedCount + recent.offsetCount();
  }

  public boolean isEmpty() {
    return foldedCount == 0 && recent.isEmpty();
  }

  /** Whether the set contains an offset. False for old offsets, of which only a count is kept. */
  public boolean contains(long offset) {
    return recent.contains(offset);
  }

  /**
   * Adds offsets to the set. Offsets below {@code foldedTo} are assumed to be counted already and
   * are ignored, except for the {@code openCount} offsets just below {@code foldedTo}.
   *
   * @param floor later calls will add no offset below this, so the set may replace the lower
   *     offsets with their count
   */
  public OffsetTally with(OffsetRanges more, long floor) {
    if (more.isEmpty()) {
      return this;
    }
    OffsetRanges all = recent.union(more.within(foldedTo, Long.MAX_VALUE));
    long openFrom = foldedTo - openCount;
    long count = foldedCount + more.within(openFrom, foldedTo).offsetCount();
    long to = foldedTo;
    if (all.rangeCount() > RANGES_MAX) {
      long limit = all.rangeCount() > OPEN_RANGES_MAX ? Long.MAX_VALUE : floor;
      for (int i = 0; i < all.rangeCount() - RANGES_MAX / 2 && all.end(i) <= limit; i++) {
        count += all.end(i) - all.start(i);
        to = all.end(i);
      }
    }
    long open = Math.max(0, to - Math.max(openFrom, floor));
    return new OffsetTally(count, to, all.within(to, Long.MAX_VALUE), open);
  }

  /**
   * Removes all offsets at or above {@code offset}. Returns an empty set if {@code offset} is below
   * {@code foldedTo}, because only a count is stored for that range, and a count cannot be split.
   */
  public OffsetTally below(long offset) {
    return offset < foldedTo
        ? new OffsetTally(0, offset, OffsetRanges.EMPTY)
        : new OffsetTally(foldedCount, foldedTo, recent.within(foldedTo, offset), openCount);
  }
}
