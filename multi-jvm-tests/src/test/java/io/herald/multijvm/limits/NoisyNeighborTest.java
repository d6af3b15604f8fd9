package io.herald.multijvm.limits;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** One tenant exhausts each shared resource in turn, and another works without an error. */
@Tag("long")
@HeraldOnly("nsqd has no budgets")
@Timeout(600)
class NoisyNeighborTest {
  private static final Duration LIMIT = Duration.ofSeconds(60);
  private static final String NO_ROOM = "cannot create more topics or channels";

  /** More messages than a channel may defer, or queue behind a key, under memory pressure. */
  private static final int BACKLOG = 4500;

  @TempDir static Path data;
  private static BrokerProcess node;
  private static HttpProbe http;

  private final List<NsqConnection> noisy = new ArrayList<>();

  @BeforeAll
  static void start() throws Exception {
    node =
        BrokerProcess.start(
            LaunchOptions.defaults()
                .withDataPath(data)
                .withHerald("--loops", "1") // so that the tenants share it
                .withMaxHeapMebibytes(192)
                .with("--msg-timeout", "10m")
                .withHerald("--http-max-connections", "100")
                .withHerald("--durability", "process"));
    http = new HttpProbe(node.http());
  }

  @AfterAll
  static void stop() throws IOException {
    node.close();
  }

  @AfterEach
  void whatIsDeletedStopsCounting() throws Exception {
    for (NsqConnection connection : noisy) {
      connection.close();
    }
    post("/topic/delete?topic=noisy", "");
    for (String budget :
        List.of(
            "topics",
            "connections",
            "keys",
            "automatic_keys",
            "clients",
            "deliveries",
            "channels",
            "cache",
            "reads",
            "read_ahead",
            "publishers")) {
      Await.until(budget + " is free", LIMIT, () -> used(budget), part -> part < 0.03);
    }
    assertThat(node.logged("OutOfMemoryError")).isEmpty();
  }

  @Test
  void blockedKeysBeforeAndAfterARestart() throws Exception {
    declare(
        "noisy",
        "{'channels':{'stuck':{'order-by':'json:k','order-on-failure':'block','max-attempts':1}}}");
    post("/mpub?topic=noisy", lines(80_000, n -> "{\"k\":" + n + "}"));
    NsqConnection failing = subscribe(noisy(), "noisy", "stuck", 2500);
    Await.until(
        () -> "delivery stops",
        LIMIT,
        () -> {
          Duration pause = Duration.ofMillis(200);
          for (var next = failing.delivery(pause);
              next.isPresent();
              next = failing.delivery(pause)) {
            failing.req(next.get().id(), Duration.ZERO);
          }
          return !node.logged("as earlier ones are finished").isEmpty();
        });
    assertThat(node.logged("as earlier ones are finished").get(0))
        .contains(
            "user is topic noisy",
            "stuck, uses most of its memory for blocked keys",
            "channel unblock");
    theQuietTenantWorks();

    node.kill9();
    stop();
    start();
    subscribe(noisy(), "noisy", "stuck", 1);
    awaitUsed("channels", 0.5);
    theQuietTenantWorks();
  }

  /** The keys come second, because they could otherwise borrow from the topics. */
  @Test
  void channelsAndDeduplicationKeys() throws Exception {
    post("/topic/create?topic=noisy&partition_num=64", "");
    post("/topic/pause?topic=noisy", ""); // or each key would cost work in each channel
    HttpProbe.Response response;
    int channels = 0;
    do {
      channels++;
      response = http.post("/channel/create?topic=noisy&channel=" + channels + "%23ephemeral");
    } while (response.status() == 200);
    assertThat(response.text()).contains(NO_ROOM);
    assertThat(http.post("/topic/create?topic=wide&partition_num=1024").text())
        .contains(NO_ROOM)
        .doesNotContain("noisy");
    Await.until(
        "it is logged", () -> node.logged(NO_ROOM).toString().contains("user is topic noisy"));
    publishEach(noisy(), 50_000, n -> "noisy once=herald.auto." + n);
    awaitUsed("automatic_keys", 0.9);
    assertThatThrownBy(() -> publishEach(noisy(), 1_000_000, n -> "noisy once=" + n))
        .hasMessageContaining("too many deduplication keys, so this message is not stored");
    publishEach(noisy(), 500, n -> "noisy once=" + n);
    theQuietTenantWorks();
  }

  /** They also borrow all that is free of the budget for topics. */
  @Test
  void connections() throws Exception {
    assertThatThrownBy(
            () -> {
              for (int n = 0; n < 1000; n++) {
                NsqConnection connection = noisy();
                connection.identify("{\"feature_negotiation\":true,\"deflate\":true}");
                connection.upgradeDeflate(1);
                connection.sub("noisy", "c");
              }
            })
        .hasMessageContaining("low on memory");
    theQuietTenantWorks();
    Await.until(
        () -> "it is logged",
        LIMIT,
        () -> node.logged("the connections budget").toString().contains("user is topic noisy"));
  }

