package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Endpoint;
import io.herald.persistence.journal.DiskSpace.Level;
import io.herald.persistence.replicated.DiskWatch.Reports;
import io.herald.persistence.replicated.StatusExchange.DiskStatus;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** For which disks of a group of three an owner deletes, and for which it refuses. */
class DiskWatchTest {
  private static DiskStatus inSync(long freeBytes) {
    return new DiskStatus(freeBytes, 10, true, true);
  }

  private static DiskStatus behind(long freeBytes) {
    return new DiskStatus(freeBytes, 10, true, false);
  }

  private static Optional<Reports> reports(DiskStatus... disks) {
    Map<Endpoint, DiskStatus> answers = new HashMap<>();
    for (DiskStatus disk : disks) {
      answers.put(new Endpoint("node" + answers.size(), 4550), disk);
    }
    return Reports.of(answers, 2, 0);
  }

  private static void check(Optional<Reports> found, List<Long> deletesFor, long refusesFor) {
    assertThat(found.orElseThrow().all()).map(Level::freeBytes).isEqualTo(deletesFor);
    assertThat(found.orElseThrow().needed()).map(Level::freeBytes).containsExactly(refusesFor);
  }

  @Test
  void oneFullDiskDoesNotStopPublishing() {
    check(reports(inSync(1), inSync(100)), List.of(100L, 1L), 100);
  }

  @Test
  void nothingIsDeletedForADiskThatWouldNotFreeIt() {
    check(reports(behind(1), inSync(100)), List.of(100L), 100);
  }

  @Test
  void theRoomOfANodeThatIsSilentOrBehindDoesNotCount() {
    check(reports(inSync(1)), List.of(1L), 1);
    check(reports(behind(100), inSync(1)), List.of(1L), 1);
  }

  @Test
  void theLimitStaysWhenAllAreBehindOrSilent() {
    check(reports(behind(1), behind(2)), List.of(2L), 2);
    assertThat(reports()).as("the last reports stay").isEmpty();
  }
}
