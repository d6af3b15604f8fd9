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
 * @param unfinished offsets that have been read but not finished, except parked ones
 * @param parked for each channel cursor, the offset ranges with deferred messages that are not
 *     tracked individually, and are read from the log again when they are due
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
   * Estimates how many messages have been read but are still unfinished or deferred. Channels
   * mostly have the same deferred messages, so only the highest count of any channel is included.
   */
  public long readCount() {
    return unfinished.offsetCount()
        + parked.stream().mapToLong(DeferredSpan::count).max().orElse(0);
  }

  /** Whether a message with this offset and due time may be in one of the {@code parked} ranges. */
  public boolean isParked(long offset, long dueMillis) {
    return parked.stream().flatMap(List::stream).anyMatch(span -> span.contains(offset, dueMillis));
  }
}
