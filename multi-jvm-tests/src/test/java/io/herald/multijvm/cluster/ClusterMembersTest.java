package io.herald.multijvm.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.Expect;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.StartsCluster;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Tests three nodes that join and leave: how each reports the membership, and how one request sets
 * the log level on all of them.
 */
@HeraldOnly("knows no other nsqd")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Tag("long")
@StartsCluster
class ClusterMembersTest {
  private static final Duration LIMIT = Duration.ofSeconds(60);
  private static final String TOPICS = "logger=io.herald.broker.topic";

  private final List<String> addresses = new ArrayList<>();
  private final List<Path> dataPaths = new ArrayList<>();
  private final Map<Integer, BrokerProcess> nodes = new TreeMap<>();

  @BeforeAll
  void startAllSeedLast() throws Exception {
    for (int node = 0; node < 3; node++) {
      addresses.add(FreePort.address());
      dataPaths.add(WorkDirectory.create());
    }
    List<CompletableFuture<Void>> starts = new ArrayList<>();
    for (int node = 2; node > 0; node--) {
      int number = node;
      starts.add(CompletableFuture.runAsync(() -> startUnchecked(number, 0)));
    }
    start(0);
    starts.forEach(CompletableFuture::join);
  }

  @AfterAll
  void clear() throws IOException {
    for (BrokerProcess node : nodes.values()) {
      node.close();
    }
    for (Path dataPath : dataPaths) {
      WorkDirectory.delete(dataPath);
    }
  }

  @Test
  void oneRequestSetsTheLogLevelOfAllNodes() throws Exception {
    expectMembers(0, 1, 2);
    HttpProbe.Response set = nsqd(0).put("/config/log_level?cluster=true&" + TOPICS, "debug");

    assertThat(set.status()).isEqualTo(200);
    assertThat(set.json().path("answers")).hasSize(3).allMatch(level -> level.asInt() == 1);
    for (int node : nodes.keySet()) {
      assertThat(nsqd(node).get("/config/log_level?" + TOPICS).text()).isEqualTo("1");
      assertThat(nsqd(node).get("/config/log_level").text()).isEqualTo("2");
      assertThat(nodes.get(node).logged("audit: who=- what=\"PUT /config/log_level\""))
          .last()
          .asString()
          .contains(" query=\"logger=io.herald.broker.topic\" value=\"debug\" from=127.0.0.1");
    }
    HttpProbe.Response reset = nsqd(1).put("/config/log_level?cluster=true&" + TOPICS, "reset");
    assertThat(reset.json().path("answers")).hasSize(3).allMatch(level -> level.asInt() == 2);
  }

  @Test
  void aHungNodeIsReportedAndTheOthersChangeTheirLogLevel() throws Exception {
    expectMembers(0, 1, 2);
    // The node may still apply this when it resumes, so no other test depends on this logger.
    String target = "/config/log_level?cluster=true&logger=io.herald.broker.statsd";
    nodes.get(2).pause();
    HttpProbe.Response set = nsqd(0).put(target, "warn");
    nodes.get(2).resume();

    assertThat(set.status()).isEqualTo(207);
    assertThat(set.json().path("answers")).hasSize(2).allMatch(level -> level.asInt() == 3);
    assertThat(set.json().path("problems")).hasSize(1);
    Await.until("all answer again", () -> nsqd(0).put(target, "reset").status() == 200);
  }

  @Test
  void aDeadNodeIsListedUntilItIsRemoved() throws Exception {
    expectMembers(0, 1, 2);
    nodes.remove(2).kill9();
    for (int watcher : List.of(0, 1)) {
      Await.until(
          "node " + watcher + " misses node 2",
          LIMIT,
          () -> member(watcher, 2),
          node -> !isReachable(node));
    }
    assertThat(remove("node1")).as("it is running").isEqualTo(409);
    Await.until(
        "node 2 is lost", LIMIT, () -> status(member(0, 2)), status -> status.equals("lost"));
    assertThat(metric(0, "herald_cluster_unreachable_members")).isEqualTo("1.0");
    JsonNode overview = new HttpProbe(nodes.get(0).console()).get("/view/overview").json();
    assertThat(overview.at("/silent/0/name").asText()).isEqualTo("node2");
    assertThat(nsqd(0).get("/stats?format=json&cluster=true").status())
        .as("its topics are missing")
        .isEqualTo(207);
    assertThat(nsqd(0).get("/topic/describe?topic=unheard-of&cluster=true").status())
        .as("any topic may be on it")
        .isEqualTo(502);
    assertThat(remove("node2")).isEqualTo(200);
    expectMembers(0, 1);
    assertThat(remove("node2")).as("no node knows it").isEqualTo(404);

    start(2, 0);
    expectMembers(0, 1, 2);
  }

