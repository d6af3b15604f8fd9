package io.herald.multijvm.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.faults.harness.ClusterNode;
import io.herald.multijvm.faults.harness.TestCluster;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * A publisher and a consumer that keep running while they are moved between sites. The publisher
 * retries each message with its deduplication key. The consumer requeues some with a delay, so that
 * its finishes are scattered.
 */
final class MovingClients implements AutoCloseable {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final Duration PACE = Duration.ofMillis(50);
  private static final Duration DELAY = Duration.ofSeconds(3);
  private static final int PROGRESS = 20;

  private final String topic;
  private final String channel;
  private final Set<String> acknowledged = ConcurrentHashMap.newKeySet();
  private final Map<String, Set<Finish>> finishes = new ConcurrentHashMap<>();
  private volatile Site site;
  private volatile boolean isClosed;

  private record Site(int number, List<ClusterNode> nodes) {}

  /** A failover may repeat a delivery within a site, but then both components are the same. */
  private record Finish(int site, String id) {}

  MovingClients(TestCluster first, String topic, String channel) {
    this.topic = topic;
    this.channel = channel;
    this.site = new Site(0, first.nodes());
  }

  void start() {
    new Thread(this::publish, "publisher").start();
    new Thread(this::consume, "consumer").start();
  }

  void moveTo(TestCluster cluster) {
    site = new Site(site.number() + 1, cluster.nodes());
  }

  private void publish() {
    for (int turn = 0; !isClosed; turn++) {
      String body = "m" + acknowledged.size();
      List<ClusterNode> nodes = site.nodes();
      ClusterNode node = nodes.get(turn % nodes.size());
      String path = "/pub?topic=" + topic + "&key=" + body; // a retry reaches the same partition
      try {
        if (node.http().publish(path, body, body.getBytes(UTF_8)).status() == 200) {
          acknowledged.add(body);
        }
      } catch (IOException retried) {
        // The site has been stopped.
      } catch (InterruptedException stopped) {
        return;
      }
      Await.pass(PACE);
    }
  }

  private void consume() {
    while (!isClosed) {
      Site current = site;
      try (NsqConnection connection = NsqConnection.open(current.nodes().get(0).tcp())) {
        connection.sub(topic, channel);
        connection.rdy(PROGRESS);
        while (!isClosed && current.equals(site)) {
          Optional<ReceivedMessage> next = connection.delivery(PACE);
          if (next.isPresent()) {
            handle(connection, next.get(), current);
          }
        }
      } catch (IOException retried) {
        Await.pass(PACE);
      }
    }
  }

  private void handle(NsqConnection connection, ReceivedMessage message, Site current)
      throws IOException {
    Await.pass(PACE.dividedBy(2)); // so that a freeze finds messages in flight
    if (message.attempt() == 1 && message.text().hashCode() % 3 == 0) {
      connection.req(message.id(), DELAY);
    } else {
      connection.fin(message.id());
      finishes
          .computeIfAbsent(message.text(), any -> ConcurrentHashMap.newKeySet())
          .add(new Finish(current.number(), message.id()));
    }
  }

  /** The bodies that have been acknowledged so far. */
  Set<String> acknowledged() {
    return Set.copyOf(acknowledged);
  }

  void awaitPublishes() {
    int count = acknowledged.size() + PROGRESS;
    Await.until(() -> "publishes are accepted", LIMIT, () -> acknowledged.size() >= count);
  }

  /** Waits for new messages, and expects them and all earlier ones to be finished once. */
  void expectEachFinishedOnce() {
    awaitPublishes();
    Set<String> expected = acknowledged();
    Await.until(
        "no message is lost",
        LIMIT,
        () -> expected.stream().filter(body -> !finishes.containsKey(body)).toList(),
        List::isEmpty);
    assertThat(finishes).allSatisfy((body, all) -> assertThat(all).as(body).hasSize(1));
  }

  @Override
  public void close() {
    isClosed = true;
  }
}
