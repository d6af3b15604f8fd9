package io.herald.broker.inspect;

import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.PartitionResult;
import io.herald.broker.request.ReplyTarget;
import io.herald.broker.request.Retryable;
import io.herald.broker.seek.SeekTarget;
import io.herald.broker.wire.FrameSlice;
import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageFrame;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/**
 * Reads a range of a partition's retained messages in their stored format; returns {@link
 * HistoryPart}. Omits messages that were republished to a single channel, for example by a redrive,
 * because the originals are already in the log.
 *
 * @param from where to start; clamped to the oldest retained message
 * @param withKeys whether the frames include partition keys
 */
public record ReadHistory(int partition, SeekTarget from, boolean withKeys)
    implements PartitionRequest, Retryable {
  /** Maximum size of a response, unless a single message is larger. */
  private static final int BYTES_MAX = 1 << 20;

  /**
   * The messages that were read.
   *
   * @param fromOffset the offset at which this part starts
   * @param nextOffset the offset at which to continue
   * @param endOffset the offset after the last stored message
   * @param frames as sent to a consumer that supports headers (NSQ protocol, frame types 2 to 4)
   */
  public record HistoryPart(long fromOffset, long nextOffset, long endOffset, byte[] frames)
      implements PartitionResult {}

  @Override
  public void handle(PartitionAccess access, ReplyTarget replyTo) {
    long tail = access.tail();
    Headers.Layout layout = withKeys ? Headers.Layout.WITH_KEY : Headers.Layout.IF_ANY;
    access.when(
        SearchMessages.scan(
                access,
                access.history(),
                from,
                replyTo.cancellation(),
                offset -> new Part(offset, layout))
            .thenApply(part -> part.found(tail)),
        replyTo,
        replyTo::answer);
  }

  /** Collects batches until the part is full. Not thread-safe. */
  private static final class Part implements Predicate<MessageBatch> {
    private final List<FrameSlice> slices = new ArrayList<>();
    private int bytes;
    private final long from;
    private final Headers.Layout layout;
    private long next;

    Part(long from, Headers.Layout layout) {
      this.layout = layout;
      this.from = from;
      this.next = from;
    }

    @Override
    public boolean test(MessageBatch stored) {
      if (stored.endOffset() <= next) {
        return true; // skip it: the sparse index made the scan start too early
      }
      MessageBatch batch = stored.from(Math.max(next, stored.baseOffset()));
      if (bytes > 0 && bytes + batch.sizeBytes() > BYTES_MAX) {
        return false;
      }
      if (batch.metadata().audience().isPresent()) {
        next = batch.endOffset();
        return true;
      }
      Headers headers = batch.metadata().headers();
      FrameSlice slice =
          head(batch)
              .withTimestamps(batch.baseOffset(), headers)
              .withHeaders(batch.baseOffset(), headers, layout);
      slices.add(slice);
      bytes += slice.sizeBytes();
      next = batch.baseOffset() + slice.count();
      return next == batch.endOffset();
    }

    /** The first frames of a batch that fit into a response; at least one. */
    private static FrameSlice head(MessageBatch batch) {
      if (batch.sizeBytes() <= BYTES_MAX) {
        return new FrameSlice(batch.bytes(), batch.from(), batch.to(), batch.count());
      }
      Headers headers = batch.metadata().headers();
      int to = batch.from();
      int count = 0;
      for (long size = 0; count < batch.count(); count++) {
        int end = MessageFrame.next(batch.bytes(), to);
        long offset = batch.baseOffset() + count;
        size += (long) end - to + headers.of(offset).length() + headers.keyOf(offset).length();
        if (count > 0 && size > BYTES_MAX) {
          break;
        }
        to = end;
      }
      return new FrameSlice(batch.bytes(), batch.from(), to, count);
    }

    /**
     * Builds the result. If nothing could be read, it tells the caller to continue at {@code tail},
     * the end of the log, so that the caller does not wait for lost messages.
     */
    HistoryPart found(long tail) {
      long at = next == from ? Math.max(next, tail) : next;
      ByteBuffer frames = ByteBuffer.allocate(bytes);
      slices.forEach(slice -> frames.put(slice.array(), slice.from(), slice.sizeBytes()));
      return new HistoryPart(from, at, tail, frames.array());
    }
  }
}
