package io.herald.broker.inspect;

import io.herald.broker.request.Asker;
import io.herald.broker.request.PartitionAccess;
import io.herald.broker.request.PartitionAnswer;
import io.herald.broker.request.PartitionRequest;
import io.herald.broker.request.Repeatable;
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
 * Reads a part of a partition's history as it is stored; answered with {@link HistoryPart}. Copies
 * for a single channel, such as redriven messages, are left out: they are in history already.
 *
 * @param from where to begin; if earlier than history, the start of history
 */
public record ReadHistory(int partition, SeekTarget from) implements PartitionRequest, Repeatable {
  /** The size of an answer, unless a single message is larger: small enough for another node. */
  private static final int BYTES_MAX = 1 << 20;

  /**
   * What was read.
   *
   * @param fromOffset at which this begins
   * @param nextOffset at which to continue
   * @param endOffset behind the last message that is stored
   * @param frames as sent to a consumer that knows headers (NSQ protocol, frame types 2 and 3)
   */
  public record HistoryPart(long fromOffset, long nextOffset, long endOffset, byte[] frames)
      implements PartitionAnswer {}

  @Override
  public void handle(PartitionAccess access, Asker asker) {
    long tail = access.tail();
    access.when(
        SearchMessages.scan(access, from, Part::new).thenApply(part -> part.found(tail)),
        asker,
        asker::answer);
  }

  /** Collects batches until the part is full. Not thread-safe. */
  private static final class Part implements Predicate<MessageBatch> {
    private final List<FrameSlice> slices = new ArrayList<>(); // copied once all are known
    private int bytes;
    private final long from;
    private long next;

    Part(long from) {
      this.from = from;
      this.next = from;
    }

    @Override
    public boolean test(MessageBatch stored) {
      if (stored.endOffset() <= next) {
        return true; // the store's index leads to a place before it
      }
      MessageBatch batch = stored.from(Math.max(next, stored.baseOffset()));
      if (bytes > 0 && bytes + batch.sizeBytes() > BYTES_MAX) {
        return false;
      }
      if (batch.metadata().audience().isPresent()) {
        next = batch.endOffset();
        return true;
      }
      FrameSlice slice =
          head(batch)
              .withHeaders(batch.baseOffset(), batch.metadata().headers(), Headers.Layout.IF_ANY);
      slices.add(slice);
      bytes += slice.sizeBytes();
      next = batch.baseOffset() + slice.count();
      return next == batch.endOffset();
    }

    /** The first frames of a batch that fit into an answer; at least one. */
    private static FrameSlice head(MessageBatch batch) {
      if (batch.sizeBytes() <= BYTES_MAX) {
        return new FrameSlice(batch.bytes(), batch.from(), batch.to(), batch.count());
      }
      int to = batch.from();
      int count = 0;
      for (long size = 0; count < batch.count(); count++) {
        int end = MessageFrame.next(batch.bytes(), to);
        size +=
            (long) end - to + batch.metadata().headers().of(batch.baseOffset() + count).length();
        if (count > 0 && size > BYTES_MAX) {
          break;
        }
        to = end;
      }
      return new FrameSlice(batch.bytes(), batch.from(), to, count);
    }

    /**
     * The result. Where the store has lost everything up to its end, there is nothing to wait for.
     *
     * @param tail the offset after the last message when the read began
     */
    HistoryPart found(long tail) {
      long at = next == from ? Math.max(next, tail) : next;
      ByteBuffer frames = ByteBuffer.allocate(bytes);
      slices.forEach(slice -> frames.put(slice.array(), slice.from(), slice.sizeBytes()));
      return new HistoryPart(from, at, tail, frames.array());
    }
  }
}
