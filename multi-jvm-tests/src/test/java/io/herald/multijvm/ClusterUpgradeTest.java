package io.herald.multijvm;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.faults.harness.ClusterProbe;
import io.herald.multijvm.faults.harness.NodeAddresses;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/**
 * Upgrades and then grows a cluster that commit 85935321 created, in which the metadata group still
 * holds messages. {@code -Dherald.legacy=PATH}, the {@code herald} script of that commit, writes
 * the archive again if it has been deleted.
 */
@Tag("long")
@HeraldOnly("has no replication")
@StartsCluster
class ClusterUpgradeTest {
  private static final String LEGACY = "herald.legacy";
  private static final Path ARCHIVE = StoredData.RESOURCES.resolve("cluster-85935321.zip");
  private static final Duration LIMIT = Duration.ofMinutes(3);
  private static final Pattern READY = Pattern.compile("(?m)^READY");
  private static final int NODES = 3;
  private static final int MESSAGES = 10;
  private static final int FINISHED = 4;

  /** The data directories contain the cluster addresses. These are outside FreePort's range. */
  private static final int FIRST_PORT = 18_590;

  /** Consecutive hash codes, so each of six groups gets one of these topics. */
  private static final List<String> TOPICS =
      IntStream.range(0, 6).mapToObj(n -> "old" + n).toList();

  private final List<NodeAddresses> addresses =
      IntStream.rangeClosed(0, NODES)
          .mapToObj(node -> NodeAddresses.onLoopback(FIRST_PORT + 2 * node))
          .toList();
  private final List<ChildProcess> processes = new ArrayList<>();
  @TempDir private Path directory;

  @AfterEach
  void killAll() {
    processes.forEach(ChildProcess::kill9);
  }

  @Test
  void aClusterKeepsItsDataAndGrows() throws Exception {
    StoredData data = StoredData.unpack(ARCHIVE, directory);
    for (int node = 0; node < NODES; node++) {
      processes.add(BrokerProcess.spawn(data.atItsTime(options(node))));
    }
    awaitDataGroups(3);
    for (String topic : TOPICS) {
      expectAll(0, topic, "upgraded");
    }

    processes.add(BrokerProcess.spawn(data.atItsTime(options(NODES))));
    awaitDataGroups(6);
    processes.get(0).kill9(); // the other replicas must be complete
    for (String topic : TOPICS) {
      expectAll(NODES, topic, "grown");
    }
    assertThat(processes).flatMap(ChildProcess::traced).isEmpty();
  }

  private LaunchOptions options(int node) {
    LaunchOptions options =
        addresses
            .get(node)
            .in(LaunchOptions.defaults())
            .withMaxHeapMebibytes(256)
            .withDataPath(directory.resolve("node" + node))
            .withHerald("--store", "replicated")
            .withHerald("--node-name", "node" + node)
            .withHerald("--cluster-failure-after", "8s")
            .withHerald("--dedup-window", "24h");
    for (String seed : clusterAddresses(NODES)) {
      options = options.withHerald("--cluster-seed", seed);
    }
    return options;
  }

  private List<String> clusterAddresses(int count) {
    return addresses.stream().limit(count).map(each -> NodeAddresses.text(each.cluster())).toList();
  }

  private HttpProbe http(int node) {
    return new HttpProbe(addresses.get(node).http());
  }

  private void awaitReady() throws Exception {
    for (ChildProcess process : processes) {
      process.awaitLine(READY, LIMIT);
    }
  }

  private void awaitDataGroups(int count) throws Exception {
    awaitReady();
    ClusterProbe admin = new ClusterProbe(http(0), new HttpProbe(addresses.get(0).lookupHttp()));
    admin.awaitDataGroups(count);
    admin.awaitSettled(clusterAddresses(processes.size()));
    assertThat(admin.groups().get(0).path("holds_messages").asText()).isEqualTo("false");
  }

  private void expectAll(int node, String topic, String channel) throws Exception {
    assertThat(publish(node, topic, "0", Duration.ZERO).header("Herald-Duplicate"))
        .contains("true");
    publish(node, topic, channel, Duration.ZERO);
    Set<String> expected = new TreeSet<>(List.of("due", "upgraded", channel));
    IntStream.range(FINISHED, MESSAGES).forEach(n -> expected.add(Integer.toString(n)));
    try (ClusterConsumer consumer =
        new ClusterConsumer(addresses.get(node).tcp(), topic, channel, MESSAGES)) {
      assertThat(consumer.finishUntil(expected, ReceivedMessage::text)).isEqualTo(expected);
    }
    String peek = "/channel/peek?state=deferred&topic=" + topic + "&channel=" + channel;
    Await.until(
        "one message is still deferred",
        LIMIT,
        () -> http(node).get(peek).json(),
        json -> json.path("messages").size() == 1);
  }

  /** The body is also the deduplication key. */
  private HttpProbe.Response publish(int node, String topic, String body, Duration delay)
      throws Exception {
    String path = "/pub?topic=" + topic + "&once=" + body + "&defer=" + delay.toMillis();
    return Await.until(
        path + " succeeds",
        LIMIT,
        () -> http(node).post(path, body),
        response -> response.status() == 200);
  }

  @Test
  @EnabledIfSystemProperty(named = LEGACY, matches = ".+")
  void writeCluster() throws Exception {
    for (int node = 0; node < NODES; node++) {
      processes.add(
          BrokerProcess.spawn(options(node).withCommand(List.of(System.getProperty(LEGACY)))));
    }
    awaitReady();
    for (String topic : TOPICS) {
      finishSome(topic);
    }
    http(0).awaitStoredCursors();
    for (String topic : TOPICS) {
      publish(0, topic, "due", StoredData.DOWNTIME.dividedBy(2));
      publish(0, topic, "not-due", Duration.ofDays(1));
      for (int n = FINISHED; n < MESSAGES; n++) {
        publish(0, topic, Integer.toString(n), Duration.ZERO);
      }
    }
    killAll(); // the stores may lag behind the Raft logs
    StoredData.pack(directory, ARCHIVE);
  }

  private void finishSome(String topic) throws Exception {
    List<String> channels = List.of("upgraded", "grown");
    http(0).change("/topic/create?topic=" + topic);
    for (String channel : channels) {
      http(0).change("/channel/create?topic=" + topic + "&channel=" + channel);
    }
    for (int n = 0; n < FINISHED; n++) {
      publish(0, topic, Integer.toString(n), Duration.ZERO);
    }
    for (String channel : channels) {
      try (NsqConnection consumer = NsqConnection.open(addresses.get(0).tcp())) {
        consumer.sub(topic, channel);
        consumer.rdy(FINISHED);
        for (int n = 0; n < FINISHED; n++) {
          consumer.fin(consumer.delivery().id());
        }
        consumer.cls(); // its response confirms all earlier commands
      }
    }
  }
}
