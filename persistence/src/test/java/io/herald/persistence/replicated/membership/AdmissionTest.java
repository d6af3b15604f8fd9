package io.herald.persistence.replicated.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.config.Endpoint;
import io.herald.persistence.replicated.membership.Admission.Step;
import io.herald.persistence.replicated.membership.ClusterSimulation.Fault;
import io.herald.persistence.replicated.membership.DiskIdentity.Cluster;
import io.herald.testkit.Volume;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

@Tag("fast")
@Order(1)
class AdmissionTest {
  private static final int CLUSTERS =
      Integer.getInteger("herald.simulated-clusters", Volume.of(50, 2000));
  private static final int STEPS = 3000;

  @Test
  void nothingAcknowledgedIsLostAndAnIntactMajorityRecovers() {
    long first = Long.getLong("seed", 0);
    Map<String, Integer> completed = new TreeMap<>();
    for (long seed = first; seed < first + CLUSTERS; seed++) {
      run(seed, Set.of()).forEach((what, count) -> completed.merge(what, count, Integer::sum));
    }
    System.out.printf("%s in %d clusters%n", completed, CLUSTERS);
    assertThat(completed).containsKeys("detach", "quarantine", "remove", "replace");
    assertThat(completed.get("commit")).isGreaterThan(100 * CLUSTERS);
    assertThat(completed.get("recovery")).isGreaterThan(CLUSTERS / 2);
  }

  private static Map<String, Integer> run(long seed, Set<Fault> faults) {
    var simulation = new ClusterSimulation(seed, faults);
    try {
      simulation.run(STEPS);
    } catch (AssertionError | RuntimeException e) {
      throw new AssertionError("-Dseed=" + seed, e);
    }
    return simulation.completed();
  }

  /**
   * Stale DNS or wrong seeds can point to a node whose groups are further ahead than this node's.
   */
  @Test
  void noReplicaIsDeletedBecauseOfAnotherCluster() {
    RaftMember self = member(1);
    RaftMember foreign = member(2);
    GroupStatus own =
        new GroupStatus(1, self, 9, false, List.of(self, member(3)), List.of(), 5, Map.of());
    GroupStatus theirs =
        new GroupStatus(1, foreign, 900, true, List.of(foreign), List.of(), 500, Map.of());
    Cluster cluster = Cluster.begin("herald", self, List.of(self), 3);
    Cluster another = Cluster.begin("herald", foreign, List.of(foreign), 3);
    Map<Endpoint, NodeStatus> answers =
        Map.of(
            foreign.node(),
            new NodeStatus(
                "herald",
                foreign,
                "",
                0,
                Optional.empty(),
                Optional.of(another),
                List.of(theirs),
                Set.of(),
                Map.of(),
                0,
                Set.of(),
                ""));

    assertThat(Admission.next(self, Optional.of(own), List.of(theirs), true)).isEqualTo(Step.LEAVE);
    assertThat(Admission.peers("herald", cluster, answers)).isEmpty();
    assertThat(Admission.peers("herald", another, answers)).isEqualTo(answers);
  }

  /** In Kubernetes, a name may resolve to its pod's previous address. */
  @Test
  void aClusterBootstrapsOnlyWhenAllSeedsAreDistinctNodes() {
    List<Endpoint> seeds = IntStream.rangeClosed(1, 3).mapToObj(i -> member(i).node()).toList();
    for (int third = 2; third <= 3; third++) {
      Map<Endpoint, NodeStatus> answers =
          Map.of(seeds.get(1), newcomer(2), seeds.get(2), newcomer(third));
      assertThat(Admission.enter(newcomer(1), false, seeds, answers).cluster().isPresent())
          .isEqualTo(third == 3);
    }
  }

  /** Without an explanation, an operator might delete a directory that is still needed. */
  @Test
  void aWaitingNodeReportsWhatIsMissing() {
    List<RaftMember> members = List.of(member(1), member(2), member(3));
    List<Endpoint> seeds = members.stream().map(RaftMember::node).toList();
    Map<Endpoint, NodeStatus> second = Map.of(seeds.get(1), newcomer(2));
    assertThat(Admission.whyNoLeader(newcomer(1), 0, members, seeds, Map.of()))
        .isEqualTo(
            "Waiting for %s or %s: a leader needs the votes of 2 of the 3 replicas"
                .formatted(seeds.get(1), seeds.get(2)));
    NodeStatus renewed = status(new RaftMember("new", seeds.get(0)), Set.of());
    assertThat(Admission.whyNoLeader(renewed, 0, members, seeds, second))
        .startsWith("Waiting for " + seeds.get(2) + ", which may have data")
        .endsWith(
            seeds.get(0)
                + " came back with a new or damaged disk and cannot vote. Do not delete any data directory");
    assertThat(Admission.whyNoLeader(status(member(1), Set.of(0)), 0, members, seeds, second))
        .isEqualTo(Admission.whyNoLeader(renewed, 0, members, seeds, second));
    NodeStatus replaced = status(new RaftMember("other", seeds.get(1)), Set.of());
    assertThat(Admission.whyNoLeader(renewed, 0, members, seeds, Map.of(seeds.get(1), replaced)))
        .startsWith("No leader can be elected")
        .endsWith("see herald cluster detach");
    String soon = "Waiting for the replicas to elect a leader";
    assertThat(Admission.whyNoLeader(newcomer(1), 0, members, seeds, second)).isEqualTo(soon);
    Map<Endpoint, NodeStatus> all = Map.of(seeds.get(1), newcomer(2), seeds.get(2), newcomer(3));
    assertThat(Admission.whyNoLeader(renewed, 0, members, seeds, all)).isEqualTo(soon);
  }

  private static NodeStatus newcomer(int number) {
    return status(member(number), Set.of());
  }

  private static NodeStatus status(RaftMember self, Set<Integer> quarantined) {
    return new NodeStatus(
        "herald",
        self,
        "",
        0,
        Optional.empty(),
        Optional.empty(),
        List.of(),
        quarantined,
        Map.of(),
        0,
        Set.of(),
        "");
  }

  private static RaftMember member(int number) {
    return new RaftMember("disk" + number, new Endpoint("10.0.0." + number, 4550));
  }

  /** Otherwise the test of all rules would prove little. */
  @ParameterizedTest
  @EnumSource(Fault.class)
  void theSimulationFindsEachFault(Fault fault) {
    for (long seed = fault.seed; seed < 10_000; seed++) {
      try {
        var unused = run(seed, Set.of(fault));
      } catch (AssertionError found) {
        System.out.printf("%s: found in cluster %d%n", fault, seed);
        return;
      }
    }
    throw new AssertionError(fault + " has no consequences");
  }
}
