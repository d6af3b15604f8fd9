package io.herald.http.server;

import io.herald.http.response.HttpError;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Limits the time that the HTTP threads spend on slow work. Otherwise, a burst of expensive queries
 * would occupy them long after its clients have left, and lookups and HTTP consumers would starve.
 * Slow work builds up a debt, of which half a second is repaid every second. Thread-safe.
 */
public final class QueryTime {
  /** Shorter work is not counted, because the connection limit bounds its backlog. */
  private static final long SLOW_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

  /** The maximum charge at once; anything longer is assumed to be a process pause. */
  private static final long CHARGE_NANOS_MAX = TimeUnit.SECONDS.toNanos(2);

  private static final long DEBT_NANOS_MAX = TimeUnit.SECONDS.toNanos(15);

  private final LongSupplier nanoTime;

  /** When the debt will have been repaid. */
  private long repaidAt;

  QueryTime(LongSupplier nanoTime) {
    this.nanoTime = nanoTime;
    this.repaidAt = nanoTime.getAsLong();
  }

  /** Runs work on this thread, and counts its duration if it is slow. */
  public <T> T count(Supplier<T> work) {
    long start = nanoTime.getAsLong();
    try {
      return work.get();
    } finally {
      long nanos = nanoTime.getAsLong() - start;
      if (nanos >= SLOW_NANOS) {
        charge(start, Math.min(nanos, CHARGE_NANOS_MAX));
      }
    }
  }

  void run(Runnable task) {
    count(
        () -> {
          task.run();
          return null;
        });
  }

  private synchronized void charge(long start, long nanos) {
    repaidAt = start + Math.max(0, repaidAt - start) + 2 * nanos;
  }

  /**
   * Admits a query that may be expensive.
   *
   * @throws HttpError 503 while the debt exceeds 15 s
   */
  public synchronized void admit() {
    if (repaidAt - nanoTime.getAsLong() > 2 * DEBT_NANOS_MAX) {
      throw new HttpError(
          503, "NOT_AVAILABLE", "this node is busy with other queries; try again later");
    }
  }
}
