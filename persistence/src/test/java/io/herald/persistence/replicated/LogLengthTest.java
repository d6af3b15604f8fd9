package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.replicated.raft.LogShare;
import io.herald.persistence.replicated.raft.RaftBudget;
import io.herald.persistence.replicated.ratis.RatisDivisions;
import io.herald.persistence.replicated.replica.AppliedState;
import io.herald.testkit.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The Raft logs keep no more entries than fit in the heap, however few bytes they have. */
class LogLengthTest extends ThreeMachines {
  private static final long SMALL_HEAP = 2 << 20;
  private static final long LOG_BYTES = 1 << 30;
  private static final LogShare SHARE = RaftBudget.logShare(1, SMALL_HEAP, LOG_BYTES);
  private static final int ENTRIES_MAX = (int) SHARE.entriesMax(0);

  private long heapBytes = SMALL_HEAP;
  private int stored;

  @Override
  void start(int i) throws IOException {
    start(
        i,
        options -> {
          options.heapBytes = heapBytes;
          options.logBytes = LOG_BYTES;
        });
  }

  @Test
  void aLogKeepsTheEntriesThatFitAndNoMore() throws Exception {
    storeMore(ENTRIES_MAX + 2 * SHARE.segmentEntries());
    awaitShortLogs();

    assertThatALeftoverOfAPurgeIsDeleted();

    int absent = (home(ID) + 1) % machines.length;
    long lastCatchUp = lastCatchUp(absent);
    stop(absent);
    storeMore(ENTRIES_MAX / 2);
    start(absent);
    awaitShortLogs();
    assertThat(lastCatchUp(absent)).as("the log had what it missed").isEqualTo(lastCatchUp);

    stopAll();
    heapBytes = SMALL_HEAP / 2;
    start(absent); // alone, so that only the start can have shortened its log
    assertThat(length(absent)).isBetween(1L, ENTRIES_MAX / 2L + 1);
    awaitEvents(machines[absent], events());
  }

  @Test
  @Tag("long")
  void aFollowerWithoutCheckpointsStopsAcceptingEntries() throws Exception {
    storeMore(1);
    awaitShortLogs();
    int stalled = (home(ID) + 1) % machines.length;
    machines[stalled].disk().stall();
    storeMore(3 * ENTRIES_MAX);
    assertThat(length(stalled)).isLessThan(2L * ENTRIES_MAX);

    machines[stalled].disk().resume();
    awaitShortLogs();
  }

  private void assertThatALeftoverOfAPurgeIsDeleted() throws IOException {
    Path group = groups(0).get(machines[0].shardOf(ID));
    Path leftover = Files.createFile(group.resolve("current/log_1-1"));
    Await.until(
        "the file is deleted",
        () -> {
          machines[0].replicas().makeDurable();
          return Files.notExists(leftover);
        });
  }

  private void storeMore(int count) {
    for (int n = 0; n < count; n++) {
      store(++stored, "event");
    }
  }

  private String[] events() {
    return IntStream.range(0, stored).mapToObj(n -> "event").toArray(String[]::new);
  }

  private void awaitShortLogs() throws IOException {
    for (int i = 0; i < machines.length; i++) {
      int machine = i;
      awaitEvents(machines[machine], events());
      var unused = Await.until("the log is short", () -> length(machine), n -> n <= ENTRIES_MAX);
    }
  }

  private long lastCatchUp(int machine) throws IOException {
    return AppliedState.read(groups(machine).get(machines[machine].shardOf(ID))).catchUpIndex();
  }

  private long length(int machine) throws IOException {
    return RatisDivisions.longestLog(machines[machine].raft());
  }
}
