package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.SealedSegments;
import io.herald.persistence.journal.StoreCopy;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.persistence.replicated.disk.DiskMonitor;
import io.herald.testkit.Await;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Each replica compresses by itself, guided by its manifest, or fetches the compressed files. */
@Tag("long")
class CompressedReplicasTest extends ThreeMachines {
  private static final String MANIFEST = "manifest|orders|1|0";
  private static final int EVENTS = 400; // more than the Raft log retains

  private void awaitCompressed(int machine) {
    Await.until(
        "machine " + machine + " has compressed the segment",
        LIMIT,
        () -> machines[machine].store().compression().diskBytes(ID).orElse(Long.MAX_VALUE),
        bytes -> bytes < EVENTS * 250L);
  }

  @Test
  void aCatchUpFetchesACompressedSegmentAsItIs() throws Exception {
    stop(2);
    // The replica may get the start of this log from the leader's last failed request.
    var unused = storeAndPurge("timeline|orders|1|0|c|0", 10, noise(110_000));
    store(MANIFEST, 1, new ManifestEvent.SegmentOpened(1, 0));
    List<String> events = storeAndPurge(ID, 10, "x".repeat(500_000));
    store(MANIFEST, 2, new ManifestEvent.SegmentOpened(2, events.size()));
    for (int machine = 0; machine < 2; machine++) {
      SealedSegments.compress(machines[machine].store());
      awaitCompressed(machine);
    }
    // Enough for the throttle to contact the leader.
    unused = storeAndPurge("segment|orders|1|0|2", 3, noise(500_000));

    start(2); // without a compressor
    Await.until(
        () -> "it has caught up", LIMIT, () -> machines[2].read(ID).size() == events.size());
    awaitAll();
    Await.until(() -> "the catch-up has ended", LIMIT, () -> !isCatchingUp(2));

    var replicas = ((DiskMonitor) machines[2].replicas().peerDisks()).machines();
    assertThat(replicas.stream().mapToLong(each -> each.catchUp().fetchedBytes()).sum())
        .isLessThan(3_000_000);
    assertThat(StoreCopy.diskBytes(machines[2].store(), List.of(ID))).isLessThan(100_000);
    assertThat(machines[2].read(ID)).isEqualTo(events);
  }

  /** Stores events while the third machine is down, and removes most from the Raft logs. */
  private List<String> storeAndPurge(String id, int count, String text) {
    List<String> events = new ArrayList<>();
    for (int n = 1; n <= count; n++) {
      events.add(n + text);
      store(id, n, events.get(n - 1));
      machines[0].replicas().makeDurable();
      machines[1].replicas().makeDurable();
    }
    return events;
  }

  @Test
  void followersAndAReplicaThatCatchesUpCompressAndStayEqual() throws Exception {
    stop(2);
    SealedSegments.compress(machines[0].store());
    List<String> events = new ArrayList<>();
    store(MANIFEST, 1, new ManifestEvent.SegmentOpened(1, 0));
    for (int n = 1; n <= EVENTS; n++) {
      events.add(n + noise(1000));
      store(n, events.get(n - 1));
      if (n % 20 == 0) {
        machines[0].replicas().makeDurable();
        machines[1].replicas().makeDurable();
      }
    }
    store(MANIFEST, 2, new ManifestEvent.SegmentOpened(2, EVENTS));
    awaitCompressed(0);
    SealedSegments.compress(machines[1].store()); // as after a restart
    awaitCompressed(1);

    start(2);
    SealedSegments.compress(machines[2].store());
    Await.until("it has caught up", LIMIT, () -> machines[2].read(ID), events::equals);
    awaitCompressed(2);
    awaitAll();
    assertThat(differences()).isEmpty();
    for (Machine machine : machines) {
      assertThat(machine.read(ID)).isEqualTo(events);
    }
  }
}
