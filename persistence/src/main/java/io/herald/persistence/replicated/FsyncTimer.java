package io.herald.persistence.replicated;

import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.OptionalLong;
import java.util.function.Function;
import java.util.function.LongConsumer;

/**
 * Measures the fsync latency of Raft logs, which Ratis does not report. A measurement ends when
 * every log that had unsynced entries has completed an fsync. The timer adds up short sleeps
 * instead of reading a clock, so a paused process does not look like a slow disk. Not thread-safe.
 *
 * @param <L> a log
 */
final class FsyncTimer<L> {
  /** The pause between two calls of {@link #sample}, and the longest sleep within one. */
  static final int INTERVAL_MILLIS = 250;

  private static final int STEP_MILLIS = 10;

  private final Function<L, OptionalLong> unsyncedAfter;
  private final LongConsumer sleep;
  private final Map<L, OptionalLong> awaited = new HashMap<>();

  /** The latest fsync waits. Several are kept, because one sample may fall between two writes. */
  private final long[] recentMillis = new long[4];

  private int latest; // an index into recentMillis

  /**
   * Creates a timer.
   *
   * @param unsyncedAfter returns a log's last synced index, or empty if all its entries are synced
   * @param sleep sleeps for the given number of milliseconds
   */
  FsyncTimer(Function<L, OptionalLong> unsyncedAfter, LongConsumer sleep) {
    this.unsyncedAfter = unsyncedAfter;
    this.sleep = sleep;
  }

  /**
   * Measures how long the logs' unsynced entries wait for an fsync, or continues the previous
   * measurement if its fsync is still pending. Returns the longest recent wait in milliseconds.
   */
  long sample(Collection<L> logs) {
    if (isWaiting()) {
      recentMillis[latest] += INTERVAL_MILLIS;
    } else {
      latest = (latest + 1) % recentMillis.length;
      recentMillis[latest] = 0;
      logs.forEach(log -> awaited.put(log, unsyncedAfter.apply(log)));
    }
    for (int slept = 0; slept < INTERVAL_MILLIS && isWaiting(); slept += STEP_MILLIS) {
      sleep.accept(STEP_MILLIS);
      recentMillis[latest] += STEP_MILLIS;
    }
    return Arrays.stream(recentMillis).max().orElseThrow();
  }

  /** How long the fsync that is still pending has taken so far, in milliseconds; 0 if none is. */
  long pendingMillis() {
    return awaited.isEmpty() ? 0 : recentMillis[latest];
  }

  private boolean isWaiting() {
    awaited
        .entrySet()
        .removeIf(
            log ->
                log.getValue().isEmpty()
                    || !log.getValue().equals(unsyncedAfter.apply(log.getKey())));
    return !awaited.isEmpty();
  }
}
