package io.herald.persistence.cursor;

/**
 * A set of offsets with bounded memory. It stores the newest offsets and only counts the older
 * ones. Immutable.
 *
 * @param foldedCount the number of offsets below {@code foldedTo}
 * @param foldedTo offsets below it are only counted
 * @param recent the offsets at or above {@code foldedTo}
 * @param openCount the number of offsets just below {@code foldedTo} that may still be added; an
 *     offset added twice there is counted twice
 */
public record OffsetTally(long foldedCount, long foldedTo, OffsetRanges recent, long openCount) {
  /** Maximum number of stored ranges; beyond that, the older half is only counted. */
  public static final int RANGES_MAX = 1024;

  /**
   * The higher limit that applies while an old message is unfinished, so that offsets above that
   * message can still be added exactly.
   */
  static final int OPEN_RANGES_MAX = 8192;

  public static final OffsetTally EMPTY = new OffsetTally(0, 0, OffsetRanges.EMPTY);

  /** A set to which no offset below {@code foldedTo} will be added. */
  public OffsetTally(long foldedCount, long foldedTo, OffsetRanges recent) {
    this(foldedCount, foldedTo, recent, 0);
  }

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
   * Adds offsets. Offsets below {@code foldedTo} have already been counted and are ignored, except
   * for the {@code openCount} offsets just below it.
   *
   * @param floor no lower offset will be added later, so lower offsets can be reduced to a count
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
   * Removes all offsets at or above {@code offset}. If some of them are only counted, the result is
   * empty, because the number of counted offsets below {@code offset} is unknown.
   */
  public OffsetTally below(long offset) {
    return offset < foldedTo
        ? new OffsetTally(0, offset, OffsetRanges.EMPTY)
        : new OffsetTally(foldedCount, foldedTo, recent.within(foldedTo, offset), openCount);
  }
}
