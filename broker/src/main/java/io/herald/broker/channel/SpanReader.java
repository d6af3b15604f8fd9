package io.herald.broker.channel;

import io.herald.broker.delivery.ParkedMessages;
import io.herald.broker.delivery.ParkedMessages.Scan;
import io.herald.broker.history.HistoryReader;
import io.herald.broker.history.ReadReply;
import io.herald.protocol.message.MessageBatch;

/**
 * Rereads the due times of {@link ParkedMessages}, which are deferred messages that wait in the log
 * instead of in memory. Reads one span of offsets at a time, from the partition's cache or from the
 * store, and does not retain message bodies. Runs in its {@link Channel}.
 */
final class SpanReader {
  private static final int AHEAD_BYTES = 256 * 1024;

  private final ChannelContext context;
  private final UnreadableRanges unreadable;
  private final ParkedMessages parked;
  private HistoryReader.Reading reading; // the latest stream, or null

  SpanReader(ChannelContext context, UnreadableRanges unreadable, ParkedMessages parked) {
    this.unreadable = unreadable;
    this.context = context;
    this.parked = parked;
  }

  /** Starts reading the next range of deferred messages if its first message is almost due. */
  void readIfDue(long nowMillis) {
    Scan scan = parked.beginScan(nowMillis);
    if (scan != null) {
      proceed(scan);
    }
  }

  /** Closes the stream from the store, if one is open, because the channel has stopped. */
  void release() {
    if (reading != null) {
      reading.cancel();
    }
  }

  private void proceed(Scan scan) {
    if (!scan.isComplete()) {
      context.read(scan.position(), AHEAD_BYTES, reply -> onAnswer(scan, reply));
      return;
    }
    long missing = parked.load(scan);
    if (missing > 0) {
      context.reportMissing(missing, scan.from());
    }
  }

  private void onAnswer(Scan scan, ReadReply reply) {
    if (reply instanceof ReadReply.Stored stored) {
      open(scan, stored);
      return;
    }
    if (reply instanceof ReadReply.Found found) {
      found.batches().forEach(batch -> add(scan, batch));
    } else if (reply instanceof ReadReply.Missing missing) {
      scan.skipTo(Math.max(missing.nextOffset(), scan.position() + 1));
    }
    proceed(scan);
  }

  private void open(Scan scan, ReadReply.Stored stored) {
    long readableFrom = unreadable.endOf(stored, scan.position());
    if (readableFrom > scan.position()) {
      parked.unreadable(scan, readableFrom);
    } else {
      pull(scan, stored, scan.position(), context.history().read(stored, scan.position()));
    }
  }

  private void pull(Scan scan, ReadReply.Stored stored, long from, HistoryReader.Reading stream) {
    reading = stream;

    unreadable.await(
        stored,
        scan.position(),
        stream.pull(),
        batches -> {
          batches.ifPresent(all -> all.forEach(batch -> add(scan, batch)));
          if (batches.isPresent() && !scan.isComplete()) {
            pull(scan, stored, from, stream);
          } else {
            stream.cancel();
            context.read(from, 0, reply -> onChecked(scan, stored, from, reply));
          }
        },
        () -> {
          stream.cancel();
          proceed(scan);
        });
  }

  private void add(Scan scan, MessageBatch batch) {
    if (batch.metadata().isFor(context.spec().name())) {
      scan.add(batch);
    }
    scan.skipTo(batch.endOffset());
  }

  /**
   * Continues a scan, or abandons it if the segment was replaced during the read. The read may then
   * have skipped messages that still exist, which must not be reported as lost.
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
