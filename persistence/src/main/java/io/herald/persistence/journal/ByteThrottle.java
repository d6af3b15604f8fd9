package io.herald.persistence.journal;

import java.util.concurrent.TimeUnit;

/**
 * Limits the combined rate of several transfers, such as a node's catch-ups or its uploads. Each
 * one charges its bytes and then pauses. Thread-safe.
 */
public final class ByteThrottle {
  /** Unused time is credited up to this long, so that the transfer itself counts as a pause. */
  private static final long BURST_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  private final double nanosPerByte;
  private long paidNanos; // when the bytes so far are within the rate

  /** Creates a throttle; the rate must be positive. */
  public ByteThrottle(long bytesPerSecond, long nowNanos) {
    this.nanosPerByte = 1e9 / bytesPerSecond;
    this.paidNanos = nowNanos - BURST_NANOS;
  }

  /** Returns the pause in nanoseconds, which is 0 if there are no bytes to charge. */
  public synchronized long charge(long bytes, long nowNanos) {
    long debt =
        Math.max(-BURST_NANOS, paidNanos - nowNanos) + (long) Math.ceil(bytes * nanosPerByte);
    paidNanos = nowNanos + debt;
    return bytes == 0 ? 0 : Math.max(0, debt);
  }
}
