package io.herald.benchmarks;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.herald.testkit.CommandBytes;
import io.herald.testkit.Frame;
import io.herald.testkit.FrameBuffer;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;

/**
 * A connection of the load generator, driven by its {@link LoadLoop}. It handles one chunk of input
 * at a time and sends the resulting commands in one write. It does not read while output is
 * blocked.
 *
 * <pre>
 *   opened ─► prepared ─► (measurement starts) start ─► turn … turn ─► done
 * </pre>
 */
abstract class LoadConnection {
  /** Enough for any single short command. */
  static final int COMMAND_BYTES_MAX = 1024;

  private static final int OK = 0x4F4B; // "OK"
  private static final byte[] NOP = CommandBytes.nop();

  private final SocketChannel channel;
  private final FrameBuffer frames;
  private final ByteBuffer out;
  private SelectionKey key;
  private boolean blocked;

  /**
   * Connects. {@code outBytes} must be at least {@link #COMMAND_BYTES_MAX}; the input buffer grows
   * as needed.
   */
  LoadConnection(Target target, int inBytes, int outBytes) throws IOException {
    channel = SocketChannel.open(target.tcp());
    channel.socket().setTcpNoDelay(true);
    frames = new FrameBuffer(ByteBuffer.allocateDirect(inBytes));
    out = ByteBuffer.allocateDirect(outBytes).put(CommandBytes.MAGIC.getBytes(US_ASCII));
  }

  /** True when the connection is ready for the measurement. */
  boolean prepared() {
    return out.position() == 0;
  }

  /** Sends the first measured command, if any. */
  void start() {}

  /** Handles complete frames while the output buffer has space; returns how many made progress. */
  abstract int received() throws IOException;

  /** True when the connection has nothing more to send or receive. */
  abstract boolean done();

  /** The output buffer, which is flushed after each chunk of input. */
  final ByteBuffer out() {
    return out;
  }

  final FrameBuffer frames() {
    return frames;
  }

  /** The socket, for a publisher that writes from another thread. */
  final SocketChannel channel() {
    return channel;
  }

  final void register(Selector selector) throws IOException {
    channel.configureBlocking(false);
    key = channel.register(selector, SelectionKey.OP_READ, this);
    flush();
  }

  /** Handles a ready socket; returns the number of frames that made progress. */
  final int turn() throws IOException {
    if (out.position() > 0) {
      flush();
    } else if (channel.read(frames.room()) < 0) {
      throw new EOFException("the broker closed the connection");
    }
    int progress = 0;
    while (out.position() == 0 && !done() && frames.hasWholeFrame()) {
      progress += received();
      flush();
    }
    return progress;
  }

  /** Writes as much as the socket accepts; the rest follows when it is writable. */
  final void flush() throws IOException {
    if (out.position() > 0) {
      channel.write(out.flip());
      out.compact();
      boolean full = out.position() > 0;
      if (full != blocked) {
        key.interestOps(full ? SelectionKey.OP_WRITE : SelectionKey.OP_READ);
        blocked = full;
      }
    }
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
    out.put(NOP);
  }

  final void close() throws IOException {
    channel.close();
  }
}
