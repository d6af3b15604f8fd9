package io.herald.multijvm.faults.harness;

import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Which nodes a fault needs.
 *
 * @param nodeCount how many
 * @param isJoined false: they do not know of each other
 * @param isProxied true: clients reach each node through a {@link FaultProxy}
 * @param hasCassandra true: one Cassandra keeps everything, and each node reaches it through a
 *     proxy of its own
 * @param isInNamespaces true: each node has a network of its own that can be cut; root only
 * @param isOnPowerDisk true: each keeps its data on a {@link PowerDisk}
 * @param hasOwnClocks true: each has an {@link OwnClock}
 * @param flags more flags for each node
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
  /** A silent node is downed about 6 s after it was heard last. */
  private static final List<String> QUICK_DOWNING =
      List.of("--cluster-failure-after=3s", "--cluster-stable-after=3s");

  /**
   * A silent node's partitions are taken about 9 s after it was heard last, and one that comes back
   * soon gets some. With leases of 4 s, nodes lost them now and then in a build, because Cassandra
   * has the processor to share.
   */
  private static final List<String> QUICK_TAKEOVER =
      List.of(
          "--cluster-failure-after=3s",
          "--cluster-stable-after=3s",
          "--lease-duration=6s",
          "--rebalance-interval=2s");

  private static final String COPIES = "--store=replicated";

  /** One node with the embedded store. */
  public static final ClusterShape ONE =
      new ClusterShape("one node", 1, false, false, false, false, List.of());

  /** The same; clients go through a proxy. */
  public static final ClusterShape ONE_PROXIED =
      new ClusterShape("one node behind a proxy", 1, false, true, false, false, List.of());

  /**
   * One node that loses nothing when the power of its disk is cut. In each round it begins several
   * segments and deletes some.
   */
  public static final ClusterShape ONE_POWERED =
      new ClusterShape(
          "one node",
          1,
          false,
          false,
          false,
          false,
          true,
          false,
          List.of(
              "--durability=power",
              "--segment-bytes=1MiB",
              "--retention-age=0s",
              "--retention-check-interval=200ms"));

  /** Three nodes with stores of their own, which do not know of each other, as nsqds do. */
  public static final ClusterShape THREE_ALONE =
      new ClusterShape("three nodes alone", 3, false, false, false, false, List.of());

  /** Three nodes with stores of their own that find each other: placement local. */
  public static final ClusterShape THREE_LOCAL =
      new ClusterShape("three local nodes", 3, true, false, false, false, QUICK_DOWNING);

  /** Two of them. */
  public static final ClusterShape TWO_LOCAL =
      new ClusterShape("two local nodes", 2, true, false, false, false, QUICK_DOWNING);

  /** Five of them. */
  public static final ClusterShape FIVE_LOCAL =
      new ClusterShape("five local nodes", 5, true, false, false, false, QUICK_DOWNING);

  /** One node that keeps everything in Cassandra. */
  public static final ClusterShape ONE_CASSANDRA =
      new ClusterShape("one node on Cassandra", 1, false, false, true, false, List.of());

  /** Two nodes that keep everything in Cassandra; a partition moves only when its node ends. */
  public static final ClusterShape TWO_SHARDED =
      new ClusterShape(
          "two sharded nodes",
          2,
          true,
          false,
          true,
          false,
          List.of("--cluster-stable-after=3s", "--lease-duration=6s", "--rebalance-interval=1h"));

  /** Three nodes that keep everything in Cassandra: placement sharded. */
  public static final ClusterShape THREE_SHARDED =
      new ClusterShape("three sharded nodes", 3, true, false, true, false, QUICK_TAKEOVER);

  /** The same, each in a network namespace. */
  public static final ClusterShape THREE_LOCAL_PARTED =
      new ClusterShape("three local nodes, apart", 3, true, false, false, true, QUICK_DOWNING);

  /** The same, each in a network namespace. */
  public static final ClusterShape THREE_SHARDED_PARTED =
      new ClusterShape("three sharded nodes, apart", 3, true, false, true, true, QUICK_TAKEOVER);

  /** Two of them. */
  public static final ClusterShape TWO_SHARDED_PARTED =
      new ClusterShape("two sharded nodes, apart", 2, true, false, true, true, QUICK_TAKEOVER);

  /** Three nodes, each with a copy of everything. */
  public static final ClusterShape THREE_COPIES =
      new ClusterShape("three copies", 3, true, false, false, false, List.of(COPIES));

  /** Five nodes that share three copies of everything. */
  public static final ClusterShape FIVE_COPIES =
      new ClusterShape("five nodes, three copies", 5, true, false, false, false, List.of(COPIES));

  /** Three copies, each in a network namespace. */
  public static final ClusterShape THREE_COPIES_PARTED =
      new ClusterShape("three copies, apart", 3, true, false, false, true, List.of(COPIES));

  /** The same, each on a disk of its own, whose power can be cut. */
  public static final ClusterShape THREE_COPIES_POWERED =
      new ClusterShape(
          "three copies, power can be cut",
          3,
          true,
          false,
          false,
          false,
          true,
          false,
          List.of(COPIES, "--segment-bytes=1MiB", "--cluster-failure-after=8s"));

  /** The same, each with a clock of its own. */
  public static final ClusterShape THREE_COPIES_TIMED =
      new ClusterShape(
          "three copies, own clocks", 3, true, false, false, false, false, true, List.of(COPIES));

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

  /** The same with more flags for each node. */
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

  /** Whether all nodes have the same topics, so that any of them can take over. */
  public boolean isShared() {
    return hasCassandra || keepsCopies();
  }

  /** Whether each message is on the disks of several nodes. */
  public boolean keepsCopies() {
    return flags.contains(COPIES);
  }

  /** Why this machine cannot have such nodes; empty if it can. */
  public Optional<String> obstacle() {
    if (isInNamespaces && !Namespaces.arePossible()) {
      return Optional.of("only root may make network namespaces");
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
