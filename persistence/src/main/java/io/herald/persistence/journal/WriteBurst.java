package io.herald.persistence.journal;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/**
 * Detects a burst, in which more than 4 MiB per second are written to a store. Below that rate,
 * compression needs only a few percent of a core. Thread-safe.
 */
final class WriteBurst {
  static final long BYTES_PER_SECOND = 4 << 20;
  private static final long SECOND_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final LongSupplier nanos;
  private final AtomicLong bytes = new AtomicLong(); // since measuredNanos
  private long measuredNanos;
  private volatile long endNanos;

  WriteBurst(LongSupplier nanos) {
    this.nanos = nanos;
    this.measuredNanos = nanos.getAsLong();
    this.endNanos = measuredNanos;
  }

  void written(long count) {
    if (bytes.addAndGet(count) >= BYTES_PER_SECOND) {
      measure();
    }
  }

  private synchronized void measure() {
    if (bytes.get() >= BYTES_PER_SECOND) { // another thread may have just reset the count
      long now = nanos.getAsLong();
      if (now - measuredNanos < bytes.getAndSet(0) / BYTES_PER_SECOND * SECOND_NANOS) {
        endNanos = now + SECOND_NANOS;
      }
      measuredNanos = now;
    }
  }

  /** The time until the burst ends if writes stop now: at most a second, and 0 outside a burst. */
  long remainingNanos() {
    return Math.max(0, endNanos - nanos.getAsLong());
  }
}
