package io.herald.broker.loop;

/**
 * Decides whether an idle event loop busy-polls its sockets or sleeps. A local client often sends
 * its next command in less time than a thread takes to sleep and wake up. A loop therefore keeps
 * polling while its average poll takes less time than a sleep and wakeup. Otherwise, it tries
 * polling again only after many sleeps. Times are in nanoseconds. Not thread-safe.
 */
final class PollBudget {
  /** A poll fails if it finds nothing within this time. */
  static final long POLL_MAX = 100_000;

  /** The approximate cost of sleeping and waking up on a virtual machine. */
  private static final long SAVED_BY_POLL = 30_000;

  /** Each sleep adds this to the balance, so that a loop eventually tries busy-polling again. */
  private static final long SAVED_BY_SLEEP = 250;

  /** Busy-polling starts at this balance and stops at 0, so one slow poll does not turn it off. */
  private static final long FULL = 1_000_000;

  private long balance;
  private boolean isPolling;

  boolean allowsPolling() {
    return isPolling;
  }

  void slept() {
    add(SAVED_BY_SLEEP);
  }

  /** Records a poll's duration. It can exceed {@link #POLL_MAX} if the thread was preempted. */
  void polled(long time) {
    add(time < POLL_MAX ? SAVED_BY_POLL - time : -time);
  }

  private void add(long time) {
    balance = Math.max(0, Math.min(FULL, balance + time));
    isPolling = isPolling ? balance > 0 : balance == FULL;
  }
}
