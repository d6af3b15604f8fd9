package io.herald.multijvm;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.LoadConsumer.Manner;
import io.herald.testkit.Await;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/**
 * Generates and records load on a node across restarts. Topic {@code busy} has one channel with
 * unreliable consumers and one with none; topic {@code waiting} has no channel until the end.
 */
final class NodeLoad implements AutoCloseable {
  private static final Duration DRAIN_LIMIT = Duration.ofSeconds(60);
  private static final int END_SECONDS = 20;
  private static final String BUSY = "busy";
  private static final String WAITING = "waiting";

  private final PublishLedger busy = new PublishLedger();
  private final PublishLedger waiting = new PublishLedger();
  private final DeliveryLedger consumed = new DeliveryLedger(busy);
  private final DeliveryLedger archived = new DeliveryLedger(busy);
  private final DeliveryLedger first = new DeliveryLedger(waiting);
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final List<Future<?>> running = new ArrayList<>();

  /**
   * Starts publishers and consumers, which stop when the node does. On the first start, waits for
   * OKs.
   */
  void start(BrokerProcess node, Random random) throws Exception {
    HttpProbe http = new HttpProbe(node.http());
    http.change("/topic/create?topic=" + BUSY);
    for (String channel : List.of("consumed", "archived")) {
      http.change("/channel/create?topic=" + BUSY + "&channel=" + channel);
    }
    InetSocketAddress tcp = node.tcp();
    for (int i = 0; i < 2; i++) {
      run(new LoadPublisher(tcp, BUSY, busy, random.nextLong()));
      run(new LoadConsumer(tcp, BUSY, "consumed", consumed, Manner.UNRELIABLE, random.nextLong()));
    }
    run(new LoadPublisher(tcp, WAITING, waiting, random.nextLong()));
    Await.until(
        "both topics have messages",
        () -> !busy.acknowledged().isEmpty() && !waiting.acknowledged().isEmpty());
  }

  /**
   * Waits for the client threads of a node that exited at {@code endedAt}, in epoch milliseconds.
   */
  void ended(long endedAt) throws Exception {
    awaitThreads();
    for (DeliveryLedger ledger : ledgers()) {
      ledger.killed(endedAt);
    }
  }

  /** Consumes all that is left. */
  void drain(BrokerProcess node) throws Exception {
    InetSocketAddress tcp = node.tcp();
    List<LoadConsumer> consumers =
        List.of(
            new LoadConsumer(tcp, BUSY, "consumed", consumed, Manner.DRAINING, 0),
            new LoadConsumer(tcp, BUSY, "archived", archived, Manner.DRAINING, 0),
            new LoadConsumer(tcp, WAITING, "first", first, Manner.DRAINING, 0));
    consumers.forEach(this::run);
    HttpProbe http = new HttpProbe(node.http());
    try {
      Await.until(
          "everything is consumed, or a client has failed",
          DRAIN_LIMIT,
          () -> unfinished(http),
          left -> left == 0 || running.stream().anyMatch(Future::isDone));
    } finally {
      consumers.forEach(LoadConsumer::stop);
      awaitThreads();
      report(http);
    }
  }

  /** Every acknowledged message arrived on every channel, and nothing else did. */
  void assertNothingLost() {
    for (DeliveryLedger ledger : ledgers()) {
      assertThat(ledger.lost()).as("acknowledged and lost").isEmpty();
      assertThat(ledger.unexpected()).as("delivered and never published").isEmpty();
      assertThat(ledger.received()).isPositive();
    }
  }

  /**
   * Asserts that no message was early, redelivered after a persisted FIN, given a wrong attempt
   * count, or revoked from its consumer.
   */
  void assertNoViolations() {
    for (DeliveryLedger ledger : ledgers()) {
      assertThat(ledger.violations()).isEmpty();
    }
  }

  @Override
  public void close() {
    threads.shutdownNow();
  }

  private List<DeliveryLedger> ledgers() {
    return List.of(consumed, archived, first);
  }

  private void run(Runnable part) {
    running.add(threads.submit(part));
  }

  private void awaitThreads() throws Exception {
    for (Future<?> part : running) {
      part.get(END_SECONDS, TimeUnit.SECONDS);
    }
    running.clear();
  }

  /** The number of unfinished messages in all channels; at least 1 until all channels exist. */
  private static long unfinished(HttpProbe http) throws Exception {
    JsonNode stats = http.get("/stats?format=json&include_clients=false").json();
    JsonNode topics = stats.get("topics");
    long count = (topics.isEmpty() || stats.path("loading").asBoolean()) ? 1 : 0;
    for (JsonNode topic : topics) {
      count += topic.get("depth").asLong() + (topic.get("channels").isEmpty() ? 1 : 0);
      for (JsonNode channel : topic.get("channels")) {
        count += channel.get("depth").asLong();
        count += channel.get("in_flight_count").asLong();
        count += channel.get("deferred_count").asLong();
      }
    }
    return count;
  }

  private void report(HttpProbe http) throws Exception {
    System.out.printf(
        "acknowledged %d, delivered %d + %d + %d, again %d + %d + %d, left %d%n",
        busy.acknowledged().size() + waiting.acknowledged().size(),
        consumed.received(),
        archived.received(),
        first.received(),
        consumed.duplicates(),
        archived.duplicates(),
        first.duplicates(),
        unfinished(http));
  }
}
