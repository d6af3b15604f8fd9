package io.herald.persistence.replicated.disk;

import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.persistence.journal.DiskSpace.Level;
import io.herald.persistence.replicated.disk.DiskMonitor.Reports;
import io.herald.persistence.replicated.membership.KeySpace;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/**
 * The latest disk reports from the other members of this node's groups. A group that has split off
 * since the poll uses its parent's reports. Immutable.
 *
 * @param keys the groups at the time of the poll
 * @param reports by group; none for the metadata group and for groups on other nodes
 */
record DiskPoll(KeySpace keys, Map<Integer, Reports> reports) {
  Optional<Reports> of(int group) {
    return Optional.ofNullable(reports.get(keys.selfOrAncestor(group)));
  }

  /** Whether {@code which} selects the node's disk from the reports for the key's Raft group. */
  boolean has(TopicOrPartition key, Function<Reports, List<Level>> which, String node) {
    return has(keys.groupOf(key.shardHash()), which, node);
  }

  private boolean has(int group, Function<Reports, List<Level>> which, String node) {
    return of(group).map(which).orElse(List.of()).stream()
        .anyMatch(disk -> disk.node().equals(node));
  }

  /**
   * Estimates the current free space on a group's disks: the reported free space, minus what has
   * been replicated to each disk since the report.
   *
   * @param usedBytes the bytes that each group has added to this node's disk so far
   */
  List<Level> estimate(
      int group, Function<Reports, List<Level>> which, Map<Integer, Long> usedBytes) {
    return of(group)
        .map(
            last ->
                which.apply(last).stream()
                    .map(disk -> estimate(disk, last.usedBytes(), usedBytes))
                    .toList())
        .orElse(List.of());
  }

  private Level estimate(Level disk, Map<Integer, Long> before, Map<Integer, Long> now) {
    long stored =
        now.keySet().stream()
            .filter(group -> has(group, Reports::all, disk.node()))
            .mapToLong(group -> now.get(group) - before.getOrDefault(group, 0L))
            .sum();
    // The estimate does not account for compression. Unless the node itself reported
    // a shortage, assume that compression can still free space.
    boolean isCompressing = disk.isCompressing() || disk.missingBytes() == 0;
    return new Level(disk.node(), disk.freeBytes() - stored, disk.reserveBytes(), isCompressing);
  }
}
