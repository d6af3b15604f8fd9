package io.herald.multijvm;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Tests features that NSQ lacks with an unmodified third-party client, against a node in a separate
 * process with any store. Four scenarios, each with a separate topic, start before the node is
 * killed and continue afterward.
 */
@Timeout(900)
abstract class HistoryScenario {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final int DELAY_MILLIS = 15_000; // long enough to kill and restart the node
  private static final String CHANNEL = "billing";
  private static final String REPLAYED = "replayed";
  private static final String DEFERRED = "deferred";
  private static final String POISONED = "poisoned";
  private static final String OLD = "old";

  private final List<String> orders = numbered("order", 500);
  private final List<String> poison = numbered("poison", 50);
  private final Map<String, Long> due = new ConcurrentHashMap<>();
  private String cancelled;

  private Path dataPath;
  private LaunchOptions options;
  private BrokerProcess node;
  private HttpProbe http;

  /** How nodes with this store are started. */
  abstract LaunchOptions store() throws Exception;

  @BeforeEach
  void start() throws Exception {
    dataPath = WorkDirectory.create();
    options = store().withDataPath(dataPath);
    begin();
  }

  private void begin() throws Exception {
    node = BrokerProcess.start(options);
    http = new HttpProbe(node.http());
  }

  @AfterEach
  void stop() throws Exception {
    node.close();
    WorkDirectory.delete(dataPath);
  }

  @Test
  void replayDelayDeadLettersAndExpirySurviveAKill() throws Exception {
    whatWasConsumedComesAgainInItsOrder();
    exhaustedMessagesAreDeadLettered();
    whatIsDeferredWaitsUnlessItIsCancelled();
    whatIsTooOldExpires();
    http.awaitStoredCursors(); // like FIN, REQ is persisted asynchronously
    node.kill9();
    node.close();
    begin();
    replayWorksAgainAndInAnotherChannel();
    deadLettersAreReadAndSentBack();
    theOthersComeAndNoneTooEarly();
    nothingOldComes();
  }

  // ---- replay

  private void whatWasConsumedComesAgainInItsOrder() throws Exception {
    create(REPLAYED);
    try (StockClient client = client()) {
      client.publish(REPLAYED, orders).consume(REPLAYED, CHANNEL, 1);
      await("all", () -> client.received().size(), seen -> seen == orders.size());
      assertThat(client.received()).isEqualTo(orders);
      awaitCounts(REPLAYED, Map.of("finished", orders.size()));
      JsonNode effect = done("/channel/seek", REPLAYED, "&to=beginning");
      assertThat(effect.path("replayed").asInt()).isEqualTo(orders.size());
      await("all again", () -> client.received().size(), seen -> seen == 2 * orders.size());
      assertThat(client.received().subList(orders.size(), 2 * orders.size())).isEqualTo(orders);
    }
    await( // otherwise it would get the first message, which would then be redelivered last
        "the consumer has gone",
        () -> http.channelStats(REPLAYED, CHANNEL).path("client_count").asInt(-1),
        count -> count == 0);
    done("/channel/seek", REPLAYED, "&to=beginning");
  }

  private void replayWorksAgainAndInAnotherChannel() throws Exception {
    awaitCounts(REPLAYED, Map.of("published", orders.size()));
    done("/channel/create?topic=" + REPLAYED + "&channel=audit&from=beginning");
    try (StockClient client = client();
        StockClient auditor = client()) {
      client.consume(REPLAYED, CHANNEL, 1);
      auditor.consume(REPLAYED, "audit", 1);
      await("all after a kill", () -> client.received().size(), seen -> seen == orders.size());
      await("all in a new channel", () -> auditor.received().size(), seen -> seen == orders.size());
      assertThat(client.received()).isEqualTo(orders);
      assertThat(auditor.received()).isEqualTo(orders);
    }
  }

  // ---- delay

  private void whatIsDeferredWaitsUnlessItIsCancelled() throws Exception {
    create(DEFERRED);
    try (StockClient client = client()) {
      client.publish(DEFERRED, numbered("back", 3));
      client.consume(
          DEFERRED,
          CHANNEL,
          10,
          message -> {
            due.put(new String(message.getData(), UTF_8), now() + DELAY_MILLIS);
            message.requeue(DELAY_MILLIS);
          });
      await("REQ", () -> peek(DEFERRED, "deferred").size(), seen -> seen == 3);
      for (String body : numbered("later", 20)) {
        due.put(body, now() + DELAY_MILLIS);
        client.publish(DEFERRED, body, Duration.ofMillis(DELAY_MILLIS));
      }
    }
    JsonNode first = peek(DEFERRED, "deferred").path(0);
    cancelled = first.path("body").asText();
    done("/channel/cancel", DEFERRED, "&id=" + first.path("id").asText());
  }

  private void theOthersComeAndNoneTooEarly() throws Exception {
    Map<String, Long> came = new ConcurrentHashMap<>();
    try (StockClient client = client()) {
      client.consume(
          DEFERRED,
          CHANNEL,
          10,
          message -> {
            came.put(new String(message.getData(), UTF_8), now());
            message.finish();
          });
      await("what was deferred", () -> came.size(), seen -> seen == due.size() - 1);
      awaitCounts(DEFERRED, Map.of("published", due.size(), "finished", due.size()));
    }
    assertThat(came).doesNotContainKey(cancelled);
    came.forEach((body, at) -> assertThat(at).as(body).isGreaterThanOrEqualTo(due.get(body)));
  }

