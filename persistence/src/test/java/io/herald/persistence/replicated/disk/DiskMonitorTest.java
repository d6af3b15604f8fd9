package io.herald.persistence.replicated.disk;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.journal.DiskSpace.Level;
import io.herald.persistence.replicated.disk.DiskMonitor.Committed;
import io.herald.persistence.replicated.disk.DiskMonitor.ReplicaDisk;
import io.herald.persistence.replicated.disk.DiskMonitor.Reports;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Which disks in a group of three cause an owner to delete messages or reject publishes. */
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
    return Reports.of(own, List.of(copies), 2, 0);
  }

  private static Reports onlyFor(Level... disks) {
    return new Reports(List.of(disks), List.of(disks), 0);
  }

  @Test
  void oneFullDiskDoesNotStopPublishingIfTheOthersHaveAmpleSpace() {
    assertThat(reports(ROOMY, inSync(FULL), inSync(ROOMY)))
        .contains(new Reports(List.of(ROOMY, FULL), List.of(ROOMY), 0));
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
