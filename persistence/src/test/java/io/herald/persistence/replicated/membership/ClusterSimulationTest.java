package io.herald.persistence.replicated.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.persistence.replicated.membership.ClusterSimulation.Fault;
import io.herald.testkit.Volume;
import java.util.Arrays;
import java.util.IntSummaryStatistics;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

@Order(1)
class ClusterSimulationTest {
  private static final long SEED = Long.getLong("seed", 0);
  private static final int CLUSTERS =
      Integer.getInteger("herald.simulated-clusters", Volume.of(3, 20, 2000));
  private static final int FAULTY_TICKS = 150;
  private static final int SETTLING_TICKS = 200;
  private static final int NODES = Volume.of(51, 100);
  private static final int DATA_GROUPS = Volume.of(96, 192);

  @Test
  void smallClustersLoseNothingAndConvergeAfterRandomFaults() {
    Map<String, Integer> completed = new TreeMap<>();
    for (long seed = SEED; seed < SEED + CLUSTERS; seed++) {
      run(seed, Set.of()).forEach((what, count) -> completed.merge(what, count, Integer::sum));
    }
    System.out.printf("%s in %d clusters%n", completed, CLUSTERS);
    if (Volume.isReduced()) {
      return; // a few clusters do not reach every operation
    }
    assertThat(completed)
        .containsKeys(
            "detach",
            "quarantine",
            "recovery",
            "rejection",
            "removal",
            "restore",
            "return",
            "split");
    assertThat(completed.get("write")).isGreaterThan(100 * CLUSTERS);
  }

  private static Map<String, Integer> run(long seed, Set<Fault> faults) {
    ClusterSimulation cluster = ClusterSimulation.small(seed, faults);
    try {
      cluster.runWithFaults(FAULTY_TICKS);
      cluster.settle(SETTLING_TICKS);
      if (cluster.recoveries() > 0) {
        cluster.bringBack();
        cluster.settle(SETTLING_TICKS);
      }
    } catch (AssertionError e) {
      throw new AssertionError("-Dseed=" + seed + ", " + cluster, e);
    } catch (RuntimeException e) {
      throw new IllegalStateException("-Dseed=" + seed, e);
    }
    return cluster.completed();
  }

  /**
   * Otherwise the other tests would prove little. After a change of the rules, update the seeds.
   */
  @ParameterizedTest
  @EnumSource(Fault.class)
  @Tag("long")
  void theSimulationFailsWithoutEachSafeguard(Fault fault) {
    for (long seed = fault.seed; seed < fault.seed + 2000; seed++) {
      try {
        var unused = run(seed, Set.of(fault));
      } catch (AssertionError found) {
        System.out.printf("%s(%d): %s%n", fault, seed, found.getCause().getMessage());
        if (seed >= CLUSTERS) { // the fault must be the cause
          var unused = run(seed, Set.of());
        }
        return;
      }
    }
    throw new AssertionError(fault + " has no consequences");
  }

  @Test
  @Tag("long")
  void aClusterGrowsToManyNodesInThreeZonesAndRepairsItself() {
    System.out.println("-Dseed=" + SEED);
    ClusterSimulation cluster = ClusterSimulation.large(SEED, DATA_GROUPS);
    cluster.pollTicks = 8; // saves CPU time
    for (int size : IntStream.of(3, 6, 15, 51, NODES).distinct().toArray()) {
      cluster.growTo(size);
      cluster.runWithFaults(20);
      cluster.settle(2000);
      assertBalanced(cluster, 6);
    }
    assertThat(cluster.checker.groups()).hasSize(1 + DATA_GROUPS);
    assertFewRequests(cluster);
    assertRepairs(cluster);
  }

