package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.testkit.Await;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;

/** Faults of the network between nodes, while clients can reach all of them. */
final class NetworkFaults {
  private static final int RESET_PERCENT = 3;

  /** Delays in one direction. */
  private static final Duration SLOW_LINK = Duration.ofMillis(200);

  private static final Duration BETWEEN_REGIONS = Duration.ofMillis(40);
  private static final Duration MOVE_LIMIT = Duration.ofMinutes(2);

  /** Longer than a node waits for other seeds before it starts a cluster. */
  private static final int APART_MILLIS = 12_000;

  /** Damages the network, and returns the nodes that must keep serving. */
  private interface Harm {
    List<ClusterNode> strike(ClusterNode leader, List<ClusterNode> others) throws Exception;
  }

  private NetworkFaults() {}

  private static void aroundLeader(Stage stage, String name, Harm harm) throws Exception {
    Availability availability = new Availability(stage);
    ClusterNode leader = stage.anyLeader();
    Map<String, Long> before = availability.elections();
    stage.during(
        name + " at " + leader,
        () -> {
          List<ClusterNode> serving = harm.strike(leader, stage.cluster().others(leader));
          availability.expectThrough(serving, "after " + name);
          stage.linger(4000, 10_000);
          availability.expectThrough(serving, "during " + name);
          availability.expectFewElections(before, name);
          heal(stage);
        });
  }

  private static void heal(Stage stage) throws Exception {
    stage.cluster().network().heal();
    new Availability(stage).expectHealed();
    stage.cluster().awaitUp();
  }

  static void isolate(Stage stage) throws Exception {
    aroundLeader(
        stage,
        "isolation",
        (leader, others) -> {
          for (ClusterNode other : others) {
            dropBothWays(stage, leader, other);
          }
          new Availability(stage).expectThrough(others, "after the isolation");
          new Availability(stage).expectRejection(leader);
          return others;
        });
  }

  /** Both ends still reach the third node, so all nodes must serve. */
  static void cutLink(Stage stage) throws Exception {
    aroundLeader(
        stage,
        "a cut link",
        (leader, others) -> {
          dropBothWays(stage, leader, stage.any(others));
          new Availability(stage).expectNoSpareVoter();
          return stage.cluster().nodes();
        });
  }

  /** A firewall resets every connection between the leader and one other node. */
  static void rejectLink(Stage stage) throws Exception {
    aroundLeader(
        stage,
        "a rejected link",
        (leader, others) -> {
          ClusterNode other = stage.any(others);
          stage.cluster().network().reset(leader.index(), other.index(), 100);
          stage.cluster().network().reset(other.index(), leader.index(), 100);
          return stage.cluster().nodes();
        });
  }

  /** The leader loses only large packets, so its heartbeats arrive but its entries do not. */
  static void loseLargePackets(Stage stage) throws Exception {
    String lost = stage.variant("all", "sent", "received");
    aroundLeader(
        stage,
        "the loss of " + lost + " large packets",
        (leader, others) -> {
          for (ClusterNode other : others) {
            if (!lost.equals("received")) {
              stage.cluster().network().dropLarge(leader.index(), other.index());
            }
            if (!lost.equals("sent")) {
              stage.cluster().network().dropLarge(other.index(), leader.index());
            }
          }
          new Availability(stage).expectRejection(leader);
          return others;
        });
  }

  /** A leader behind a slow link must hand over its partitions, and still serves its clients. */
  static void delayLeader(Stage stage) throws Exception {
    aroundLeader(
        stage,
        "a slow link",
        (leader, others) -> {
          stage.cluster().network().delay(leader.index(), SLOW_LINK);
          Await.until(
              "its partitions have left", MOVE_LIMIT, leader::partitions, left -> left == 0);
          return stage.cluster().nodes();
        });
  }

  /** All nodes are equally far apart, which is no reason to move a leader. One then crashes. */
  static void delayAll(Stage stage) throws Exception {
    Availability availability = new Availability(stage);
    for (ClusterNode node : stage.cluster().nodes()) {
      stage.cluster().network().delay(node.index(), BETWEEN_REGIONS);
    }
    stage.go(20_000, 25_000); // outside a fault window, so elections count as unplanned
    availability.expectThrough(stage.cluster().nodes(), "with delay");
    NodeFaults.killOne(stage);
    stage.during("the end of the delay", () -> heal(stage));
  }

