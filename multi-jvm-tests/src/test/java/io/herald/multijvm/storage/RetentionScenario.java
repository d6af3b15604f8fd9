package io.herald.multijvm.storage;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/**
 * Tests which messages a topic retains, rejects and drops, on a node in a separate process with any
 * store. Each test uses a separate topic.
 */
@Timeout(900)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class RetentionScenario {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final int BODY_BYTES = 1000;
  private static final int BATCH = 100;

  private Path dataPath;
  private LaunchOptions options;
  private BrokerProcess node;
  private HttpProbe http;
  private String topic;
  private int topics;

  /** How nodes with this store are started. */
  abstract LaunchOptions store() throws Exception;

  /** The size of the stored messages, in a store-specific unit. */
  abstract long size(Path dataPath) throws Exception;

  @BeforeAll
  void start() throws Exception {
    dataPath = WorkDirectory.create();
    options =
        store()
            .withDataPath(dataPath)
            .withHerald("--segment-bytes", "1MiB")
            .withHerald("--retention-check-interval", "200ms");
    begin();
  }

  private void begin() throws Exception {
    node = BrokerProcess.start(options);
    http = new HttpProbe(node.http());
  }

  @AfterAll
  void stop() throws Exception {
    node.close();
    WorkDirectory.delete(dataPath);
  }

  @BeforeEach
  void chooseTopic() {
    topic = "orders" + topics++;
  }

  private void done(String path) throws Exception {
    HttpProbe.Response answer = http.post(path);
    assertThat(answer.status()).as(answer.text()).isEqualTo(200);
  }

  private JsonNode describe() throws Exception {
    HttpProbe.Response answer = http.get("/topic/describe?topic=" + topic);
    assertThat(answer.status()).as(answer.text()).isEqualTo(200);
    return answer.json();
  }

  private JsonNode channel() throws Exception {
    return describe().path("channels").path(0);
  }

  /** Numbered bodies of 1000 bytes. */
  private void publish(int from, int to) throws Exception {
    try (NsqConnection connection = NsqConnection.open(node.tcp()).readTimeout(LIMIT)) {
      for (int batch = from; batch < to; batch += BATCH) {
        List<byte[]> bodies = new ArrayList<>();
        for (int n = batch; n < Math.min(to, batch + BATCH); n++) {
          bodies.add((n + ":" + "x".repeat(BODY_BYTES)).getBytes(US_ASCII));
        }
        connection.mpub(topic, bodies);
      }
    }
  }

  private NsqConnection consumer(int ready) throws Exception {
    NsqConnection connection = NsqConnection.open(node.tcp()).readTimeout(LIMIT);
    connection.sub(topic, "c");
    connection.rdy(ready);
    return connection;
  }

  private static int number(ReceivedMessage delivery) {
    String body = new String(delivery.body(), US_ASCII);
    return Integer.parseInt(body.substring(0, body.indexOf(':')));
  }

  private static <T> void await(
      String what, Await.Probe<T, Exception> look, Predicate<? super T> isExpected)
      throws Exception {
    Await.until(what, LIMIT, look, isExpected);
  }

  @Test
  void spaceIsReclaimedWhenTheAgeIsChangedAndMessagesAreFinished() throws Exception {
    done("/topic/create?topic=" + topic);
    done("/channel/create?topic=" + topic + "&channel=c");
    done("/topic/config?topic=" + topic + "&compression=none"); // only deletion may free space
    long others = size(dataPath);
    publish(0, 5000);
    long full = size(dataPath);
    try (NsqConnection consumer = consumer(500)) {
      for (int n = 0; n < 5000; n++) {
        consumer.fin(consumer.delivery().id());
      }
      await("FINs", () -> channel().path("lag_messages").asInt(), seen -> seen == 0);
      assertThat(size(dataPath)).as("kept for three days").isGreaterThan((others + full) / 2);
      done("/topic/config?topic=" + topic + "&retention-age=0s");
      await("space", () -> size(dataPath), seen -> seen < (others + full) / 2);
      await("segments", () -> describe().at("/partitions/0/segments").asInt(), seen -> seen == 1);
    }
  }

  @Test
  void aFullTopicDropsItsOldestAndStillDoesSoAfterAKill() throws Exception {
    done("/topic/create?topic=" + topic);
    done("/channel/create?topic=" + topic + "&channel=c");
    done("/topic/config?topic=" + topic + "&limit-bytes=2MiB&when-full=drop-oldest");
    try (NsqConnection consumer = consumer(1)) {
      ReceivedMessage first = consumer.delivery(Duration.ZERO).orElse(null);
      assertThat(first).as("nothing was published").isNull();
      publish(0, 100);
      first = consumer.delivery();
      assertThat(number(first)).isZero();
      publish(100, 10_000);
      await("dropping", () -> channel().path("dropped").asInt(), seen -> seen > 1000);
      consumer.fin(first.id());
      await(
          "the rejection of its FIN",
          () -> consumer.poll(Duration.ofMillis(100)),
          frame -> frame.toString().contains("E_FIN_FAILED"));
    }
    await("the last drop", () -> describe().path("bytes").asLong(), seen -> seen < 2 << 20);
    await("a flushed cursor", this::cursor, "current"::equals);
    JsonNode before = channel();
    node.kill9();
    node.close();
    begin();
    await("recovery", this::cursor, "current"::equals);
    JsonNode after = channel();
    assertThat(after.path("dropped").asInt())
        .isGreaterThanOrEqualTo(before.path("dropped").asInt()); // more until the kill
    assertThat(after.path("dropped").asInt() + after.path("lag_messages").asInt())
        .isEqualTo(10_000);
    assertThat(describe().at("/settings/when_full").asText()).isEqualTo("drop-oldest");
    int left = after.path("lag_messages").asInt();
    try (NsqConnection consumer = consumer(500)) {
      List<Integer> rest = new ArrayList<>();
      for (int n = 0; n < left; n++) {
        ReceivedMessage delivery = consumer.delivery();
        rest.add(number(delivery));
        consumer.fin(delivery.id());
      }
      assertThat(rest).hasSize(left).doesNotHaveDuplicates().contains(9999).doesNotContain(0);
    }
    publish(10_000, 20_000);
    await(
        "dropping",
        () -> channel().path("dropped").asInt(),
        seen -> seen > after.path("dropped").asInt());
    await("space", () -> describe().path("bytes").asLong(), seen -> seen < 3 << 20);
  }

  /** Whether the channel's cursor is stored. The counts must be consistent. */
  private String cursor() throws Exception {
    JsonNode counts = http.get("/verify?topic=" + topic).json();
    if (counts.path("topics").isEmpty()) {
      return "being recovered";
    }
    assertThat(counts.path("consistent").asBoolean()).as("%s", counts).isTrue();
    return counts.at("/topics/0/partitions/0/channels/0/cursor").asText();
  }
}
