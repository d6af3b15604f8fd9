package io.herald.cluster.runtime;

import java.util.function.LongSupplier;

/**
 * The total time for which a thread or another serial stage has been busy. The current period
 * counts too, so a stage that hangs does not look idle. Each change reads the clock, so report
 * batches, not messages. Thread-safe.
 */
public final class BusyTime {
  private final LongSupplier nanoTime;
  private boolean isBusy;
  private long sinceNanos;
  private long endedNanos; // the total of the periods that have ended

  public BusyTime() {
    this(NodeClock::monotonicNanos);
  }

  BusyTime(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
  }

  /** Starts or ends a busy period. Has no effect if the stage is already in that state. */
  public synchronized void busy(boolean isBusyNow) {
    if (isBusyNow != isBusy) {
      long now = nanoTime.getAsLong();
      endedNanos += isBusy ? now - sinceNanos : 0;
      sinceNanos = now;
      isBusy = isBusyNow;
    }
  }

  /** Adds work that was timed elsewhere, while this stage counted as idle. */
  public synchronized void add(long nanos) {
    endedNanos += nanos;
  }

  /** The total in seconds. It never decreases. */
  public synchronized double seconds() {
    return (endedNanos + (isBusy ? nanoTime.getAsLong() - sinceNanos : 0)) / 1e9;
  }
}
