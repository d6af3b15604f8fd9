package io.herald.http.metrics;

import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.Discards;
import io.herald.broker.stats.DiskStats;
import io.herald.broker.stats.Stuck;
import io.herald.broker.stats.TopicStats;
import io.herald.cluster.runtime.Incident;
import io.herald.cluster.runtime.LogQueue;
import io.herald.cluster.runtime.NodeClock;
import io.herald.http.metrics.Scrape.Family;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Predicate;

/**
 * The metrics of lost and unconsumed messages, on which the alerts rely. They name only a limited
 * number of affected channels, so they are the same at every level of detail.
 */
final class RiskMetrics {
  private RiskMetrics() {}

  static void addTo(Scrape scrape, BrokerStats stats) {
    Family discarded =
        scrape.counters(
            "herald_discarded_messages",
            "Messages that left a channel, or a topic without channels, unprocessed.");
    for (Discards.Reason reason : Discards.Reason.values()) {
      discarded.add(stats.discards().total(reason), "reason", label(reason));
    }
    Family incidents =
        scrape.gauges(
            "herald_recent_incident",
            "1 for 10 minutes after a crash, disk_damage, archive_damage or restore.");
    for (Incident kind : Incident.values()) {
      incidents.add(kind.isRecent() ? 1 : 0, "kind", label(kind));
    }
    scrape.counter(
        "herald_log_dropped_lines",
        "Log lines that were dropped because the log was not read fast enough.",
        LogQueue.droppedLines());
    Family reclaimable =
        scrape.gauges(
            "herald_disk_reclaimable_bytes",
            "Space that finished or archived messages take on each replica of the partitions led by this node.");
    DiskStats disk = stats.disk();
    if (disk.minFreeBytes() > 0) {
      disk.reclaimableBytes(stats.loadedTopics())
          .forEach((group, bytes) -> reclaimable.add(bytes, "group", group));
    }
  }

  static List<MetricSnapshot> ofChannels(
      Collection<TopicStats> topics, Discards discards, Predicate<Discards.Source> isShown) {
    Scrape scrape = new Scrape();
    Family recent =
        scrape.gauges(
            "herald_recently_discarded_messages",
            "Discarded messages by channel. A series ends 10 minutes after it last grew.");
    for (Discards.Reason reason : Discards.Reason.values()) {
      addSources(recent, label(reason), discards.recent(reason), isShown);
    }
    Family stuck =
        scrape.gauges(
            "herald_stuck_messages",
            "Unfinished messages of the topics and channels that are not being consumed in time.");
    Stuck.find(topics, NodeClock.nanos())
        .forEach((reason, counts) -> addSources(stuck, label(reason), counts, isShown));
    return scrape.snapshots();
  }

  private static void addSources(
      Family gauge,
      String reason,
      Map<Discards.Source, Long> counts,
      Predicate<Discards.Source> isShown) {
    counts.keySet().removeIf(isShown.negate());
    counts.forEach(
        (of, count) ->
            gauge.add(count, "topic", of.topic(), "channel", of.channel(), "reason", reason));
  }

  private static String label(Enum<?> constant) {
    return constant.name().toLowerCase(Locale.ROOT);
  }
}
