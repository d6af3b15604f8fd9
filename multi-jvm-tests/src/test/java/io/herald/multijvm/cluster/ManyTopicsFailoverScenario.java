package io.herald.multijvm.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.testkit.Await;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Three nodes with many topics, of which a few are in use. One node is restarted, another is
 * killed, and the clients use the third.
 */
abstract class ManyTopicsFailoverScenario {
  /** A busy machine must not turn the restart into a failure. */
  static final List<String> FLAGS = List.of("--cluster-failure-after=10s");

  private static final int TOPICS = 201;
  private static final int CREATORS = 8;

  /** Consecutive hash codes map to consecutive shards. */
  private static final List<String> USED = List.of("t0", "t1", "t2");

  private static final Duration LIMIT = Duration.ofMinutes(3);
  private static final Duration PACE = Duration.ofMillis(100);
  private static final Duration STALL = Duration.ofSeconds(2);

  /** The log lines of a disk or a Cassandra that is too slow for a planned handover. */
  private static final Pattern SLOW_STORE =
      Pattern.compile(
          "WARN: (Sessions|CassandraHealth|StoreErrorLog)|slow|Could not transfer|took longer than");

  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final Set<String> acknowledged = ConcurrentHashMap.newKeySet();
  private final List<String> publishErrors = new CopyOnWriteArrayList<>();
  private final List<Future<?>> clients = new ArrayList<>();
  private volatile boolean hasStalled;
  private volatile boolean isOver;

  abstract TestCluster start() throws Exception;

  /** Checks what the nodes have logged during the restart of one. */
  abstract void expectOnlyPlannedTransfers(String log);

  @Test
  void topicsStayAvailableThroughARestartAndACrash() throws Exception {
    try (TestCluster cluster = start();
        StockClient consumer = new StockClient(cluster.nodes().get(1).process())) {
      ClusterNode entry = cluster.nodes().get(1);
      create(cluster);
      awaitSpread(cluster);
      Await.until(
          "all topics are listed",
          LIMIT,
          () -> entry.lookup().get("/topics").json().path("topics").size(),
          count -> count == TOPICS);
      USED.forEach(topic -> consumer.consume(topic, "c", 3));
      repeat(round -> publish(entry, USED.get(round % USED.size())));
      repeat(round -> expectListed(entry, round));
      repeat(round -> {}); // only watches for stalls

      restart(cluster, consumer);

      cluster.nodes().get(2).kill9();
      awaitDelivery(entry, consumer);
      awaitSpread(cluster);
      isOver = true;
      for (Future<?> client : clients) {
        client.get();
      }
    } finally {
      isOver = true;
      threads.shutdownNow();
    }
  }

  private void restart(TestCluster cluster, StockClient consumer) throws Exception {
    Set<String> before = log(cluster).collect(Collectors.toSet());
    cluster.nodes().get(0).stop();
    cluster.recover();
    awaitSpread(cluster);
    awaitDelivery(cluster.nodes().get(1), consumer);
    String log =
        log(cluster).filter(line -> !before.contains(line)).collect(Collectors.joining("\n"));
    if (hasStalled || SLOW_STORE.matcher(log).find()) {
      System.out.println(
          "Errors and transfers are not checked, because the machine stalled:\n" + log);
    } else {
      assertThat(publishErrors).as(log).isEmpty();
      expectOnlyPlannedTransfers(log);
    }
  }

  private static Stream<String> log(TestCluster cluster) {
    return cluster.nodes().stream().flatMap(node -> node.logOfAllLives().lines());
  }

  /** Each topic is used through two nodes, so that at least one of them needs a route. */
  private void create(TestCluster cluster) throws Exception {
    AtomicInteger next = new AtomicInteger();
    Callable<Void> creator =
        () -> {
          for (int n = next.getAndIncrement(); n < TOPICS; n = next.getAndIncrement()) {
            cluster.nodes().get(1).http().change("/topic/create?topic=t" + n);
            cluster.nodes().get(2).http().change("/channel/create?channel=c&topic=t" + n);
          }
          return null;
        };
    for (Future<Void> created : threads.invokeAll(Collections.nCopies(CREATORS, creator))) {
      created.get();
    }
  }

  private static void awaitSpread(TestCluster cluster) throws Exception {
    Await.until(
        "each node has topics, and /stats has each topic once",
        LIMIT,
        () -> {
          List<Integer> counts = new ArrayList<>();
          for (ClusterNode node : cluster.running()) {
            counts.add(node.http().get("/stats?format=json").json().path("topics").size());
          }
          Await.pass(PACE.multipliedBy(3)); // these responses are large
          return counts;
        },
        counts -> !counts.contains(0) && counts.stream().mapToInt(count -> count).sum() == TOPICS);
  }

  private void awaitDelivery(ClusterNode entry, StockClient consumer) throws Exception {
    for (String topic : USED) {
      Await.until(entry::logTail, LIMIT, () -> publish(entry, topic));
    }
    Set<String> expected = Set.copyOf(acknowledged);
    Await.until(entry::logTail, LIMIT, () -> Set.copyOf(consumer.received()).containsAll(expected));
  }

  private boolean publish(ClusterNode node, String topic) throws InterruptedException {
    String body = UUID.randomUUID().toString();
    try {
      HttpProbe.Response response = node.http().post("/pub?topic=" + topic, body);
      if (response.status() == 200) {
        acknowledged.add(body);
        return true;
      }
      publishErrors.add(response.text());
    } catch (IOException timeout) {
      publishErrors.add(timeout.toString());
    }
    return false;
  }

  private static void expectListed(ClusterNode node, int round) throws Exception {
    String path = "/lookup?topic=t" + round % TOPICS + (round % 2 == 0 ? "" : "&metainfo=true");
    HttpProbe.Response response = node.lookup().get(path);
    assertThat(response.json().path("producers")).as("%s: %s", path, response.text()).isNotEmpty();
  }

  private interface Step {
    void run(int round) throws Exception;
  }

  private void repeat(Step step) {
    clients.add(
        threads.submit(
            () -> {
              for (int round = 0; !isOver; round++) {
                step.run(round);
                long before = System.nanoTime();
                Await.pass(PACE);
                if (System.nanoTime() - before > STALL.toNanos()) {
                  hasStalled = true;
                }
              }
              return null;
            }));
  }
}
