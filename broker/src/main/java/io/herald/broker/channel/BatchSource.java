package io.herald.broker.channel;

import io.herald.broker.api.ChannelProtocol;
import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.history.HistoryReader;
import io.herald.broker.history.ReadReply;
import io.herald.broker.read.ChannelReader;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.cursor.DeferredSpan;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.Restores;
import io.herald.persistence.partition.Segment;
import io.herald.protocol.message.MessageBatch;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Supplies a channel with its unread messages, and tracks their count. They come from the batch
 * that has just been appended, from the partition's cache of recent batches, or as a stream from
 * the store. Runs in its {@link Channel}.
 *
 * <pre>
 *            store (stream)            newest batches        just appended
 *   ├──────────────────────────────────┼───────────────────────┼─────────┤
 *   readOffset may be anywhere                                          tail
 * </pre>
 */
final class BatchSource implements ChannelParts.Part {
  /** Bytes requested per read, so that small batches are not read one at a time. */
  private static final int AHEAD_BYTES = 64 * 1024;

  /** How much of a large batch is kept while memory is low. The rest is read again later. */
  private static final int KEPT_BYTES = 2 * AHEAD_BYTES;

  /** One read from the store may use at most the free memory budget divided by this number. */
  private static final int READS_PER_BUDGET = 32;

  /** A stream reads through this many bytes for other channels, about as many as it reads ahead. */
  private static final long SKIPPED_BYTES_MAX = 1 << 20;

  private static final Duration RETRY_AFTER = Duration.ofSeconds(1);

  /** How often an idle channel checks whether it must drop its buffered batches to free memory. */
  private static final long CHECK_MILLIS = 1000;

  /** An unread message that becomes due only changes the statistics, so that may happen late. */
  private static final long COUNTERS_LATE_MILLIS = 500;

  private final ChannelContext context;
  private final HeapBudget budget;
  private final ChannelLedger ledger;
  private final Restores restores;
  private final DeferredAhead deferred;
  private final Deque<MessageBatch> batches = new ArrayDeque<>();

  /** The offsets that are known to be for other channels. The log may contain more of them. */
  OffsetRanges foreign = OffsetRanges.EMPTY;

  private long bufferedBytes;
  private long countedBytes; // bytes currently charged to the budget
  private long readableTo;
  private boolean isAsking;
  private long request; // number of the latest read request; older replies are ignored
  private HistoryReader.Reading reading;

  /** The segment that is being read from the store. */
  private ReadReply.Stored readingFrom;

  /** Gaps below this offset are not losses: compaction has removed finished messages there. */
  private long compactedTo;

  private boolean isLastReadEmpty;
  private boolean isFromArchive;
  private boolean isLate; // the last read has failed, or is taking too long
  private boolean awaitsNext; // a read was started to find the next message or check its TTL
  private long pulls;
  private long probedOffset = -1; // see probeGap()

  BatchSource(ChannelContext context, ChannelLedger ledger, DeferredAhead deferred) {
    this.context = context;
    this.budget = HeapBudget.READ_AHEAD.of(context.spec().partition().topic());
    this.ledger = ledger;
    this.restores = context.spec().restores();
    this.deferred = deferred;
    this.readableTo = ledger.readOffset();
    deferred.excludeCancelled(ledger.cancelledUnread());
  }

  /** The offset after the last readable message. */
  long readableTo() {
    return readableTo;
  }

  /** Allows reading up to {@code offset}. Returns how many messages that adds for this channel. */
  long makeReadable(long offset) {
    long added = Math.max(0, restores.count(readableTo, offset) - foreignCount(readableTo, offset));
    readableTo = offset;
    discardReadDeferrals();
    return added;
  }

  /** Makes previously published messages readable, and returns how many are for this channel. */
  long makeReadable(ChannelProtocol.ReadableTo readable) {
    deferred.add(readable.deferrals(), readable.offset(), NodeClock.millis());
    deferred.excludeCancelled(ledger.cancelledUnread());
    deferred.exclude(ledger.lost());
    return makeReadable(readable.offset());
  }

