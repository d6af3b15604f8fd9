package io.herald.broker.channel;

import io.herald.broker.delivery.ParkedMessages;
import io.herald.broker.delivery.ParkedMessages.Scan;
import io.herald.broker.history.ReadReply;
import io.herald.protocol.message.MessageBatch;
import java.time.Duration;

/**
 * Rereads the due times of {@link ParkedMessages} from the partition's cache or from the store, one
 * span at a time. It does not retain message bodies. Runs in its {@link Channel}.
 */
final class SpanReader {
  private static final int AHEAD_BYTES = 256 * 1024;
  private static final Duration RETRY_AFTER = Duration.ofSeconds(1);

  private final ChannelContext context;
  private final ParkedMessages parked;

  SpanReader(ChannelContext context, ParkedMessages parked) {
    this.context = context;
    this.parked = parked;
  }

  /** Starts reading a span if its first message is almost due. */
  void readIfDue(long nowMillis) {
    Scan scan = parked.beginScan(nowMillis);
    if (scan != null) {
      proceed(scan);
    }
  }

  private void proceed(Scan scan) {
    if (!scan.isComplete()) {
      context.read(scan.position(), AHEAD_BYTES, reply -> onAnswer(scan, reply));
      return;
    }
    long missing = parked.load(scan);
    if (missing > 0) {
      context.spec().logSkipped(context.log(), missing, scan.from());
    }
  }

  private void onAnswer(Scan scan, ReadReply reply) {
    if (reply instanceof ReadReply.Stored stored) {
      long from = scan.position();
      context.when(
          context.history().readFirst(stored, batch -> add(scan, batch)),
          (last, failure) -> onRead(scan, stored, from, failure));
      return;
    }
    if (reply instanceof ReadReply.Found found) {
      found.batches().forEach(batch -> add(scan, batch));
    } else if (reply instanceof ReadReply.Missing missing) {
      scan.skipTo(Math.max(missing.nextOffset(), scan.position() + 1));
    }
    proceed(scan);
  }

  /** Returns whether the scan is complete. May run on another thread. */
  private boolean add(Scan scan, MessageBatch batch) {
    if (batch.metadata().isFor(context.spec().name())) {
      scan.add(batch);
    }
    scan.skipTo(batch.endOffset());
    return scan.isComplete();
  }

  private void onRead(Scan scan, ReadReply.Stored stored, long from, Throwable failure) {
    if (failure == null) {
      context.read(from, 0, reply -> onChecked(scan, stored, from, reply));
    } else {
      context.logUnreadable("deferred messages", failure);
      context.after(RETRY_AFTER, () -> parked.abandon(scan));
    }
  }

  /**
   * Handles the result of rechecking the segment. If it was replaced during the read, it may have
   * been deleted, so gaps do not indicate lost messages.
   */
  private void onChecked(Scan scan, ReadReply.Stored read, long from, ReadReply now) {
    if (now instanceof ReadReply.Stored stored
        && stored.persistenceId().equals(read.persistenceId())) {
      if (scan.position() == from) {
        scan.skipTo(Math.max(read.endOffset(), from + 1));
      }
      proceed(scan);
    } else {
      parked.abandon(scan);
    }
  }
}
