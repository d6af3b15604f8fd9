package io.herald.broker.partition;

import io.herald.broker.api.NeededMessages;
import io.herald.broker.history.HistoryReader;
import io.herald.broker.history.ReadReply;
import io.herald.broker.partition.SegmentPlanner.Usage;
import io.herald.persistence.cursor.OffsetRanges;
import io.herald.persistence.partition.Segment;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.BatchMetadata;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;

/**
 * Makes one pass over the messages of a segment that channels still need, with only one chunk in
 * memory at a time. Calls must not overlap; they fail if a needed message cannot be read.
 */
final class NeededReader {
  private static final int CHUNK_BYTES = 256 << 10;

  /** Heap size of a batch, excluding its messages. */
  private static final int BATCH_OVERHEAD_BYTES = 256;

  private final HistoryReader history;
  private final ReadReply.Locator locator;
  private final Segment segment;
  private final NeededMessages needed;
  private final long end;
  private final Queue<MessageBatch> chunk = new ArrayDeque<>();
  private long chunkBytes;
  private long next;
  private long unseen; // messages that must still be found
  private long count;
  private long bytes;
  private long largestBytes;

  NeededReader(
      HistoryReader history, ReadReply.Locator locator, Segment segment, NeededMessages all) {
    this.history = history;
    this.locator = locator;
    this.segment = segment;
    this.needed = all.within(segment.baseOffset(), segment.endOffset());
    OffsetRanges range = needed.unfinished();
    unseen = range.offsetCount();
    if (!needed.parked().isEmpty()) {
      // Deferred publishes that are not yet due ("parked") can be anywhere in the segment, so read
      // all of it to make sure that none is missing.
      range = OffsetRanges.of(segment.baseOffset(), segment.endOffset());
      unseen += segment.readableCount();
    }
    next = range.isEmpty() ? 0 : range.start(0);
    end = range.isEmpty() ? 0 : range.end(range.rangeCount() - 1);
  }

  long count() {
    return count;
  }

  /** The offset from which every message of the segment is needed. */
  long completeFrom() {
    OffsetRanges listed = needed.unfinished();
    int last = listed.rangeCount() - 1;
    return last >= 0 && listed.end(last) == segment.endOffset()
        ? listed.start(last)
        : segment.endOffset();
  }

  /** Reads to the end without retaining any messages. */
  CompletionStage<Usage> measure() {
    return read(false).thenApply(done -> new Usage(needed.count(), count, bytes, largestBytes));
  }

  /** Reads the next messages into a queue, which the caller must drain. Empty if none are left. */
  CompletionStage<Queue<MessageBatch>> nextChunk() {
    chunkBytes = 0;
    return read(true).thenApply(done -> chunk);
  }

  private CompletionStage<Void> read(boolean keeps) {
    CompletionStage<Boolean> scan =
        next >= end
            ? CompletableFuture.completedStage(true)
            : history.scan(
                locator.locate(segment, segment.index().floorSequenceNr(next)).below(end),
                batch -> chunkBytes < CHUNK_BYTES && add(batch, keeps));
    return scan.thenAccept(
        isAtEnd -> {
          next = isAtEnd ? end : next;
          // Fail so that this segment is not deleted. Other replicas may still have the
          // messages that are unreadable here, and deletion would destroy those copies too.
          if (isAtEnd && unseen != 0) {
            throw new CompletionException(new IOException("needed messages cannot be read"));
          }
        });
  }

  private boolean add(MessageBatch batch, boolean keeps) {
    if (batch.endOffset() <= next) {
      return true; // the sparse index can point to an earlier batch
    }
    next = batch.endOffset();
    NeededMessages ofBatch = needed.within(batch.baseOffset(), batch.endOffset());
    unseen -= ofBatch.unfinished().offsetCount() + (needed.parked().isEmpty() ? 0 : batch.count());
    OffsetRanges ranges = ofBatch.unfinished().union(parked(batch.deferrals(), ofBatch));
    long offset = batch.baseOffset();
    int position = batch.from();
    for (int n = 0; n < ranges.rangeCount(); n++) {
      long first = ranges.start(n);
      int from = batch.skip(position, (int) (first - offset));
      offset = ranges.end(n);
      position = batch.skip(from, (int) (offset - first));
      Headers headers = batch.metadata().headers().within(first, offset);
      account(batch.bytes(), from, position, headers.sizeBytes());
      if (keeps) {
        byte[] frames = Arrays.copyOfRange(batch.bytes(), from, position);
        MessageBatch piece = piece(batch, first, offset, frames, headers);
        chunk.add(piece);
        chunkBytes += piece.sizeBytes() + BATCH_OVERHEAD_BYTES;
      }
    }
    count += ranges.offsetCount();
    return true;
  }

  /**
   * Adds the frames in {@code [from, to)} to the size statistics. When estimating the largest
   * frame, assumes the worst case: that one frame has all of {@code headerBytes}.
   */
  private void account(byte[] frames, int from, int to, int headerBytes) {
    bytes += to - from + headerBytes;
    for (int at = from; at < to; ) {
      int after = MessageFrame.next(frames, at);
      largestBytes = Math.max(largestBytes, after - at + headerBytes);
      at = after;
    }
  }

  private static OffsetRanges parked(Deferrals deferrals, NeededMessages needed) {
    OffsetRanges.Builder parked = new OffsetRanges.Builder(0);
    for (int n = 0; n < deferrals.size() && !needed.parked().isEmpty(); n++) {
      if (needed.isParked(deferrals.offset(n), deferrals.dueMillis(n))) {
        parked.append(deferrals.offset(n), deferrals.offset(n) + 1);
      }
    }
    return parked.build();
  }

  /**
   * Builds a batch of the messages in {@code [from, to)}. Omits their deduplication keys, which are
   * stored in the manifest.
   */
  private static MessageBatch piece(
      MessageBatch batch, long from, long to, byte[] frames, Headers headers) {
    BatchMetadata.Publishers.Builder publishers = new BatchMetadata.Publishers.Builder();
    for (long offset = from; offset < to; offset++) {
      publishers.add(batch.metadata().publishers().of((int) (offset - batch.baseOffset())), 1);
    }
    return new MessageBatch(
        from,
        (int) (to - from),
        frames,
        0,
        frames.length,
        batch.deferrals().within(from, to),
        new BatchMetadata(
            publishers.build(),
            BatchMetadata.DedupKeys.NONE,
            batch.metadata().audience(),
            headers));
  }
}