  private static long now() {
    return System.currentTimeMillis();
  }

  // ---- dead letters

  private void exhaustedMessagesAreDeadLettered() throws Exception {
    create(POISONED);
    done("/channel/create?topic=" + POISONED + "&channel=other");
    done("/channel/config", POISONED, "&max-attempts=2");
    Queue<Integer> attempts = new ConcurrentLinkedQueue<>();
    try (StockClient client = client()) {
      client.publish(POISONED, poison);
      client.consume(
          POISONED,
          CHANNEL,
          5,
          message -> {
            attempts.add(message.getAttempts());
            message.requeue();
          });
      awaitCounts(POISONED, Map.of("dead_lettered", poison.size(), "finished", 0));
      assertThat(attempts).hasSize(2 * poison.size()).containsOnly(1, 2);
    }
    assertThat(peek(POISONED, "dead")).hasSize(poison.size());
  }

  private void deadLettersAreReadAndSentBack() throws Exception {
    int count = poison.size();
    awaitCounts(POISONED, Map.of("dead_lettered", count));
    String letters = POISONED + "." + CHANNEL + ".dead";
    try (StockClient reader = client();
        StockClient fixed = client();
        StockClient other = client()) {
      done("/channel/create?topic=" + letters + "&channel=reader&from=beginning");
      reader.consume(letters, "reader", 10);
      await("letters", () -> reader.received().size(), seen -> seen == count);
      assertThat(reader.received()).allMatch(letter -> letter.contains("\"reason\":\"requeued\""));
      other.consume(POISONED, "other", 10);
      await("the other channel", () -> other.received().size(), seen -> seen == count);
      fixed.consume(POISONED, CHANNEL, 10);
      JsonNode redriven = done("/channel/redrive", POISONED, "");
      assertThat(redriven.path("redriven").asInt()).isEqualTo(count);
      await("the redriven messages arrive", () -> fixed.received().size(), seen -> seen == count);
      assertThat(fixed.received()).containsExactlyInAnyOrderElementsOf(poison);
      awaitCounts(
          POISONED, Map.of("published", 2 * count, "finished", count, "dead_lettered", count));
      assertThat(other.received()).as("it was for the one channel only").hasSize(count);
    }
  }

  // ---- expiry

  private void whatIsTooOldExpires() throws Exception {
    create(OLD);
    done("/topic/config?topic=" + OLD + "&ttl=1s");
    try (StockClient client = client()) {
      client.publish(OLD, numbered("old", 10));
    }
  }

  private void nothingOldComes() throws Exception {
    awaitCounts(OLD, Map.of("expired", 10));
    done("/topic/config?topic=" + OLD + "&ttl=1h");
    try (StockClient client = client()) {
      client.publish(OLD, List.of("new")).consume(OLD, CHANNEL, 10);
      await("the new one", client::received, seen -> !seen.isEmpty());
      assertThat(client.received()).containsExactly("new");
    }
  }

  // ---- querying the node

  private StockClient client() {
    return new StockClient(node);
  }

  private static List<String> numbered(String word, int count) {
    return IntStream.range(0, count).mapToObj(n -> word + " " + n).toList();
  }

  private void create(String topic) throws Exception {
    done("/topic/create?topic=" + topic);
    done("/channel/create", topic, "");
  }

  private JsonNode done(String path, String topic, String more) throws Exception {
    return done(path + "?topic=" + topic + "&channel=" + CHANNEL + more);
  }

  private JsonNode done(String path) throws Exception {
    HttpProbe.Response answer = http.post(path);
    assertThat(answer.status()).as(answer.text()).isEqualTo(200);
    return answer.response().body().length == 0 ? null : answer.json();
  }

  private JsonNode peek(String topic, String state) throws Exception {
    String what = "?topic=" + topic + "&channel=" + CHANNEL + "&limit=100&state=" + state;
    return http.get("/channel/peek" + what).json().path("messages");
  }

  /** The channel's counts, which must be consistent; empty while the channel is recovering. */
  private JsonNode counts(String topic) throws Exception {
    JsonNode counts = http.get("/verify?topic=" + topic).json();
    JsonNode channels = counts.at("/topics/0/partitions/0/channels");
    if (!channels.isEmpty()) {
      assertThat(counts.path("consistent").asBoolean()).as("%s", counts).isTrue();
    }
    for (JsonNode channel : channels) {
      if (channel.path("channel").asText().equals(CHANNEL)) {
        return channel;
      }
    }
    return channels.path(-1);
  }

  private void awaitCounts(String topic, Map<String, Integer> expectedCounts) throws Exception {
    Await.until(
        topic + " with " + expectedCounts,
        LIMIT,
        () -> counts(topic),
        counts ->
            expectedCounts.entrySet().stream()
                .allMatch(each -> counts.path(each.getKey()).asInt(-1) == each.getValue()));
  }

  private static <T> void await(
      String what, Await.Probe<T, Exception> look, Predicate<? super T> isExpected)
      throws Exception {
    Await.until(what, LIMIT, look, isExpected);
  }
}
