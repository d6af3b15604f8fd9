package io.herald.broker.channel;

import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.read.ChannelReader;
import io.herald.cluster.runtime.HeapBudget;
import io.herald.cluster.runtime.NodeClock;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.Segment;
import io.herald.protocol.message.MessageBatch;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Finds the unread deferred messages that were published before the partition started, or that a
 * rewind has returned to, so that a channel can count and list them without a consumer. It reads
 * only segments with a due time in the future. Delivery does not depend on it, so it leaves out
 * what it cannot read. Runs in its {@link Channel}.
 */
final class DeferredScan implements ChannelReader.Visitor, ChannelParts.Part {
  /** The longest time that statistics and queries wait for a scan. */
  private static final Duration WAIT_MAX = Duration.ofSeconds(1);

  private final ChannelContext context;
  private final ChannelLedger ledger;
  private final ChannelReader reader;
  private final DeferredAhead deferred;
  private final List<Runnable> waiting = new ArrayList<>(0);
  private DeferredAhead found; // null unless a scan is running
  private OffsetRanges left = OffsetRanges.EMPTY;
  private long includedTo;
  private boolean isAwaited;

  DeferredScan(
      ChannelContext context, ChannelLedger ledger, ChannelReader reader, DeferredAhead deferred) {
    this.context = context;
    this.ledger = ledger;
    this.reader = reader;
    this.deferred = deferred;
  }

  /** Scans those of these offsets that have become readable. */
  void include(OffsetRanges uncounted, long readableTo) {
    if (uncounted.isEmpty()) {
      return;
    }
    left = left.union(uncounted.within(Math.max(includedTo, ledger.readOffset()), readableTo));
    includedTo = Math.max(includedTo, readableTo);
    start();
  }

  /**
   * Scans the offsets that a seek has made unread; {@code readTo} is the read position before it.
   */
  void rewound(long readTo) {
    if (ledger.readOffset() < readTo) {
      OffsetRanges again = OffsetRanges.of(ledger.readOffset(), readTo);
      deferred.exclude(again);
      left = left.union(again);
      start();
    }
  }

  private void start() {
    if (found == null && !left.isEmpty()) {
      found =
          new DeferredAhead(
              DeferredAhead.EXACT_MAX, HeapBudget.CHANNELS.of(context.spec().partition().topic()));
      isAwaited = true;
      DeferredAhead scan = found;
      context.after(WAIT_MAX, () -> timedOut(scan));
      reader.scan(this);
    }
  }

  /** Runs {@code then} once no scan is running, or the scan has taken too long. */
  void whenCounted(Runnable then) {
    if (isAwaited) {
      waiting.add(then);
    } else {
      then.run();
    }
  }

  @Override
  public void release() {
    if (found != null) {
      found.release();
    }
  }

  @Override
  public long next() {
    skipTo(ledger.readOffset());
    return left.isEmpty() ? ChannelReader.NONE : left.start(0);
  }

  @Override
  public boolean isOptional() {
    return true;
  }

  @Override
  public boolean skips(Segment segment) {
    return segment.isEvicted()
        || (!segment.isOpen() && segment.times().lastDueMillis() <= NodeClock.millis());
  }

  @Override
  public void missing(long from, long to) {
    skipTo(to);
  }

  @Override
  public void unreadable(long from, long to) {
    skipTo(to);
  }

  @Override
  public void ended() {
    deferred.takeFrom(found, NodeClock.millis());
    deferred.excludeCancelled(ledger.cancelledUnread());
    deferred.exclude(ledger.lost());
    found = null;
    endWait();
  }

  @Override
  public void batch(MessageBatch batch) {
    long now = NodeClock.millis();
    OffsetRanges wanted = left.within(batch.baseOffset(), batch.endOffset());
    if (!wanted.isEmpty()
        && batch.metadata().isFor(context.spec().name())
        && !NodeClock.isFuture(batch.publishedMillis(), now)) { // or its due times are wrong too
      found.add(batch.deferrals().within(wanted.start(0), wanted.end(0)), now);
    }
    skipTo(wanted.isEmpty() ? 0 : wanted.end(0));
  }

  private void skipTo(long offset) {
    left = left.within(offset, Long.MAX_VALUE);
  }

  /** The timer of an earlier scan must not end the wait for the current one. */
  private void timedOut(DeferredAhead scan) {
    if (scan.equals(found)) {
      endWait();
    }
  }

  private void endWait() {
    isAwaited = false;
    List<Runnable> all = List.copyOf(waiting);
    waiting.clear();
    all.forEach(Runnable::run);
  }
}
