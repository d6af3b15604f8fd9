package io.herald.broker.channel;

import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.ParkedMessages;
import io.herald.broker.delivery.ParkedMessages.Scan;
import io.herald.broker.read.ChannelReader;
import io.herald.protocol.message.MessageBatch;
import java.util.TreeMap;

/**
 * Loads {@link ParkedMessages}, which are deferred messages that wait in the log instead of in
 * memory. Reads one span of offsets at a time, from the partition's cache or from the store, and
 * keeps {@link SpanCopies} for the span's next scans. Runs in its {@link Channel}.
 */
final class SpanReader {
  /** After this many scans from copies, the channel does other work. */
  private static final int REPLAYS_MAX = 16;

  private final ChannelContext context;
  private final ChannelReader reader;
  private final ChannelLedger ledger;
  private final ParkedMessages parked;
  private final MessageCopies cache;
  private final TreeMap<Long, SpanCopies> copied = new TreeMap<>(); // by the span's first offset

  SpanReader(
      ChannelContext context, ChannelReader reader, ChannelLedger ledger, MessageCopies cache) {
    this.reader = reader;
    this.context = context;
    this.ledger = ledger;
    this.parked = ledger.parked();
    this.cache = cache;
  }

  /** Loads the spans whose first message is almost due, or starts to read one. */
  void readIfDue(long nowMillis) {
    for (int replays = 0; replays < REPLAYS_MAX; replays++) {
      Scan scan = parked.beginScan(nowMillis);
      if (scan == null) {
        return;
      }
      SpanCopies known = copied.remove(scan.from());
      if (known == null || releaseIfObsolete(known)) {
        reader.scan(new LogScan(scan, new SpanCopies(cache, shareBytes(scan), nowMillis)));
        return;
      }
      known.replay(scan);
      load(scan, known);
      var unused = ledger.redeliverable(nowMillis); // the next scan depends on what is queued
      context.wake();
    }
  }

  /**
   * The memory for a span's copies. They are used up over time, so on average a span needs half of
   * what it takes. When many spans start together, the shares get smaller with each, so that they
   * do not all run out together.
   */
  private long shareBytes(Scan scan) {
    int rivals = parked.rivals(scan);
    int withoutCopies = Math.max(1, rivals - copied.size());
    return 2 * Math.min(cache.capacity() / rivals, cache.freeBytes() / withoutCopies);
  }

  private void load(Scan scan, SpanCopies copies) {
    boolean isValid = parked.isValid(scan);
    long missing = parked.load(scan);
    if (missing > 0) {
      context.reportMissing(missing, scan.from());
    }
    SpanCopies unneeded =
        isValid && copies.loaded(scan) ? copied.put(copies.span().from(), copies) : copies;
    if (unneeded != null) {
      unneeded.release();
    }
  }

  /** Evicts the copies of spans that were removed or changed, for example by a seek. */
  void evictObsolete() {
    copied.values().removeIf(this::releaseIfObsolete);
  }

  private boolean releaseIfObsolete(SpanCopies copies) {
    boolean isObsolete = !parked.isUnchanged(copies.span());
    if (isObsolete) {
      copies.release();
    }
    return isObsolete;
  }

  /** Evicts the copies of the newest spans until memory is free or none are left. */
  void evictUntilFree() {
    while (!copied.isEmpty() && cache.freeBytes() == 0) {
      copied.pollLastEntry().getValue().release();
    }
  }

  /** A scan that reads the log. */
  private final class LogScan implements ChannelReader.Visitor {
    private final Scan scan;
    private final SpanCopies copies;

    LogScan(Scan scan, SpanCopies copies) {
      this.scan = scan;
      this.copies = copies;
    }

    @Override
    public long next() {
      return parked.isValid(scan) && !scan.isComplete() ? scan.position() : ChannelReader.NONE;
    }

    @Override
    public long end() {
      return scan.to();
    }

    @Override
    public void batch(MessageBatch batch) {
      if (batch.metadata().isFor(context.spec().name())) {
        copies.read(scan, batch);
      }
      scan.skipTo(batch.endOffset());
    }

    @Override
    public void missing(long from, long to) {
      scan.skipTo(to);
    }

    @Override
    public void unreadable(long from, long to) {
      parked.unreadable(scan, to); // which makes the scan invalid
    }

    @Override
    public void ended() {
      load(scan, copies);
    }
  }
}
