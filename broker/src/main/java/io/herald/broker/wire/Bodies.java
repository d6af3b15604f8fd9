package io.herald.broker.wire;

import io.herald.protocol.message.MessageFrame;
import java.nio.ByteBuffer;

/**
 * The message bodies of an append between nodes, each preceded by its length as a varint. The frame
 * headers are still empty; sending them would multiply the size of an MPUB of small messages.
 */
record Bodies(byte[] frames, int count) implements WireWriter.Bulk {

  @Override
  public int sizeBytes() {
    int bytes = 0;
    int at = 0;
    for (int left = count; left > 0; left--) {
      int next = MessageFrame.next(frames, at);
      int body = next - at - MessageFrame.HEADER_BYTES;
      bytes = Math.addExact(bytes, lengthBytes(body) + body);
      at = next;
    }
    return bytes;
  }

  private static int lengthBytes(int body) {
    return (38 - Integer.numberOfLeadingZeros(body | 1)) / 7;
  }

  @Override
  public void writeTo(ByteBuffer out) {
    int at = 0;
    for (int left = count; left > 0; left--) {
      int next = MessageFrame.next(frames, at);
      int body = next - at - MessageFrame.HEADER_BYTES;
      for (int rest = body; ; rest >>>= 7) {
        if (rest < 0x80) {
          out.put((byte) rest);
          break;
        }
        out.put((byte) (rest | 0x80));
      }
      out.put(frames, at + MessageFrame.HEADER_BYTES, body);
      at = next;
    }
  }

  /** Reads the bodies into frames, up to the end of the input. */
  static byte[] read(ByteBuffer in, int count) {
    ByteBuffer ahead = in.duplicate();
    long bytes = 0;
    for (int left = count; left > 0; left--) {
      int body = length(ahead);
      if (body == 0 || body > ahead.remaining()) {
        throw new IllegalArgumentException("a body of " + body + " bytes");
      }
      ahead.position(ahead.position() + body);
      bytes += MessageFrame.HEADER_BYTES + body;
    }
    byte[] frames = new byte[Math.toIntExact(bytes)];
    int at = 0;
    for (int left = count; left > 0; left--) {
      at = MessageFrame.layOut(frames, at, in, length(in));
    }
    return frames;
  }

  private static int length(ByteBuffer in) {
    int length = 0;
    for (int shift = 0; shift < Integer.SIZE - 7; shift += 7) {
      if (!in.hasRemaining()) {
        break;
      }
      byte next = in.get();
      length |= (next & 0x7f) << shift;
      if (next >= 0) {
        return length;
      }
    }
    throw new IllegalArgumentException("the length of a body is missing or too large");
  }
}
