package io.herald.multijvm.replication;

import static io.herald.multijvm.simulation.SimulatorJvm.assertReached;
import static io.herald.multijvm.simulation.SimulatorJvm.hashes;
import static io.herald.multijvm.simulation.SimulatorJvm.output;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.replication.Faults.Harm;
import io.herald.multijvm.simulation.Job;
import io.herald.multijvm.simulation.SimulatorJvm;
import io.herald.testkit.Volume;
import java.io.IOException;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the {@link ReplicationSimulator}, which needs its own JVM. */
@HeraldOnly("is not written in Java")
@Tag("simulation")
class ReplicationSimulationTest {
  /** What the fixed seeds must reach. */
  private static final List<String> SITUATIONS =
      Stream.concat(
              Stream.of(Harm.values()).filter(harm -> harm != Harm.NONE).map(Harm::name),
              Stream.of(
                  "CAUGHT_UP",
                  "DELETION",
                  "DISK_ERROR",
                  "QUARANTINE",
                  "RECOVERY",
                  "REPAIRED",
                  "REPLACEMENT",
                  "SPLIT",
                  "audit",
                  "backup",
                  "clean stop",
                  "corruption while a node lags",
                  "crash at a disk operation",
                  "detachment",
                  "fault at CATCHING_UP",
                  "fault at CAUGHT_UP",
                  "fault at NEW_MEMBERS",
                  "fault at SPLIT",
                  "fault at a move",
                  "late proposal",
                  "leader of a recovered group",
                  "one-way cut",
                  "power cut during growth",
                  "power cut of all nodes",
                  "proposal timeout",
                  "removal",
                  "removal of a replica",
                  "stalled disk",
                  "transfer"))
          .toList();

  /** The order differs, so a seed cannot depend on those that ran before it. */
  @Test
  void aSeedGivesTheSameTraceInTwoJvms() throws Exception {
    List<String> hashes = hashes(start(false, "replicas:1+3"));
    assertThat(hashes).hasSize(3).doesNotHaveDuplicates();
    if (!Volume.isReduced()) {
      assertThat(hashes(start(false, "replicas:3", "replicas:1+2"))).hasSameElementsAs(hashes);
    }
  }

  @Test
  @Tag("long")
  @Tag("turn-0")
  void fixedSeedsPass() throws Exception {
    assertReached(
        output(start(true, "replicas:4+50", "replicas:20001", "replicas:20321")), SITUATIONS);
  }

  /** Runs its jobs in {@code model.jobs}, as {@code make simulate} does, or else new seeds. */
  @Test
  @Tag("long")
  @Tag("campaign")
  void newSeedsPass() throws Exception {
    long first = new Random().nextInt(1_000_000) * 1_000_000L;
    long seconds = Long.getLong("model.seconds", Volume.of(60, 3600));
    String[] jobs =
        Job.requested(ReplicationSimulator.KIND, "replicas:%d+%ds".formatted(first, seconds));
    String output = output(start(true, jobs));
    System.out.println(output);
    if (Volume.isLong()) {
      assertReached(output, SITUATIONS);
    }
  }

  private static ChildProcess start(boolean isLong, String... jobs) throws IOException {
    return SimulatorJvm.start(ReplicationSimulator.class, isLong, jobs);
  }
}
