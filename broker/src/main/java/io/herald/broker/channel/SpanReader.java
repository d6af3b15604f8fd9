package io.herald.broker.channel;

import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.ParkedMessages;
import io.herald.broker.delivery.ParkedMessages.Scan;
import io.herald.broker.history.HistoryReader;
import io.herald.broker.history.ReadReply;
import io.herald.protocol.message.MessageBatch;
import java.util.TreeMap;

/**
 * Loads {@link ParkedMessages}, which are deferred messages that wait in the log instead of in
 * memory. Reads one span of offsets at a time, from the partition's cache or from the store, and
 * keeps {@link SpanCopies} for the span's next scans. Runs in its {@link Channel}.
 */
final class SpanReader {
  private static final int AHEAD_BYTES = 256 * 1024;

  /** After this many scans from copies, the channel does other work. */
  private static final int REPLAYS_MAX = 16;

  private final ChannelContext context;
  private final UnreadableRanges unreadable;
  private final ChannelLedger ledger;
  private final ParkedMessages parked;
  private final MessageCopies cache;
  private final TreeMap<Long, SpanCopies> copied = new TreeMap<>(); // by the span's first offset
  private HistoryReader.Reading reading; // the latest stream, or null
  private boolean isWaking;

  SpanReader(
      ChannelContext context,
      UnreadableRanges unreadable,
      ChannelLedger ledger,
      MessageCopies cache) {
    this.unreadable = unreadable;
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
        new LogScan(scan, new SpanCopies(cache, shareBytes(scan), nowMillis)).proceed();
        return;
      }
      known.replay(scan);
      load(scan, known);
      var unused = ledger.redeliverable(nowMillis); // the next scan depends on what is queued
      wake();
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

  /** Makes the channel deliver what has been loaded, without waiting for its timer. */
  private void wake() {
    if (!isWaking) {
      isWaking = true;
      context.later(() -> isWaking = false);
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

  /** Closes the stream from the store, if one is open, because the channel has stopped. */
  void release() {
    if (reading != null) {
      reading.cancel();
    }
  }

  /** A scan that reads the log. */
  private final class LogScan {
    private final Scan scan;
    private final SpanCopies copies;

    LogScan(Scan scan, SpanCopies copies) {
      this.scan = scan;
      this.copies = copies;
    }

    void proceed() {
      if (scan.isComplete()) {
        load(scan, copies);
      } else {
        context.read(scan.position(), AHEAD_BYTES, this::onAnswer);
      }
    }

    private void onAnswer(ReadReply reply) {
      if (reply instanceof ReadReply.Stored stored) {
        open(stored);
        return;
      }
      if (reply instanceof ReadReply.Found found) {
        found.batches().forEach(this::add);
      } else if (reply instanceof ReadReply.Missing missing) {
        scan.skipTo(Math.max(missing.nextOffset(), scan.position() + 1));
      }
      proceed();
    }

    private void open(ReadReply.Stored stored) {
      long from = scan.position();
      long readableFrom = unreadable.endOf(stored, from);
      if (readableFrom > from) {
        parked.unreadable(scan, readableFrom);
        copies.release();
      } else {
        pull(stored, from, context.history().read(stored.below(scan.to()), from));
      }
    }

    private void pull(ReadReply.Stored stored, long from, HistoryReader.Reading stream) {
      reading = stream;
      unreadable.await(
          stored,
          scan.position(),
          stream.pull(),
          batches -> {
            batches.ifPresent(all -> all.forEach(this::add));
            if (batches.isPresent() && !scan.isComplete()) {
              pull(stored, from, stream);
            } else {
              stream.cancel();
              context.read(from, 0, reply -> onChecked(stored, from, reply));
            }
          },
          () -> {
            stream.cancel();
            proceed();
          });
    }

    private void add(MessageBatch batch) {
      if (batch.metadata().isFor(context.spec().name())) {
        copies.read(scan, batch);
      }
      scan.skipTo(batch.endOffset());
    }

    /**
     * Continues the scan, or abandons it if the segment was replaced during the read. The read may
     * then have skipped messages that still exist, which must not be reported as lost.
     */
    private void onChecked(ReadReply.Stored read, long from, ReadReply now) {
      if (now instanceof ReadReply.Stored stored
          && stored.persistenceId().equals(read.persistenceId())) {
        if (scan.position() == from) {
          scan.skipTo(Math.max(read.endOffset(), from + 1));
        }
        proceed();
      } else {
        parked.abandon(scan);
        copies.release();
      }
    }
  }
}
