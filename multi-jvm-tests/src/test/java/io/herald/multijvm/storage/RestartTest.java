package io.herald.multijvm.storage;

import static io.herald.client.ClientSettings.DEFAULTS;
import static io.herald.client.ClientSettings.MAX_IN_FLIGHT;
import static io.herald.client.ClientSettings.MAX_RECONNECT_DELAY;
import static io.herald.client.ClientSettings.PUBLISH_TIMEOUT;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.client.ClientSettings;
import io.herald.client.Consumer;
import io.herald.client.Producer;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.Expect;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * One node on one data directory is killed and later stopped. Its state must survive both, and the
 * Java client must notice only a pause.
 */
@HeraldOnly("keeps messages in memory and loses them")
@Tag("long")
class RestartTest {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final Duration QUIET = Duration.ofMillis(100);
  private static final Duration SOON = Duration.ofSeconds(3);
  private static final Duration LATE = Duration.ofMinutes(30);
  private static final int MESSAGES = 20_000;

  private final String address = FreePort.address();
  private final Set<String> received = ConcurrentHashMap.newKeySet();
  private LaunchOptions options;
  private BrokerProcess node;

  /** The page cache survives a crash, so the node must lose nothing even without fsyncs. */
  @BeforeEach
  void start() throws Exception {
    options =
        LaunchOptions.defaults()
            .withDataPath(WorkDirectory.create())
            .with("--tcp-address", address)
            .withHerald("--durability", "process")
            .withHerald("--segment-bytes", "1MiB");
    node = BrokerProcess.start(options);
  }

  @AfterEach
  void delete() throws IOException {
    node.close();
    WorkDirectory.delete(options.dataPath());
  }

  @Test
  void stateAndClientsSurviveACrashAndAShutdown() throws Exception {
    ReceivedMessage unfinished = fill("killed-");
    http().awaitStoredCursors();
    killUnderTheJavaClient();
    check("killed-", unfinished);

    unfinished = fill("stopped-");
    String plain = startJob("plain-jobs", "");
    String ordered = startJob("ordered-jobs", "key");
    stopUnderClients();
    node = BrokerProcess.start(options);
    check("stopped-", unfinished);
    finishJob("plain-jobs", plain);
    finishJob("ordered-jobs", ordered);
    assertThat(node.loggedFailures()).isEmpty();
  }

  /** Has an HTTP worker receive the first of two jobs, and returns its receipt. */
  private String startJob(String topic, String orderBy) throws Exception {
    String channel = "?channel=c&topic=" + topic;
    http().change("/topic/create?topic=" + topic);
    http().change("/channel/create" + channel);
    http()
        .change(
            "/channel/config" + channel + "&max-in-flight=1&msg-timeout=2h&order-by=" + orderBy);
    assertThat(http().post("/mpub?key=k&topic=" + topic, "first\nsecond").status()).isEqualTo(200);
    return http().post("/channel/receive" + channel).json().at("/messages/0/receipt").asText();
  }

  private void finishJob(String topic, String receipt) throws Exception {
    String channel = "?channel=c&topic=" + topic;
    assertThat(http().post("/channel/receive" + channel + "&wait=1s").json().path("messages"))
        .as("jobs of a second worker")
        .isEmpty();
    assertThat(http().post("/channel/finish" + channel, receipt).status()).isEqualTo(200);
    assertThat(http().post("/channel/receive" + channel).json().findValuesAsText("body"))
        .containsExactly("second");
  }

  private void killUnderTheJavaClient() throws Exception {
    ClientSettings settings =
        DEFAULTS
            .with(MAX_IN_FLIGHT, 1_000)
            .with(PUBLISH_TIMEOUT, Await.scaled(LIMIT))
            .with(MAX_RECONNECT_DELAY, Duration.ofMillis(500));
    Consumer consumer =
        Consumer.of("orders", "readers")
            .brokers(address)
            .settings(settings)
            .start(message -> received.add(message.text()));
    try (consumer;
        Producer producer = Producer.builder().brokers(address).settings(settings).start()) {
      List<CompletableFuture<?>> sends = new ArrayList<>();
      for (int i = 0; i < MESSAGES; i++) {
        sends.add(producer.send("orders", "%-150d".formatted(i).getBytes(UTF_8)));
        if (i == MESSAGES / 2) { // the latest sends are still under way
          sends.get(i - 1000).join();
          node.kill9();
          node = BrokerProcess.start(options);
        }
      }
      sends.forEach(CompletableFuture::join);
      Await.until("all have come", LIMIT, received::size, count -> count == MESSAGES);
    }
    JsonNode counts = http().get("/verify?topic=orders").json();
    assertThat(counts.at("/topics/0/partitions/0/channels/0/published").asLong())
        .as("stored messages")
        .isEqualTo(MESSAGES);
  }

  private void stopUnderClients() throws Exception {
    try (NsqConnection consumer = subscribed("last", "channel");
        NsqConnection producer = NsqConnection.open(node.tcp())) {
      consumer.rdy(10);
      producer.pub("last", "x");
      consumer.fin(consumer.delivery().id());
      node.signalTerminate();

      Expect.response(consumer, "CLOSE_WAIT");
      Expect.closed(consumer);
      Expect.closed(producer);
    }
    assertThat(node.awaitEnd(LIMIT)).as("exit code").isZero();
    assertThat(node.log()).contains("Stopping within ");
    assertThat(node.loggedFailures()).isEmpty();
  }