  /** Stops counting these messages as deferred if they were canceled before they were read. */
  void cancelled(List<Long> offsets) {
    SortedSet<Long> unread = new TreeSet<>(offsets);
    unread.removeIf(offset -> !ledger.cancelledUnread().contains(offset));
    deferred.excludeCancelled(OffsetRanges.copyOf(unread));
  }

  /** Drops the unread messages in {@code [from, to)}. */
  void empty(long from, long to) {
    OffsetRanges emptied = foreign.union(restores.gaps()).gapsWithin(from, to);
    ledger.emptyUnread(emptied);
    deferred.exclude(emptied);
    discardReadDeferrals();
  }

  /** The number of unread messages, except those canceled, deferred, lost or for other channels. */
  long unread() {
    long ahead = restores.count(ledger.readOffset(), readableTo);
    if (ahead <= 0) {
      return 0;
    }
    long notForIt =
        foreignCount(ledger.readOffset(), readableTo)
            + ledger.cancelledUnread().within(0, readableTo).offsetCount();
    return Math.max(0, ahead - notForIt - unreadLost() - unreadDeferred());
  }

  long foreignCount(long from, long to) {
    return foreign.isEmpty() || from >= foreign.end(foreign.rangeCount() - 1)
        ? 0
        : foreign.within(from, to).offsetCount();
  }

  private long unreadLost() {
    if (ledger.lost().isEmpty()) {
      return 0;
    }
    OffsetRanges lost = ledger.unreadWithin(ledger.lost(), readableTo);
    return lost.isEmpty() ? 0 : lost.without(foreign).offsetCount();
  }

  /** Drops the buffered batches, and stops counting lost messages as deferred. */
  void offsetsLost() {
    deferred.exclude(ledger.lost());
    release();
  }

  /**
   * Skips the offsets at the read position that are lost or for other channels. This requires
   * neither a read nor a ready consumer.
   */
  void skipUndeliverable() {
    while (hasUnread()) {
      long offset = ledger.readOffset();
      if (ledger.lost().contains(offset)) {
        ledger.skipUnread(Math.min(readableTo, endOfRange(ledger.lost(), offset)));
      } else if (foreign.contains(offset)) {
        ledger.skipForeign(Math.min(readableTo, endOfRange(foreign, offset)));
      } else {
        return;
      }
    }
  }

  private static long endOfRange(OffsetRanges ranges, long offset) {
    return ranges.end(ranges.rangeAt(offset));
  }

  long unreadDeferred() {
    return hasUnread() ? deferred.count(ledger.readOffset(), NodeClock.millis()) : 0;
  }

  /** The unread deferred messages, with their due times. */
  List<DeferredSpan> unreadDeferrals() {
    return deferred.spans(ledger.readOffset(), NodeClock.millis());
  }

  /** Unread messages, excluding those known to be cancelled, deferred or for other channels. */
  OffsetRanges unreadReady() {
    long now = NodeClock.millis();
    List<DeferredSpan> later =
        unreadDeferrals().stream()
            .filter(span -> span.dueMillis() > now)
            .filter(
                span -> span.count() + span.cancelled().offsetCount() == span.to() - span.from())
            .toList();
    return DeferredSpan.offsets(later)
        .union(foreign.within(ledger.readOffset(), readableTo))
        .union(ledger.cancelledUnread())
        .union(restores.gaps())
        .union(ledger.lost())
        .gapsWithin(ledger.readOffset(), readableTo);
  }

  boolean hasUnread() {
    return ledger.readOffset() < readableTo;
  }

  /** Whether reading new messages is stalled. If so, redeliveries must not wait for the read. */
  boolean isStalled() {
    return isLate && batches.isEmpty();
  }

  /** Whether every message has been read and no batch is left in memory. */
  boolean isExhausted() {
    return !hasUnread() && batches.isEmpty();
  }

  /**
   * Handles a new batch and returns the number of its messages that are for this channel. A channel
   * without consumers does not buffer the batch, because there may be thousands of such channels.
   */
  long tailAdvanced(ChannelProtocol.TailAdvanced advanced) {
    MessageBatch batch = advanced.batch();
    deferred.note(batch, context.spec().name(), NodeClock.millis());
    long added = makeReadable(advanced.tail());
    boolean isNext = batches.isEmpty() && batch.contains(ledger.readOffset());
    if (isNext && !isAsking && reading == null && ledger.consumerCount() > 0) {
      buffer(batch);
    }
    return added;
  }

