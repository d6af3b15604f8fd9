package io.herald.persistence.partition;

import io.herald.persistence.cursor.OffsetRanges;

/**
 * What a partition owes its first durable channel, although ephemeral channels have been able to
 * read it. Immutable.
 *
 * @param isActive whether an ephemeral channel has been open since the last durable one, if any
 * @param from the first durable channel starts with the oldest stored message from this offset on
 * @param kept the messages that retention must not delete before then
 */
public record WaitingBacklog(boolean isActive, long from, OffsetRanges kept) {
  public static final WaitingBacklog NONE = new WaitingBacklog(false, 0, OffsetRanges.EMPTY);

  /** Limits the size of the manifest. Further ranges extend the last one. */
  private static final int RANGES_MAX = 256;

  /** Also keeps the messages in {@code [start, end)}, which may be none. */
  public WaitingBacklog keeping(long start, long end) {
    long joined =
        kept.rangeCount() < RANGES_MAX ? start : Math.min(start, kept.end(kept.rangeCount() - 1));
    return new WaitingBacklog(
        true,
        isActive ? from : start,
        start < end ? kept.union(OffsetRanges.of(joined, end)) : kept);
  }

  /** Leaves the messages from an offset on to retention. */
  public WaitingBacklog keepingOnlyBelow(long offset) {
    return new WaitingBacklog(isActive, from, kept.within(0, offset));
  }

  /** Without the messages below an offset, which have been discarded. */
  public WaitingBacklog withoutBelow(long offset) {
    return isActive && offset > from
        ? new WaitingBacklog(true, offset, kept.within(offset, Long.MAX_VALUE))
        : this;
  }

  /** The lowest offset that is kept; Long.MAX_VALUE if there is none. */
  public long firstKept() {
    return kept.isEmpty() ? Long.MAX_VALUE : kept.start(0);
  }
}
