package io.herald.broker.wire;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorRefResolver;
import io.herald.persistence.serialization.Codec.VarintReader;
import io.herald.persistence.serialization.PackedMessages;
import java.nio.ByteBuffer;

/**
 * Reads the output of {@link WireWriter}; throws IllegalArgumentException for any other input.
 * Never allocates more than a small multiple of the input size.
 */
public final class WireReader extends VarintReader {
  private final ActorRefResolver refs;
  private final ByteBuffer frames;

  public WireReader(ActorRefResolver refs, ByteBuffer in) {
    super(head(in));
    this.refs = refs;
    this.frames = in;
  }

  private static byte[] head(ByteBuffer in) {
    if (in.remaining() < WireWriter.HEAD_LENGTH_BYTES) {
      throw new IllegalArgumentException("too short");
    }
    int length = 0;
    for (int n = 0; n < WireWriter.HEAD_LENGTH_BYTES; n++) {
      length = (length << 8) | (in.get() & 0xff);
    }
    if (length < 0 || length > in.remaining()) {
      throw new IllegalArgumentException("truncated header");
    }
    byte[] head = new byte[length];
    in.get(head);
    return head;
  }

  public int unsignedInt() {
    return Math.toIntExact(unsigned());
  }

  /** Reads a reference to an actor on any node. */
  public <T> ActorRef<T> ref() {
    return refs.resolveActorRef(text());
  }

  /** Reads {@code count} frames without ID and timestamp. */
  public byte[] newFrames(int count) {
    return PackedMessages.readBodies(frames, count);
  }

  /** Reads all remaining frames into an array of exactly their size. */
  public byte[] frames() {
    byte[] bytes = new byte[frames.remaining()];
    frames.get(bytes);
    return bytes;
  }

  @Override
  public void expectEnd() {
    super.expectEnd();
    if (frames.hasRemaining()) {
      throw new IllegalArgumentException(frames.remaining() + " trailing bytes");
    }
  }
}