  private static void assertRepairs(ClusterSimulation cluster) {

    IntStream.of(11, 14, 17)
        .mapToObj(cluster.nodes::get)
        .toList()
        .forEach(cluster::lose); // one zone
    cluster.settle(SETTLING_TICKS);
    assertBalanced(cluster, 7);
    assertThat(cluster.completed()).doesNotContainKeys("recovery", "removal");

    cluster.bringBack();
    cluster.remove(cluster.controller().orElseThrow());
    cluster.keyBytes = SimulatedNode.DISK_BYTES / 20;
    SimulatedNode filling = cluster.nodes.get(50);
    filling.foreignBytes = SimulatedNode.DISK_BYTES * 2 / 3;
    cluster.settle(SETTLING_TICKS);
    assertThat(filling.freeBytes()).isGreaterThan(SimulatedNode.DISK_BYTES / 5);

    cluster.nodes.stream()
        .filter(node -> node.disk.replicas.containsKey(7))
        .limit(2)
        .toList()
        .forEach(cluster::lose);
    cluster.settle(SETTLING_TICKS);
    cluster.bringBack();
    cluster.settle(SETTLING_TICKS);
    assertBalanced(cluster, 7);
    assertThat(cluster.recoveries()).isEqualTo(1);
    assertThat(cluster.completed().get("rejection")).isGreaterThanOrEqualTo(2);
    assertThat(cluster.replicasMax()).isLessThanOrEqualTo(Placement.REPLICAS_MAX);
  }

  /** Keys are written equally often, so a node's share of them is its share of the messages. */
  private static void assertBalanced(ClusterSimulation cluster, int replicasMax) {
    for (ClusterMap.Group group : cluster.checker.groups()) {
      assertThat(
              cluster.nodes.stream()
                  .filter(node -> node.replica(group).isPresent())
                  .map(node -> node.zone)
                  .distinct())
          .hasSize(3);
    }
    IntSummaryStatistics replicas =
        cluster.nodes.stream().mapToInt(SimulatedNode::dataReplicas).summaryStatistics();
    long keysMax =
        cluster.nodes.stream()
            .mapToLong(
                node -> Arrays.stream(node.disk.store).filter(log -> log.serial() > 0).count())
            .max()
            .orElseThrow();
    System.out.printf(
        "%d nodes at tick %d: %d to %d replicas (peak %d), up to %d of %d keys, %s%n",
        cluster.nodes.size(),
        cluster.tick,
        replicas.getMin(),
        replicas.getMax(),
        cluster.replicasMax(),
        keysMax,
        cluster.keys,
        cluster.completed());
    assertThat(cluster.checker.groups()).hasSizeGreaterThan(cluster.nodes.size());
    assertThat(replicas.getMax()).isLessThanOrEqualTo(replicasMax);
    assertThat((double) keysMax)
        .isLessThanOrEqualTo(1.25 * 3 * cluster.keys / cluster.nodes.size());
  }

  /**
   * Only the controller's routine requests grow with the cluster. An announcement costs its sender
   * one request to each node, and each of those one request back.
   */
  private static void assertFewRequests(ClusterSimulation cluster) {
    int rounds = 3;
    int ticks = rounds * (int) PollSchedule.INTERVAL.dividedBy(PollSchedule.TICK);
    SimulatedNode controller = cluster.controller().orElseThrow();
    cluster.pollTicks = 1;
    cluster.nodes.forEach(node -> node.sentRequests = 0);
    controller.announce();
    cluster.run(ticks);
    IntSummaryStatistics sent =
        cluster.nodes.stream()
            .filter(node -> node != controller)
            .mapToInt(node -> node.sentRequests)
            .summaryStatistics();
    System.out.printf(
        "Requests in %d ticks: %s; controller %d%n", ticks, sent, controller.sentRequests);
    int neighborsMax = 2 * 6 + Placement.METADATA_VOTERS_MAX - 1;
    assertThat(sent.getMax())
        .isLessThanOrEqualTo(rounds * neighborsMax + ticks * PollSchedule.DISTANT_PER_TICK + 1);
    assertThat(controller.sentRequests).isLessThanOrEqualTo((rounds + 1) * NODES);
  }
}
