package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.Namespaces;
import java.util.List;

/**
 * Damages the network around a leader, while clients can reach all nodes. Every node that is still
 * connected to a majority must serve all topics, and all nodes must do so soon after healing.
 */
record NetworkFault(String name, ClusterShape shape, Harm harm) implements Fault {
  private static final int RESET_PERCENT = 3;

  /** Damages the network, and returns the nodes that must keep serving. */
  interface Harm {
    List<ClusterNode> strike(Stage stage, ClusterNode leader) throws Exception;
  }

  static NetworkFault isolation(ClusterShape shape) {
    return new NetworkFault("26 isolated node", shape, NetworkFault::isolate);
  }

  static NetworkFault blockedRaftPort(ClusterShape shape) {
    return new NetworkFault(
        "27 blocked Raft port",
        shape,
        (stage, leader) -> blockPort(stage, leader, leader.clusterPort() + 1));
  }

  static NetworkFault blockedClusterPort(ClusterShape shape) {
    return new NetworkFault(
        "28 blocked cluster port",
        shape,
        (stage, leader) -> blockPort(stage, leader, leader.clusterPort()));
  }

  static NetworkFault cutLink(ClusterShape shape) {
    return new NetworkFault("29 cut link", shape, NetworkFault::cut);
  }

  static NetworkFault oneWayLoss(ClusterShape shape) {
    return new NetworkFault("30 one-way loss", shape, NetworkFault::loseOneWay);
  }

  static NetworkFault resets(ClusterShape shape) {
    return new NetworkFault("31 TCP resets", shape, NetworkFault::reset);
  }

  @Override
  public void strike(Stage stage) throws Exception {
    Availability availability = new Availability(stage);
    availability.expectThrough(stage.cluster().nodes(), "before the fault");
    ClusterNode leader = stage.cluster().anyOwner(stage.random());
    stage.during(
        name + ", " + leader,
        () -> {
          List<ClusterNode> serving = harm.strike(stage, leader);
          availability.expectThrough(serving, "after " + name);
          stage.go(4000, 10_000);
          availability.expectThrough(serving, "during " + name);
          stage.cluster().network().heal();
          availability.expectHealed();
          stage.cluster().awaitUp();
        });
    stage.go(1500, 3500);
  }

  private static List<ClusterNode> isolate(Stage stage, ClusterNode leader) throws Exception {
    List<ClusterNode> others = stage.cluster().others(leader);
    for (ClusterNode other : others) {
      dropBothWays(stage, leader, other);
    }
    new Availability(stage).expectThrough(others, "after the isolation");
    new Availability(stage).expectRefusal(leader);
    return others;
  }

  /** A firewall blocks connections to the port, and sometimes also those to other nodes' ports. */
  private static List<ClusterNode> blockPort(Stage stage, ClusterNode leader, int port)
      throws Exception {
    boolean isOutgoingToo = stage.random().nextBoolean();
    stage.history().note(isOutgoingToo ? "both directions" : "incoming connections only");
    stage.cluster().network().blockPort(leader.index(), port, isOutgoingToo);
    return stage.cluster().others(leader);
  }

  /** Both ends still form a majority with the third node, so all nodes must serve. */
  private static List<ClusterNode> cut(Stage stage, ClusterNode leader) throws Exception {
    dropBothWays(stage, leader, PowerFault.any(stage.cluster().others(leader), stage));
    return stage.cluster().nodes();
  }

  private static void dropBothWays(Stage stage, ClusterNode one, ClusterNode other)
      throws Exception {
    stage.cluster().network().drop(one.index(), other.index(), 100);
    stage.cluster().network().drop(other.index(), one.index(), 100);
  }

  /** Drops some or all of the packets that the leader either sends or receives. */
  private static List<ClusterNode> loseOneWay(Stage stage, ClusterNode leader) throws Exception {
    Namespaces network = stage.cluster().network();
    int percent = PowerFault.any(List.of(10, 100), stage);
    boolean isOutgoing = stage.random().nextBoolean();
    stage.history().note(percent + "% of " + (isOutgoing ? "sent" : "received") + " packets");
    List<ClusterNode> others = stage.cluster().others(leader);
    for (ClusterNode other : others) {
      if (isOutgoing) {
        network.drop(leader.index(), other.index(), percent);
      } else {
        network.drop(other.index(), leader.index(), percent);
      }
    }
    return others;
  }

  /** The node's own connections break so often that its clients may have to use another node. */
  private static List<ClusterNode> reset(Stage stage, ClusterNode leader) throws Exception {
    for (ClusterNode other : stage.cluster().others(leader)) {
      stage.cluster().network().reset(other.index(), leader.index(), RESET_PERCENT);
    }
    return stage.cluster().others(leader);
  }
}
