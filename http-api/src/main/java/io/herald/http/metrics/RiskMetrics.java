package io.herald.http.metrics;

import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.Discards;
import io.herald.broker.stats.DiskStats;
import io.herald.broker.stats.Stuck;
import io.herald.broker.stats.TopicStats;
import io.herald.cluster.runtime.Incident;
import io.herald.cluster.runtime.LogQueue;
import io.herald.cluster.runtime.NodeClock;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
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

  static List<MetricSnapshot> ofNode(BrokerStats stats) {
    return List.of(
        discarded(stats.discards()),
        incidents(),
        droppedLogLines(),
        reclaimable(stats.disk(), stats.loadedTopics()));
  }

  static List<MetricSnapshot> ofChannels(
      Collection<TopicStats> topics, Discards discards, Predicate<Discards.Source> isShown) {
    return List.of(recentlyDiscarded(discards, isShown), stuck(topics, isShown));
  }

  private static MetricSnapshot discarded(Discards discards) {
    CounterSnapshot.Builder counter =
        CounterSnapshot.builder()
            .name("herald_discarded_messages")
            .help("Messages that left a channel, or a topic without channels, unprocessed.");
    for (Discards.Reason reason : Discards.Reason.values()) {
      counter.dataPoint(
          CounterDataPointSnapshot.builder()
              .labels(Labels.of("reason", label(reason)))
              .value((double) discards.total(reason))
              .build());
    }
    return counter.build();
  }

  private static MetricSnapshot recentlyDiscarded(
      Discards discards, Predicate<Discards.Source> isShown) {
    GaugeSnapshot.Builder gauge =
        GaugeSnapshot.builder()
            .name("herald_recently_discarded_messages")
            .help("Discarded messages by channel. A series ends 10 minutes after it last grew.");
    for (Discards.Reason reason : Discards.Reason.values()) {
      addSources(gauge, reason, discards.recent(reason), isShown);
    }
    return gauge.build();
  }

  private static MetricSnapshot stuck(
      Collection<TopicStats> topics, Predicate<Discards.Source> isShown) {
    GaugeSnapshot.Builder gauge =
        GaugeSnapshot.builder()
            .name("herald_stuck_messages")
            .help(
                "Unfinished messages of the topics and channels that are not being consumed in time.");
    Stuck.find(topics, NodeClock.nanos())
        .forEach((reason, counts) -> addSources(gauge, reason, counts, isShown));
    return gauge.build();
  }

  private static MetricSnapshot droppedLogLines() {
    return CounterSnapshot.builder()
        .name("herald_log_dropped_lines")
        .help("Log lines that were dropped because the log was not read fast enough.")
        .dataPoint(
            CounterDataPointSnapshot.builder().value((double) LogQueue.droppedLines()).build())
        .build();
  }

  private static MetricSnapshot incidents() {
    GaugeSnapshot.Builder gauge =
        GaugeSnapshot.builder()
            .name("herald_recent_incident")
            .help("1 for 10 minutes after a crash, disk_damage, archive_damage or restore.");
    for (Incident kind : Incident.values()) {
      add(gauge, Labels.of("kind", label(kind)), kind.isRecent() ? 1 : 0);
    }
    return gauge.build();
  }

  private static MetricSnapshot reclaimable(DiskStats disk, List<TopicStats> topics) {
    GaugeSnapshot.Builder gauge =
        GaugeSnapshot.builder()
            .name("herald_disk_reclaimable_bytes")
            .help(
                "Space that finished or archived messages take on each replica of the partitions led by this node.");
    if (disk.minFreeBytes() > 0) {
      disk.reclaimableBytes(topics)
          .forEach((group, bytes) -> add(gauge, Labels.of("group", group), bytes));
    }
    return gauge.build();
  }

  private static void addSources(
      GaugeSnapshot.Builder gauge,
      Enum<?> reason,
      Map<Discards.Source, Long> counts,
      Predicate<Discards.Source> isShown) {
    counts.keySet().removeIf(isShown.negate());
    counts.forEach(
        (source, count) ->
            add(
                gauge,
                Labels.of(
                    "topic", source.topic(), "channel", source.channel(), "reason", label(reason)),
                count));
  }

  private static void add(GaugeSnapshot.Builder gauge, Labels labels, long value) {
    gauge.dataPoint(GaugeDataPointSnapshot.builder().labels(labels).value((double) value).build());
  }

  private static String label(Enum<?> constant) {
    return constant.name().toLowerCase(Locale.ROOT);
  }
}
