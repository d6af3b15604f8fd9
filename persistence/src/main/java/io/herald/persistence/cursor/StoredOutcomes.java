package io.herald.persistence.cursor;

import java.util.Collections;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * How a channel's messages ended, if not by a FIN, a dead letter or expiry. A finished message that
 * is not listed was therefore finished by a consumer, unless it is below {@code unknownTo} or in
 * {@code unsure}. Immutable and bounded. Since data format 9.
 *
 * @param version that of the latest {@link Changes}; 0 if there were none, so nothing is known
 * @param unknownTo outcomes below this offset may be missing
 * @param unsure messages that have ended, and whose outcomes the next flush brings
 * @param byOutcome offsets by the outcome's name, so that a later release can add one
 */
public record StoredOutcomes(
    long version, long unknownTo, OffsetRanges unsure, SortedMap<String, OffsetRanges> byOutcome) {
  public static final StoredOutcomes NONE =
      new StoredOutcomes(0, 0, OffsetRanges.EMPTY, Collections.emptySortedMap());

  /** The most ranges for one outcome. Beyond that, the lowest quarter is forgotten. */
  public static final int RANGES_MAX = 16_384;

  /**
   * The outcomes in one flush.
   *
   * @param follows the version of the last confirmed flush. If the cursor has an earlier one, a
   *     power failure has lost outcomes
   * @param added the new outcomes and the new version, which is 0 before data format 9
   */
  public record Changes(long follows, StoredOutcomes added) {
    public static final Changes NONE = new Changes(0, StoredOutcomes.NONE);
  }

  public static StoredOutcomes of(String outcome, OffsetRanges offsets) {
    SortedMap<String, OffsetRanges> one = new TreeMap<>();
    one.put(outcome, offsets);
    return new StoredOutcomes(0, 0, OffsetRanges.EMPTY, Collections.unmodifiableSortedMap(one));
  }

  public boolean contains(String outcome, long offset) {
    return byOutcome.getOrDefault(outcome, OffsetRanges.EMPTY).contains(offset);
  }

  public long rangeCount() {
    long count = 0;
    for (OffsetRanges offsets : byOutcome.values()) {
      count += offsets.rangeCount();
    }
    return count;
  }

  /** A copy with at least this version and this {@code unknownTo}. */
  public StoredOutcomes raisedTo(long newVersion, long newUnknownTo) {
    return newVersion <= version && newUnknownTo <= unknownTo
        ? this
        : new StoredOutcomes(
            Math.max(version, newVersion), Math.max(unknownTo, newUnknownTo), unsure, byOutcome);
  }

  /** Adds outcomes. Adding them twice has no further effect. */
  public StoredOutcomes with(StoredOutcomes more) {
    StoredOutcomes raised = raisedTo(more.version, more.unknownTo);
    if (more.byOutcome.isEmpty()) {
      return raised;
    }
    long forgottenTo = raised.unknownTo;
    SortedMap<String, OffsetRanges> all = new TreeMap<>(byOutcome);
    for (var added : more.byOutcome.entrySet()) {
      OffsetRanges offsets = all.merge(added.getKey(), added.getValue(), OffsetRanges::union);
      if (offsets.rangeCount() > RANGES_MAX) {
        long cut = offsets.end(offsets.rangeCount() - RANGES_MAX / 4 * 3 - 1);
        all.put(added.getKey(), offsets.within(cut, Long.MAX_VALUE));
        forgottenTo = Math.max(forgottenTo, cut);
      }
    }
    return new StoredOutcomes(
        raised.version, forgottenTo, unsure, Collections.unmodifiableSortedMap(all));
  }

  /** Forgets the messages from {@code offset} on, because they will be read again. */
  public StoredOutcomes below(long offset) {
    SortedMap<String, OffsetRanges> kept = new TreeMap<>(byOutcome);
    kept.replaceAll((outcome, offsets) -> offsets.within(0, offset));
    kept.values().removeIf(OffsetRanges::isEmpty);
    return new StoredOutcomes(
        version,
        Math.min(unknownTo, offset),
        unsure.within(0, offset),
        Collections.unmodifiableSortedMap(kept));
  }

  /** Records that an event without outcomes has ended messages in {@code [from, to)}. */
  StoredOutcomes unsureOf(long from, long to) {
    return version == 0 || from >= to ? this : withUnsure(unsure.union(OffsetRanges.of(from, to)));
  }

  /** Records that a flush has brought all outcomes below its ack floor. */
  StoredOutcomes sureBelow(long floor) {
    return unsure.isEmpty() ? this : withUnsure(unsure.within(floor, Long.MAX_VALUE));
  }

  private StoredOutcomes withUnsure(OffsetRanges offsets) {
    return new StoredOutcomes(version, unknownTo, offsets, byOutcome);
  }
}
