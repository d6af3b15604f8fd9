package io.herald.persistence.journal;

import java.util.concurrent.TimeUnit;

/**
 * Limits the combined rate of several transfers, such as a node's replica catch-ups or its uploads.
 * Each transfer calls {@link #charge} and then pauses for the returned time. Thread-safe.
 */
public final class ByteThrottle {
  /**
   * Up to this much time without a charge is credited, so that the time spent transferring shortens
   * the next pause.
   */
  private static final long BURST_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  private final double nanosPerByte;
  private long paidNanos; // the time by which the rate permits all bytes charged so far

  /** Creates a throttle; the rate must be positive. */
  public ByteThrottle(long bytesPerSecond, long nowNanos) {
    this.nanosPerByte = 1e9 / bytesPerSecond;
    this.paidNanos = nowNanos - BURST_NANOS;
  }

  /**
   * Records transferred bytes and returns how long to pause, in nanoseconds; 0 if there are no
   * bytes.
   */
  public synchronized long charge(long bytes, long nowNanos) {
    long debt =
        Math.max(-BURST_NANOS, paidNanos - nowNanos) + (long) Math.ceil(bytes * nanosPerByte);
    paidNanos = nowNanos + debt;
    return bytes == 0 ? 0 : Math.max(0, debt);
  }
}
