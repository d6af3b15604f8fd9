package io.herald.persistence.replicated;

import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.OptionalLong;
import java.util.function.Function;
import java.util.function.LongConsumer;

/**
 * Measures how long Raft logs wait for an fsync, which Ratis does not report. Each sample finds the
 * logs with unsynced entries, and waits until all of them have made progress. The timer adds up its
 * short sleeps instead of reading a clock, so a paused or starved process does not look like a slow
 * disk. Not thread-safe.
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

  /** The latest samples. They span at least a second, because one sample may miss all writes. */
  private final long[] recentMillis = new long[4];

  private int latest; // an index into recentMillis

  /**
   * Creates a timer without samples.
   *
   * @param unsyncedAfter a log's last synced index; empty if no later entry is waiting
   * @param sleep takes milliseconds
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