  @Test
  void unfinishedPublishes() throws Exception {
    post("/topic/create?topic=noisy", "");
    byte[] begun = Arrays.copyOf(CommandBytes.pub("noisy", new byte[1 << 20]), 100);
    for (int n = 0; n < 200; n++) { // more than may wait for memory
      NsqConnection connection = noisy();
      connection.nop();
      connection.send(begun);
    }
    awaitUsed("clients", 0.8);
    theQuietTenantWorks();
  }

  /** The backlog fills the cache, and its consumers compete for reads and deliveries. */
  @Test
  void aBacklogWithConsumersThatDoNotRead() throws Exception {
    post("/topic/create?topic=noisy&partition_num=16", "");
    for (int n = 0; n < 8; n++) {
      post("/channel/create?topic=noisy&channel=c" + n, "");
    }
    for (int n = 0; n < 48; n++) {
      post("/pub?topic=noisy&partition=" + n % 16, "x".repeat(1 << 20));
    }
    awaitUsed("cache", 0.9);
    for (int n = 0; n < 8; n++) {
      subscribe(noisy(), "noisy", "c" + n, 100);
    }
    awaitUsed("deliveries", 0.75);
    theQuietTenantWorks();
  }

  @Test
  void longPollsOnAllHttpConnections() throws Exception {
    declare("noisy", "{'channels':{'c':{}}}");
    for (int n = 0; n < 110; n++) {
      NsqConnection socket = NsqConnection.openWithoutMagic(node.http());
      noisy.add(socket);
      socket.send(
          "POST /channel/receive?topic=noisy&channel=c&wait=50s HTTP/1.1\r\n"
              + "Host: localhost\r\nContent-Length: 0\r\n"
              + "User-Agent: worker-%d\r\n\r\n".formatted(n)); // so that each is counted
    }
    // Once this last connection is served, the node closes no more, not even the probe's idle one.
    try (Socket last = new Socket(node.http().getAddress(), node.http().getPort())) {
      last.setSoTimeout((int) LIMIT.toMillis());
      last.getOutputStream()
          .write("GET /ping HTTP/1.1\r\nHost: localhost\r\n\r\n".getBytes(US_ASCII));
      assertThat(last.getInputStream().readNBytes(12)).asString().isEqualTo("HTTP/1.1 200");
    }
    Await.until(
        "the polls wait",
        () -> http.channelStats("noisy", "c").path("client_count").asInt(),
        count -> count > 20);
    theQuietTenantWorks();
  }

  /** Each channel reads the backlog ahead and parses it for another field: gigabytes in total. */
  @Test
  void theEventLoop() throws Exception {
    int channels = 100;
    int messages = 600;
    declare(
        "noisy",
        "{'channels':{"
            + lines(channels, n -> "'c%d':{'order-by':'json:k%d'}".formatted(n, n))
                .replace('\n', ',')
            + "}}");
    post("/topic/pause?topic=noisy", "");
    String keys = lines(channels, n -> "\"k" + n + "\":1").replace('\n', ',');
    String body = "{\"x\":[" + "{\"\":0},".repeat(10_000) + "0]," + keys + "}";
    NsqConnection publisher = noisy();
    for (int n = 0; n < messages; n++) {
      publisher.pub("noisy", body);
    }
    for (int n = 0; n < channels; n++) {
      subscribe(noisy(), "noisy", "c" + n, 2);
    }
    post("/topic/unpause?topic=noisy", "");
    Await.until("parsing has begun", LIMIT, NoisyNeighborTest::parsed, count -> count > 0);
    theQuietTenantWorks();
    assertThat(parsed()).as("it did not wait for the end").isLessThan(channels * (messages - 1));
  }

  private static int parsed() throws Exception {
    int count = 0;
    for (JsonNode channel : http.topicStats("noisy").path("channels")) {
      count += channel.path("waiting_for_key_count").asInt();
    }
    return count;
  }

  @Test
  void publisherNames() throws Exception {
    post("/topic/create?topic=noisy", "");
    post("/topic/config?topic=noisy&publish-rate=100000&publish-limit-by=header:user", "");
    publishEach(noisy(), 7000, n -> "noisy header.user=" + n + "x".repeat(120));
    awaitUsed("publishers", 0.9);
    theQuietTenantWorks();
  }

  @Test
  void shortLivedChannels() throws Exception {
    post("/topic/create?topic=noisy&partition_num=32", "");
    for (int n = 0; n < 25; n++) { // together, a fifth of the budget
      try (NsqConnection consumer = connect()) {
        consumer.sub("noisy", n + "#ephemeral");
      }
    }
    Await.until(
        "all are deleted",
        LIMIT,
        () -> http.topicStats("noisy").path("channels"),
        JsonNode::isEmpty);
    assertThat(used("topics")).isLessThan(0.05);
    theQuietTenantWorks();
  }