  /** Discards the buffered batches, and cancels any read in progress. */
  @Override
  public void release() {
    batches.clear();
    bufferedBytes = 0;
    countedBytes = budget.recountChannel(countedBytes, 0);
    stopReading();
    isLate = false;
    awaitsNext = false;
    request++;
    isAsking = false;
    discardReadDeferrals();
  }

  private void buffer(MessageBatch batch) {
    // Keep looking for the next message if the channel moved past this batch during the read.
    awaitsNext &= batch.endOffset() <= ledger.readOffset();
    batches.add(batch);
    bufferedBytes += batch.heapBytes();
  }

  boolean isBufferEmpty() {
    return batches.isEmpty();
  }

  @Override
  public long nextWakeMillis() {
    long due = hasUnread() ? deferred.nextDueMillis() : Long.MAX_VALUE;
    return Math.min(
        due == Long.MAX_VALUE ? due : due + COUNTERS_LATE_MILLIS,
        countedBytes == 0 ? Long.MAX_VALUE : NodeClock.millis() + CHECK_MILLIS);
  }

  @Override
  public boolean mustStayInMemory() {
    return !unreadDeferrals().isEmpty();
  }

  /**
   * Charges the buffered batches to the heap budget. If the budget is low, keeps only the start of
   * a large first batch. If the budget is exceeded, drops all batches; they are read again later.
   */
  private void chargeBuffered() {
    countedBytes = budget.recountChannel(countedBytes, bufferedBytes);
    MessageBatch first = batches.peek();
    if (first != null
        && first.sizeBytes() > 2 * KEPT_BYTES
        && first.count() > 1
        && first.contains(ledger.readOffset())
        && isBudgetLow(0)) {
      release();
      buffer(first.from(ledger.readOffset()).prefix(KEPT_BYTES).compacted());
      countedBytes = budget.recountChannel(countedBytes, bufferedBytes);
    }
    if (countedBytes > 0 && !budget.fits(0)) {
      release();
      // Retry later, but only if a ready consumer would accept the discarded messages.
      if (ledger.wantsUnread() && !context.work().isOver()) {
        pause();
      }
    }
  }

  private boolean isBudgetLow(long moreBytes) {
    return budget.effectiveBytes(moreBytes) > budget.bytesMax() / 8 * 7;
  }

  private void pause() {
    isAsking = true;
    long paused = request;
    context.after(RETRY_AFTER, () -> isAsking &= paused != request);
  }

  private void discardReadDeferrals() {
    deferred.discard(ledger.readOffset(), NodeClock.millis());
  }

  /** Returns the batch with the next unread message, or null. Skips messages for other channels. */
  MessageBatch next() {
    for (skipUndeliverable(); !batches.isEmpty(); skipUndeliverable()) {
      MessageBatch batch = batches.peek();
      if (batch.endOffset() <= ledger.readOffset()) {
        bufferedBytes -= batch.heapBytes();
        batches.remove(); // tailAdvanced buffers a new batch only if this queue is empty
      } else if (!hasUnread()) {
        return null;
      } else if (batch.baseOffset() > ledger.readOffset()) {
        lose(batch.baseOffset());
      } else if (!batch.metadata().isFor(context.spec().name())) {
        ledger.skipForeign(Math.min(batch.endOffset(), readableTo));
      } else {
        return batch;
      }
    }
    skipGap();
    skipUndeliverable();
    discardReadDeferrals();
    return null;
  }

  /** Moves the read position past offsets that were never assigned to a message. */
  void skipGap() {
    lose(restores.advance(ledger.readOffset(), 0));
  }

  /** Skips and reports messages that are damaged, or that an ephemeral topic has dropped. */
  private void lose(long upTo) {
    long end = Math.min(upTo, readableTo);
    long from = Math.max(ledger.readOffset(), compactedTo);
    long lost = restores.count(from, end);
    if (lost > 0) { // do not report offsets that have been declared lost or are for other channels
      lost -= ledger.lost().union(foreign).within(from, end).offsetCount();
    }
    if (lost > 0) {
      context.reportMissing(lost, from);
    }
    ledger.skipUnread(end);
  }

