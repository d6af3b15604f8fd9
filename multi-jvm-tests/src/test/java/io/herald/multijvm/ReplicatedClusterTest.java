package io.herald.multijvm;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;

/**
 * Grows one node into a three-node cluster with {@code --store=replicated}, and checks that
 * messages survive permanent node loss. Finally, a fourth node joins and the first one leaves.
 */
@HeraldOnly("keeps messages on one machine")
@StartsCluster
class ReplicatedClusterTest {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final String BULK = "bulk";
  private static final int NODES = 3;
  private static final int MESSAGES = 30;
  private static final int HEAP_MEBIBYTES = 256;
  private static final int PUBLISHERS = 4;

  private final List<String> seeds =
      IntStream.range(0, NODES).mapToObj(node -> seed()).collect(Collectors.toList());
  private final BrokerProcess[] nodes = new BrokerProcess[NODES + 1];
  private final Set<String> acknowledged = new TreeSet<>();
  private Path files;

  private boolean isBulk;

  private static String seed() {
    return "127.0.0.1:" + FreePort.pairOnLoopback().getPort();
  }

  @BeforeEach
  void startAll(TestInfo test) throws Exception {
    isBulk = test.getTags().contains(BULK);
    files = WorkDirectory.create();
    storeOnOneMachine();
    List<CompletableFuture<Void>> starts = new ArrayList<>();
    for (int node = 0; node < NODES; node++) {
      int each = node; // a single node never becomes ready
      starts.add(CompletableFuture.runAsync(() -> start(each), task -> new Thread(task).start()));
      Await.until(
          () -> "the first node does not bring its data",
          LIMIT,
          () -> Files.exists(files.resolve("node0/raft")));
    }
    starts.forEach(CompletableFuture::join);
  }

  @AfterEach
  void stopAll() throws IOException {
    for (BrokerProcess node : nodes) {
      if (node != null) {
        node.close();
      }
    }
    WorkDirectory.delete(files);
  }

  /**
   * Every disk is below the nodes' free space target, so they delete whatever they can. The bulk
   * test is an exception: it sends gigabytes through TLS, for which only C2 has fast code.
   */
  private LaunchOptions options(int node) {
    return LaunchOptions.defaults()
        .withJavaOption("-XX:TieredStopAtLevel=" + (isBulk ? 4 : 1))
        .withMaxHeapMebibytes(HEAP_MEBIBYTES)
        .withHerald("--min-free-space", isBulk ? "0" : "1048576GiB")
        .withDataPath(files.resolve("node" + node));
  }

  /** Stores the data that the first node has before the others join. */
  private void storeOnOneMachine() throws Exception {
    nodes[0] = BrokerProcess.start(options(0));
    HttpProbe http = new HttpProbe(nodes[0].http());
    assertThat(http.post("/topic/create?topic=t").status()).isEqualTo(200);
    assertThat(http.post("/channel/create?topic=t&channel=c").status()).isEqualTo(200);
    publish(0, "there is one machine");
    nodes[0].signalTerminate();
    assertThat(nodes[0].awaitEnd(LIMIT)).isZero();
  }

  private void start(int node) {
    LaunchOptions options =
        options(node)
            .withHerald("--store", "replicated")
            .withHerald("--cluster-address", seeds.get(node));
    for (String seed : seeds) {
      options = options.withHerald("--cluster-seed", seed);
    }
    try {
      nodes[node] = BrokerProcess.start(options);
    } catch (Exception failure) {
      throw new AssertionError("node " + node + " does not start", failure);
    }
  }

  private void publish(int through, String round) throws Exception {
    HttpProbe http = new HttpProbe(nodes[through].http());
    for (int i = 0; i < MESSAGES; i++) {
      String text = round + " " + i;
      await(nodes[through], () -> http.post("/pub?topic=t", text).status() == 200);
      acknowledged.add(text);
    }
  }

  @Test
  void messagesSurviveAKilledMachine() throws Exception {
    publish(0, "all are there");
    HttpProbe first = new HttpProbe(nodes[0].http());
    await(nodes[0], () -> first.get("/metrics").text().contains("\nherald_in_sync_replicas 3"));
    StringBuilder metrics = new StringBuilder(); // one of the nodes has the topic
    for (int node = 0; node < NODES; node++) {
      metrics.append(new HttpProbe(nodes[node].http()).get("/metrics").text());
    }
    assertThat(MonitoringTest.missing(metrics.toString()))
        .isSubsetOf(MonitoringTest.CASSANDRA_ONLY);
    assertThat(metrics).contains("herald_raft_term{group=\"0\"}", "herald_raft_commit_index{");
    assertThat(nodes[0].logged("Raft group 0: ")).anyMatch(line -> line.contains("is the leader"));
    for (int node = 0; node < NODES; node++) {
      HttpProbe http = new HttpProbe(nodes[node].http());
      await(nodes[node], () -> http.post("/channel/create?topic=t&channel=c").status() == 200);
    }
    Await.until(
        "only its node lists the topic", LIMIT, this::nodesThatListTheTopic, count -> count == 1);

    nodes[0].kill9();
    publish(1, "the first machine is gone");
    assertThat(nodes[1].dataPath().resolve("journal").toFile().list())
        .as("each new owner continues the open segment")
        .filteredOn(log -> log.startsWith("segment"))
        .hasSize(1);
    Await.until(
        "message_count continues",
        LIMIT,
        this::messageCount,
        count -> count >= acknowledged.size());
    assertAllArrive(2);
    assertSoundCopy(0);
  }

