package io.herald.multijvm.faults;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.HttpProbe;
import io.herald.multijvm.faults.harness.ReplicaNode;
import io.herald.multijvm.faults.history.StampedMessage;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * The clients of {@link InterruptedOperationsTest}. They track every message that a store has
 * acknowledged since it was created, and expect all of them again after each operation.
 */
final class OperationLoad {
  /** Consecutive hash codes, so three, four or six data groups get equally many of these topics. */
  static final List<String> TOPICS =
      IntStream.range(0, 12).mapToObj(n -> "topic-" + (char) ('a' + n)).toList();

  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final Duration PACE = Duration.ofMillis(100);
  private static final Duration SILENCE = Duration.ofSeconds(10);
  private static final int PUBLISHERS = 3;
  private static final int SMALL_BYTES_MAX = 100;
  private static final int LARGE_BYTES_MAX = 256 << 10;
  private static final int READY_COUNT = 100;

  private final AtomicLong ids = new AtomicLong();
  private final Map<Long, String> acknowledged = new ConcurrentHashMap<>(); // to the topic
  private int channel;

  /** The number of acknowledged messages. */
  int acknowledged() {
    return acknowledged.size();
  }

  /** Publishes at least this many bytes to a topic. */
  void fill(HttpProbe http, String topic, long bytes) throws Exception {
    for (long sent = 0; sent < bytes; ) {
      sent += publish(http, topic, LARGE_BYTES_MAX);
    }
  }

  /** Retries until a message is acknowledged, and returns its size. */
  private int publish(HttpProbe http, String topic, int bytesMax) throws Exception {
    var message = new StampedMessage(ids.incrementAndGet(), 0, topic);
    byte[] body = message.body(new Random(message.id()), bytesMax);
    retry("/pub?topic=" + topic, http, body);
    acknowledged.put(message.id(), topic);
    return body.length;
  }

  /** On a busy machine, a node may return 503 or 504, or restart automatically. */
  private static void retry(String path, HttpProbe http, byte[] body) throws Exception {
    Await.until(path + " succeeds", LIMIT, () -> error(path, http, body), Optional::isEmpty);
  }

  private static Optional<String> error(String path, HttpProbe http, byte[] body)
      throws InterruptedException {
    try {
      HttpProbe.Response answer = http.post(path, body);
      return answer.status() == 200 ? Optional.empty() : Optional.of(answer.text());
    } catch (IOException closed) {
      return Optional.of(closed.toString());
    }
  }

  /** Runs an operation while small messages are published to random topics through random nodes. */
  void publishDuring(Supplier<List<ReplicaNode>> nodes, Operator.Steps operation) throws Exception {
    ExecutorService threads = Executors.newFixedThreadPool(PUBLISHERS);
    try {
      for (int i = 0; i < PUBLISHERS; i++) {
        threads.execute(() -> publishUntilInterrupted(nodes));
      }
      operation.run();
    } finally {
      threads.shutdownNow();
      assertThat(threads.awaitTermination(Await.limitMillis(), TimeUnit.MILLISECONDS)).isTrue();
    }
  }

  private void publishUntilInterrupted(Supplier<List<ReplicaNode>> nodes) {
    Random random = ThreadLocalRandom.current();
    try {
      while (!Thread.interrupted()) {
        List<ReplicaNode> all = nodes.get();
        String topic = TOPICS.get(random.nextInt(TOPICS.size()));
        var message = new StampedMessage(ids.incrementAndGet(), 0, topic);
        HttpProbe http = all.get(random.nextInt(all.size())).http();
        if (error("/pub?topic=" + topic, http, message.body(random, SMALL_BYTES_MAX)).isEmpty()) {
          acknowledged.put(message.id(), topic);
        }
        Await.pass(PACE);
      }
    } catch (InterruptedException stopped) {
      Thread.currentThread().interrupt();
    }
  }

  /** Gives each topic a new channel, whose backlog is every message that the topic has stored. */
  void rewind(HttpProbe http) throws Exception {
    channel++;
    for (String topic : TOPICS) {
      String names = "?topic=" + topic + "&channel=" + channel();
      retry("/topic/create?topic=" + topic, http, new byte[0]);
      retry("/channel/create" + names, http, new byte[0]);
      retry("/channel/seek" + names + "&to=beginning", http, new byte[0]);
    }
  }

  private String channel() {
    return "check-" + channel;
  }

  /**
   * Checks that each topic accepts a message and delivers it through each node, and that the latest
   * channel delivers every acknowledged message intact.
   */
  void verify(List<ReplicaNode> nodes) throws Exception {
    Set<Long> received = new HashSet<>();
    for (ReplicaNode node : nodes) {
      for (String topic : TOPICS) {
        publish(node.http(), topic, SMALL_BYTES_MAX);
        Set<Long> missing = new HashSet<>();
        acknowledged.forEach(
            (id, its) -> {
              if (its.equals(topic) && !received.contains(id)) {
                missing.add(id);
              }
            });
        Set<Long> expected = Set.copyOf(missing);
        Await.until(
            "%s delivers all messages of %s".formatted(node, topic),
            LIMIT,
            () -> consume(node, topic, missing),
            Optional::isEmpty);
        received.addAll(expected);
      }
    }
  }

  /**
   * Removes what one connection receives from {@code missing}; returns the reason if any remain.
   */
  private Optional<String> consume(ReplicaNode node, String topic, Set<Long> missing) {
    try (NsqConnection connection = NsqConnection.open(node.tcp())) {
      connection.sub(topic, channel());
      connection.rdy(READY_COUNT);
      while (!missing.isEmpty()) {
        Optional<ReceivedMessage> next = connection.delivery(Await.scaled(SILENCE));
        if (next.isEmpty()) {
          return Optional.of("never delivered: " + missing);
        }
        Optional<StampedMessage> message = StampedMessage.decode(next.get().body());
        assertThat(message.map(StampedMessage::topic)).as("an intact message").contains(topic);
        missing.remove(message.orElseThrow().id());
        connection.fin(next.get().id());
      }
      return Optional.empty();
    } catch (IOException moved) { // such as a FIN after a leader change
      return Optional.of(moved + "; not delivered: " + missing);
    }
  }
}
