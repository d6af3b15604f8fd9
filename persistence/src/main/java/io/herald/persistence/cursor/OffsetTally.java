package io.herald.persistence.cursor;

/**
 * A set of offsets with bounded memory. It stores the newest offsets; of the oldest, it only knows
 * how many there are. Immutable.
 *
 * @param foldedCount the number of offsets below {@code foldedTo}
 * @param foldedTo offsets below it are only counted
 * @param recent the offsets from {@code foldedTo} on
 * @param openCount so many offsets directly below {@code foldedTo} may still be added; those that
 *     are added twice are counted twice
 */
public record OffsetTally(long foldedCount, long foldedTo, OffsetRanges recent, long openCount) {
  /** Maximum number of stored ranges; beyond that, the older half is only counted. */
  public static final int RANGES_MAX = 1024;

  /** The same while an old message is unfinished, so that offsets behind it may still be added. */
  static final int OPEN_RANGES_MAX = 8192;

  public static final OffsetTally EMPTY = new OffsetTally(0, 0, OffsetRanges.EMPTY);

  /** A set to which no offset below {@code foldedTo} will be added. */
  public OffsetTally(long foldedCount, long foldedTo, OffsetRanges recent) {
    this(foldedCount, foldedTo, recent, 0);
  }

  /** How many offsets are in the set. */
  public long count() {
    return foldedCount + recent.offsetCount();
  }

  public boolean isEmpty() {
    return foldedCount == 0 && recent.isEmpty();
  }

  /** Whether the set contains an offset. False for an offset that is only counted. */
  public boolean contains(long offset) {
    return recent.contains(offset);
  }

  /**
   * Adds offsets. Those below {@code foldedTo} are ignored, because they have been counted, unless
   * they are among the open ones.
   *
   * @param floor no offset below it will be added any more, so these may be only counted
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
   * Removes all offsets from {@code offset} on. If some of these are only counted, the result is
   * empty, because nobody knows how many of the counted offsets are below {@code offset}.
   */
  public OffsetTally below(long offset) {
    return offset < foldedTo
        ? new OffsetTally(0, offset, OffsetRanges.EMPTY)
        : new OffsetTally(foldedCount, foldedTo, recent.within(foldedTo, offset), openCount);
  }
}
