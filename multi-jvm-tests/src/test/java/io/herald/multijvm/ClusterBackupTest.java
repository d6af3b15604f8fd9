package io.herald.multijvm;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests backups of a cluster with {@code --store=replicated} in which no node has all the data. Any
 * node can create a complete backup while messages are being published.
 */
@HeraldOnly("saves a running cluster")
@Tag("long")
@StartsCluster
class ClusterBackupTest {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final int NODES = 4;
  private static final int MESSAGES = 200;
  private static final int FINISHED = 50;

  private final List<BrokerProcess> nodes = new ArrayList<>();
  private Path files;

  @BeforeEach
  void startAll() throws Exception {
    files = WorkDirectory.create();
    startCluster(NODES, "node");
  }

  @AfterEach
  void stopAll() throws IOException {
    killAll();
    WorkDirectory.delete(files);
  }

  private void killAll() throws IOException {
    for (BrokerProcess node : nodes) {
      node.close();
    }
    nodes.clear();
  }

  /** Starts {@code count} nodes in directories with this name; the first may contain data. */
  private void startCluster(int count, String name) {
    List<String> seeds =
        IntStream.range(0, count)
            .mapToObj(node -> "127.0.0.1:" + FreePort.pairOnLoopback().getPort())
            .toList();
    List<CompletableFuture<BrokerProcess>> starts = new ArrayList<>();
    for (int node = 0; node < count; node++) {
      LaunchOptions options =
          options(name + node)
              .withHerald("--store", "replicated")
              .withHerald("--cluster-failure-after", "20s") // however busy the machine is
              .withHerald("--cluster-address", seeds.get(node));
      for (String seed : seeds) {
        options = options.withHerald("--cluster-seed", seed);
      }
      LaunchOptions each = options;
      starts.add( // concurrently, regardless of the number of processors
          CompletableFuture.supplyAsync(() -> start(each), task -> new Thread(task).start()));
      Await.until(
          () -> "the first node does not start",
          LIMIT,
          () -> Files.exists(files.resolve(name + "0/raft")));
    }
    starts.forEach(started -> nodes.add(started.join()));
  }

  private LaunchOptions options(String directory) {
    return LaunchOptions.defaults()
        .withMaxHeapMebibytes(256)
        .withHerald("--min-free-space", "0")
        .withDataPath(files.resolve(directory));
  }

  private static BrokerProcess start(LaunchOptions options) {
    try {
      return BrokerProcess.start(options);
    } catch (Exception failure) {
      throw new AssertionError("a node does not start", failure);
    }
  }

  @Test
  void anyNodeBacksUpTheWholeClusterUnderLoad() throws Exception {
    HttpProbe http = new HttpProbe(nodes.get(0).http());
    http.change("/topic/create?topic=t&partition_num=8");
    http.change("/channel/create?topic=t&channel=c");
    Set<String> unfinished = new TreeSet<>();
    for (int i = 0; i < MESSAGES; i++) {
      String text = "message " + i;
      Await.until(
          nodes.get(0)::logTail, LIMIT, () -> http.post("/pub?topic=t", text).status() == 200);
      unfinished.add(text);
    }
    assertThat(nodesWithoutAll()).isPositive();
    AtomicBoolean isEnding = new AtomicBoolean();
    try (ClusterConsumer consumer = consumer(nodes.get(1))) {
      for (int i = 0; i < FINISHED; i++) { // others are in flight
        unfinished.remove(consumer.finishNext().text());
      }
      CompletableFuture<?> publisher = CompletableFuture.runAsync(() -> publish(http, isEnding));
      for (int node = 0; node < NODES; node++) {
        String address = "127.0.0.1:" + nodes.get(node).http().getPort();
        herald("backup", files.resolve("saved" + node).toString(), "--server=" + address);
      }
      isEnding.set(true);
      publisher.join();
    }
    Map<Integer, Long> issued = nextOffsets(nodes.get(0));
    killAll();
    for (int node = 0; node < NODES; node++) {
      String target = "--data-path=" + files.resolve("restored" + node);
      herald("restore", files.resolve("saved" + node).toString(), target);
      herald("verify", target);
    }
    for (int node = 1; node < NODES; node++) {
      try (BrokerProcess restored = start(options("restored" + node))) {
        assertDelivers(restored, unfinished);
      }
    }
    WorkDirectory.delete(files.resolve("restored1"));
    WorkDirectory.delete(files.resolve("restored2"));
    startCluster(3, "restored"); // a different size, seeded from the first node's data
    assertDelivers(nodes.get(2), unfinished);
    // Nodes that only replicated the backup must also treat it as restored.
    nextOffsets(nodes.get(2))
        .forEach((partition, next) -> assertThat(next).isGreaterThan(issued.get(partition)));
  }

  private static Map<Integer, Long> nextOffsets(BrokerProcess node) throws Exception {
    HttpProbe http = new HttpProbe(node.http());
    Map<Integer, Long> next = new TreeMap<>();
    Await.until(
        node::logTail,
        LIMIT,
        () -> {
          for (var each : http.get("/topic/describe?topic=t").json().path("partitions")) {
            next.put(each.path("partition").asInt(), each.path("next_offset").asLong());
          }
          return next.size() == 8;
        });
    return next;
  }

  private static void assertDelivers(BrokerProcess node, Set<String> expected) throws IOException {
    try (ClusterConsumer consumer = consumer(node)) {
      assertThat(consumer.finishUntil(expected, ReceivedMessage::text)).containsAll(expected);
    }
  }

  /**
   * The number of nodes that lack a replica of at least one Raft group. Each group has a directory.
   */
  private long nodesWithoutAll() throws IOException {
    List<Set<Path>> groups = new ArrayList<>();
    for (int node = 0; node < NODES; node++) {
      try (Stream<Path> paths = Files.list(files.resolve("node" + node + "/raft"))) {
        groups.add(
            paths.filter(Files::isDirectory).map(Path::getFileName).collect(Collectors.toSet()));
      }
    }
    long all = groups.stream().flatMap(Set::stream).distinct().count();
    return groups.stream().filter(each -> each.size() < all).count();
  }

  private static ClusterConsumer consumer(BrokerProcess node) throws IOException {
    return new ClusterConsumer(node, "t", "c", 2 * FINISHED);
  }

  private static void publish(HttpProbe http, AtomicBoolean isEnding) {
    while (!isEnding.get()) {
      try {
        http.post("/pub?topic=t", "meanwhile");
      } catch (IOException | InterruptedException failure) {
        throw new AssertionError(failure);
      }
    }
  }

  private static void herald(String... arguments) throws Exception {
    HeraldTool.Result result = HeraldTool.result(arguments);
    assertThat(result.exitCode()).as(result.output()).isZero();
  }
}
