package io.herald.multijvm.cluster;

import static org.assertj.core.api.Assertions.catchThrowable;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.StartsCluster;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** A stock client keeps working when a replicated cluster loses the leader of its topic. */
@HeraldOnly("has no such store")
@StartsCluster
class ClusterSmokeTest {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final String TOPIC = "orders";

  @Test
  void acknowledgedMessagesAreDeliveredAfterTheLeaderIsKilled() throws Exception {
    try (TestCluster cluster = TestCluster.start(ClusterShape.THREE_REPLICATED)) {
      HttpProbe first = cluster.nodes().get(0).http();
      first.change("/topic/create?topic=" + TOPIC);
      first.change("/channel/create?channel=live&topic=" + TOPIC);
      first.change("/channel/create?channel=late&topic=" + TOPIC);
      ClusterNode leader = leader(cluster);
      BrokerProcess survivor = cluster.others(leader).get(0).process();
      try (StockClient live = new StockClient(survivor).consume(TOPIC, "live", 10);
          StockClient late = new StockClient(survivor)) {
        publish(survivor, bodies(0, 50));
        awaitReceived(live, bodies(0, 50));
        leader.kill9();
        publish(survivor, bodies(50, 100));
        awaitReceived(live, bodies(0, 100));
        awaitReceived(late.consume(TOPIC, "late", 10), bodies(0, 100));
      }
    }
  }

  private static ClusterNode leader(TestCluster cluster) throws Exception {
    HttpProbe lookup = cluster.nodes().get(0).lookup();
    List<Integer> ports =
        Await.until(
            "lookup names the leader",
            LIMIT,
            () -> HttpProbe.producersOf(TOPIC, lookup.get("/nodes").json()),
            found -> found.size() == 1);
    return cluster.nodes().stream()
        .filter(node -> ports.contains(node.tcp().getPort()))
        .findAny()
        .orElseThrow();
  }

  /** Retries, because publishes may fail during a failover. */
  private static void publish(BrokerProcess node, List<String> bodies) {
    Await.until(
        "the messages are acknowledged",
        LIMIT,
        () -> {
          try (StockClient publisher = new StockClient(node)) {
            return catchThrowable(() -> publisher.publish(TOPIC, bodies));
          }
        },
        Objects::isNull);
  }

  private static void awaitReceived(StockClient consumer, List<String> bodies) {
    Await.until("all are received", LIMIT, consumer::received, seen -> seen.containsAll(bodies));
  }

  private static List<String> bodies(int from, int to) {
    return IntStream.range(from, to).mapToObj(n -> "order " + n).toList();
  }
}
