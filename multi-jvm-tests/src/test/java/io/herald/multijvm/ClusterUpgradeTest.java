package io.herald.multijvm;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.faults.harness.ClusterProbe;
import io.herald.multijvm.faults.harness.NodeAddresses;
import io.herald.testkit.Await;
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
import org.junit.jupiter.api.io.TempDir;

/**
 * Upgrades a cluster that commit 85935321 created, in which the metadata group still holds
 * messages. Each topic had the messages 0 to 9, of which four were finished, and two deferred ones.
 */
@Tag("long")
@HeraldOnly("has no replication")
@StartsCluster
class ClusterUpgradeTest {
  private static final Path ARCHIVE = StoredData.RESOURCES.resolve("cluster-85935321.zip");
  private static final Duration LIMIT = Duration.ofMinutes(3);
  private static final Pattern READY = Pattern.compile("(?m)^READY");
  private static final int NODES = 3;
  private static final int MESSAGES = 10;
  private static final int FINISHED = 4;
  private static final String CHANNEL = "upgraded";

  /** The data directories contain the cluster addresses. These are outside FreePort's range. */
  private static final int FIRST_PORT = 18_590;

  /** Consecutive hash codes, so every group has some of these topics. */
  private static final List<String> TOPICS =
      IntStream.range(0, 6).mapToObj(n -> "old" + n).toList();

  private final List<NodeAddresses> addresses =
      IntStream.range(0, NODES)
          .mapToObj(node -> NodeAddresses.onLoopback(FIRST_PORT + 2 * node))
          .toList();
  private final HttpProbe http = new HttpProbe(addresses.get(0).http());
  private final List<ChildProcess> processes = new ArrayList<>();
  @TempDir private Path directory;

  @AfterEach
  void killAll() {
    processes.forEach(ChildProcess::kill9);
  }

  @Test
  void aClusterKeepsItsData() throws Exception {
    StoredData data = StoredData.unpack(ARCHIVE, directory);
    for (int node = 0; node < NODES; node++) {
      processes.add(BrokerProcess.spawn(data.atItsTime(options(node))));
    }
    for (ChildProcess process : processes) {
      process.awaitLine(READY, LIMIT);
    }
    ClusterProbe admin = new ClusterProbe(http, new HttpProbe(addresses.get(0).lookupHttp()));
    admin.awaitDataGroups(NODES);
    admin.awaitSettled(clusterAddresses());
    assertThat(admin.groups().get(0).path("holds_messages").asText()).isEqualTo("false");
    for (String topic : TOPICS) {
      expectAll(topic);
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
            .with("--busy-poll=false")
            .withHerald("--store", "replicated")
            .withHerald("--node-name", "node" + node)
            .withHerald("--cluster-failure-after", "8s")
            .withHerald("--dedup-window", "24h");
    for (String seed : clusterAddresses()) {
      options = options.withHerald("--cluster-seed", seed);
    }
    return options;
  }

  private List<String> clusterAddresses() {
    return addresses.stream().map(each -> NodeAddresses.text(each.cluster())).toList();
  }

  private void expectAll(String topic) throws Exception {
    assertThat(publish(topic, "0").header("Herald-Duplicate")).contains("true");
    publish(topic, "new");
    Set<String> expected = new TreeSet<>(List.of("due", "new"));
    IntStream.range(FINISHED, MESSAGES).forEach(n -> expected.add(Integer.toString(n)));
    try (ClusterConsumer consumer =
        new ClusterConsumer(addresses.get(0).tcp(), topic, CHANNEL, MESSAGES)) {
      assertThat(consumer.finishUntil(expected, ReceivedMessage::text)).isEqualTo(expected);
    }
    String peek = "/channel/peek?state=deferred&topic=" + topic + "&channel=" + CHANNEL;
    Await.until(
        "one message is still deferred",
        LIMIT,
        () -> http.get(peek).json(),
        json -> json.path("messages").size() == 1);
  }

  /** The body is also the deduplication key. */
  private HttpProbe.Response publish(String topic, String body) throws Exception {
    String path = "/pub?topic=" + topic + "&once=" + body;
    return Await.until(
        path + " succeeds",
        LIMIT,
        () -> http.post(path, body),
        response -> response.status() == 200);
  }
}