  private static void dropBothWays(Stage stage, ClusterNode one, ClusterNode other)
      throws IOException {
    stage.cluster().network().drop(one.index(), other.index(), 100);
    stage.cluster().network().drop(other.index(), one.index(), 100);
  }

  static void blockRaftPort(Stage stage) throws Exception {
    aroundLeader(
        stage,
        "a blocked Raft port",
        (leader, others) -> {
          blockPort(stage, leader, leader.clusterPort() + 1);
          return others;
        });
  }

  static void blockClusterPort(Stage stage) throws Exception {
    aroundLeader(
        stage,
        "a blocked cluster port",
        (leader, others) -> {
          if (blockPort(stage, leader, leader.clusterPort())) {
            new Availability(stage).expectNotReady(leader);
          }
          return others;
        });
  }

  /** The leader accepts no connections from other nodes. Its own publishers must get an error. */
  static void blockInbound(Stage stage) throws Exception {
    aroundLeader(
        stage,
        "blocked inbound ports",
        (leader, others) -> {
          stage.cluster().network().blockPort(leader.index(), leader.clusterPort(), false);
          stage.cluster().network().blockPort(leader.index(), leader.clusterPort() + 1, false);
          new Availability(stage).expectThrough(others, "after the ports were blocked");
          new Availability(stage).expectPublishErrors(leader);
          return others;
        });
  }

  /** Returns whether the node cannot use this port of the other nodes either. */
  private static boolean blockPort(Stage stage, ClusterNode node, int port) throws IOException {
    boolean isOutgoingToo = stage.variant(true, false);
    stage.history().note(isOutgoingToo ? "both directions" : "incoming connections only");
    stage.cluster().network().blockPort(node.index(), port, isOutgoingToo);
    return isOutgoingToo;
  }

  /** Drops some or all of the packets that the leader either sends or receives. */
  static void loseOneWay(Stage stage) throws Exception {
    int percent = stage.variant(100, 10);
    boolean isOutgoing = stage.variant(true, false);
    aroundLeader(
        stage,
        "the loss of " + percent + "% of " + (isOutgoing ? "sent" : "received") + " packets",
        (leader, others) -> {
          for (ClusterNode other : others) {
            ClusterNode from = isOutgoing ? leader : other;
            ClusterNode to = isOutgoing ? other : leader;
            stage.cluster().network().drop(from.index(), to.index(), percent);
          }
          return others;
        });
  }

  /** The node's own connections break so often that its clients may have to use another node. */
  static void reset(Stage stage) throws Exception {
    aroundLeader(
        stage,
        "TCP resets",
        (leader, others) -> {
          for (ClusterNode other : others) {
            stage.cluster().network().reset(other.index(), leader.index(), RESET_PERCENT);
          }
          return others;
        });
  }

  /** Isolates independent nodes from each other. Each keeps serving, and they reconnect. */
  static void isolateAll(Stage stage) throws Exception {
    Availability availability = new Availability(stage);
    long begin = System.currentTimeMillis();
    stage.during(
        "isolation of all",
        () -> {
          blockAll(stage);
          for (ClusterNode node : stage.cluster().nodes()) {
            Await.until(node + " is alone", node::membersUp, count -> count == 1);
          }
          stage.linger(5000, 15_000);
          availability.expectThrough(stage.cluster().nodes(), "while isolated");
          heal(stage);
        });
    availability.expectSteadySince(begin);
  }

  private static void blockAll(Stage stage) throws IOException {
    for (ClusterNode from : stage.cluster().nodes()) {
      for (ClusterNode to : stage.cluster().others(from)) {
        stage.cluster().network().block(from.index(), to.index());
      }
    }
  }

  /**
   * Isolates two nodes that both reach Cassandra. Each topic stays available through its leader.
   * They form one cluster again after healing, even if the first seed restarts while it is cut off.
   */
  static void cutInHalf(Stage stage) throws Exception {
    List<ClusterNode> nodes = stage.cluster().nodes();
    FutureTask<Void> restart =
        new FutureTask<>(
            () -> {
              stage.cluster().startMissing();
              return null;
            });
    stage.during(
        "cut in half",
        () -> {
          if (stage.random().nextBoolean()) {
            nodes.get(0).kill9();
          }
          blockAll(stage);
          new Thread(restart, "restart").start();
          stage.go(APART_MILLIS, APART_MILLIS + 2000);
          new Availability(stage).expectThroughAny(nodes, "while cut in half");
          stage.cluster().network().heal();
          restart.get();
          heal(stage);
        });
  }
}