  /**
   * Requests more messages if a consumer is ready and none are buffered. When streaming from the
   * store, the next read already starts while the last buffered batch is being delivered.
   *
   * @param isAgeWanted whether to read even without a ready consumer, to check a message's TTL
   */
  void readAhead(boolean isAgeWanted) {
    chargeBuffered();
    awaitsNext = (awaitsNext || isAgeWanted) && batches.isEmpty();
    boolean isNeeded =
        batches.isEmpty()
            ? ledger.wantsUnread() || awaitsNext || isLate // retry a failed read even without RDY
            : reading != null && batches.size() == 1 && !isBudgetLow(bufferedBytes);
    if (isAsking || !hasUnread() || !isNeeded) {
      return;
    }
    isAsking = true;
    if (reading == null) {
      long asked = ++request;
      context.locate(ledger.readOffset(), AHEAD_BYTES, reply -> onAnswer(asked, reply));
    } else {
      HistoryReader.Reading from = reading;
      context.when(from.pull(), (pulled, failure) -> onPulled(from, pulled, failure));
      long pull = ++pulls;
      if (isFromArchive) {
        context.after(
            ChannelReader.TIMEOUT_MIN,
            () -> isLate |= pull == pulls && isAsking && from.equals(reading));
      }
    }
  }

  /**
   * Finds the next message if the channel has no consumer and may be in a gap that compaction has
   * left. Nothing else would move the channel, so the gap would count as its backlog forever.
   */
  void probeGap() {
    long offset = ledger.readOffset();
    if (offset != probedOffset && ledger.consumerCount() == 0 && hasUnread() && batches.isEmpty()) {
      probedOffset = offset;
      context.locate(offset, 0, reply -> awaitsNext |= offset < compactedTo(reply));
    }
  }

  private static long compactedTo(ReadReply reply) {
    if (reply instanceof ReadReply.Stored stored) {
      Segment segment = stored.current().get();
      return segment == null ? 0 : segment.compactedTo();
    }
    return reply instanceof ReadReply.Missing gap && gap.isCompacted() ? gap.nextOffset() : 0;
  }

  private void onAnswer(long asked, ReadReply reply) {
    if (asked != request) {
      return;
    }
    isAsking = false;
    isLate &= reply instanceof ReadReply.Stored;
    compactedTo = compactedTo(reply);
    if (reply instanceof ReadReply.Found found) {
      found.batches().forEach(this::buffer);
    } else if (reply instanceof ReadReply.Missing missing) {
      lose(missing.nextOffset());
    } else if (reply instanceof ReadReply.Stored stored) {
      isLastReadEmpty = true;
      isFromArchive = stored.isArchived();
      readingFrom = stored;
      long groupBytes = (budget.bytesMax() - budget.bytes()) / READS_PER_BUDGET;
      reading = context.history().read(stored, ledger.readOffset(), groupBytes);
    }
  }

  private void onPulled(
      HistoryReader.Reading from, Optional<List<MessageBatch>> pulled, Throwable failure) {
    if (!from.equals(reading)) {
      return;
    }
    isAsking = false;
    isLate = failure != null;
    if (readingFrom.isReplaced()) {
      stopReading();
    } else if (failure != null) {
      context.logUnreadable(failure);
      stopReading();
      pause();
    } else if (pulled.isPresent()) {
      isLastReadEmpty = false;
      context.hasRead(null);
      pulled.get().forEach(this::buffer);
      if (startsLongJump(batches.getLast())) {
        stopReading();
      }
    } else {
      reading = null;
      if (isLastReadEmpty) {
        lose(readingFrom.endOffset());
      }
    }
  }

  /** Whether so many messages for other channels follow a batch that a new stream is faster. */
  private boolean startsLongJump(MessageBatch batch) {
    long last = batch.endOffset() - 1;
    long following = foreign.contains(last) ? endOfRange(foreign, last) - batch.endOffset() : 0;
    return following * (batch.sizeBytes() / batch.count()) > SKIPPED_BYTES_MAX;
  }

  private void stopReading() {
    if (reading != null) {
      reading.cancel();
      reading = null;
      isAsking = false;
    }
  }
}
