package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import io.herald.testkit.Await;
import io.herald.testkit.DiskTrace;
import io.herald.testkit.DiskTrace.Operations;
import io.herald.testkit.LiveFiles;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Observes the real fsyncs of two replicas. The third is down, so every quorum needs both. */
@Isolated // records the fsyncs of the whole JVM
class ReplicaDurabilityTest extends ThreeMachines {
  private static final String SEGMENT = "/current/log_inprogress_\\d+";
  private static final String SYNC_INTERVAL = "herald.embedded-store.sync-interval";

  /** An fsync by the store's timer would prove nothing. */
  @BeforeAll
  static void stopTimer() {
    System.setProperty(SYNC_INTERVAL, "1h");
    ConfigFactory.invalidateCaches();
  }

  @AfterAll
  static void restoreTimer() {
    System.clearProperty(SYNC_INTERVAL);
    ConfigFactory.invalidateCaches();
  }

  @Test
  void leaderAndFollowerFsyncVotesAndEntriesBeforeAWriteIsAcknowledged() throws Exception {
    store(1, "one");
    awaitEvents(machines[0], "one");
    awaitEvents(machines[1], "one");
    assertThat(Files.getPosixFilePermissions(directory.resolve("node0/raft")))
        .isEqualTo(PosixFilePermissions.fromString("rwx------"));
    int group = machines[0].shardOf(ID);
    List<Path> replicas = List.of(groups(0).get(group), groups(1).get(group));
    stopAll();
    // After an election, a replica closes its segment. It may have stopped before opening the next.
    List<Path> unclosed = replicas.stream().filter(ReplicaDurabilityTest::hasOpenSegment).toList();

    try (var trace = new DiskTrace()) {
      start(0);
      start(1);
      store(2, "two");
      assertThat(unclosed.stream().map(trace.completed()::in))
          .as("what the previous process wrote")
          .allMatch(disk -> disk.hasInOneThread("fsync " + SEGMENT, "fsync /current", "fsync /"));
      assertThat(replicas.stream().map(trace.completed()::in))
          .allSatisfy(ReplicaDurabilityTest::assertElectionIsDurable);
      assertThat(trace.completed().in(directory.resolve("node0/raft")))
          .matches(
              disk -> disk.hasInOneThread("fsync /membership.json.tmp", "fsync /"), "identity");
    }
    awaitEvents(machines[0], "one", "two");
    try (var trace = new DiskTrace()) {
      store(3, "three");
      // An fsync by another thread might only have been faster than the acknowledgment.
      assertThat(replicas.stream().map(trace.completed()::in))
          .allMatch(
              disk ->
                  disk.hasInOneThread(
                      "write " + SEGMENT, "fsync " + SEGMENT, "write /sm/progress"));
      awaitMarkAfterStore(trace, replicas.get(0));
    }
  }

  private static boolean hasOpenSegment(Path replica) {
    return LiveFiles.below(replica).anyMatch(file -> file.toString().matches(".*" + SEGMENT));
  }

  private static void assertElectionIsDurable(Operations disk) {
    assertThat(disk.after("fsync /"))
        .matches(all -> all.hasInOneThread("fsync /current/vote.tmp", "fsync /current"), "vote")
        .matches(all -> all.hasInOneThread("fsync /current", "fsync " + SEGMENT), "segment name");
  }

  /**
   * The Raft log is purged up to the mark, so the store must be durable first. Flight Recorder may
   * miss an fsync, so each attempt writes another event.
   */
  private void awaitMarkAfterStore(DiskTrace trace, Path replica) throws Exception {
    String log = "/journal/.*\\.log";
    String marks = "fsync .*/" + replica.getFileName() + "/sm";
    List<String> events = new ArrayList<>(List.of("one", "two", "three"));
    Await.until(
        "the store is fsynced, and then its mark",
        () -> {
          events.add("more");
          store(events.size(), "more");
          awaitEvents(machines[0], events.toArray(String[]::new));
          machines[0].replicas().makeDurable();
          return trace.completed().in(directory.resolve("node0"));
        },
        disk -> disk.has("fsync " + log, marks + "/applied.tmp", marks));
  }
}
