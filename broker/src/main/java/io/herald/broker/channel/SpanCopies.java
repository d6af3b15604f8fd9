package io.herald.broker.channel;

import io.herald.broker.delivery.ParkedMessages.Scan;
import io.herald.persistence.cursor.DeferredSpan;
import io.herald.protocol.message.MessageBatch;
import java.util.Comparator;
import java.util.PriorityQueue;

/**
 * Copies of the parked messages of one span that are due first. They are taken while a scan reads
 * the log, and replace the log for the span's next scans.
 *
 * <pre>
 *   ──loaded──┬──────copied──────┬──────only in the log──────► due time
 *            next            uncopied
 * </pre>
 */
final class SpanCopies {
  private static final Comparator<MessageCopy> BY_DUE =
      (one, other) ->
          one.dueMillis == other.dueMillis
              ? Long.compare(one.offset, other.offset)
              : Long.compare(one.dueMillis, other.dueMillis);

  private final MessageCopies cache;
  private final long shareBytes;
  private final long bytesMax;
  private final long nowMillis;
  private final DeferredSpan.Builder uncopied = new DeferredSpan.Builder();
  private PriorityQueue<MessageCopy> latestFirst = new PriorityQueue<>(BY_DUE.reversed());
  private MessageCopy[] sorted; // null until the log has been read
  private long[] lowestOffsets; // for each index: the lowest offset of all that are due from there
  private int next;
  private long bytes;
  private DeferredSpan span; // what the latest scan has left parked
  private long walkedOffset;
  private int walkedPosition;

  /**
   * Starts without copies.
   *
   * @param shareBytes the memory that they may use. Messages that are already due may use all free
   *     memory, because they return it soon
   */
  SpanCopies(MessageCopies cache, long shareBytes, long nowMillis) {
    this.cache = cache;
    this.bytesMax = cache.freeBytes();
    this.shareBytes = Math.min(shareBytes, bytesMax);
    this.nowMillis = nowMillis;
  }

  /** Passes a batch from the log to a scan, and copies from it. */
  void read(Scan scan, MessageBatch batch) {
    walkedOffset = batch.baseOffset();
    walkedPosition = batch.from();
    scan.add(batch, (offset, due) -> offer(batch, offset, due));
  }

  private void offer(MessageBatch batch, long offset, long due) {
    if (!uncopied.isBefore(offset, due)) {
      uncopied.add(offset, due);
      return;
    }
    walkedPosition = batch.skip(walkedPosition, (int) (offset - walkedOffset));
    walkedOffset = offset;
    MessageCopy copy = new MessageCopy(batch, offset, walkedPosition, due);
    latestFirst.add(copy);
    count(copy.heapBytes());
    while (bytes > bytesMax
        || (bytes > shareBytes && latestFirst.element().dueMillis > nowMillis)) {
      MessageCopy latest = latestFirst.remove();
      uncopied.add(latest.offset, latest.dueMillis);
      count(-latest.heapBytes());
    }
  }

  /** Completes a scan of {@link #span} from the copies. */
  void replay(Scan scan) {
    int at = next;
    while (at < sorted.length && scan.addNext(sorted[at].offset, sorted[at].dueMillis)) {
      at++;
    }
    DeferredSpan others = uncopied.build();
    if (at < sorted.length) {
      scan.leaveFrom(sorted[at].offset, sorted[at].dueMillis, lowestOffsets[at]);
    } else if (others != null) {
      scan.leaveFrom(others.dueOffset(), others.dueMillis(), others.from());
    } else {
      scan.skipTo(scan.to());
    }
  }

  /**
   * Moves the copies of the messages that a scan has loaded to the cache. Returns whether the other
   * copies can serve the next scan.
   */
  boolean loaded(Scan scan) {
    if (sorted == null) {
      sort();
    }
    span = scan.rest();
    while (next < sorted.length
        && (span == null || span.isBefore(sorted[next].offset, sorted[next].dueMillis))) {
      count(-sorted[next].heapBytes());
      cache.add(sorted[next]);
      sorted[next++] = null;
    }
    return next < sorted.length && span.to() <= scan.to(); // or it has grown during the scan
  }

  private void sort() {
    sorted = latestFirst.stream().sorted(BY_DUE).toArray(MessageCopy[]::new);
    latestFirst = null;
    lowestOffsets = new long[sorted.length];
    DeferredSpan others = uncopied.build();
    long lowest = others == null ? Long.MAX_VALUE : others.from();
    for (int n = sorted.length - 1; n >= 0; n--) {
      lowest = Math.min(lowest, sorted[n].offset);
      lowestOffsets[n] = lowest;
    }
  }

  /** The span that these copies are the start of. */
  DeferredSpan span() {
    return span;
  }

  /** Stops counting the copies; this object must not be used afterward. */
  void release() {
    count(-bytes);
  }

  private void count(long more) {
    bytes += more;
    cache.countParked(more);
  }
}
