package io.herald.tools.source;

import java.time.Duration;
import java.util.function.BooleanSupplier;

/**
 * Limits the number of lines that have been read but not yet stored. An input waits while the
 * window is full, which bounds its memory.
 */
final class Window {
  private final int linesMax;
  private final long bytesMax;
  private int lines;
  private long bytes;
  private boolean isClosed;

  Window(int linesMax, long bytesMax) {
    this.linesMax = linesMax;
    this.bytesMax = bytesMax;
  }

  /** Waits until there is capacity for a line; returns false if the input is closed. */
  synchronized boolean awaitRoom() throws InterruptedException {
    while (!isClosed && !hasRoom()) {
      wait();
    }
    return !isClosed;
  }

  /** Waits up to {@code limit} for capacity; returns whether there is any. */
  synchronized boolean awaitRoom(Duration limit) throws InterruptedException {
    await(() -> isClosed || hasRoom(), limit);
    return !isClosed && hasRoom();
  }

  private synchronized void await(BooleanSupplier condition, Duration limit)
      throws InterruptedException {
    long deadline = System.nanoTime() + limit.toNanos();
    long left = limit.toMillis();
    while (!condition.getAsBoolean() && left > 0) {
      wait(left);
      left = (deadline - System.nanoTime()) / 1_000_000;
    }
  }

  synchronized boolean isClosed() {
    return isClosed;
  }

  synchronized boolean hasRoom() {
    return lines < linesMax && bytes < bytesMax;
  }

  synchronized void add(int count, long length) {
    lines += count;
    bytes += length;
  }

  /** Releases the capacity used by a stored line of {@code length} bytes. */
  synchronized void remove(int length) {
    boolean wasFull = !hasRoom();
    lines--;
    bytes -= length;
    if (lines == 0 || (wasFull && hasRoom())) {
      notifyAll();
    }
  }

  /** Closes the window and wakes waiting threads. */
  synchronized void close() {
    isClosed = true;
    notifyAll();
  }

  /**
   * Waits up to {@code limit} for all lines to be acknowledged; returns how many are still pending.
   */
  synchronized int awaitEmpty(Duration limit) throws InterruptedException {
    await(() -> lines == 0, limit);
    return lines;
  }
}
