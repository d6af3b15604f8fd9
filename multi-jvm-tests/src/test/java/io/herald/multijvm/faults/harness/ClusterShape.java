package io.herald.multijvm.faults.harness;

import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The cluster that a fault needs.
 *
 * @param nodeCount the number of nodes
 * @param isJoined whether the nodes form a cluster
 * @param isProxied whether clients reach each node through a {@link FaultProxy}
 * @param hasCassandra whether all data is in one Cassandra, which each node reaches through a
 *     separate proxy
 * @param isInNamespaces whether each node has a network namespace that can be cut off; requires
 *     root
 * @param isOnPowerDisk whether each node stores its data on a {@link PowerDisk}
 * @param hasOwnClocks whether each node has an {@link OwnClock}
 * @param flags additional flags for each node
 */
public record ClusterShape(
    String name,
    int nodeCount,
    boolean isJoined,
    boolean isProxied,
    boolean hasCassandra,
    boolean isInNamespaces,
    boolean isOnPowerDisk,
    boolean hasOwnClocks,
    List<String> flags) {
  /** An unresponsive node counts as unreachable 3 s after its last heartbeat. */
  private static final List<String> QUICK_DETECTION =
      List.of("--cluster-failure-after=3s", "--busy-poll=false");

  /**
   * An unresponsive node's partitions fail over about 9 s after its last heartbeat, and a node that
   * returns soon gets some back. With 4 s leases, nodes occasionally lost them during builds,
   * because Cassandra competes for the CPU.
   */
  private static final List<String> QUICK_TAKEOVER =
      List.of(
          "--cluster-failure-after=3s",
          "--lease-duration=6s",
          "--rebalance-interval=2s",
          "--busy-poll=false");

  private static final String COPIES = "--store=replicated";

  /**
   * One node behind a proxy that must lose nothing in a power cut. It soon creates several segments
   * and deletes some.
   */
  public static final ClusterShape ONE_POWERED =
      new ClusterShape(
          "one node",
          1,
          false,
          true,
          false,
          false,
          true,
          false,
          List.of(
              "--segment-bytes=1MiB", "--retention-age=0s", "--retention-check-interval=200ms"));

  /** Three independent nodes, each in a network namespace. */
  public static final ClusterShape THREE_LOCAL_PARTED =
      new ClusterShape("three local nodes, apart", 3, true, false, false, true, QUICK_DETECTION);

  /** Three nodes with the Cassandra store, each in a network namespace. */
  public static final ClusterShape THREE_SHARDED_PARTED =
      new ClusterShape("three sharded nodes, apart", 3, true, false, true, true, QUICK_TAKEOVER);

  /** Two nodes with the Cassandra store, each in a network namespace. */
  public static final ClusterShape TWO_SHARDED_PARTED =
      new ClusterShape("two sharded nodes, apart", 2, true, false, true, true, QUICK_TAKEOVER);

  /** Three nodes with the replicated store. */
  public static final ClusterShape THREE_REPLICATED =
      new ClusterShape("three replicas", 3, true, false, false, false, List.of(COPIES));

  /** Five nodes with the replicated store and three replicas of everything. */
  public static final ClusterShape FIVE_REPLICATED =
      new ClusterShape("five nodes, three replicas", 5, true, false, false, false, List.of(COPIES));

  /** Three replicated nodes, each in a network namespace and on a disk whose power can be cut. */
  public static final ClusterShape THREE_REPLICATED_PARTED =
      new ClusterShape(
          "three replicas, apart",
          3,
          true,
          false,
          false,
          true,
          true,
          false,
          List.of(COPIES, "--segment-bytes=1MiB", "--busy-poll=false"));

  /** Three replicated nodes, each with a separate clock. */
  public static final ClusterShape THREE_REPLICATED_TIMED =
      new ClusterShape(
          "three replicas, own clocks", 3, true, false, false, false, false, true, List.of(COPIES));

  public ClusterShape {
    flags = List.copyOf(flags);
  }

  private ClusterShape(
      String name,
      int nodeCount,
      boolean isJoined,
      boolean isProxied,
      boolean hasCassandra,
      boolean isInNamespaces,
      List<String> flags) {
    this(name, nodeCount, isJoined, isProxied, hasCassandra, isInNamespaces, false, false, flags);
  }

  /** Returns a copy with additional flags for each node. */
  public ClusterShape with(List<String> more) {
    List<String> all = Stream.concat(flags.stream(), more.stream()).toList();
    return new ClusterShape(
        name,
        nodeCount,
        isJoined,
        isProxied,
        hasCassandra,
        isInNamespaces,
        isOnPowerDisk,
        hasOwnClocks,
        all);
  }

  /** Whether all nodes share their topics, so that partitions can fail over to any node. */
  public boolean isShared() {
    return hasCassandra || isReplicated();
  }

  /** Whether each message is on the disks of several nodes. */
  public boolean isReplicated() {
    return flags.contains(COPIES);
  }

  /** Why this machine cannot run such a cluster; empty if it can. */
  public Optional<String> obstacle() {
    if (isInNamespaces && !Namespaces.arePossible()) {
      return Optional.of("network namespaces require root, iproute2 and nftables");
    }
    if (hasOwnClocks) {
      return OwnClock.obstacle();
    }
    return isOnPowerDisk ? PowerDisk.obstacle() : Optional.empty();
  }

  @Override
  public String toString() {
    return name;
  }
}
