package io.herald.persistence.journal;

import java.util.concurrent.TimeUnit;

/**
 * Limits the combined rate of several transfers, such as a node's replica catch-ups or its uploads.
 * Each transfer calls {@link #charge} and then pauses for the returned time. Thread-safe.
 */
public final class ByteThrottle {
  /** The most idle time that is credited to a later burst. */
  private static final long BURST_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

  private final double nanosPerByte;
  private long paidNanos; // when the bytes charged so far finish sending at the maximum rate

  public ByteThrottle(long bytesPerSecond, long nowNanos) {
    this.nanosPerByte = 1e9 / bytesPerSecond;
    this.paidNanos = nowNanos - BURST_NANOS;
  }

  /** Records transferred bytes and returns the nanoseconds to pause; 0 if {@code bytes} is 0. */
  public synchronized long charge(long bytes, long nowNanos) {
    long debt =
        Math.max(-BURST_NANOS, paidNanos - nowNanos) + (long) Math.ceil(bytes * nanosPerByte);
    paidNanos = nowNanos + debt;
    return bytes == 0 ? 0 : Math.max(0, debt);
  }
}
