package io.herald.broker.wire;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorRefResolver;
import io.herald.persistence.serialization.Codec.VarintWriter;
import io.herald.persistence.serialization.PackedMessages;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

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

  interface Bulk {
    int sizeBytes();

    public void writeTo(ByteBuffer out);
  }

  private record Frames(FrameSlice slice) implements Bulk {
    @Override
    public int sizeBytes() {
      return slice.sizeBytes();
    }

    @Override
    public void writeTo(ByteBuffer out) {
      out.put(slice.array(), slice.from(), slice.sizeBytes());
    }
  }

  private record Bodies(byte[] frames, int count) implements Bulk {
    @Override
    public int sizeBytes() {
      return PackedMessages.bodiesBytes(frames, 0, count);
    }

    @Override
    public void writeTo(ByteBuffer out) {
      PackedMessages.writeBodies(frames, 0, count, out);
    }
  }

  public WireWriter(ActorRefResolver refs) {
    this.refs = refs;
  }

  public void ref(ActorRef<?> actor) {
    text(refs.toSerializationFormat(actor));
  }

  /** Appends messages to the message data, omitting each frame's message ID and timestamp. */
  public void newFrames(byte[] frames, int count) {
    bulk.add(new Bodies(frames, count));
  }

  /** Appends a slice's frames to the message data, without marking where the slice ends. */
  public void frames(FrameSlice slice) {
    bulk.add(new Frames(slice));
  }

  @Override
  public byte[] toByteArray() {
    byte[] headBytes = super.toByteArray();
    int bulkBytes = bulk.stream().mapToInt(Bulk::sizeBytes).reduce(0, Math::addExact);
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
    bulk.forEach(messages -> messages.writeTo(out));
  }
}
