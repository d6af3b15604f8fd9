package io.herald.benchmarks;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.herald.testkit.CommandBytes;
import io.herald.testkit.Frame;
import io.herald.testkit.FrameBuffer;
import java.io.IOException;
import java.nio.ByteBuffer;

/** A connection of the load generator that uses the NSQ protocol. */
abstract class FrameConnection extends LoadConnection {
  /** Enough for any single short command. */
  static final int COMMAND_BYTES_MAX = 1024;

  private static final int OK = 0x4F4B; // "OK"
  private static final byte[] NOP = CommandBytes.nop();

  final FrameBuffer frames;

  /** {@code outBytes} must be at least {@link #COMMAND_BYTES_MAX}; the input buffer grows. */
  FrameConnection(Target target, int inBytes, int outBytes) throws IOException {
    super(target.tcp(), outBytes);
    frames = new FrameBuffer(ByteBuffer.allocateDirect(inBytes));
    out().put(CommandBytes.MAGIC.getBytes(US_ASCII));
  }

  @Override
  final ByteBuffer room() {
    return frames.room();
  }

  @Override
  final boolean hasWholeInput() {
    return frames.hasWholeFrame();
  }

  final boolean isResponse(String text) {
    return frames.type() == Frame.RESPONSE && frames.frame().text().equals(text);
  }

  /**
   * True if the current frame is {@code OK}. Does not allocate, because it runs for every publish.
   */
  final boolean isOk() {
    return frames.type() == Frame.RESPONSE
        && frames.length() == 2
        && frames.bytes().getShort(frames.offset()) == OK;
  }

  /** Reads all complete frames, which are OKs or heartbeats; returns the number of OKs. */
  final int receivedOks() throws IOException {
    int count = 0;
    while (frames.advance()) {
      if (isOk()) {
        count++;
      } else {
        expectHeartbeat();
      }
    }
    return count;
  }

  /** Responds to a heartbeat; fails on any other frame. */
  final void expectHeartbeat() throws IOException {
    if (!frames.frame().isHeartbeat()) {
      throw new IOException("unexpected frame " + frames.frame());
    }
    out().put(NOP);
  }
}
