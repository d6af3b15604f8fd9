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
 * What the other members of this node's groups have last reported about their disks. A group that
 * has split off since then has the disks of its parent. Immutable.
 *
 * @param keys the groups at the time of the poll
 * @param reports by group; none for the metadata group and for groups on other nodes
 */
record DiskPoll(KeySpace keys, Map<Integer, Reports> reports) {
  Optional<Reports> of(int group) {
    return Optional.ofNullable(reports.get(keys.holderOf(group)));
  }

  /** Whether a node is among the selected disks of a key's group. */
  boolean has(TopicOrPartition key, Function<Reports, List<Level>> which, String node) {
    return has(keys.groupOf(key.shardHash()), which, node);
  }

  private boolean has(int group, Function<Reports, List<Level>> which, String node) {
    return of(group).map(which).orElse(List.of()).stream()
        .anyMatch(disk -> disk.node().equals(node));
  }

  /**
   * The selected disks of a group, each less what the groups on it have stored since the report.
   *
   * @param usedBytes the current counterpart of {@link Reports#usedBytes}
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
    // The estimate ignores compression, so only a report can show that it has not helped.
    boolean isCompressing = disk.isCompressing() || disk.missingBytes() == 0;
    return new Level(disk.node(), disk.freeBytes() - stored, disk.reserveBytes(), isCompressing);
  }
}
