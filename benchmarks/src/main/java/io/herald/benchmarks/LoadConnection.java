package io.herald.benchmarks;

import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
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
  private final SocketChannel channel;
  private final ByteBuffer out;
  private SelectionKey key;
  private boolean blocked;

  LoadConnection(InetSocketAddress address, int outBytes) throws IOException {
    channel = SocketChannel.open(address);
    channel.socket().setTcpNoDelay(true);
    out = ByteBuffer.allocateDirect(outBytes);
  }

  /** True when the connection is ready for the measurement. */
  boolean prepared() {
    return out.position() == 0;
  }

  /** Sends the first measured command, if any. */
  void start() {}

  /** The buffer to read into. */
  abstract ByteBuffer room();

  /** True if a complete frame or response has been read. */
  abstract boolean hasWholeInput() throws IOException;

  /** Handles complete inputs while the output buffer has space; returns how many made progress. */
  abstract int received() throws IOException;

  /** True when the connection has nothing more to send or receive. */
  abstract boolean done();

  /** The output buffer, which is flushed after each chunk of input. */
  final ByteBuffer out() {
    return out;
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

  /** Handles a ready socket; returns the number of inputs that made progress. */
  final int turn() throws IOException {
    if (out.position() > 0) {
      flush();
    } else if (channel.read(room()) < 0) {
      throw new EOFException("the broker closed the connection");
    }
    int progress = 0;
    while (out.position() == 0 && !done() && hasWholeInput()) {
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

  final void close() throws IOException {
    channel.close();
  }
}
