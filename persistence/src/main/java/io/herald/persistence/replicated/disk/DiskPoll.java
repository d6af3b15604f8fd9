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
    return Optional.ofNullable(reports.get(keys.holderOf(group)));
  }

  /** Whether a node's disk is among those that {@code which} selects for a key's group. */
  boolean has(TopicOrPartition key, Function<Reports, List<Level>> which, String node) {
    return has(keys.groupOf(key.shardHash()), which, node);
  }

  private boolean has(int group, Function<Reports, List<Level>> which, String node) {
    return of(group).map(which).orElse(List.of()).stream()
        .anyMatch(disk -> disk.node().equals(node));
  }

  /**
   * Estimates the current free space on the disks that {@code which} selects for a group: the
   * reported free space, minus what the groups on each disk have stored since the report.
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
    // The estimate ignores compression, so assume that compression may still free space
    // until a report shows otherwise.
    boolean isCompressing = disk.isCompressing() || disk.missingBytes() == 0;
    return new Level(disk.node(), disk.freeBytes() - stored, disk.reserveBytes(), isCompressing);
  }
}
