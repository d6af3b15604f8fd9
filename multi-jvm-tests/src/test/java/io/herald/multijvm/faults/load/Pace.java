package io.herald.multijvm.faults.load;

import java.util.concurrent.locks.LockSupport;

/** Limits a thread to a number of messages per second, without catching up after delays. */
final class Pace {
  private static final long SECOND_NANOS = 1_000_000_000;

  private final long nanosPerMessage;
  private long next = System.nanoTime();

  Pace(int messagesPerSecond) {
    nanosPerMessage = SECOND_NANOS / messagesPerSecond;
  }

  /** Records sent messages, and blocks until more may be sent. */
  void spend(int messages) {
    next = Math.max(next, System.nanoTime() - SECOND_NANOS / 10) + messages * nanosPerMessage;
    for (long left = next - System.nanoTime(); left > 0; left = next - System.nanoTime()) {
      LockSupport.parkNanos(left);
    }
  }
}
