package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterShape;
import java.util.ArrayList;
import java.util.List;

/** All faults, grouped by cluster shape so that each cluster starts only once. */
final class FaultCatalog {
  /** The faults of the short profile. */
  static final List<Entry> SHORT =
      List.of(
          new Entry(new Nothing(ClusterShape.ONE), 3, 8_000),
          new Entry(new LostConsumers(ClusterShape.ONE), 1, 8_000),
          new Entry(new AdminStorm(ClusterShape.ONE), 2, 15_000),
          new Entry(new Pause(ClusterShape.ONE), 1, 8_000),
          new Entry(new KillAll(ClusterShape.ONE), 2, 15_000),
          new Entry(new RollingStop(ClusterShape.ONE), 1, 8_000),
          new Entry(new RudeClients(ClusterShape.ONE_PROXIED), 2, 8_000),
          new Entry(new KillOne(ClusterShape.THREE_LOCAL), 1, 10_000),
          new Entry(new LeaveAndJoin(ClusterShape.THREE_LOCAL), 1, 10_000),
          new Entry(new KillAllButOne(ClusterShape.THREE_LOCAL), 1, 10_000),
          new Entry(new KillAll(ClusterShape.FIVE_REPLICATED), 1, 10_000),
          new Entry(NetworkFault.isolation(ClusterShape.THREE_REPLICATED_PARTED), 1, 10_000),
          new Entry(NetworkFault.blockedRaftPort(ClusterShape.THREE_REPLICATED_PARTED), 1, 10_000),
          new Entry(NetworkFault.cutLink(ClusterShape.THREE_REPLICATED_PARTED), 1, 10_000),
          new Entry(new LostQuorum(ClusterShape.THREE_REPLICATED_PARTED), 1, 10_000),
          new Entry(new KillOne(ClusterShape.THREE_SHARDED), 1, 10_000),
          new Entry(new Zombie(ClusterShape.THREE_SHARDED), 1, 10_000),
          new Entry(new RollingStop(ClusterShape.THREE_SHARDED), 1, 10_000),
          new Entry(new CutFromCassandra(ClusterShape.THREE_SHARDED), 1, 10_000),
          new Entry(new KillCassandra(ClusterShape.THREE_SHARDED), 1, 10_000));

  /** The additional faults of the long profile. */
  private static final List<Entry> LONGER =
      List.of(
          new Entry(new KillOne(ClusterShape.THREE_ALONE), 4, 30_000),
          new Entry(new KillAll(ClusterShape.THREE_LOCAL), 2, 30_000),
          new Entry(new Zombie(ClusterShape.THREE_LOCAL), 1, 10_000),
          new Entry(new RollingStop(ClusterShape.THREE_LOCAL), 1, 10_000),
          new Entry(new Pause(ClusterShape.THREE_LOCAL), 3, 30_000),
          new Entry(new LostConsumers(ClusterShape.THREE_LOCAL), 2, 20_000),
          new Entry(new Partitions(ClusterShape.THREE_LOCAL_PARTED), 3, 20_000),
          new Entry(new CutAndHeal(ClusterShape.THREE_LOCAL_PARTED), 2, 20_000),
          new Entry(new KillAllButOne(ClusterShape.TWO_LOCAL), 2, 20_000),
          new Entry(new KillAllButOne(ClusterShape.FIVE_LOCAL), 1, 20_000),
          new Entry(new Nothing(ClusterShape.THREE_SHARDED), 1, 8_000),
          new Entry(new KillAll(ClusterShape.THREE_SHARDED), 1, 10_000),
          new Entry(new KillAllButOne(ClusterShape.THREE_SHARDED), 1, 10_000),
          new Entry(new Pause(ClusterShape.THREE_SHARDED), 2, 10_000),
          new Entry(new PauseCassandra(ClusterShape.THREE_SHARDED), 2, 10_000),
          new Entry(new LeaveAndJoin(ClusterShape.THREE_SHARDED), 1, 10_000),
          new Entry(new Partitions(ClusterShape.THREE_SHARDED_PARTED), 3, 20_000),
          new Entry(NetworkFault.blockedClusterPort(ClusterShape.THREE_SHARDED_PARTED), 1, 10_000),
          new Entry(NetworkFault.cutLink(ClusterShape.THREE_SHARDED_PARTED), 1, 10_000),
          new Entry(new Nothing(ClusterShape.THREE_REPLICATED), 20, 10_000),
          new Entry(new KillOne(ClusterShape.THREE_REPLICATED), 2, 10_000),
          new Entry(new KillAll(ClusterShape.THREE_REPLICATED), 2, 10_000),
          new Entry(new Pause(ClusterShape.THREE_REPLICATED), 2, 10_000),
          new Entry(new Zombie(ClusterShape.THREE_REPLICATED), 1, 10_000),
          new Entry(new RollingStop(ClusterShape.THREE_REPLICATED), 1, 10_000),
          new Entry(new LoseOneNode(ClusterShape.THREE_REPLICATED), 2, 10_000),
          new Entry(new CpuStarvation(ClusterShape.THREE_REPLICATED), 1, 10_000),
          new Entry(new KillOne(ClusterShape.FIVE_REPLICATED), 1, 10_000),
          new Entry(new DegradedRollingStop(ClusterShape.FIVE_REPLICATED), 1, 10_000),
          new Entry(new RollingStop(ClusterShape.FIVE_REPLICATED), 1, 10_000),
          new Entry(new Partitions(ClusterShape.THREE_REPLICATED_PARTED), 3, 20_000),
          new Entry(
              NetworkFault.blockedClusterPort(ClusterShape.THREE_REPLICATED_PARTED), 2, 10_000),
          new Entry(NetworkFault.oneWayLoss(ClusterShape.THREE_REPLICATED_PARTED), 2, 10_000),
          new Entry(NetworkFault.resets(ClusterShape.THREE_REPLICATED_PARTED), 2, 10_000),
          new Entry(ReplicaDiskFault.CUT_ALL, 3, 10_000),
          new Entry(ReplicaDiskFault.FAIL_FSYNCS, 3, 10_000),
          new Entry(ReplicaDiskFault.SLOW, 1, 10_000),
          new Entry(ReplicaDiskFault.HANGING, 1, 10_000),
          new Entry(new ClocksApart(ClusterShape.THREE_REPLICATED_TIMED), 2, 10_000),
          new Entry(new Halves(ClusterShape.TWO_SHARDED_PARTED), 2, 10_000));

  private FaultCatalog() {}

  /** All faults of the long profile. */
  static List<Entry> all() {
    List<Entry> all = new ArrayList<>(SHORT);
    all.addAll(LONGER);
    return all;
  }

  /**
   * A fault and the size of one round.
   *
   * @param strikes the minimum number of injections
   * @param acknowledged the minimum number of messages to verify
   */
  record Entry(Fault fault, int strikes, long acknowledged) {}
}
