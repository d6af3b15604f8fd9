package io.herald.broker.stats;

import java.util.Arrays;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.DoubleStream;

/**
 * Message latencies on this node, across all topics.
 *
 * @param stored from the arrival of a publish until its OK; publishes that are stored together use
 *     the first one's latency
 * @param delivered from publishing until the first delivery to a consumer, excluding deferred
 *     messages
 * @param finished from when a message is published or due until its FIN; messages that are finished
 *     together use the first one's latency
 */
public record MessageTimes(
    DurationBuckets stored, DurationBuckets delivered, DurationBuckets finished) {
  MessageTimes() {
    this(new DurationBuckets(), new DurationBuckets(), new DurationBuckets());
  }

  /** A histogram of durations since the node started. Thread-safe. */
  public static final class DurationBuckets {
    private static final long NANOS_PER_SECOND = 1_000_000_000;

    /** Upper bounds of the buckets, in seconds: three for each power of ten, up to an hour. */
    private static final double[] BOUNDS = {
      0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5,
      10, 30, 60, 300, 900, 3600
    };

    private static final long[] BOUNDS_NANOS =
        DoubleStream.of(BOUNDS).mapToLong(bound -> Math.round(bound * NANOS_PER_SECOND)).toArray();

    private final LongAdder[] counts = new LongAdder[BOUNDS.length + 1];
    private final LongAdder sumMicros = new LongAdder();

    /**
     * A snapshot of the histogram.
     *
     * @param bounds upper bounds of the buckets, in seconds; the last one is infinite
     * @param counts messages in each bucket, not cumulative
     * @param sumSeconds sum of all durations
     */
    @SuppressWarnings("ArrayRecordComponent") // short-lived, and never compared
    public record Counted(double[] bounds, long[] counts, double sumSeconds) {}

    DurationBuckets() {
      Arrays.setAll(counts, bucket -> new LongAdder());
    }

    /** Records the same duration for several messages. A negative duration counts as 0. */
    public void add(long nanos, long messages) {
      if (messages <= 0) {
        return;
      }
      int found = Arrays.binarySearch(BOUNDS_NANOS, nanos);
      counts[found < 0 ? -found - 1 : found].add(messages);
      sumMicros.add(Math.max(0, nanos) / 1000 * messages);
    }

    public Counted read() {
      double[] bounds = Arrays.copyOf(BOUNDS, counts.length);
      bounds[BOUNDS.length] = Double.POSITIVE_INFINITY;
      long[] sums = Arrays.stream(counts).mapToLong(LongAdder::sum).toArray();
      return new Counted(bounds, sums, sumMicros.sum() / 1e6);
    }
  }
}
