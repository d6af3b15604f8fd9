package io.herald.client;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.nio.ByteBuffer;

/** A growable buffer of commands to be written together (NSQ protocol V2). */
final class CommandBuffer {
  private static final int FIN = 0x46494E20; // "FIN "
  private static final int REQ = 0x52455120; // "REQ "
  private static final byte[] TOUCH = "TOUCH ".getBytes(US_ASCII);

  /**
   * The largest buffer that is retained. If a burst grows the buffer beyond this size, it is
   * replaced with a small one.
   */
  private static final int KEPT_BYTES = 2 << 20;

  private static final int START_BYTES = 4 << 10;

  private ByteBuffer bytes = ByteBuffer.allocate(START_BYTES);

  int size() {
    return bytes.position();
  }

  byte[] array() {
    return bytes.array();
  }

  void clear() {
    if (bytes.capacity() > KEPT_BYTES) {
      bytes = ByteBuffer.allocate(START_BYTES);
    }
    bytes.clear();
  }

  void add(CommandBuffer other) {
    room(other.size()).put(other.array(), 0, other.size());
  }

  /** Appends a command without a body; {@code text} must end in LF. */
  void line(String text) {
    bytes(text.getBytes(US_ASCII));
  }

  void bytes(byte[] some) {
    room(some.length).put(some);
  }

  void int16(int number) {
    room(Short.BYTES).putShort((short) number);
  }

  void int32(int number) {
    room(Integer.BYTES).putInt(number);
  }

  /** Appends FIN for the message with this 16-byte ID. */
  void fin(long idHead, long idTail) {
    room(21).putInt(FIN).putLong(idHead).putLong(idTail).put((byte) '\n');
  }

  void touch(long idHead, long idTail) {
    room(23).put(TOUCH).putLong(idHead).putLong(idTail).put((byte) '\n');
  }

  /** Appends a REQ command. {@code option} must be empty or start with a space. */
  void req(long idHead, long idTail, long delayMillis, String option) {
    room(20).putInt(REQ).putLong(idHead).putLong(idTail);
    line(" " + delayMillis + option + "\n");
  }

  private ByteBuffer room(int count) {
    if (bytes.remaining() < count) {
      int needed = Math.addExact(bytes.position(), count);
      int capacity = Math.max(needed, (int) Math.min(Integer.MAX_VALUE - 8, 2L * bytes.capacity()));
      bytes = ByteBuffer.allocate(capacity).put(bytes.flip());
    }
    return bytes;
  }
}