  private static void theQuietTenantWorks() throws Exception {
    declare("quiet", "{'channels':{'ordered':{'order-by':'json:k'}}}");
    post("/channel/create?topic=quiet&channel=plain", "");
    post("/mpub?topic=quiet", lines(BACKLOG, NoisyNeighborTest::ofBusyKey));
    try (NsqConnection publisher = connect()) {
      String large = "{\"k\":\"other\",\"text\":\"" + "x".repeat(100_000) + "\"}";
      publisher.pub("quiet", large);
      consumeInOrder(large);
      requeueAll();
      publishEach(publisher, 2000, n -> "quiet once=" + n % 1000);
      assertThat(http.topicStats("quiet").path("message_count").asInt()).isEqualTo(BACKLOG + 1001);
      assertThat(
              post("/channel/receive?topic=quiet&channel=plain&wait=20s", "")
                  .json()
                  .path("messages"))
          .isNotEmpty();
      useAnEphemeralTopic(publisher);
    }
    assertThat(used("topics")).isPositive();
    post("/topic/delete?topic=quiet", "");
  }

  private static String ofBusyKey(int number) {
    return "{\"k\":\"busy\",\"n\":" + number + "}";
  }

  private static void consumeInOrder(String ofOtherKey) throws IOException {
    try (NsqConnection consumer = subscribe(connect(), "quiet", "ordered", 10)) {
      ReceivedMessage next = consumer.delivery();
      assertThat(consumer.delivery().text()).isEqualTo(ofOtherKey);
      for (int n = 0; n < 5; n++) {
        assertThat(next.text()).isEqualTo(ofBusyKey(n));
        consumer.fin(next.id());
        next = consumer.delivery();
      }
    }
  }

  private static void requeueAll() throws Exception {
    try (NsqConnection consumer = subscribe(connect(), "quiet", "plain", 500)) {
      for (int n = 0; n <= BACKLOG; n++) {
        consumer.req(consumer.delivery().id(), Duration.ofMinutes(30));
      }
      Await.until(
          "all are deferred",
          LIMIT,
          () -> http.channelStats("quiet", "plain").path("deferred_count").asInt(),
          count -> count == BACKLOG + 1);
    }
  }

  private static void useAnEphemeralTopic(NsqConnection publisher) throws IOException {
    String topic = "quiet" + System.nanoTime() + "#ephemeral";
    try (NsqConnection consumer = subscribe(connect(), topic, "c#ephemeral", 0)) {
      for (int n = 0; n < 5; n++) {
        publisher.pub(topic, n + "x".repeat(2000));
      }
      consumer.rdy(5);
      for (int n = 0; n < 5; n++) {
        assertThat(consumer.delivery().text()).startsWith(n + "x");
      }
    }
  }

  /** Sends a multiple of 500 PUBs, each with its own topic and options. */
  private static void publishEach(NsqConnection publisher, int count, IntFunction<String> target)
      throws IOException {
    for (int first = 0; first < count; first += 500) {
      ByteArrayOutputStream commands = new ByteArrayOutputStream();
      for (int n = first; n < first + 500; n++) {
        commands.writeBytes(CommandBytes.pub(target.apply(n), new byte[1]));
      }
      publisher.send(commands.toByteArray());
      for (int n = 0; n < 500; n++) {
        assertThat(publisher.reply().text()).startsWith("OK");
      }
    }
  }

  private static NsqConnection connect() throws IOException {
    return NsqConnection.open(node.tcp()).readTimeout(LIMIT);
  }

  private NsqConnection noisy() throws IOException {
    NsqConnection connection = connect();
    noisy.add(connection);
    return connection;
  }

  private static NsqConnection subscribe(
      NsqConnection consumer, String topic, String channel, int ready) throws IOException {
    consumer.sub(topic, channel);
    consumer.rdy(ready);
    return consumer;
  }

  private static String lines(int count, IntFunction<String> line) {
    return IntStream.range(0, count).mapToObj(line).collect(Collectors.joining("\n"));
  }

  private static void declare(String topic, String json) throws Exception {
    post("/topic/apply?topic=" + topic, json.replace('\'', '"'));
  }

  private static HttpProbe.Response post(String target, String body) throws Exception {
    return ok(http.post(target, body));
  }

  private static HttpProbe.Response ok(HttpProbe.Response response) {
    assertThat(response.status()).withFailMessage(response::text).isEqualTo(200);
    return response;
  }

  private static void awaitUsed(String budget, double part) throws Exception {
    Await.until(budget + " is in use", LIMIT, () -> used(budget), used -> used > part);
  }

  /** The part of a budget that is in use. The metrics must be served at any time. */
  private static double used(String budget) throws Exception {
    String page = ok(http.get("/metrics?detail=totals")).text();
    return gauge(page, "bytes", budget) / gauge(page, "max_bytes", budget);
  }

  private static double gauge(String page, String suffix, String budget) {
    String name = "herald_memory_budget_" + suffix + "{budget=\"" + budget + "\"} ";
    return page.lines()
        .filter(line -> line.startsWith(name))
        .mapToDouble(line -> Double.parseDouble(line.substring(name.length())))
        .findFirst()
        .orElseThrow();
  }
}
