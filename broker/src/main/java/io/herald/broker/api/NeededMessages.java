package io.herald.broker.api;

import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.request.StoredCursor;
import io.herald.persistence.cursor.CursorState;
import io.herald.persistence.cursor.DeferredSpan;
import io.herald.persistence.cursor.OffsetRanges;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The messages of a partition that must be retained for one or more channels.
 *
 * @param unfinished offsets that are known to be unfinished
 * @param parked for each channel cursor, the offset ranges with deferred messages that are not
 *     tracked individually, and are read from the log again when they are due; sorted by offset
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
        of(ledger.view().counts().unfinished(), ledger.parked().spans(), ledger.readOffset());
    return stored.cursor().map(NeededMessages::of).map(now::and).orElse(now);
  }

  private static NeededMessages of(CursorState cursor) {
    return of(cursor.unfinished(), cursor.parked(), cursor.readTo());
  }

  /** Lists the spans that contain all of their offsets as unfinished, so that counts are exact. */
  private static NeededMessages of(OffsetRanges unfinished, List<DeferredSpan> spans, long readTo) {
    Map<Boolean, List<DeferredSpan>> byIsFull =
        spans.stream()
            .collect(
                Collectors.partitioningBy(
                    span -> !span.isEstimate() && span.count() == span.to() - span.from()));
    return new NeededMessages(
        unfinished.union(DeferredSpan.offsets(byIsFull.get(true))),
        List.of(byIsFull.get(false)),
        readTo);
  }

  public NeededMessages and(NeededMessages other) {
    return new NeededMessages(
        unfinished.union(other.unfinished),
        Stream.concat(parked.stream(), other.parked.stream()).toList(),
        Math.min(readTo, other.readTo));
  }

  /** The messages in {@code [from, to)}, with the unread ones listed as unfinished. */
  public NeededMessages within(long from, long to) {
    List<List<DeferredSpan>> spans =
        parked.stream()
            .map(each -> DeferredSpan.within(each, from, to))
            .filter(each -> !each.isEmpty())
            .distinct()
            .toList();
    OffsetRanges read = unfinished.within(from, to);
    OffsetRanges all = readTo < to ? read.union(OffsetRanges.of(Math.max(from, readTo), to)) : read;
    return new NeededMessages(all, spans, to);
  }

  /**
   * Counts the messages below {@code readTo}; an estimate if any are parked. Channels mostly have
   * the same deferred messages, so only the highest count of any channel is included.
   */
  public long count() {
    return unfinished.offsetCount()
        + parked.stream().mapToLong(DeferredSpan::count).max().orElse(0);
  }

  /** Whether a message with this offset and due time may be in one of the {@code parked} ranges. */
  public boolean isParked(long offset, long dueMillis) {
    return parked.stream().flatMap(List::stream).anyMatch(span -> span.contains(offset, dueMillis));
  }
}
