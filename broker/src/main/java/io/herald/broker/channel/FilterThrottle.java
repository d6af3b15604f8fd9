package io.herald.broker.channel;

import java.util.concurrent.TimeUnit;

/**
 * Limits the time that one channel spends on its consumers' filters, so that the filters of all
 * channels together use at most half of an event loop. A channel works in time slices, each of
 * which is charged to the loop. If the loop is over budget, the channel pauses until the earlier
 * slices are paid off. Times come from {@link System#nanoTime}.
 */
final class FilterThrottle {
  private static final long SLICE_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

  /** One timer tick. Shorter pauses are not worth scheduling. */
  private static final long BURST_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  /** The maximum charge per time slice; anything longer is assumed to be a process pause. */
  private static final long CHARGE_NANOS_MAX = TimeUnit.SECONDS.toNanos(1);

  private static final ThreadLocal<LoopBudget> OF_THREAD = ThreadLocal.withInitial(LoopBudget::new);

  /** Shared by the channels of one event loop. */
  private static final class LoopBudget {
    long chargedAt;
    long debtNanos; // as of the last charge; decreases while no filter runs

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

  /** Records the time spent evaluating the filters for one message. */
  void worked(long from, long to) {
    sliceNanos += to - from;
    if (sliceNanos >= SLICE_NANOS) {
      long debt = OF_THREAD.get().charge(Math.min(sliceNanos, CHARGE_NANOS_MAX), to);
      sliceNanos = 0;
      isPaused = debt > BURST_NANOS;
      resumeAt = to + debt;
    }
  }

  /** Whether filter evaluation is paused. Stays true until {@link #resumeIfDue} ends the pause. */
  boolean isPaused() {
    return isPaused;
  }

  void resumeIfDue(long now) {
    isPaused &= resumeAt - now > 0;
  }

  /** The remaining duration of the pause. */
  long pauseMillis(long now) {
    return TimeUnit.NANOSECONDS.toMillis(Math.max(0, resumeAt - now)) + 1;
  }
}
