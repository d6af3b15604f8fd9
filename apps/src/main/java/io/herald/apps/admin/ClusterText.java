package io.herald.apps.admin;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.herald.apps.text.Human;
import io.herald.apps.text.TextTable;
import io.herald.cluster.membership.ClusterLayout;
import io.herald.cluster.membership.ClusterLayout.ReplicaState;
import io.herald.cluster.membership.ReplicaSummary;
import io.herald.http.response.ClusterResponse;
import io.herald.http.response.GroupResponse;
import io.herald.http.response.MemberResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The output of {@code herald cluster status}. Healthy replicas get no separate rows. */
record ClusterText(ClusterResponse cluster, List<String> problems) {
  private record StoreRow(
      String name,
      String zone,
      long replicas,
      long leads,
      long freeBytes,
      Optional<Duration> silent) {}

  private record NodeRow(
      String node, String state, @JsonUnwrapped MemberResponse member, boolean inSync) {}

  private record GroupRow(
      int group,
      String leader,
      String size,
      Optional<Long> term,
      int failuresTolerated,
      String replicas) {}

  private record ReplicaRow(int group, String replica, String state) {}

  /** The output lines. Problems come last, so that they do not scroll off the screen. */
  List<String> lines() {
    List<String> lines = new ArrayList<>(List.of("cluster " + cluster.cluster()));
    TextTable members = TextTable.of(cluster.members().stream().map(this::nodeRow).toList());
    lines.addAll(members.only(columns()).lines());
    List<List<String>> sections = new ArrayList<>();
    sections.add(
        members
            .only(
                "NAME=NODE",
                "TCP=TCP ADDRESS",
                "HTTP=HTTP ADDRESS",
                "LOOKUP=LOOKUP HTTP ADDRESS",
                "ROLES")
            .lines());
    sections.add(
        TextTable.of(cluster.nodes().stream().map(this::storeRow).toList())
            .only("NAME", "ZONE", "REPLICAS", "LEADS", "DISK FREE=FREE BYTES", "SILENT")
            .filled()
            .lines());
    sections.add(TextTable.of(cluster.groups().stream().map(this::groupRow).toList()).lines());
    sections.add(
        TextTable.of(cluster.groups().stream().flatMap(this::replicaRows).toList()).lines());
    cluster.format().ifPresent(format -> sections.add(TextTable.wrapped(describe(format))));
    problems.forEach(alert -> sections.add(TextTable.wrapped(alert)));
    for (List<String> section : sections) {
      if (!section.isEmpty()) {
        lines.add("");
        lines.addAll(section);
      }
    }
    return lines;
  }

  private String describe(ClusterResponse.Format format) {
    String text =
        (format.allowed() < format.newest()
                ? "Data format %s is on. A rollback to %s is possible until format %s turns on."
                : "Data format %s is on. A rollback to a release before %s is not possible.")
            .formatted(format.inUse(), format.oldestRelease(), format.newest());
    List<String> nodes = format.waitingFor().stream().map(cluster::nameOf).toList();
    return nodes.isEmpty()
        ? text
        : "%s Format %s waits until these nodes are upgraded and reachable: %s."
            .formatted(text, format.newest(), String.join(", ", nodes));
  }

  private String[] columns() {
    long versions =
        cluster.members().stream()
            .map(MemberResponse::version)
            .filter(version -> !version.isEmpty())
            .distinct()
            .count();
    return Stream.of(
            "NAME=NODE", "ADDRESS", "STATUS=STATE", "VERSION", "PARTITIONS", "LOAD", "IN SYNC")
        .filter(column -> versions > 1 || !column.equals("VERSION"))
        .filter(column -> !cluster.groups().isEmpty() || !column.equals("IN SYNC"))
        .toArray(String[]::new);
  }

  private NodeRow nodeRow(MemberResponse member) {
    String name = cluster.nameOf(member.address());
    return new NodeRow(name, cluster.stateOf(member), member, member.allReplicasInSync());
  }

  private StoreRow storeRow(ClusterLayout.Node node) {
    String address = node.address();
    return new StoreRow(
        cluster.nameOf(address),
        node.zone(),
        cluster.groups().stream().filter(group -> group.isOn(address)).count(),
        cluster.groups().stream()
            .flatMap(group -> group.leader().stream())
            .filter(address::equals)
            .count(),
        node.totalBytes() == 0 ? -1 : node.freeBytes(),
        node.responsive()
            ? Optional.empty()
            : Optional.of(Duration.ofSeconds(node.silentSeconds())));
  }

  private GroupRow groupRow(GroupResponse group) {
    return new GroupRow(
        group.number(),
        group.problem().isPresent() ? "NO QUORUM" : group.leader().map(cluster::nameOf).orElse(""),
        group.hasMessages() ? Human.size(group.bytes()) : "metadata",
        group
            .leader()
            .flatMap(leader -> cluster.replica(leader, group.number()))
            .map(ReplicaSummary::term),
        group.failuresTolerated(),
        group.voters().stream()
            .map(each -> cluster.nameOf(each.address()) + absence(each))
            .collect(Collectors.joining(", ")));
  }

  /** The suffix that marks an offline replica, such as " (unreachable)"; empty if it is online. */
  private String absence(ClusterLayout.Replica replica) {
    Optional<MemberResponse> down = cluster.member(replica.address()).filter(it -> !it.reachable());
    return replica.online() ? "" : " (" + down.map(MemberResponse::status).orElse("offline") + ")";
  }

  /** The replicas that are moving or behind. */
  private Stream<ReplicaRow> replicaRows(GroupResponse group) {
    return group.replicas().stream()
        .map(
            each ->
                new ReplicaRow(
                    group.number(), cluster.nameOf(each.address()), activity(group, each)))
        .filter(row -> !row.state().isEmpty());
  }

  private String activity(GroupResponse group, ClusterLayout.Replica replica) {
    String copied = replica.copiedPercent() + "% copied";
    if (replica.state() != ReplicaState.MEMBER) {
      String move = replica.state() == ReplicaState.ADDING ? "adding, " + copied : "removing";
      return group.problem().isPresent() ? move + " (blocked: no quorum)" : move;
    }
    if (!replica.online() || group.leader().isEmpty()) {
      return "";
    }
    return replica.copiedPercent() < 100
        ? "catching up, " + copied
        : cluster
            .replica(replica.address(), group.number())
            .filter(each -> !each.inSync())
            .map(each -> "out of sync, lag " + each.lag())
            .orElse("");
  }
}
