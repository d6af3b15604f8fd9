package io.herald.http.metrics;

import io.herald.broker.stats.BusyTimes;
import io.herald.cluster.runtime.BusyTime;
import io.herald.cluster.runtime.RaftBusyTimes;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.util.ArrayList;
import java.util.List;

/** Counters of busy seconds. The rate of each is a utilization, from 0 to 1. */
final class BusyMetrics {
  private BusyMetrics() {}

  static List<MetricSnapshot> of(BusyTimes times) {
    List<MetricSnapshot> all = new ArrayList<>();
    all.add(loops(times.loops()));
    times.commit().map(BusyMetrics::commit).ifPresent(all::add);
    if (!times.groups().isEmpty()) {
      all.add(groups(times.groups()));
    }
    return all;
  }

  private static MetricSnapshot loops(List<BusyTime> loops) {
    CounterSnapshot.Builder counter =
        CounterSnapshot.builder()
            .name("herald_event_loop_busy_seconds")
            .help("Time that an event loop has spent on work, excluding sleep and busy polling.");
    for (int index = 0; index < loops.size(); index++) {
      counter.dataPoint(point(Labels.of("loop", Integer.toString(index)), loops.get(index)));
    }
    return counter.build();
  }

  private static MetricSnapshot commit(BusyTime time) {
    return CounterSnapshot.builder()
        .name("herald_commit_thread_busy_seconds")
        .help(
            "Time spent writing and fsyncing messages; only the embedded store with --durability=power.")
        .dataPoint(point(Labels.EMPTY, time))
        .build();
  }

  private static MetricSnapshot groups(List<RaftBusyTimes> groups) {
    CounterSnapshot.Builder counter =
        CounterSnapshot.builder()
            .name("herald_raft_busy_seconds")
            .help(
                "Time that this replica has been busy, by the label stage: replicate, fsync or apply.");
    for (RaftBusyTimes each : groups) {
      Labels group = Labels.of("group", Integer.toString(each.group()));
      counter.dataPoint(point(group.add("stage", "replicate"), each.replicating()));
      counter.dataPoint(point(group.add("stage", "fsync"), each.fsyncing()));
      counter.dataPoint(point(group.add("stage", "apply"), each.applying()));
    }
    return counter.build();
  }

  private static CounterDataPointSnapshot point(Labels labels, BusyTime time) {
    return CounterDataPointSnapshot.builder().labels(labels).value(time.seconds()).build();
  }
}
