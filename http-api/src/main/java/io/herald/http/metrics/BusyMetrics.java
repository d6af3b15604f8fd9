package io.herald.http.metrics;

import io.herald.broker.stats.BusyTimes;
import io.herald.cluster.runtime.RaftBusyTimes;
import io.herald.http.metrics.Scrape.Family;

/** Counters of busy seconds. The rate of each is a utilization, from 0 to 1. */
final class BusyMetrics {
  private BusyMetrics() {}

  static void addTo(Scrape scrape, BusyTimes times) {
    Family loops =
        scrape.counters(
            "herald_event_loop_busy_seconds",
            "Time that an event loop has spent on work, excluding sleep and busy polling.");
    for (int index = 0; index < times.loops().size(); index++) {
      loops.add(times.loops().get(index).seconds(), "loop", Integer.toString(index));
    }
    if (times.commit().isPresent()) {
      scrape.counter(
          "herald_commit_thread_busy_seconds",
          "Time spent writing and fsyncing messages; only the embedded store with --durability=power.",
          times.commit().get().seconds());
    }
    if (!times.groups().isEmpty()) {
      Family stages =
          scrape.counters(
              "herald_raft_busy_seconds",
              "Time that this replica has been busy, by the label stage: replicate, fsync or apply.");
      for (RaftBusyTimes each : times.groups()) {
        String group = Integer.toString(each.group());
        stages.add(each.replicating().seconds(), "group", group, "stage", "replicate");
        stages.add(each.fsyncing().seconds(), "group", group, "stage", "fsync");
        stages.add(each.applying().seconds(), "group", group, "stage", "apply");
      }
    }
  }
}
