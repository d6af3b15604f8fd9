package io.herald.broker.loop;

/**
 * Whether an event loop without work polls its sockets or sleeps. A client on the same machine
 * often sends its next command sooner than a thread falls asleep and wakes up again. So a loop
 * polls for as long as its polls take less than that on average, and else tries it again after many
 * sleeps. Times are in nanoseconds. Not thread-safe.
 */
final class PollBudget {
  /** A poll that has found nothing for so long has failed. */
  static final long POLL_MAX = 100_000;

  /** About what sleeping and waking up take on a virtual machine. */
  private static final long SAVED_BY_POLL = 30_000;

  /** What each sleep sets aside for the next try. */
  private static final long SAVED_BY_SLEEP = 250;

  /** Polling begins with this balance, so that single slow polls do not end it. */
  private static final long FULL = 1_000_000;

  private long balance;
  private boolean isPolling;

  boolean allowsPolling() {
    return isPolling;
  }

  void slept() {
    add(SAVED_BY_SLEEP);
  }

  /** A poll takes longer than {@link #POLL_MAX} if another thread has had the core meanwhile. */
  void polled(long time) {
    add(time < POLL_MAX ? SAVED_BY_POLL - time : -time);
  }

  private void add(long time) {
    balance = Math.max(0, Math.min(FULL, balance + time));
    isPolling = isPolling ? balance > 0 : balance == FULL;
  }
}
