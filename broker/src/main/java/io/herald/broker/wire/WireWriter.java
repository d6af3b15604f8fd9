package io.herald.broker.wire;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorRefResolver;
import io.herald.persistence.serialization.Codec.VarintWriter;
import io.herald.persistence.serialization.PackedMessages;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.IntSupplier;

/**
 * Writes one inter-node message: a head with the small components, followed by the message data.
 * The data is copied only once, into the outbound buffer.
 *
 * <pre>
 * 0            4              4 + n
 * ┌────────────┬──────────────┬──────────
 * │ n          │ head         │ messages …
 * └────────────┴──────────────┴──────────
 *  n big-endian; the head contains only varints and strings
 * </pre>
 */
public final class WireWriter extends VarintWriter {
  static final int HEAD_LENGTH_BYTES = 4;

  private final ActorRefResolver refs;
  private final List<Bulk> bulk = new ArrayList<>(1);

  private record Bulk(IntSupplier sizeBytes, Consumer<ByteBuffer> write) {}

  public WireWriter(ActorRefResolver refs) {
    this.refs = refs;
  }

  public void ref(ActorRef<?> actor) {
    text(refs.toSerializationFormat(actor));
  }

  /** Appends messages to the message data, omitting each frame's message ID and timestamp. */
  public void newFrames(byte[] frames, int count) {
    bulk.add(
        new Bulk(
            () -> PackedMessages.bodiesBytes(frames, 0, count),
            out -> PackedMessages.writeBodies(frames, 0, count, out)));
  }

  /** Appends a slice's frames to the message data, without marking where the slice ends. */
  public void frames(FrameSlice slice) {
    bulk.add(
        new Bulk(slice::sizeBytes, out -> out.put(slice.array(), slice.from(), slice.sizeBytes())));
  }

  @Override
  public byte[] toByteArray() {
    byte[] headBytes = super.toByteArray();
    int bulkBytes = bulk.stream().mapToInt(it -> it.sizeBytes.getAsInt()).reduce(0, Math::addExact);
    byte[] bytes = new byte[HEAD_LENGTH_BYTES + headBytes.length + bulkBytes];
    write(headBytes, ByteBuffer.wrap(bytes));
    return bytes;
  }

  public void writeTo(ByteBuffer out) {
    write(super.toByteArray(), out);
  }

  private void write(byte[] headBytes, ByteBuffer out) {
    int length = headBytes.length;
    // big-endian, whatever the byte order of the buffer
    out.put((byte) (length >> 24));
    out.put((byte) (length >> 16));
    out.put((byte) (length >> 8));
    out.put((byte) length);
    out.put(headBytes);
    bulk.forEach(messages -> messages.write.accept(out));
  }
}