  /** Creates topics in every state, and returns the second delivery of an unfinished message. */
  private ReceivedMessage fill(String prefix) throws Exception {
    for (String topic : List.of(prefix + "paused-topic", prefix + "paused-channel")) {
      http().change("/topic/create?topic=" + topic);
      http().change("/channel/create?topic=" + topic + "&channel=channel");
      http().change("/channel/create?topic=" + topic + "&channel=running");
    }
    http().change("/topic/pause?topic=" + prefix + "paused-topic");
    http().change("/channel/pause?topic=" + prefix + "paused-channel&channel=channel");
    defer(prefix + "soon", SOON);
    defer(prefix + "late", LATE);
    try (NsqConnection connection = subscribed(prefix + "kept", "channel")) {
      for (String topic : List.of("paused-topic", "paused-channel", "waiting", "lost#ephemeral")) {
        connection.pub(prefix + topic, "x");
      }
      connection.rdy(1);
      connection.pub(prefix + "kept", "finished");
      connection.fin(connection.delivery().id());
      connection.pub(prefix + "kept", "thrice");
      connection.req(connection.delivery().id(), Duration.ZERO);
      ReceivedMessage unfinished = connection.delivery();
      connection.pub(prefix + "kept", "queued");
      return unfinished;
    }
  }

  private void defer(String topic, Duration delay) throws IOException {
    try (NsqConnection connection = subscribed(topic, "channel")) {
      connection.rdy(1);
      connection.pub(topic, "requeued");
      String id = connection.delivery().id();
      connection.rdy(0);
      connection.req(id, delay);
      connection.dpub(topic, delay, "published".getBytes(UTF_8));
    }
  }

  private void check(String prefix, ReceivedMessage unfinished) throws Exception {
    checkUnfinished(prefix + "kept", unfinished);
    checkPauses(prefix);
    try (NsqConnection waiting = subscribed(prefix + "waiting", "first");
        NsqConnection soon = subscribed(prefix + "soon", "channel");
        NsqConnection late = subscribed(prefix + "late", "channel")) {
      for (NsqConnection connection : List.of(waiting, soon, late)) {
        connection.rdy(10);
      }
      assertThat(waiting.delivery().text()).as("of a topic without channels").isEqualTo("x");
      assertThat(List.of(soon.delivery(), soon.delivery()))
          .extracting(message -> message.text() + " " + message.attempt())
          .containsExactlyInAnyOrder("requeued 2", "published 1");
      Await.until(
          "both messages are still deferred",
          () -> http().channelStats(prefix + "late", "channel").path("deferred_count").asInt(),
          count -> count == 2);
      assertThat(late.delivery(QUIET)).isEmpty();
    }
    assertThat(http().topicStats(prefix + "lost#ephemeral").isMissingNode()).isTrue();
  }

  private void checkUnfinished(String topic, ReceivedMessage before) throws IOException {
    try (NsqConnection connection = subscribed(topic, "channel")) {
      connection.rdy(10);
      ReceivedMessage one = connection.delivery();
      ReceivedMessage two = connection.delivery();
      ReceivedMessage thrice = one.text().equals("thrice") ? one : two;
      ReceivedMessage queued = one.text().equals("thrice") ? two : one;

      assertThat(thrice.id()).isEqualTo(before.id());
      assertThat(thrice.timestamp()).isEqualTo(before.timestamp());
      assertThat(thrice.text()).isEqualTo("thrice");
      assertThat(thrice.attempt()).isEqualTo(3);
      assertThat(queued.text()).isEqualTo("queued");

      connection.pub(topic, "new");
      ReceivedMessage next = connection.delivery();
      assertThat(next.text()).as("not the finished one").isEqualTo("new");
      assertThat(next.id()).as("ids rise").isGreaterThan(queued.id());
    }
  }

  private void checkPauses(String prefix) throws Exception {
    JsonNode topic = http().topicStats(prefix + "paused-topic");
    assertThat(topic.path("paused").asBoolean()).isTrue();
    assertThat(topic.path("channels").size()).isEqualTo(2);
    JsonNode channel = http().channelStats(prefix + "paused-channel", "channel");
    assertThat(channel.path("paused").asBoolean()).isTrue();
    assertThat(channel.path("depth").asInt()).isEqualTo(1);
    JsonNode running = http().channelStats(prefix + "paused-channel", "running");
    assertThat(running.path("paused").asText()).isEqualTo("false");

    for (String name : List.of(prefix + "paused-topic", prefix + "paused-channel")) {
      try (NsqConnection connection = subscribed(name, "channel")) {
        connection.rdy(1);
        assertThat(connection.delivery(QUIET)).as(name).isEmpty();
        http().change("/topic/unpause?topic=" + name);
        http().change("/channel/unpause?topic=" + name + "&channel=channel");
        assertThat(connection.delivery().text()).isEqualTo("x");
      }
    }
  }

  private HttpProbe http() {
    return new HttpProbe(node.http());
  }

  private NsqConnection subscribed(String topic, String channel) throws IOException {
    NsqConnection connection = NsqConnection.open(node.tcp());
    connection.sub(topic, channel);
    return connection;
  }
}
