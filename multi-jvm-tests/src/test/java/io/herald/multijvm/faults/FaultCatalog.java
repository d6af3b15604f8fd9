package io.herald.multijvm.faults;

import static io.herald.multijvm.faults.harness.ClusterShape.FIVE_REPLICATED;
import static io.herald.multijvm.faults.harness.ClusterShape.ONE_POWERED;
import static io.herald.multijvm.faults.harness.ClusterShape.THREE_LOCAL_PARTED;
import static io.herald.multijvm.faults.harness.ClusterShape.THREE_REPLICATED_PARTED;
import static io.herald.multijvm.faults.harness.ClusterShape.THREE_REPLICATED_TIMED;
import static io.herald.multijvm.faults.harness.ClusterShape.THREE_SHARDED_PARTED;
import static io.herald.multijvm.faults.harness.ClusterShape.TWO_SHARDED_PARTED;

import io.herald.multijvm.faults.Scenario.Step;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.history.Limits;
import io.herald.multijvm.faults.load.Workload.Plan;
import io.herald.testkit.Volume;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/** All rounds. Those with the same shape are adjacent, so that they share their nodes. */
final class FaultCatalog {
  /** A topic in each Raft group, so that every leader has load. */
  private static final Plan PLAN = new Plan(3, 1, Volume.of(300, 1000), 200, false);

  /** One node has no leaders that each need a topic. */
  private static final Plan ONE_TOPIC = new Plan(1, 1, Volume.of(100, 1000), 200, false);

  /** The rounds of {@link OneNodeFaultsTest}. */
  static final List<Fault> ONE_NODE =
      List.of(
          new Scenario(
              "clients and crashes",
              ONE_POWERED,
              ONE_TOPIC,
              Limits.DEFAULT,
              List.of(
                  ClientFaults::loseConsumers,
                  ClientFaults::misbehave,
                  AdminStorm::strike,
                  NodeFaults::restartOne)),
          power(
              "power cuts",
              PowerFaults.SLOW_DISK,
              PowerFaults.FAILED_FSYNCS,
              PowerFaults.COMPRESSING));

  static final Fault INDEPENDENT_NODES =
      round("network", THREE_LOCAL_PARTED, NetworkFaults::isolateAll);

  static final Fault REPLICA_DISKS =
      replicaDisks(
          "disks",
          ReplicaDiskFaults::slowDown,
          ReplicaDiskFaults::hangFollower, // the previous fault has left a node without groups
          ReplicaDiskFaults::hangLeader,
          ReplicaDiskFaults::failFollower,
          ReplicaDiskFaults::failFsyncs,
          ReplicaDiskFaults::cutAll);

  static final Fault REPLICA_NODES =
      round(
          "nodes and network",
          THREE_REPLICATED_PARTED,
          NodeFaults::pauseUntilReplaced,
          NetworkFaults::isolate,
          NetworkFaults::cutLink,
          NetworkFaults::loseLargePackets,
          NetworkFaults::blockRaftPort,
          NetworkFaults::blockClusterPort,
          NodeFaults::loseQuorum);

  static final Fault CASSANDRA =
      round(
          "nodes, network and Cassandra",
          THREE_SHARDED_PARTED,
          NodeFaults::pauseUntilReplaced,
          NetworkFaults::isolate,
          NetworkFaults::cutLink,
          CassandraFaults::cutOne,
          CassandraFaults::cutAll,
          NodeFaults::killOneByOne);

  /** The rounds of {@link FaultsTest}. */
  private static final List<Fault> CLUSTERS =
      List.of(INDEPENDENT_NODES, REPLICA_DISKS, REPLICA_NODES, CASSANDRA);

  /** Also runs on a cluster that had to form without CPU time. */
  static final Fault STARVATION =
      new Scenario(
          "CPU starvation",
          ClusterShape.THREE_REPLICATED,
          Plan.LIGHT,
          Limits.DEFAULT,
          List.of(NodeFaults::starve));

