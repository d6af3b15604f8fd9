package io.herald.persistence.replicated.disk;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.cluster.leadership.TopicOrPartition;
import io.herald.persistence.journal.DiskSpace.Level;
import io.herald.persistence.replicated.disk.DiskMonitor.Committed;
import io.herald.persistence.replicated.disk.DiskMonitor.ReplicaDisk;
import io.herald.persistence.replicated.disk.DiskMonitor.Reports;
import io.herald.persistence.replicated.membership.KeySpace;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Which disks in a group of three cause a leader to delete messages or reject publishes. */
class DiskMonitorTest {
  private static final Level FULL = new Level("full", 1 << 20, 16 << 20);
  private static final Level TIGHT = new Level("tight", 500 << 20, 16 << 20);
  private static final Level ROOMY = new Level("roomy", 600 << 20, 16 << 20);

  private static ReplicaDisk inSync(Level disk) {
    return new ReplicaDisk(disk, true);
  }

  private static ReplicaDisk behind(Level disk) {
    return new ReplicaDisk(disk, false);
  }

  private static Optional<Reports> reports(Level own, ReplicaDisk... copies) {
    return Reports.of(own, List.of(copies), 2, Map.of());
  }

  private static Reports onlyFor(Level... disks) {
    return new Reports(List.of(disks), List.of(disks), Map.of());
  }

  @Test
  void oneFullDiskDoesNotStopPublishingIfTheOthersHaveAmpleSpace() {
    assertThat(reports(ROOMY, inSync(FULL), inSync(ROOMY)))
        .contains(new Reports(List.of(ROOMY, FULL), List.of(ROOMY), Map.of()));
  }

  @Test
  void aDiskIsChargedOnlyForItsGroupsAndForThoseThatHaveSplitOffThem() {
    var poll =
        new DiskPoll(new KeySpace(4, 4), Map.of(1, onlyFor(ROOMY), 3, onlyFor(ROOMY, TIGHT)));
    Map<Integer, Long> used = Map.of(1, 100L, 3, 20L, 4, 3L); // 4 is the child of 3

    assertThat(poll.estimate(4, Reports::all, used))
        .extracting(Level::freeBytes)
        .containsExactly(ROOMY.freeBytes() - 123, TIGHT.freeBytes() - 23);
    assertThat(poll.estimate(2, Reports::all, used)).isEmpty();
  }

  @Test
  void aKeyLeavesAFullDiskWithItsNewGroup() {
    var key = new TopicOrPartition("", 3);
    var before = new DiskPoll(new KeySpace(4, 4), Map.of(3, onlyFor(FULL)));
    var after = new DiskPoll(new KeySpace(4, 5), Map.of(3, onlyFor(FULL), 4, onlyFor(ROOMY)));

    assertThat(before.has(key, Reports::needed, "full")).isTrue();
    assertThat(after.has(key, Reports::needed, "full")).isFalse();
  }

  @Test
  void noReplicaIsSacrificedForALittleSpace() {
    assertThat(reports(ROOMY, inSync(FULL), inSync(TIGHT))).contains(onlyFor(TIGHT, FULL));
    assertThat(reports(TIGHT, inSync(FULL), inSync(ROOMY))).contains(onlyFor(ROOMY, FULL));
  }

  @Test
  void nothingIsDeletedForADiskThatWouldNotFreeIt() {
    assertThat(reports(ROOMY, behind(FULL), inSync(TIGHT))).contains(onlyFor(TIGHT));
  }

  @Test
  void spaceOnAnUnresponsiveOrLaggingNodeDoesNotCount() {
    assertThat(reports(ROOMY, inSync(FULL))).contains(onlyFor(FULL));
    assertThat(reports(ROOMY, behind(ROOMY), inSync(FULL))).contains(onlyFor(FULL));
  }

  @Test
  void aReplicaIsNotExpectedToHaveJustCommittedEntries() {
    Committed first = new Committed(0, 10, 0).then(new Committed(0, 20, 5_000_000_000L));
    assertThat(first.then(new Committed(0, 21, 5_001_000_000L)).older()).isEqualTo(10);
    assertThat(first.then(new Committed(0, 30, 6_000_000_000L)).older()).isEqualTo(20);
  }

  @Test
  void aPollInWhichAllAreBehindOrSilentDoesNotLiftTheLimit() {
    assertThat(reports(ROOMY, behind(FULL), behind(TIGHT))).contains(onlyFor(TIGHT));
    assertThat(reports(ROOMY)).as("rather than reports without a disk").isEmpty();
  }
}
