package io.herald.client;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.nio.ByteBuffer;

/** Commands that wait to be written together (NSQ protocol V2). Grows as needed. */
final class CommandBuffer {
  private static final int FIN = 0x46494E20; // "FIN "
  private static final int REQ = 0x52455120; // "REQ "
  private static final byte[] TOUCH = "TOUCH ".getBytes(US_ASCII);

  /** A buffer that a burst has made larger than this is replaced by a small one. */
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

  /** A command without a body; {@code text} ends in LF. */
  void line(String text) {
    byte[] line = text.getBytes(US_ASCII);
    room(line.length).put(line);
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

  /** FIN of the message whose id has these 16 bytes. */
  void fin(long idHead, long idTail) {
    room(21).putInt(FIN).putLong(idHead).putLong(idTail).put((byte) '\n');
  }

  void touch(long idHead, long idTail) {
    room(23).put(TOUCH).putLong(idHead).putLong(idTail).put((byte) '\n');
  }

  /** {@code option} begins with a space, or is empty. */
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
