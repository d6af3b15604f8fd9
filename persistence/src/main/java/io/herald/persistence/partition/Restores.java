package io.herald.persistence.partition;

import io.herald.persistence.cursor.OffsetRanges;

/**
 * The offset gaps that restores from backup have left in a partition. Each restore skips the
 * offsets that may have been assigned after the backup, so the number of messages between two
 * offsets is {@link #count}, not their difference.
 *
 * @param lastMillis time of the last restore in epoch milliseconds; 0 if there was none
 * @param gaps the skipped offsets
 */
public record Restores(long lastMillis, OffsetRanges gaps) {
  public static final Restores NONE = new Restores(0, OffsetRanges.EMPTY);

  /** The number of messages in {@code [from, to)}; negative if {@code to} is smaller. */
  public long count(long from, long to) {
    long count = to - from;
    for (int n = 0; n < gaps.rangeCount(); n++) {
      count -= Math.max(0, Math.min(to, gaps.end(n)) - Math.max(from, gaps.start(n)));
    }
    return count;
  }

  /** The offset reached by skipping {@code messages} messages, starting at {@code from}. */
  public long advance(long from, long messages) {
    long offset = from + messages;
    for (int n = 0; n < gaps.rangeCount() && gaps.start(n) <= offset; n++) {
      offset += Math.max(0, gaps.end(n) - Math.max(from, gaps.start(n)));
    }
    return offset;
  }

  Restores with(ManifestEvent.PartitionRestored event) {
    return new Restores(event.atMillis(), gaps.union(OffsetRanges.of(event.from(), event.to())));
  }
}
