package io.herald.broker.stats;

import static io.herald.broker.stats.Count.DEPTH;
import static io.herald.broker.stats.Count.FINISHED;
import static io.herald.broker.stats.Count.MESSAGES;

import io.herald.protocol.name.TopicName;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;

/**
 * Reads all counters once per {@link #INTERVAL}, reports their increases to {@link MetricsHistory},
 * and updates the trend of each backlog. Thread-safe.
 */
public final class MetricsSampler {
  public static final Duration INTERVAL = Duration.ofSeconds(10);

  private final Map<TopicName, TopicStats> topics;
  private long sampledNanos;
  private boolean hasSampled;

  MetricsSampler(Map<TopicName, TopicStats> topics) {
    this.topics = topics;
  }

  /** A counter's value at the previous sample. Guarded by the sampler's lock. */
  static final class Last {
    private long count;

    /** The increase since the last call; 0 if the counter has decreased. */
    long since(long now) {
      long more = Math.max(0, now - count);
      count = now;
      return more;
    }
  }

  /**
   * Reads all counters. Calls may be late or skipped; each sample covers the actual elapsed time.
   *
   * @param nowNanos the monotonic clock
   * @param now the wall clock; samples end on its interval boundaries
   * @return the deltas since the last call; empty if that call was too recent
   */
  public synchronized Optional<MetricsSample> sample(long nowNanos, Instant now) {
    long passed = hasSampled ? nowNanos - sampledNanos : INTERVAL.toNanos();
    if (passed < INTERVAL.toNanos() / 2) {
      return Optional.empty();
    }
    hasSampled = true;
    sampledNanos = nowNanos;
    long end = Math.round(now.toEpochMilli() / (double) INTERVAL.toMillis());
    int seconds = (int) Math.max(1, Math.round(passed / 1e9));
    return Optional.of(changes(nowNanos).step(end * INTERVAL.toSeconds(), seconds));
  }

  private MetricsSample.Sum changes(long nowNanos) {
    MetricsSample.Sum sum = new MetricsSample.Sum();
    long allPublished = 0;
    long allFinished = 0;
    long allUnfinished = 0;
    for (TopicStats topic : topics.values()) {
      String name = topic.name().value();
      long finished = 0;
      long unfinished = topic.value(DEPTH);
      for (ChannelStats channel : topic.channels().values()) {
        channel.trends.sample(channel, nowNanos);
        long received = channel.lastPublished.since(channel.value(MESSAGES));
        long done = channel.lastFinished.since(channel.value(FINISHED));
        long open = channel.unfinished();
        sum.add(MetricsSample.key(name, channel.name().value()), received, done, open);
        finished += done;
        unfinished += open;
      }
      long published = topic.lastPublished.since(topic.value(MESSAGES));
      sum.add(MetricsSample.key(name, ""), published, finished, unfinished);
      allPublished += published;
      allFinished += finished;
      allUnfinished += unfinished;
    }
    sum.add(MetricsSample.NODE, allPublished, allFinished, allUnfinished);
    return sum;
  }
}
