package io.herald.testkit;

import java.io.ByteArrayInputStream;
import java.io.EOFException;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.nio.ByteBuffer;

/** Reads frames from a stream. A timeout in the middle of a frame loses no data. */
public final class FrameReader {
  private static final int START_CAPACITY = 64 * 1024;

  private final InputStream in;
  private final FrameBuffer frames = new FrameBuffer(ByteBuffer.allocate(START_CAPACITY));

  public FrameReader(InputStream in) {
    this.in = in;
  }

  /**
   * Waits for the next complete frame, which is valid until the next call. Throws EOFException if
   * the broker closed the stream.
   */
  public FrameBuffer advance() throws IOException {
    while (!frames.advance()) {
      fill();
    }
    return frames;
  }

  /** True if {@link #advance} would return without reading from the stream. */
  boolean hasWholeFrame() {
    return frames.hasWholeFrame();
  }

  /** The unconsumed bytes followed by the rest of the stream, as input for a new layer. */
  InputStream rest() {
    if (frames.unread() == 0) {
      return in;
    }
    InputStream leftOpen =
        new FilterInputStream(in) {
          @Override
          public void close() {} // a SequenceInputStream would close the socket at its end
        };
    return new SequenceInputStream(new ByteArrayInputStream(frames.rest()), leftOpen);
  }

  private void fill() throws IOException {
    ByteBuffer room = frames.room();
    int count = in.read(room.array(), room.arrayOffset() + room.position(), room.remaining());
    if (count < 0) {
      throw new EOFException(
          "the broker closed the connection after " + frames.unread() + " bytes of a frame");
    }
    room.position(room.position() + count);
  }
}
