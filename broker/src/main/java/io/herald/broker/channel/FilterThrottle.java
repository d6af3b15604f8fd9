package io.herald.broker.channel;

import java.util.concurrent.TimeUnit;

/**
 * Limits the time that one channel spends on its consumers' filters, so that the filters of all
 * channels together take at most half of an event loop. A channel works in slices. After each, it
 * is charged to the loop; if the loop is over its budget, the channel pauses until the slices of
 * those before it are paid for. Times are those of {@link System#nanoTime}.
 */
final class FilterThrottle {
  private static final long SLICE_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

  /** A shorter pause is not worth a timer, whose ticks are that long. */
  private static final long BURST_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  /** A slice that took longer was interrupted by a pause of the process. */
  private static final long CHARGE_NANOS_MAX = TimeUnit.SECONDS.toNanos(1);

  private static final ThreadLocal<LoopBudget> OF_THREAD = ThreadLocal.withInitial(LoopBudget::new);

  /** Shared by the channels of one event loop. */
  private static final class LoopBudget {
    long chargedAt;
    long debtNanos; // at that time; it shrinks while no filter runs

    /** Returns the debt including this slice. */
    long charge(long sliceNanos, long now) {
      long repaid = now - chargedAt - sliceNanos; // the time in which no filter ran
      debtNanos = sliceNanos + (debtNanos == 0 ? 0 : Math.max(0, debtNanos - Math.max(0, repaid)));
      chargedAt = now;
      return debtNanos;
    }
  }

  private long sliceNanos;
  private boolean isPaused;
  private long resumeAt;

  /** Records the evaluation of one message. */
  void worked(long from, long to) {
    sliceNanos += to - from;
    if (sliceNanos >= SLICE_NANOS) {
      long debt = OF_THREAD.get().charge(Math.min(sliceNanos, CHARGE_NANOS_MAX), to);
      sliceNanos = 0;
      isPaused = debt > BURST_NANOS;
      resumeAt = to + debt;
    }
  }

  /** Whether no filter may be evaluated; stays true until {@link #resumeIfDue} ends the pause. */
  boolean isPaused() {
    return isPaused;
  }

  void resumeIfDue(long now) {
    isPaused &= resumeAt - now > 0;
  }

  /** The rest of the pause. */
  long pauseMillis(long now) {
    return TimeUnit.NANOSECONDS.toMillis(Math.max(0, resumeAt - now)) + 1;
  }
}
