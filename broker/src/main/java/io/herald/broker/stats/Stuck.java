package io.herald.broker.stats;

import io.herald.broker.stats.Discards.Source;
import io.herald.protocol.deadletter.DeadLetterTopic;
import java.time.Duration;
import java.util.Collection;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Why unfinished messages are not being consumed. If several reasons apply to a channel, the first
 * is reported.
 */
public enum Stuck {
  NO_CHANNEL,
  /** The topic or the channel is paused. */
  PAUSED,
  /** The messages are dead letters that are waiting to be redriven. */
  DEAD_LETTERS,
  BLOCKED_KEYS,
  /** An ordered channel has stopped reading ahead to save memory; see {@link Count#ORDER_LIMIT}. */
  ORDER_LIMIT,
  /** The oldest message has waited for over five minutes, whatever the cause. */
  LAG,
  /** A message keeps failing and being requeued. It adds no lag while it is deferred. */
  RETRYING;

  /**
   * From this delivery attempt on, a message counts as failing repeatedly. By default, consumers
   * dead-letter a message after ten attempts.
   */
  public static final int RETRYING_FROM_ATTEMPT = 11;

  private static final long LAG_NANOS = Duration.ofMinutes(5).toNanos();

  /**
   * How long a channel counts as retrying after its last retry. This covers the longest requeue
   * delay that nsqd allows by default.
   */
  private static final long RETRY_NANOS = Duration.ofHours(1).toNanos();

  /**
   * Counts the unfinished messages of the topics and channels that are stuck, including idle ones.
   *
   * @param nowNanos nanoseconds since the epoch
   */
  public static Map<Stuck, Map<Source, Long>> find(Collection<TopicStats> topics, long nowNanos) {
    Map<Stuck, Map<Source, Long>> found = new EnumMap<>(Stuck.class);
    for (TopicStats topic : topics) {
      String name = topic.name().value();
      long held = topic.value(Count.DEPTH);
      if (held > 0) {
        (topic.paused() ? PAUSED : NO_CHANNEL).addTo(found, new Source(name, ""), held);
      }
      for (ChannelStats channel : topic.channels().values()) {
        long count = channel.unfinished();
        if (count > 0) {
          of(channel, nowNanos)
              .ifPresent(
                  reason -> reason.addTo(found, new Source(name, channel.name().value()), count));
        }
      }
    }
    return found;
  }

  private void addTo(Map<Stuck, Map<Source, Long>> found, Source source, long count) {
    Map<Source, Long> counts = found.computeIfAbsent(this, first -> new HashMap<>());
    counts.merge(counts.size() < Source.NAMED_MAX ? source : Source.OTHERS, count, Long::sum);
  }

  private static Optional<Stuck> of(ChannelStats channel, long nowNanos) {
    long oldest = channel.value(Count.OLDEST);
    if (channel.paused()) {
      return Optional.of(PAUSED);
    } else if (channel.name().equals(DeadLetterTopic.REDRIVE)) {
      return Optional.of(DEAD_LETTERS);
    } else if (channel.value(Count.BLOCKED_KEYS) > 0) {
      return Optional.of(BLOCKED_KEYS);
    } else if (channel.value(Count.ORDER_LIMIT) > 0) {
      return Optional.of(ORDER_LIMIT);
    } else if (oldest > 0 && nowNanos - oldest > LAG_NANOS) {
      return Optional.of(LAG);
    }
    boolean isRetrying =
        channel.value(Count.DEFERRED) > 0
            && nowNanos - channel.value(Count.RETRIED_AT) < RETRY_NANOS;
    return isRetrying ? Optional.of(RETRYING) : Optional.empty();
  }
}
