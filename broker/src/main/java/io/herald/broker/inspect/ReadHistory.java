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
  /** The size of an answer, unless a single batch is larger: small enough for another node. */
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
      if (batch.metadata().audience().isEmpty()) {
        add(batch, batch.metadata().headers());
      }
      next = batch.endOffset();
      return true;
    }

    private void add(MessageBatch batch, Headers headers) {
      FrameSlice slice =
          new FrameSlice(batch.bytes(), batch.from(), batch.to(), batch.count())
              .withHeaders(batch.baseOffset(), headers, Headers.Layout.IF_ANY);
      slices.add(slice);
      bytes += slice.sizeBytes();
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
