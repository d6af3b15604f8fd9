package io.herald.broker.stats;

import io.herald.broker.stats.Backlog.Trend;
import java.util.Optional;

/**
 * Derives a channel's {@link Trend} from the samples of {@link MetricsSampler}. Callers pass in the
 * time. Only one thread at a time may add samples, but any thread may read the trend.
 */
final class TrendRecorder {
  /** How many consecutive samples it takes to report a backlog as growing, or as never emptying. */
  static final int LASTING_SAMPLES = 3;

  private static final int TIMEOUTS_ONE_IN = 100;

  private Reading previous;
  private Reading beforePrevious;
  private int growingSamples;
  private int samplesSinceEmpty = LASTING_SAMPLES;
  private boolean isTimingOut;
  private volatile Trend trend; // null until there are two comparable readings

  /** A snapshot of the counters. {@code partitions} is a hash of the local partitions' indexes. */
  private record Reading(
      long nanos,
      int partitions,
      long backlog,
      long deferred,
      long received,
      long finished,
      long requeued,
      long timedOut) {
    static Reading of(ChannelStats channel, long nanos) {
      return new Reading(
          nanos,
          channel.partitions().reduce(1, (hash, index) -> 31 * hash + index),
          channel.value(Count.DEPTH) + channel.value(Count.IN_FLIGHT),
          channel.value(Count.DEFERRED),
          channel.value(Count.MESSAGES),
          channel.value(Count.FINISHED),
          channel.value(Count.REQUEUED),
          channel.value(Count.TIMED_OUT));
    }

    /** Whether no partition has moved to or from this node since the earlier reading. */
    boolean continues(Reading earlier) {
      return partitions == earlier.partitions
          && received >= earlier.received
          && finished >= earlier.finished
          && requeued >= earlier.requeued
          && timedOut >= earlier.timedOut;
    }

    /**
     * Whether the backlog has grown. A requeue with a delay moves a message from the backlog to the
     * deferred count, so deferred messages are included if there were requeues.
     */
    boolean hasGrownSince(Reading earlier) {
      return backlog > earlier.backlog
          || (requeued > earlier.requeued
              && backlog + deferred > earlier.backlog + earlier.deferred);
    }
  }

  void sample(ChannelStats channel, long nowNanos) {
    Reading now = Reading.of(channel, nowNanos);
    boolean isComparable = previous != null && now.continues(previous);
    samplesSinceEmpty =
        channel.value(Count.DEPTH) == 0 ? 0 : Math.min(LASTING_SAMPLES, samplesSinceEmpty + 1);
    growingSamples = isComparable && now.hasGrownSince(previous) ? growingSamples + 1 : 0;
    trend = isComparable ? since(beforePrevious == null ? previous : beforePrevious, now) : null;
    beforePrevious = isComparable ? previous : null;
    previous = now;
  }

  private Trend since(Reading then, Reading now) {
    long finished = now.finished - then.finished;
    long timedOut = now.timedOut - then.timedOut;
    if (finished + timedOut > 0 || now.backlog == 0) {
      isTimingOut = timedOut * TIMEOUTS_ONE_IN > finished;
    }
    double seconds = (now.nanos - then.nanos) / 1e9;
    return new Trend(
        rate(now.received - then.received, seconds),
        rate(finished, seconds),
        rate(now.requeued - then.requeued, seconds),
        rate(now.backlog - then.backlog, seconds),
        growingSamples >= LASTING_SAMPLES,
        samplesSinceEmpty < LASTING_SAMPLES,
        isTimingOut);
  }

  private static double rate(long count, double seconds) {
    return Math.round(count * 100 / seconds) / 100.0;
  }

  Optional<Trend> trend() {
    return Optional.ofNullable(trend);
  }
}
