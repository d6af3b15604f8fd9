package io.herald.testkit;

import java.nio.ByteBuffer;

/**
 * Splits received bytes into frames without copying. {@link #advance} moves to the next complete
 * frame, which the accessors expose until {@link #room} is called again. This class does no I/O;
 * the caller reads into {@link #room}.
 *
 * <pre>
 *   | used frames | whole frames ... | part of one | room ...  |
 *                 ^ unread                        ^ position  ^ capacity
 *
 *   frame: int32 size (4 + data), int32 type, data
 * </pre>
 */
public final class FrameBuffer {
  private static final int HEADER = 8;

  private ByteBuffer buffer;
  private int unread;
  private int type;
  private int offset;
  private int length;

  /**
   * Starts with the given empty buffer and doubles it for larger frames, keeping it on or off the
   * heap.
   */
  public FrameBuffer(ByteBuffer start) {
    buffer = start;
  }

  /** The buffer to read into; it has space for at least one byte. */
  public ByteBuffer room() {
    if (unread > 0) {
      // The remainder is less than a frame, so this copies little, and nothing while a frame is
      // growing.
      buffer.flip().position(unread);
      buffer.compact();
      unread = 0;
    } else if (!buffer.hasRemaining()) {
      ByteBuffer larger =
          buffer.isDirect()
              ? ByteBuffer.allocateDirect(buffer.capacity() * 2)
              : ByteBuffer.allocate(buffer.capacity() * 2);
      buffer = larger.put(buffer.flip());
    }
    return buffer;
  }

  /** Moves to the next frame; returns false if there is no complete frame. */
  public boolean advance() {
    if (!hasWholeFrame()) {
      return false;
    }
    type = buffer.getInt(unread + Integer.BYTES);
    offset = unread + HEADER;
    length = buffer.getInt(unread) - Integer.BYTES;
    unread = offset + length;
    return true;
  }

  /** True if {@link #advance} would succeed. */
  public boolean hasWholeFrame() {
    int available = unread();
    return available >= HEADER && available - Integer.BYTES >= buffer.getInt(unread);
  }

  /** The number of received bytes that {@link #advance} has not consumed. */
  public int unread() {
    return buffer.position() - unread;
  }

  public int type() {
    return type;
  }

  /** Where the data of the current frame starts in {@link #bytes}. */
  public int offset() {
    return offset;
  }

  /** The data length of the current frame, in bytes. */
  public int length() {
    return length;
  }

  /** The buffer that contains the current frame, to be read at absolute positions. */
  public ByteBuffer bytes() {
    return buffer;
  }

  public Frame frame() {
    return new Frame(type, copy(offset, length));
  }

  /** A copy of the unread bytes. */
  byte[] rest() {
    return copy(unread, unread());
  }

  private byte[] copy(int from, int count) {
    byte[] copy = new byte[count];
    buffer.get(from, copy);
    return copy;
  }
}
