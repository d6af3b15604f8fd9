package io.herald.multijvm.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.HeraldOnly;
import io.herald.multijvm.HttpProbe;
import io.herald.multijvm.IdempotentPublisher;
import io.herald.multijvm.OrderedLoad;
import io.herald.multijvm.SharedCassandra;
import io.herald.multijvm.StartsCluster;
import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.ClusterShape;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.testkit.Await;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Kills two of three nodes in quick succession, so that the partitions of two topics move to the
 * survivors and back to the restarted nodes. One topic is ordered and must stay in order. The other
 * uses deduplication keys, and each message must be stored once even when republished through other
 * nodes. Meanwhile, the surviving nodes create, pause and unpause channels.
 */
@Tag("long")
@HeraldOnly("has neither order nor deduplication keys")
@Timeout(900)
@StartsCluster
class MovingPartitionsTest {
  private static final int ORDERED_PER_PRODUCER = 400;
  private static final int KEYED = 4000;
  private static final String KEYED_TOPIC = "orders";
  private static final Duration LIMIT = Duration.ofMinutes(4);

  @RegisterExtension static final SharedCassandra CASSANDRA = new SharedCassandra();

  @Test
  void movingPartitionsPreserveOrderAndDeduplication() throws Exception {
    long seed = System.nanoTime();
    System.out.println("MovingPartitionsTest: seed " + seed);
    Random random = new Random(seed);
    try (TestCluster cluster = TestCluster.start(ClusterShape.THREE_SHARDED, CASSANDRA);
        OrderedLoad ordered =
            new OrderedLoad(ORDERED_PER_PRODUCER, choice -> any(cluster, choice), seed)) {
      create(cluster, "/topic/create?partition_num=4&topic=" + KEYED_TOPIC);
      create(cluster, "/topic/create?partition_num=4&ordered=true&topic=" + OrderedLoad.TOPIC);
      String channel = "&channel=" + OrderedLoad.CHANNEL;
      create(cluster, "/channel/create?topic=" + OrderedLoad.TOPIC + channel);
      create(cluster, "/topic/create?partition_num=4&topic=" + Operator.TOPIC);
      Operator operator = new Operator(cluster, new Random(seed));
      IdempotentPublisher keyed = new IdempotentPublisher(KEYED_TOPIC, KEYED);
      ordered.start();
      CompletableFuture<Void> whole = passUntilWhole(keyed, cluster, new Random(seed));
      Await.until("half are acknowledged", LIMIT, keyed::acknowledged, count -> count >= KEYED / 2);
      // The node with the lowest port decides which members its side removes, even after a restart.
      ClusterNode first =
          Collections.min(cluster.nodes(), Comparator.comparingInt(ClusterNode::clusterPort));
      List<ClusterNode> others = new ArrayList<>(cluster.nodes());
      others.remove(first);
      for (ClusterNode victim : List.of(first, others.get(random.nextInt(others.size())))) {
        ordered.killing();
        victim.kill9();
        cluster.awaitUp();
        cluster.recover();
      }
      ordered.assertInOrder();
      operator.assertNothingFailed();
      whole.get(LIMIT.toSeconds(), TimeUnit.SECONDS);
      keyed.passUntilWhole(() -> any(cluster, random), LIMIT);
      keyed.assertEachOnce(any(cluster, random));
    }
  }

  /**
   * Changes channels continuously, like a script that does not retry. A change is reapplied at the
   * end only if its response reported that a partition or Cassandra was unavailable.
   */
  private static final class Operator {
    static final String TOPIC = "operated";
    private static final Pattern AWAY = Pattern.compile("no partition of the topic|Cassandra");

    private final TestCluster cluster;
    private final Random random;
    private final ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor();
    private final List<String> failed = new CopyOnWriteArrayList<>();
    private final List<String> unanswered = new CopyOnWriteArrayList<>();
    private final AtomicInteger done = new AtomicInteger();
    private final Future<?> changing;

    Operator(TestCluster cluster, Random random) {
      this.cluster = cluster;
      this.random = random;
      this.changing = thread.scheduleWithFixedDelay(this::change, 0, 100, TimeUnit.MILLISECONDS);
    }

    private void change() {
      String channel = "?topic=" + TOPIC + "&channel=c" + done.get() % 50;
      for (String step : List.of("create", "pause", "unpause")) {
        List<ClusterNode> running = cluster.running();
        ClusterNode node = running.get(random.nextInt(running.size()));
        String path = "/channel/" + step + channel;
        try {
          HttpProbe.Response answer = node.http().post(path);
          done.incrementAndGet();
          if (answer.status() == 504
              || (answer.status() == 503 && AWAY.matcher(answer.text()).find())) {
            unanswered.add(path);
            return; // the channel may not exist
          } else if (answer.status() != 200) {
            failed.add(node + " " + path + ": " + answer.status() + " " + answer.text());
          }
        } catch (IOException killed) {
          return; // this node was killed mid-request
        } catch (InterruptedException ended) {
          Thread.currentThread().interrupt();
          return;
        }
      }
    }

    void assertNothingFailed() throws Exception {
      assertThat(changing).as("changes of channels, unless one has thrown").isNotDone();
      thread.shutdownNow();
      System.out.printf(
          "MovingPartitionsTest: %s changes of channels, %d unanswered%n", done, unanswered.size());
      assertThat(failed).isEmpty();
      for (String path : unanswered) {
        create(cluster, path);
      }
      assertThat(done).hasValueGreaterThan(20);
    }
  }

  private static void create(TestCluster cluster, String path) throws Exception {
    assertThat(cluster.nodes().get(0).http().post(path).status()).as(path).isEqualTo(200);
  }

  private static CompletableFuture<Void> passUntilWhole(
      IdempotentPublisher keyed, TestCluster cluster, Random random) {
    return CompletableFuture.runAsync(
        () -> {
          try {
            keyed.passUntilWhole(() -> any(cluster, random), LIMIT);
          } catch (Exception failed) {
            throw new AssertionError(failed);
          }
        });
  }

  private static InetSocketAddress any(TestCluster cluster, Random random) {
    return cluster.any(random).tcp();
  }
}
