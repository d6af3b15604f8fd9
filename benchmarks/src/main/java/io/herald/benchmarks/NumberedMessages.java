package io.herald.benchmarks;

import java.nio.ByteBuffer;

/**
 * Messages with consecutive numbers from 0, distributed to the connections that publish them.
 * {@link Receipts} verifies their delivery. Not thread-safe, because all publishers of a load share
 * one thread.
 */
final class NumberedMessages {
  static final int BODY_BYTES = 200;

  private final long count;
  private final Bodies bodies;
  private long next;

  NumberedMessages(long count) {
    this(count, FixedLogLines.INSTANCE);
  }

  NumberedMessages(long count, Bodies bodies) {
    this.count = count;
    this.bodies = bodies;
  }

  long next() {
    return next;
  }

  boolean exhausted() {
    return next == count;
  }

  /** Reserves up to {@code wanted} consecutive numbers and returns the first. */
  long take(int wanted) {
    long first = next;
    next = Math.min(count, first + wanted);
    return first;
  }

  /** Writes the body of message {@code number} at the buffer's position. */
  void write(ByteBuffer out, long number) {
    bodies.write(out, number);
  }

  /** The size of the body of message {@code number}, in bytes. */
  int length(long number) {
    return bodies.length(number);
  }
}
