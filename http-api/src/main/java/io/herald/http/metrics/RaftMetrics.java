package io.herald.http.metrics;

import io.herald.cluster.membership.ReplicaSummary;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.GroupResponse;
import io.herald.http.response.MemberResponse;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.util.ArrayList;
import java.util.List;
import java.util.function.ToLongFunction;

/** The metrics of the Raft groups and of this node's replicas, with the label {@code group}. */
record RaftMetrics(List<ReplicaSummary> replicas) {
  /** Empty unless the store is replicated. A node without replicas still reports on all groups. */
  static List<MetricSnapshot> of(ClusterResponse cluster) {
    List<MetricSnapshot> metrics = new ArrayList<>();
    cluster
        .member(cluster.self())
        .map(MemberResponse::replicas)
        .filter(own -> !own.isEmpty())
        .ifPresent(own -> metrics.addAll(new RaftMetrics(own).all()));
    if (!cluster.groups().isEmpty()) {
      metrics.add(unavailable(cluster));
      metrics.add(failuresTolerated(cluster));
    }
    return metrics;
  }

  private static MetricSnapshot failuresTolerated(ClusterResponse cluster) {
    GaugeSnapshot.Builder gauge =
        GaugeSnapshot.builder()
            .name("herald_raft_group_failures_tolerated")
            .help(
                "How many more voters can fail before the group loses its quorum, given their links.");
    for (GroupResponse group : cluster.groups()) {
      gauge.dataPoint(
          GaugeDataPointSnapshot.builder()
              .labels(Labels.of("group", Integer.toString(group.number())))
              .value(group.failuresTolerated())
              .build());
    }
    return gauge.build();
  }

  /** The labels give an alert what the operator needs. */
  private static MetricSnapshot unavailable(ClusterResponse cluster) {
    GaugeSnapshot.Builder gauge =
        GaugeSnapshot.builder()
            .name("herald_raft_group_unavailable")
            .help("1 without a quorum; the labels topics, survivors and silent then have details.");
    for (GroupResponse group : cluster.groups()) {
      boolean isUnavailable = group.problem().isPresent();
      Labels labels =
          Labels.of("group", Integer.toString(group.number()))
              .add("topics", group.topicSummary())
              .add("survivors", isUnavailable ? String.join(",", group.survivors()) : "")
              .add("silent", isUnavailable ? String.join(",", cluster.silentNodes()) : "");
      gauge.dataPoint(
          GaugeDataPointSnapshot.builder().labels(labels).value(isUnavailable ? 1 : 0).build());
    }
    return gauge.build();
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
