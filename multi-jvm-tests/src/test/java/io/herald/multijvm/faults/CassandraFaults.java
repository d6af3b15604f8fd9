package io.herald.multijvm.faults;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.FaultProxy;
import io.herald.multijvm.faults.harness.ProxyRules;
import java.util.List;

/** Nodes that cannot use Cassandra. */
final class CassandraFaults {
  private CassandraFaults() {}

  /** One node's responses from Cassandra are dropped, or its requests, or both. */
  static void cutOne(Stage stage) throws Exception {
    Availability availability = new Availability(stage);
    ClusterNode node = stage.anyLeader();
    FaultProxy way = node.wayToCassandra();
    stage.during(
        node + " is cut from Cassandra",
        () -> {
          way.rules(
              stage.variant(ProxyRules.oneWay(true), ProxyRules.oneWay(false), ProxyRules.SILENT));
          stage.linger(3000, 12_000);
          if (stage.variant(true, false)) { // otherwise the lease may outlast the fault
            availability.expectThrough(stage.cluster().others(node), "after the failover");
            availability.expectUnlisted(node);
          }
          way.cut();
          way.heal();
          stage.cluster().recover();
        });
  }

  /**
   * Cassandra hangs for longer than a lease, and then refuses connections. Only the proxies fail,
   * so other tests can share that Cassandra.
   */
  static void cutAll(Stage stage) throws Exception {
    Availability availability = new Availability(stage);
    List<ClusterNode> nodes = stage.cluster().nodes();
    stage.during(
        "all nodes are cut from Cassandra",
        () -> {
          nodes.forEach(node -> node.wayToCassandra().rules(ProxyRules.SILENT));
          availability.expectNoAcknowledgment("without Cassandra");
          stage.go(4000, 4000);
          nodes.forEach(node -> node.wayToCassandra().reject());
          for (ClusterNode node : nodes) {
            availability.expectNotReady(node);
          }
          stage.linger(0, 8000);
          nodes.forEach(node -> node.wayToCassandra().heal());
          availability.expectThrough(nodes, "when Cassandra is back");
          stage.cluster().awaitUp();
        });
  }

  static void pause(Stage stage) throws Exception {
    stage.during(
        "pause of Cassandra",
        () -> {
          stage.cluster().cassandra().pause();
          new Availability(stage).expectNoAcknowledgment("while Cassandra is paused");
          stage.go(1000, 10_000);
          stage.cluster().cassandra().resume();
          stage.cluster().recover();
        });
  }

  static void kill(Stage stage) throws Exception {
    stage.during(
        "kill -9 of Cassandra",
        () -> {
          stage.cluster().cassandra().kill9();
          stage.cluster().cassandra().restart();
          stage.cluster().recover();
        });
  }
}
