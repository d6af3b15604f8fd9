package io.herald.benchmarks;

import java.nio.ByteBuffer;

/**
 * Maps message numbers to bodies, and back. The bodies have at most {@link
 * NumberedMessages#BODY_BYTES}, unless all have the same size.
 */
interface Bodies {
  /** The size of a body in bytes. */
  int length(long number);

  /** Writes a body at the buffer's position. */
  void write(ByteBuffer out, long number);

  /**
   * The number of a delivered body.
   *
   * @throws IllegalStateException if the body is found to differ from the published one
   */
  long numberOf(ByteBuffer in, int at, int length);
}
