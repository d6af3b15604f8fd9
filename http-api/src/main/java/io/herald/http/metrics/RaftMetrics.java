package io.herald.http.metrics;

import io.herald.cluster.membership.ReplicaSummary;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.MemberResponse;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.util.List;
import java.util.function.ToLongFunction;

/** The metrics of this node's replicas, with the label {@code group}. */
record RaftMetrics(List<ReplicaSummary> replicas) {
  /** The metrics of this node's replicas; empty unless the store is replicated. */
  static List<MetricSnapshot> of(ClusterResponse cluster) {
    List<ReplicaSummary> own =
        cluster.members().stream()
            .filter(member -> member.address().equals(cluster.self()))
            .map(MemberResponse::replicas)
            .filter(replicas -> !replicas.isEmpty())
            .findFirst()
            .orElse(List.of());
    return own.isEmpty() ? List.of() : new RaftMetrics(own).all();
  }

  private List<MetricSnapshot> all() {
    return List.of(
        gauge("term", "The current term of the Raft group.", ReplicaSummary::term),
        gauge(
            "is_leader",
            "1 if this node is the group's leader.",
            replica -> replica.role().equals("leader") ? 1 : 0),
        gauge(
            "has_leader",
            "1 if this node knows a leader of the group.",
            replica -> replica.leader().isEmpty() ? 0 : 1),
        gauge(
            "commit_index",
            "Index of the last entry that this replica knows to be committed.",
            ReplicaSummary::commitIndex),
        gauge(
            "replica_lag_entries",
            "Committed entries that this replica has not applied.",
            ReplicaSummary::lag),
        gauge(
            "replica_in_sync",
            "1 if this replica is an undamaged voting member, at most 10 s behind a leader.",
            replica -> replica.inSync() ? 1 : 0),
        gauge(
            "replica_stalled_seconds",
            "How long this replica has been out of sync without making progress.",
            ReplicaSummary::stalledSeconds),
        elections());
  }

  private MetricSnapshot gauge(String name, String help, ToLongFunction<ReplicaSummary> value) {
    GaugeSnapshot.Builder gauge = GaugeSnapshot.builder().name("herald_raft_" + name).help(help);
    for (ReplicaSummary replica : replicas) {
      gauge.dataPoint(
          GaugeDataPointSnapshot.builder()
              .labels(labels(replica))
              .value((double) value.applyAsLong(replica))
              .build());
    }
    return gauge.build();
  }

  private MetricSnapshot elections() {
    CounterSnapshot.Builder counter =
        CounterSnapshot.builder()
            .name("herald_raft_elections")
            .help("Newly elected leaders that this node has seen, including planned transfers.");
    for (ReplicaSummary replica : replicas) {
      counter.dataPoint(
          CounterDataPointSnapshot.builder()
              .labels(labels(replica))
              .value((double) replica.elections())
              .build());
    }
    return counter.build();
  }

  private static Labels labels(ReplicaSummary replica) {
    return Labels.of("group", Integer.toString(replica.group()));
  }
}
