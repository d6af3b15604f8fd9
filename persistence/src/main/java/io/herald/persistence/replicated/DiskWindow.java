package io.herald.persistence.replicated;

import io.herald.persistence.replicated.membership.NodeHealth.DiskWait;
import java.util.Arrays;

/**
 * Summarizes the latest samples of a node's disk wait as a {@link DiskWait}. It counts samples
 * instead of reading a clock, so a pause of the process counts as one sample. Not thread-safe.
 */
final class DiskWindow {
  static final int SAMPLES_PER_SECOND = 4;
  private static final int SECONDS = 15;
  private static final int SUSTAINED_SAMPLES = 3 * SAMPLES_PER_SECOND;
  private static final int PEAK_SAMPLES = SAMPLES_PER_SECOND / 2;

  private final long[] samples = new long[SECONDS * SAMPLES_PER_SECOND];
  private int next;

  /** Adds the current age of the oldest pending disk operation, which is 0 if there is none. */
  DiskWait add(long waitMillis) {
    samples[next] = waitMillis;
    next = (next + 1) % samples.length;
    long[] sorted = samples.clone();
    Arrays.sort(sorted);
    return new DiskWait(exceededFor(SUSTAINED_SAMPLES, sorted), exceededFor(PEAK_SAMPLES, sorted));
  }

  private static long exceededFor(int count, long[] sorted) {
    return sorted[sorted.length - 1 - count];
  }
}
