package io.herald.broker.channel;

import io.herald.protocol.message.Headers;
import io.herald.protocol.message.MessageBatch;
import io.herald.protocol.message.MessageBatch.BatchMetadata;
import io.herald.protocol.message.MessageBatch.BatchMetadata.DedupKeys;
import io.herald.protocol.message.MessageBatch.BatchMetadata.Publishers;
import io.herald.protocol.message.MessageBatch.Deferrals;
import io.herald.protocol.message.MessageFrame;
import io.herald.protocol.name.ChannelName;
import java.util.Arrays;
import java.util.Optional;

/** One message with all that its delivery needs. It does not retain its batch. Immutable. */
final class MessageCopy {
  /** This object, the header of its array, and its entry in a hash map. */
  private static final int OVERHEAD_BYTES = 128;

  private static final int HEADERS_OVERHEAD_BYTES = 176;

  final long offset;
  final long dueMillis; // 0 unless it was published as deferred
  private final byte[] frame;
  private final String publisher;
  private final Optional<ChannelName> audience;
  private final Headers headers;

  /** Copies the message whose frame starts at {@code position}. */
  MessageCopy(MessageBatch batch, long offset, int position, long dueMillis) {
    BatchMetadata metadata = batch.metadata();
    this.offset = offset;
    this.dueMillis = dueMillis;
    this.frame =
        Arrays.copyOfRange(batch.bytes(), position, MessageFrame.next(batch.bytes(), position));
    this.publisher = metadata.publishers().of((int) (offset - batch.baseOffset()));
    this.audience = metadata.audience();
    this.headers = metadata.headers().within(offset, offset + 1);
  }

  /** The least that the copy of the frame at {@code position} would use. */
  static long heapBytes(MessageBatch batch, int position) {
    return (long) OVERHEAD_BYTES + MessageFrame.next(batch.bytes(), position) - position;
  }

  long heapBytes() {
    return (long) OVERHEAD_BYTES
        + frame.length
        + publisher.length()
        + (headers.isEmpty() ? 0 : HEADERS_OVERHEAD_BYTES + headers.sizeBytes());
  }

  /** A batch with only this message, whose frame is at position 0. */
  MessageBatch toBatch() {
    Publishers.Builder publishers = new Publishers.Builder();
    publishers.add(publisher, 1);
    return new MessageBatch(
        offset,
        1,
        frame,
        0,
        frame.length,
        dueMillis == 0
            ? Deferrals.NONE
            : new Deferrals(new long[] {offset}, new long[] {dueMillis}),
        new BatchMetadata(publishers.build(), DedupKeys.NONE, audience, headers));
  }
}
