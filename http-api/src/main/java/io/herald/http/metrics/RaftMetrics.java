package io.herald.http.metrics;

import io.herald.cluster.membership.ReplicaSummary;
import io.herald.http.metrics.Scrape.Family;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.GroupResponse;
import io.herald.http.response.MemberResponse;
import java.util.List;
import java.util.function.ToLongFunction;

/** The metrics of the Raft groups and of this node's replicas, with the label {@code group}. */
record RaftMetrics(Scrape scrape, List<ReplicaSummary> replicas) {

  /** Adds none unless the store is replicated. A node without replicas still reports on groups. */
  static void addTo(Scrape scrape, ClusterResponse cluster) {
    cluster
        .member(cluster.self())
        .map(MemberResponse::replicas)
        .filter(own -> !own.isEmpty())
        .ifPresent(own -> new RaftMetrics(scrape, own).addReplicas());
    if (!cluster.groups().isEmpty()) {
      addGroups(scrape, cluster);
    }
  }

  /** The labels give an alert what the operator needs. */
  private static void addGroups(Scrape scrape, ClusterResponse cluster) {
    Family tolerated =
        scrape.gauges(
            "herald_raft_group_failures_tolerated",
            "How many more voters can fail before the group loses its quorum, given their links.");
    Family unavailable =
        scrape.gauges(
            "herald_raft_group_unavailable",
            "1 without a quorum; the labels topics, survivors and silent then have details.");
    for (GroupResponse group : cluster.groups()) {
      String number = Integer.toString(group.number());
      boolean isDown = group.problem().isPresent();
      String[] labels = {
        "group",
        number,
        "topics",
        group.topicSummary(),
        "survivors",
        isDown ? String.join(",", group.survivors()) : "",
        "silent",
        isDown ? String.join(",", cluster.silentNodes()) : ""
      };
      unavailable.add(isDown ? 1 : 0, labels);
      tolerated.add(group.failuresTolerated(), "group", number);
    }
  }

  private void addReplicas() {
    gauge("term", "The current term of the Raft group.", ReplicaSummary::term);
    gauge(
        "is_leader",
        "1 if this node is the group's leader.",
        replica -> replica.role().equals("leader") ? 1 : 0);
    gauge(
        "has_leader",
        "1 if this node knows a leader of the group.",
        replica -> replica.leader().isEmpty() ? 0 : 1);
    gauge(
        "commit_index",
        "Index of the last entry that this replica knows to be committed.",
        ReplicaSummary::commitIndex);
    gauge(
        "replica_lag_entries",
        "Committed entries that this replica has not applied.",
        ReplicaSummary::lag);
    gauge(
        "replica_in_sync",
        "1 if this replica is an undamaged voting member, at most 10 s behind a leader.",
        replica -> replica.inSync() ? 1 : 0);
    gauge(
        "replica_stalled_seconds",
        "How long this replica has been out of sync without making progress.",
        ReplicaSummary::stalledSeconds);
    add(
        scrape.counters(
            "herald_raft_elections",
            "Newly elected leaders that this node has seen, including planned transfers."),
        ReplicaSummary::elections);
  }

  private void gauge(String name, String help, ToLongFunction<ReplicaSummary> value) {
    add(scrape.gauges("herald_raft_" + name, help), value);
  }

  private void add(Family metric, ToLongFunction<ReplicaSummary> value) {
    replicas.forEach(
        it -> metric.add(value.applyAsLong(it), "group", Integer.toString(it.group())));
  }
}
