package io.herald.broker.stats;

import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;

/**
 * A histogram of publish-to-FIN latencies over a sliding window. As in nsqd, the window advances
 * half its length at a time, so it covers between half and all of that length. Thread-safe.
 *
 * <p>Each power of two, in microseconds, has 2^{@code precision} buckets. With a precision of 2,
 * the first buckets are:
 *
 * <pre>
 * 0  1  2  3 │ 4  5  6  7 │ 8-9  10-11  12-13  14-15 │ 16-19  20-23  …  a year
 * </pre>
 *
 * <p>Buckets are allocated only for powers that occur, so that every channel can have a window.
 */
public final class LatencyWindow {
  /** The {@code precision} at which latencies are accurate to 1 percent. */
  static final int EXACT = 7;

  private static final int POWERS = 46;
  private static final long LONGEST_MICROS = TimeUnit.DAYS.toMicros(365);

  private final List<Double> quantiles; // above 0, and up to 1
  private final long halfNanos;
  private final int precision;
  private int[][] newer; // by power and bucket; null while nothing has been counted
  private int[][] older;
  private long newerSinceNanos;

  /**
   * What /stats and statsd show.
   *
   * @param count number of latencies in the window
   * @param percentiles in the order of the settings; empty if latencies are not measured
   */
  public record Summary(long count, List<Percentile> percentiles) {
    private static final Summary NOTHING_MEASURED = new Summary(0, List.of());
  }

  /**
   * A latency percentile. The quantile is in (0, 1]; {@code nanos} is 0 if nothing was measured.
   */
  public record Percentile(double quantile, long nanos) {}

  LatencyWindow(List<Double> quantiles, Duration length, int precision) {
    this.quantiles = quantiles;
    this.halfNanos = length.toNanos() / 2;
    this.precision = precision;
  }

  /**
   * Records messages with the same latency.
   *
   * @param latencyNanos negative values, caused by a clock adjustment, count as 0
   * @param nowNanos the monotonic clock, as in all methods
   */
  public synchronized void add(long latencyNanos, long messages, long nowNanos) {
    if (messages <= 0) {
      return;
    }
    if (newer == null && older == null) {
      newerSinceNanos = nowNanos;
    }
    move(nowNanos);
    if (newer == null) {
      newer = new int[POWERS][];
    }
    long micros =
        Math.min(LONGEST_MICROS, TimeUnit.NANOSECONDS.toMicros(Math.max(0, latencyNanos)));
    int power = Math.max(0, Long.SIZE - precision - Long.numberOfLeadingZeros(micros));
    if (newer[power] == null) {
      newer[power] = new int[1 << precision];
    }
    int bucket = (int) (micros >>> Math.max(0, power - 1)) & ((1 << precision) - 1);
    newer[power][bucket] = (int) Math.min(Integer.MAX_VALUE, newer[power][bucket] + messages);
  }

  private void move(long nowNanos) {
    long halves = (nowNanos - newerSinceNanos) / halfNanos;
    if (halves > 0) {
      older = halves == 1 ? newer : null;
      newer = null;
      newerSinceNanos += halves * halfNanos;
    }
  }

  /** The percentiles; none while the window is empty. */
  public Summary read(long nowNanos) {
    Summary summary = isEmpty(nowNanos) ? Summary.NOTHING_MEASURED : sum(List.of(this), nowNanos);
    return summary.count() == 0 ? Summary.NOTHING_MEASURED : summary;
  }

  private synchronized boolean isEmpty(long nowNanos) {
    move(nowNanos);
    return newer == null && older == null;
  }

  /** Merges the latencies of several windows, which must have the same settings. */
  static Summary sum(Collection<LatencyWindow> windows, long nowNanos) {
    if (windows.isEmpty()) {
      return Summary.NOTHING_MEASURED;
    }
    LatencyWindow any = windows.iterator().next();
    long[] counts = new long[POWERS << any.precision];
    windows.forEach(window -> window.addTo(counts, nowNanos));
    long all = LongStream.of(counts).sum();
    return new Summary(
        all,
        any.quantiles.stream()
            .map(quantile -> new Percentile(quantile, any.nanos(counts, quantile * all)))
            .toList());
  }

  private synchronized void addTo(long[] counts, long nowNanos) {
    move(nowNanos);
    for (int[][] half : new int[][][] {newer, older}) {
      for (int power = 0; half != null && power < POWERS; power++) {
        for (int n = 0; half[power] != null && n < half[power].length; n++) {
          counts[(power << precision) + n] += half[power][n];
        }
      }
    }
  }

  /** The latency of the {@code rank}th fastest message, interpolated within its bucket. */
  private long nanos(long[] counts, double rank) {
    if (rank == 0) {
      return 0;
    }
    double below = 0;
    int bucket = 0;
    while (below + counts[bucket] < rank) {
      below += counts[bucket++];
    }
    double part = (rank - below) / counts[bucket];
    double micros = start(bucket) + part * (start(bucket + 1) - start(bucket));
    return Math.round(micros * TimeUnit.MICROSECONDS.toNanos(1));
  }

  /** The smallest latency of a bucket, in microseconds. */
  private long start(int bucket) {
    int shift = Math.max(0, (bucket >> precision) - 1);
    return (long) (bucket - (shift << precision)) << shift;
  }
}
