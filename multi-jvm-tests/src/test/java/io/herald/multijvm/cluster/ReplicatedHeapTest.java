package io.herald.multijvm.cluster;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.harness.HeraldLauncher;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.StartsCluster;
import io.herald.multijvm.operations.MonitoringTest;
import io.herald.testkit.Await;
import io.herald.testkit.Volume;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The memory used by Raft and the store must scale with the heap size. */
@Tag("long")
@Tag("campaign")
@HeraldOnly("has no replication")
@StartsCluster
class ReplicatedHeapTest {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final int HEAP_MEBIBYTES = 256;
  private static final int TOTAL_MEBIBYTES = Volume.of(16, 10 * HEAP_MEBIBYTES);
  private static final int PUBLISHERS = 4;

  @Test
  void aClusterHandlesTenTimesItsHeapInMessages() throws Exception {
    // It sends gigabytes through TLS, for which only C2 has fast code.
    List<String> command =
        HeraldLauncher.java(
            LaunchOptions.defaults()
                .withMaxHeapMebibytes(HEAP_MEBIBYTES)
                .withJavaOption("-XX:TieredStopAtLevel=4"));
    command.add("io.herald.apps.Main");
    ClusterShape shape = ClusterShape.THREE_REPLICATED.with(List.of("--min-free-space=0"));
    try (TestCluster cluster = TestCluster.start(shape, command)) {
      cluster.nodes().get(0).http().change("/topic/create?topic=t");
      cluster.nodes().get(0).http().change("/channel/create?topic=t&channel=c");
      publishHalf(cluster);
      cluster.nodes().get(2).kill9();
      publishHalf(cluster);
      cluster.recover();
      cluster.awaitSettled();
      MonitoringTest.assertPrometheusWatches(
          cluster.nodes().stream().map(ClusterNode::process).toList(),
          MonitoringTest.NOT_WITH_REPLICATION);
    }
  }

  private static void publishHalf(TestCluster cluster) throws Exception {
    publishQuarter(
        cluster, "/mpub?topic=t", "%099d\n".formatted(0).repeat(9000).getBytes(US_ASCII));
    publishQuarter(cluster, "/pub?topic=t", new byte[1 << 20]);
  }

  private static void publishQuarter(TestCluster cluster, String path, byte[] body)
      throws Exception {
    int bytesEach = (TOTAL_MEBIBYTES / 4 / PUBLISHERS) << 20;
    List<Callable<Void>> publishers = new ArrayList<>();
    for (int n = 0; n < PUBLISHERS; n++) {
      ClusterNode node = cluster.nodes().get(n % 2);
      publishers.add(
          () -> {
            for (int sent = 0; sent < bytesEach; sent += body.length) {
              Await.until(node::logTail, LIMIT, () -> node.http().post(path, body).status() == 200);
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
}
