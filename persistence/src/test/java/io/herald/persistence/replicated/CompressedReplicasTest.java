package io.herald.persistence.replicated;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.SealedSegments;
import io.herald.persistence.partition.ManifestEvent;
import io.herald.testkit.Await;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Each replica compresses by itself, guided only by its replica of the manifest. */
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
  void followersAndAReplicaThatCatchesUpCompressAndStayEqual() throws Exception {
    stop(2);
    SealedSegments.compress(machines[0].store());
    List<String> events = new ArrayList<>();
    store(MANIFEST, 1, new ManifestEvent.SegmentOpened(1, 0));
    for (int n = 1; n <= EVENTS; n++) {
      events.add(n + "x".repeat(1000));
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
