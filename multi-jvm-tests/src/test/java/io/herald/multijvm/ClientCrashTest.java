package io.herald.multijvm;

import static io.herald.client.ClientSettings.*;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.client.ClientSettings;
import io.herald.client.Consumer;
import io.herald.client.Producer;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.Volume;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Kills and restarts the broker while a Java producer and consumer are running. They must notice
 * only a pause: every message is confirmed, delivered and stored once.
 */
@Timeout(900)
class ClientCrashTest {
  private static final int KILLS = 3;
  private static final int ROUND = Volume.of(20_000, 500_000);
  private static final int MESSAGES = ROUND * (KILLS + 1);
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final String TOPIC = "orders";

  private final Set<String> received = ConcurrentHashMap.newKeySet();
  private final AtomicInteger confirmed = new AtomicInteger();
  private final AtomicInteger failed = new AtomicInteger();

  @Test
  void nothingIsLostAndNothingIsStoredTwice() throws Exception {
    Path dataPath = WorkDirectory.create();
    String address = FreePort.address();
    LaunchOptions options =
        LaunchOptions.defaults().withDataPath(dataPath).with("--tcp-address", address);
    ClientSettings settings =
        DEFAULTS
            .with(MAX_IN_FLIGHT, 1_000)
            .with(PUBLISH_TIMEOUT, LIMIT)
            .with(MAX_RECONNECT_DELAY, Duration.ofMillis(500));
    BrokerProcess broker = BrokerProcess.start(options);
    try (Producer producer = Producer.builder().brokers(address).settings(settings).start();
        Consumer consumer =
            Consumer.of(TOPIC, "readers")
                .brokers(address)
                .settings(settings)
                .start(message -> received.add(message.text()))) {
      CompletableFuture<Void> publishing = CompletableFuture.runAsync(() -> publish(producer));
      for (int kill = 1; kill <= KILLS; kill++) {
        int enough = kill * ROUND;
        Await.until("confirmed", LIMIT, confirmed::get, count -> count >= enough);
        broker.kill9();
        broker = BrokerProcess.start(options);
      }
      publishing.join();
      Await.until("all are confirmed", LIMIT, confirmed::get, count -> count == MESSAGES);
      Await.until("all have come", LIMIT, received::size, count -> count == MESSAGES);
      assertThat(failed).hasValue(0);
      System.out.println("ClientCrashTest: " + producer.stats() + " " + consumer.stats());
      if (!BrokerProcess.isNsqd()) {
        int stored = new HttpProbe(broker.http()).topicStats(TOPIC).path("message_count").asInt();
        assertThat(stored).as("messages since the last start").isLessThanOrEqualTo(MESSAGES);
        assertThat(storedOnce(broker)).isEqualTo(MESSAGES);
      }
    } finally {
      broker.close();
      WorkDirectory.delete(dataPath);
    }
  }

  private void publish(Producer producer) {
    for (int i = 0; i < MESSAGES; i++) {
      var unused =
          producer
              .send(TOPIC, Integer.toString(i).getBytes(UTF_8))
              .whenComplete((done, failure) -> count(failure == null ? confirmed : failed));
    }
  }

  private static void count(AtomicInteger counter) {
    counter.incrementAndGet();
  }

  /** Counts the stored messages with a new channel that starts at the oldest one. */
  private static long storedOnce(BrokerProcess broker) throws Exception {
    HttpProbe http = new HttpProbe(broker.http());
    return http.get("/verify?topic=" + TOPIC)
        .json()
        .at("/topics/0/partitions/0/channels/0/published")
        .asLong();
  }
}