  /** The seed node of the others was itself started without a seed. */
  @Test
  @Order(Integer.MAX_VALUE) // it leaves a node stopped
  void nodesLeaveAndRejoinInAnyOrder() throws Exception {
    expectMembers(0, 1, 2);
    drainFirstNode();
    expectMembers(1, 2);
    nodes.remove(2).kill9();

    start(0);
    assertThat(member(0, 2).path("name").asText())
        .as("missed since the last run")
        .isEqualTo("node2");
    assertThat(isReachable(member(0, 2))).isFalse();
    addresses.set(2, FreePort.address()); // like a restarted container, which is listed once
    start(2, 0);
    expectMembers(0, 1, 2);

    List<JsonNode> unreachable = new ArrayList<>();
    nodes.get(2).signalTerminate();
    Await.until(
        "node 2 is gone",
        LIMIT,
        () -> known(2),
        seen -> {
          seen.stream().filter(node -> !isReachable(node)).forEach(unreachable::add);
          return seen.isEmpty();
        });
    assertThat(nodes.remove(2).awaitEnd(LIMIT)).isZero();
    assertThat(unreachable).as("leaving is not failing").isEmpty();
    expectMembers(0, 1);
  }

  private void drainFirstNode() throws Exception {
    HttpProbe leaving = lookup(0);
    assertThat(leaving.get("/ready").status()).isEqualTo(200);
    try (NsqConnection consumer = NsqConnection.open(nodes.get(0).tcp())) {
      consumer.sub("topic", "channel");
      consumer.pub("topic", "in flight while the node drains");
      consumer.rdy(1);
      ReceivedMessage inFlight = consumer.delivery();

      assertThat(leaving.post("/cluster/drain").status()).isEqualTo(200);
      Expect.response(consumer, "CLOSE_WAIT");
      HttpProbe.Response ready = leaving.get("/ready");
      assertThat(ready.status()).isEqualTo(503);
      assertThat(ready.json().at("/problems/drain").asText()).isEqualTo("is stopping");
      assertThat(leaving.get("/alive").status()).isEqualTo(200);
      consumer.fin(inFlight.id());
      Expect.closed(consumer);
    }
    assertThat(nodes.remove(0).awaitEnd(LIMIT)).isZero();
  }

  private int remove(String node) throws Exception {
    return lookup(0).post("/cluster/remove?node=" + node).status();
  }

  private void startUnchecked(int node, int seed) {
    try {
      start(node, seed);
    } catch (Exception failure) {
      throw new IllegalStateException(failure);
    }
  }

  private void start(int node, int... seeds) throws Exception {
    LaunchOptions options =
        LaunchOptions.defaults()
            .withDataPath(dataPaths.get(node))
            .withMaxHeapMebibytes(256)
            .withHerald("--node-name", "node" + node)
            .withHerald("--inactive-producer-timeout", "6s")
            .withHerald("--cluster-address", addresses.get(node));
    for (int seed : seeds) {
      options = options.withHerald("--cluster-seed", addresses.get(seed));
    }
    BrokerProcess started = BrokerProcess.start(options);
    synchronized (nodes) {
      nodes.put(node, started);
    }
  }

  /**
   * Waits until every running node lists exactly these members as up and reachable, with their
   * addresses.
   */
  private void expectMembers(Integer... expected) throws Exception {
    for (int asked : nodes.keySet()) {
      Await.until(
          () -> List.of(expected) + " as seen by node " + asked + ": " + nodes.get(asked).logTail(),
          LIMIT,
          () -> areMembers(asked, List.of(expected)));
    }
  }

  private boolean areMembers(int asked, List<Integer> expected) throws Exception {
    JsonNode cluster = cluster(asked);
    boolean all = cluster.path("members").size() == expected.size();
    for (int node : expected) {
      JsonNode member = member(cluster, node);
      all &=
          status(member).equals("up")
              && member.path("reachable").asBoolean()
              && member.path("name").asText().equals("node" + node)
              && member
                  .path("lookup_http_address")
                  .asText()
                  .endsWith(":" + nodes.get(node).lookupHttp().getPort());
    }
    return all;
  }

  /** The entries that nodes 0 and 1 have for another node, if any. */
  private List<JsonNode> known(int node) throws Exception {
    List<JsonNode> known = new ArrayList<>(List.of(member(0, node), member(1, node)));
    known.removeIf(JsonNode::isMissingNode);
    return known;
  }

  private static String status(JsonNode member) {
    return member.path("status").asText();
  }

  private String metric(int node, String name) throws Exception {
    return nsqd(node)
        .get("/metrics")
        .text()
        .lines()
        .filter(line -> line.startsWith(name + " "))
        .map(line -> line.substring(name.length() + 1))
        .collect(Collectors.joining());
  }

  private static boolean isReachable(JsonNode member) {
    return member.path("reachable").asBoolean(true);
  }

  private JsonNode member(int asked, int node) throws Exception {
    return member(cluster(asked), node);
  }

  private JsonNode member(JsonNode cluster, int node) {
    for (JsonNode member : cluster.path("members")) {
      if (member.path("address").asText().equals(addresses.get(node))) {
        return member;
      }
    }
    return cluster.path("no such member");
  }

  private JsonNode cluster(int asked) throws Exception {
    return lookup(asked).get("/cluster").json();
  }

  private HttpProbe lookup(int node) {
    return new HttpProbe(nodes.get(node).lookupHttp());
  }

  private HttpProbe nsqd(int node) {
    return new HttpProbe(nodes.get(node).http());
  }
}