  private static final List<Fault> ONLY_IN_CAMPAIGNS =
      List.of(
          round("pauses and crashes", ONE_POWERED, NodeFaults::pauseBriefly, NodeFaults::killAll),
          power("failed writes", PowerFaults.FAILED_WRITES, PowerFaults.READ_ONLY),
          power("full disk", PowerFaults.FULL_DISK, PowerFaults.CRASH, PowerFaults.ANY_CHANGE),
          power("starting and stopping", PowerFaults.STARTING, PowerFaults.STOPPING),
          processes(
              THREE_LOCAL_PARTED,
              NodeFaults::killOneByOne,
              NodeFaults::pauseUntilReplaced,
              ClientFaults::loseConsumers),
          replicaDisks("equally slow disks", ReplicaDiskFaults::slowDownAll),
          round("lost disk", THREE_REPLICATED_PARTED, NodeFaults::loseOne),
          processes(THREE_REPLICATED_PARTED, NetworkFaults::loseOneWay, NetworkFaults::reset),
          round(
              "firewalls",
              THREE_REPLICATED_PARTED,
              NetworkFaults::rejectLink,
              NetworkFaults::blockInbound),
          round(
              "delay",
              THREE_REPLICATED_PARTED,
              NetworkFaults::delayLeader,
              NetworkFaults::delayAll),
          replicaDisks(
              "random disk faults",
              ReplicaDiskFaults::stutter,
              ReplicaDiskFaults::failLeader,
              ReplicaDiskFaults::failSomeFsyncs,
              RaftLogFaults::damageAfterKill,
              RaftLogFaults::damageAfterPowerCut,
              ReplicaDiskFaults::cutAllAtAnyChange),
          processes(
              THREE_SHARDED_PARTED,
              NetworkFaults::blockClusterPort,
              NetworkFaults::delayAll,
              NetworkFaults::loseOneWay,
              CassandraFaults::pause,
              CassandraFaults::kill),
          round("halves", TWO_SHARDED_PARTED, NetworkFaults::cutInHalf),
          processes(FIVE_REPLICATED, NodeFaults::restartEachWithoutOne),
          new Scenario(
              "clocks apart",
              THREE_REPLICATED_TIMED,
              PLAN,
              withClocksApart(Limits.DEFAULT),
              List.of(NodeFaults::skewClock)),
          STARVATION);

  private FaultCatalog() {}

  /** The rounds of {@link FaultCampaignTest}. */
  static List<Fault> all() {
    return Stream.of(ONE_NODE, CLUSTERS, ONLY_IN_CAMPAIGNS)
        .flatMap(List::stream)
        .sorted(Comparator.comparing(fault -> fault.shape().name()))
        .toList();
  }

  private static Fault round(String name, ClusterShape shape, Step... steps) {
    return new Scenario(name, shape, PLAN, Limits.DEFAULT, List.of(steps));
  }

  /** Crashes, pauses and restarts, among other faults. */
  private static Fault processes(ClusterShape shape, Step... others) {
    Stream<Step> usual =
        Stream.of(
            NodeFaults::killOne,
            NodeFaults::killAll,
            NodeFaults::pauseBriefly,
            NodeFaults::restartEach);
    return round("processes", shape, Stream.concat(usual, Stream.of(others)).toArray(Step[]::new));
  }

  /** The messages are large, so that segments and the commit log roll. */
  private static Fault power(String name, Step... steps) {
    Plan plan = new Plan(2, 1, 100, 8000, true);
    return new Scenario(name, ONE_POWERED, plan, PowerFaults.LIMITS, List.of(steps));
  }

  private static Fault replicaDisks(String name, Step... steps) {
    return new Scenario(name, THREE_REPLICATED_PARTED, PLAN, PowerFaults.LIMITS, List.of(steps));
  }

  private static Limits withClocksApart(Limits usual) {
    return new Limits(
        usual.settle(),
        usual.late(),
        usual.recovery(),
        usual.duplicateShare(),
        usual.residentBytes(),
        Duration.ofSeconds(2L * NodeFaults.APART_SECONDS));
  }
}
