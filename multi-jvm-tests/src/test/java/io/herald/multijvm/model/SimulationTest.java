package io.herald.multijvm.model;

import static io.herald.multijvm.simulation.SimulatorJvm.assertReached;
import static io.herald.multijvm.simulation.SimulatorJvm.hashes;
import static io.herald.multijvm.simulation.SimulatorJvm.output;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.simulation.Job;
import io.herald.multijvm.simulation.SimulatorJvm;
import io.herald.testkit.Volume;
import java.io.IOException;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the {@link Simulator}, which needs its own JVM. */
@HeraldOnly("is not written in Java")
@Tag("simulation")
class SimulationTest {
  private static final String REGRESSIONS = "1:1=src/test/resources/model-regressions.txt";
  private static final String CLUSTER_REGRESSIONS =
      "3:1=src/test/resources/model-cluster-regressions.txt";
  private static final String LATE_REQUESTS = "3:1=src/test/resources/model-late-requests.txt";
  private static final String JOBS = "=src/test/resources/model-jobs.txt";

  /** What the fixed seeds must reach: stored events, and what they overlap with. */
  private static final List<String> SITUATIONS =
      List.of(
          "CarryOverStarted",
          "SegmentEvicted",
          "SegmentUnarchived",
          "MessagesDropped",
          "PartitionRestored",
          "OverflowAdded",
          "ChannelsConfirmed",
          "MessagesDiscarded",
          "counters above 2 to the 31",
          "counters above 2 to the 32",
          "crash at a disk operation",
          "failed STAT at startup",
          "failed READ",
          "hidden segment",
          "checked point",
          "continued point",
          "reported point",
          "expired point",
          "restored point",
          "repeated capture",
          "follower killed",
          "follower killed in an expiry",
          "second follower exits",
          "lease taken over",
          "replaced follower exits",
          "standby at a point",
          "killed standby",
          "full standby",
          "standby hands over",
          "full destination",
          "hanging destination",
          "replaced object",
          "overlapping promotions",
          "promotion on a full disk",
          "site fenced without a point",
          "overruled promotion",
          "final point",
          "fenced site",
          "planned switchover",
          "unplanned switchover",
          "compressed batch",
          "catch-up",
          "replica restart",
          "stale leader",
          "crash during SUB",
          "election during SUB",
          "election during power-cut");

  /** What a campaign must reach too. */
  private static final List<String> RARE_SITUATIONS =
      List.of(
          "SegmentsCarriedOver during /channel/seek",
          "SegmentDeleted during /channel/seek",
          "SegmentEvicted during /channel/redrive",
          "SegmentArchived during /topic/delete",
          "SegmentArchived during power-cut",
          "SegmentSealed during backup",
          "MessagesLost",
          "full destination expires points",
          "promotion of a full destination",
          "failed LIST",
          "failed OPEN",
          "failed CREATE",
          "failed RENAME",
          "failed DELETE",
          "crash during /channel/redrive",
          "power-cut during /channel/seek",
          "election during /topic/delete");

  /** The order differs, so a seed cannot depend on those that ran before it. */
  @Test
  void aSeedGivesTheSameTraceInTwoJvms() throws Exception {
    ChildProcess one = start(false, "1:1+3", "3:8", "1:106");
    if (Volume.isReduced()) { // checks the seeds against the model, and leaves the comparison to CI
      assertThat(hashes(one)).hasSize(5);
      return;
    }
    ChildProcess other = start(false, "1:106", "3:8", "1:3", "1:1+2");

    assertThat(hashes(one)).hasSize(5).doesNotHaveDuplicates().hasSameElementsAs(hashes(other));
  }

  @Test
  @Tag("long")
  void fixedSeedsAndFormerBugsMatchTheModel() throws Exception {
    ChildProcess simulator =
        start(
            false,
            REGRESSIONS,
            "1:4+61",
            "3:4",
            "3:6+2",
            "3:9+4",
            LATE_REQUESTS,
            CLUSTER_REGRESSIONS,
            "1:100+16",
            "3:100",
            "3:771000065",
            "1:1" + JOBS,
            "3:1" + JOBS,
            "1:1000+16",
            "3:1000+2");

    assertReached(output(simulator), SITUATIONS);
  }

  /** Runs the jobs in {@code model.jobs}, as {@code make simulate} does, or else new seeds. */
  @Test
  @Tag("long")
  @Tag("campaign")
  void newSeedsMatchTheModel() throws Exception {
    long first = new Random().nextInt(1_000_000) * 1_000_000L + new Random().nextInt(200);
    long seconds = Long.getLong("model.seconds", Volume.of(60, 3600));
    String jobs = "1:%d+%ds 3:%d+%ds".formatted(first, seconds * 2 / 3, first, seconds / 3);
    String output = output(start(true, Job.requested("1|3", jobs)));
    System.out.println(output);
    if (Volume.isLong()) {
      assertReached(output, SITUATIONS);
      assertReached(output, RARE_SITUATIONS);
    }
  }

  private static ChildProcess start(boolean isLong, String... jobs) throws IOException {
    return SimulatorJvm.start(Simulator.class, isLong, jobs);
  }
}