  /** The count reported by the topic's owner after the first node has failed. */
  private long messageCount() throws Exception {
    long count = 0;
    for (int node = 1; node < NODES; node++) {
      JsonNode stats = new HttpProbe(nodes[node].http()).get("/stats?format=json").json();
      count = Math.max(count, stats.at("/topics/0/message_count").asLong());
    }
    return count;
  }

  @Test
  @Tag("long")
  void messagesSurviveLosingOneMachineAfterAnother() throws Exception {
    publish(0, "all are there");
    await(nodes[1], () -> inSyncReplicas() == NODES);
    nodes[0].kill9();
    WorkDirectory.delete(nodes[0].dataPath());
    publish(1, "the first machine is lost");
    start(0);
    await(nodes[0], () -> new HttpProbe(nodes[0].http()).get("/ready").status() == 200);

    nodes[1].kill9();
    publish(0, "the second machine is gone");

    String lost = seeds.set(1, seed()); // replaced by a machine with another address
    WorkDirectory.delete(nodes[1].dataPath());
    start(1);
    remove(lost);

    seeds.add(seed());
    start(NODES);
    publish(NODES, "a fourth machine serves clients");
    remove(seeds.get(0));
    nodes[0].kill9();
    publish(NODES, "the first machine is switched off");

    assertAllArrive(NODES);
    await(nodes[1], () -> inSyncReplicas() == NODES);
    assertSoundCopy(0);
  }

  private void remove(String node) throws Exception {
    HttpProbe lookup = new HttpProbe(nodes[2].lookupHttp());
    String target = "/cluster/remove?node=" + node;
    await(nodes[2], () -> lookup.post(target).text().contains("\"remaining_replicas\":0"));
  }

  private void assertAllArrive(int through) throws Exception {
    try (ClusterConsumer consumer = new ClusterConsumer(nodes[through], "t", "c", MESSAGES)) {
      assertThat(consumer.finishUntil(acknowledged, ReceivedMessage::text)).isEqualTo(acknowledged);
    }
  }

  private void assertSoundCopy(int stopped) throws Exception {
    HeraldTool.Result verified =
        HeraldTool.result("verify", "--data-path", nodes[stopped].dataPath().toString());
    assertThat(verified.exitCode()).as(verified.output()).isZero();
  }

  /** The memory used by Raft and the store must scale with the heap size. */
  @Test
  @Tag("long")
  @Tag(BULK)
  void aClusterHandlesTenTimesItsHeapInMessages() throws Exception {
    byte[] small = "%099d\n".formatted(0).repeat(9000).getBytes(US_ASCII);
    byte[] largest = new byte[1 << 20];
    int bytes = (10 * HEAP_MEBIBYTES / 4) << 20;
    publishAtOnce("/mpub?topic=t", small, bytes);
    publishAtOnce("/pub?topic=t", largest, bytes);
    nodes[2].kill9();
    publishAtOnce("/mpub?topic=t", small, bytes);
    publishAtOnce("/pub?topic=t", largest, bytes);
    start(2);
    await(nodes[1], () -> inSyncReplicas() == NODES);
    MonitoringTest.assertPrometheusWatches(
        List.of(nodes[0], nodes[1], nodes[2]), MonitoringTest.CASSANDRA_ONLY);
  }

  private void publishAtOnce(String target, byte[] body, int bytes) throws Exception {
    List<Callable<Void>> publishers = new ArrayList<>();
    for (int n = 0; n < PUBLISHERS; n++) {
      BrokerProcess node = nodes[n % 2];
      publishers.add(
          () -> {
            HttpProbe http = new HttpProbe(node.http());
            for (int sent = 0; sent < bytes / PUBLISHERS; sent += body.length) {
              await(node, () -> http.post(target, body).status() == 200);
            }
            return null;
          });
    }
    ExecutorService threads = Executors.newFixedThreadPool(PUBLISHERS);
    try {
      for (Future<Void> publisher : threads.invokeAll(publishers)) {
        publisher.get();
      }
    } finally {
      threads.shutdownNow();
    }
  }

  private static void await(BrokerProcess node, Await.Probe<Boolean, Exception> condition)
      throws Exception {
    Await.until(node::logTail, LIMIT, condition);
  }

  private int nodesThatListTheTopic() throws Exception {
    int count = 0;
    for (int node = 0; node < NODES; node++) {
      JsonNode stats = new HttpProbe(nodes[node].http()).get("/stats?format=json").json();
      count += stats.path("topics").size();
    }
    return count;
  }

  private long inSyncReplicas() throws Exception {
    return new HttpProbe(nodes[1].lookupHttp())
        .get("/cluster").json().findValues("replicas").stream()
            .map(replicas -> replicas.findValuesAsText("in_sync"))
            .filter(inSync -> inSync.contains("true") && !inSync.contains("false"))
            .count();
  }
}
