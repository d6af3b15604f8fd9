package io.herald.broker.partition;

import io.herald.broker.request.Reconfiguration.ConfigChange;
import io.herald.broker.request.TopicRequest;
import io.herald.broker.stats.ChannelStats;
import io.herald.broker.stats.Count;
import io.herald.broker.stats.Counts;
import io.herald.broker.stats.TopicStats;
import io.herald.cluster.runtime.NodeClock;
import io.herald.config.ChannelSettings;
import io.herald.persistence.partition.PartitionId;
import io.herald.protocol.name.ChannelName;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Marks channels without consumers as unused, and eventually deletes them, following the rules in
 * {@link UnusedChannel}. A consumer may subscribe to a single partition, so any partition can mark
 * a channel as in use again. The topic marks a channel as unused, or deletes it, only if all
 * partitions agree.
 *
 * @param topic sends a request to the topic. If the request is lost, the next check repeats it
 */
record ChannelExpiry(PartitionId id, TopicStats stats, Consumer<TopicRequest> topic) {
  private static final Logger LOG = LoggerFactory.getLogger(ChannelExpiry.class);

  /** Returns whether this partition votes to mark the channel as unused or to delete it. */
  boolean check(ChannelName name, ChannelSettings settings, UnusedChannel unused, long nowMillis) {
    ChannelStats seen = stats.channel(name);
    UnusedChannel.Step step =
        unused.next(settings, seen.clientCount() > 0, nowMillis, NodeClock::mayExpire);
    if (id.index() == 0) {
      warnOfExpiry(name, settings, seen.partition(0), step, nowMillis);
    }
    if (step == UnusedChannel.Step.UNMARK) {
      topic.accept(new ConfigChange(Optional.of(name), ChannelSettings.unusedSince(Instant.EPOCH)));
    }
    return step == UnusedChannel.Step.MARK || step == UnusedChannel.Step.DELETE;
  }

  /** Warns in the log and the console that a channel is about to expire. */
  private void warnOfExpiry(
      ChannelName name,
      ChannelSettings settings,
      Counts counts,
      UnusedChannel.Step step,
      long nowMillis) {
    long expiresAt =
        step == UnusedChannel.Step.UNMARK ? 0 : UnusedChannel.expiresSoonAt(settings, nowMillis);
    if (expiresAt > 0 && counts.value(Count.EXPIRES) == 0) {
      LOG.warn(
          "topic {}: channel {} has had no consumer since {}."
              + " It will be deleted with its messages at {},"
              + " unless a consumer connects or its expire-unused setting changes",
          id.topic(),
          name,
          settings.unusedSince(),
          Instant.ofEpochMilli(expiresAt));
    }
    counts.set(Count.EXPIRES, TimeUnit.MILLISECONDS.toNanos(expiresAt));
  }
}
