package io.herald.testkit;

import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.locks.LockSupport;

/** Delays a stream without limiting its throughput, as a long link does. */
public final class DelayedInput extends InputStream {
  private static final int CHUNK_BYTES = 64 << 10;
  private static final int CHUNKS_MAX = 1024;

  /** Without bytes, it is the end of the stream or a failure. */
  private record Chunk(ByteBuffer bytes, IOException failure, long dueNanos) {}

  private final BlockingQueue<Chunk> chunks = new ArrayBlockingQueue<>(CHUNKS_MAX);
  private final Thread reader;
  private ByteBuffer current = ByteBuffer.allocate(0);

  public DelayedInput(InputStream in, Duration latency) {
    reader = new Thread(() -> readAll(in, latency.toNanos()), "proxy-latency");
    reader.setDaemon(true);
    reader.start();
  }

  private void readAll(InputStream in, long latencyNanos) {
    byte[] buffer = new byte[CHUNK_BYTES];
    try {
      IOException failure = null;
      try {
        for (int count = in.read(buffer); count >= 0; count = in.read(buffer)) {
          ByteBuffer bytes = ByteBuffer.wrap(Arrays.copyOf(buffer, count));
          chunks.put(new Chunk(bytes, null, System.nanoTime() + latencyNanos));
        }
      } catch (IOException e) {
        failure = e;
      }
      chunks.put(new Chunk(null, failure, System.nanoTime() + latencyNanos));
    } catch (InterruptedException closed) {
      chunks.clear();
    }
  }

  @Override
  public int read(byte[] target, int at, int length) throws IOException {
    if (current != null && !current.hasRemaining()) {
      current = next();
    }
    if (current == null) {
      return -1;
    }
    int count = Math.min(length, current.remaining());
    current.get(target, at, count);
    return count;
  }

  @Override
  public int read() throws IOException {
    byte[] one = new byte[1];
    return read(one, 0, 1) < 0 ? -1 : one[0] & 0xff;
  }

  private ByteBuffer next() throws IOException {
    try {
      Chunk chunk = chunks.take();
      while (chunk.dueNanos() - System.nanoTime() > 0) {
        LockSupport.parkNanos(chunk.dueNanos() - System.nanoTime());
      }
      if (chunk.failure() != null) {
        throw chunk.failure();
      }
      return chunk.bytes();
    } catch (InterruptedException e) {
      throw new InterruptedIOException();
    }
  }

  @Override
  public void close() {
    reader.interrupt();
  }
}
