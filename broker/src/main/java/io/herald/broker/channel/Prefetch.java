package io.herald.broker.channel;

import io.herald.broker.delivery.ChannelLedger;
import io.herald.broker.delivery.LedgerView;
import io.herald.broker.delivery.LedgerView.MessageState.Place;
import io.herald.broker.read.ChannelReader;
import io.herald.protocol.message.MessageBatch;
import java.time.Duration;
import java.util.Arrays;

/**
 * Copies the messages that will be redelivered next to {@link MessageCopies}, in one pass over the
 * log. A pass starts only once redeliveries have skipped about as many messages in the log as the
 * ledger has to choose from, so messages that are redelivered in the log's order are never copied.
 * Delivery does not wait for it. Runs in its {@link Channel}.
 */
final class Prefetch implements MessageFetch.Receiver {
  /** The cost of a read at any distance, in skipped messages. */
  private static final int SKIPPED_MAX = 1024;

  /** No pass starts until this many messages have been skipped. */
  private static final int SKIPPED_MIN = 4 * SKIPPED_MAX;

  private static final long HORIZON_MILLIS = Duration.ofHours(1).toMillis();

  private final ChannelLedger ledger;
  private final LedgerView view;
  private final MessageCopies copies;
  private final MessageFetch fetch;
  private long lastMissed;
  private long skipped; // since the last pass
  private long seenCount; // this and the next give the average size of a copy
  private long seenBytes;
  private long bytesMax; // for the current pass

  Prefetch(
      ChannelContext context, ChannelLedger ledger, ChannelReader reader, MessageCopies copies) {
    this.ledger = ledger;
    this.view = ledger.view();
    this.copies = copies;
    this.fetch = new MessageFetch(context, reader, this);
  }

  /** Records that a message had to be read for its redelivery. */
  void missed(long offset, MessageBatch batch, int position) {
    skipped += Math.min(SKIPPED_MAX, Math.abs(offset - lastMissed - 1));
    lastMissed = offset;
    seenCount++;
    seenBytes += MessageCopy.heapBytes(batch, position);
  }

  /** Starts a pass if it is likely to save reads. */
  void proceed(long nowMillis) {
    if (skipped < SKIPPED_MIN || skipped < view.trackedCount() || fetch.isBusy()) {
      return;
    }
    long averageBytes = seenBytes / seenCount;
    seenCount = 1;
    seenBytes = averageBytes;
    skipped = 0;
    long capacity = copies.capacity();
    bytesMax = capacity - Math.min(capacity / 2, ledger.parked().count() * averageBytes);
    int max = (int) Math.min(Integer.MAX_VALUE, bytesMax / averageBytes);
    fetch.begin(select(max, nowMillis + HORIZON_MILLIS));
  }

  /** Makes room for the next {@code max} messages, and returns those to read. */
  private long[] select(int max, long untilMillis) {
    long[] upcoming = view.upcoming(max, untilMillis);
    long[] missing = withoutCopy(upcoming);
    copies.removeIf(offset -> Arrays.binarySearch(upcoming, offset) < 0 && !isInUse(offset));
    // If not all fit, topping up a few would cost a whole pass, so wait until half are gone.
    return upcoming.length == max && missing.length < max / 2
        ? withoutCopy(view.upcoming(max / 2, untilMillis))
        : missing;
  }

  private long[] withoutCopy(long[] offsets) {
    return Arrays.stream(offsets).filter(offset -> copies.find(offset) == null).toArray();
  }

  private boolean isInUse(long offset) {
    Place place = view.at(offset).place();
    return view.isTracked(offset) && place != Place.WAITING && place != Place.DEFERRED;
  }

  @Override
  public void take(long offset, MessageBatch batch, int position) {
    if (copies.bytes() + MessageCopy.heapBytes(batch, position) <= bytesMax
        && view.isTracked(offset)) {
      MessageCopy copy =
          new MessageCopy(batch, offset, position, batch.deferrals().dueMillisOf(offset));
      copies.add(copy);
      seenCount++;
      seenBytes += copy.heapBytes();
    }
  }

  @Override
  public void roundEnded() {
    skipped = 0; // the redeliveries during the pass say nothing about the next ones
  }
}
