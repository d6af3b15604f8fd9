package io.herald.broker.api;

import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.request.StoredCursor;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.DeferredSpan;
import io.herald.persistence.cursor.OffsetRanges;
import java.util.List;
import java.util.stream.Stream;

/**
 * The messages of a partition that must be retained for one or more channels.
 *
 * @param unfinished unfinished messages that have been read, except parked ones
 * @param parked for each cursor, the spans of deferred messages that wait in the log instead of in
 *     memory; finding the individual messages requires reading the log
 * @param readTo all messages at or after this offset are also needed
 */
public record NeededMessages(
    OffsetRanges unfinished, List<List<DeferredSpan>> parked, long readTo) {

  /** All messages at or after an offset. */
  public static NeededMessages from(long offset) {
    return new NeededMessages(OffsetRanges.EMPTY, List.of(), offset);
  }

  /**
   * The messages that a channel needs now, plus those that its stored cursor needs, because the
   * channel resumes from that cursor after a crash.
   */
  public static NeededMessages of(ChannelLedger ledger, StoredCursor stored) {
    if (!stored.isKnown()) {
      return from(0);
    }
    NeededMessages now =
        new NeededMessages(
            ledger.view().counts().unfinished(),
            List.of(ledger.parked().spans()),
            ledger.readOffset());
    return stored.cursor().map(NeededMessages::of).map(now::and).orElse(now);
  }

  private static NeededMessages of(CursorState cursor) {
    return new NeededMessages(cursor.unfinished(), List.of(cursor.parked()), cursor.readTo());
  }

  public NeededMessages and(NeededMessages other) {
    return new NeededMessages(
        unfinished.union(other.unfinished),
        Stream.concat(parked.stream(), other.parked.stream()).toList(),
        Math.min(readTo, other.readTo));
  }

  /** The messages in {@code [from, to)}. */
  public NeededMessages within(long from, long to) {
    List<List<DeferredSpan>> spans =
        parked.stream()
            .map(each -> DeferredSpan.within(each, from, to))
            .filter(each -> !each.isEmpty())
            .distinct()
            .toList();
    return new NeededMessages(unfinished.within(from, to), spans, readTo);
  }

  /**
   * Estimates the number of needed messages that channels have already read: the unfinished ones
   * plus the parked (deferred) ones. Uses the largest parked count of any channel rather than the
   * sum, because channels mostly park the same messages.
   */
  public long readCount() {
    return unfinished.offsetCount()
        + parked.stream().mapToLong(DeferredSpan::count).max().orElse(0);
  }

  /** Whether a message may be in a parked span; {@code dueMillis} is its due time in the log. */
  public boolean isParked(long offset, long dueMillis) {
    return parked.stream().flatMap(List::stream).anyMatch(span -> span.contains(offset, dueMillis));
  }
}
