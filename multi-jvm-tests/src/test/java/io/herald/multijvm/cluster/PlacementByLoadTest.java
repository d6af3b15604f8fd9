package io.herald.multijvm.cluster;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.SharedCassandra;
import io.herald.multijvm.harness.StartsCluster;
import io.herald.testkit.Await;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Nodes on Cassandra spread idle partitions by their number, and busy ones by their load. */
@Tag("long")
@HeraldOnly("does not move topics")
@StartsCluster
class PlacementByLoadTest {
  /** Their shards are six apart, so round robin puts them on the same node. */
  private static final List<String> HOT = List.of("hotA", "hotG");

  /** Three partitions without traffic count as this much. */
  private static final int IDLE_LOAD = 30;

  private static final Pattern MOVE = Pattern.compile("rebalancing shards: .*, because ");
  private static final int BATCH = 100;
  private static final Duration PACE = Duration.ofMillis(250);
  private static final Duration LIMIT = Duration.ofMinutes(2);

  @RegisterExtension static final SharedCassandra CASSANDRA = new SharedCassandra();

  @Test
  void busyTopicsMoveApart() throws Exception {
    LaunchOptions options =
        CASSANDRA.node().withMaxHeapMebibytes(256).withHerald("--rebalance-interval", "1s");
    try (BrokerProcess first = BrokerProcess.start(options)) {
      HttpProbe http = new HttpProbe(first.http());
      HttpProbe lookup = new HttpProbe(first.lookupHttp());
      String seed = lookup.get("/cluster").json().get("self").asText();
      try (BrokerProcess second = BrokerProcess.start(options.withHerald("--cluster-seed", seed))) {
        http.change("/topic/create?topic=pair&partition_num=2");
        Await.until(
            "the partitions of an idle topic are on both nodes",
            LIMIT,
            () -> HttpProbe.producersOf("pair", lookup.get("/nodes").json()),
            ports -> ports.size() == 2);

        Await.until(
            () -> "the balancer separates " + HOT + ":\n" + first.logTail() + second.logTail(),
            LIMIT,
            () -> {
              publish(http);
              return areApart(lookup.get("/nodes").json())
                  && MOVE.matcher(first.log() + second.log()).find();
            });
        Await.until(
            "a node reports its load",
            LIMIT,
            () -> {
              publish(http);
              return lookup.get("/cluster").json().get("members").findValues("load");
            },
            loads -> loads.stream().anyMatch(load -> load.asInt() > IDLE_LOAD));
      }
    }
  }

  private static boolean areApart(JsonNode nodes) {
    List<List<Integer>> ports = HOT.stream().map(hot -> HttpProbe.producersOf(hot, nodes)).toList();
    return ports.stream().allMatch(each -> each.size() == 1) && Set.copyOf(ports).size() == 2;
  }

  /** Ignores the rejections while a topic moves. */
  private static void publish(HttpProbe http) throws Exception {
    for (String topic : HOT) {
      http.post("/mpub?topic=" + topic, "message\n".repeat(BATCH));
    }
    Await.pass(PACE);
  }
}
