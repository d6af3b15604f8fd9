package io.herald.multijvm.protocol;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.client.ClientSettings;
import io.herald.client.Consumer;
import io.herald.client.Producer;
import io.herald.client.Publication;
import io.herald.client.TopicReader;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.SharedBroker;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Headers as Youzan's clients publish and receive them (nsq-facts 8). */
@HeraldOnly("has no headers")
class HeadersTest {
  private static final String ORDER = "{\"tenant\":\"ü\",\"n\":1}";

  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  private static byte[] extended(String json, String body) {
    byte[] headers = json.getBytes(UTF_8);
    byte[] text = body.getBytes(UTF_8);
    return ByteBuffer.allocate(2 + headers.length + text.length)
        .putShort((short) headers.length)
        .put(headers)
        .put(text)
        .array();
  }

  /** A consumer that gets headers. */
  private static NsqConnection subscribed(String topic, String channel) throws IOException {
    NsqConnection consumer = BROKER.connect();
    String reply = consumer.identify("{\"feature_negotiation\":true,\"extend_support\":true}");
    assertThat(reply).contains("\"extend_support\":true");
    consumer.sub(topic, channel);
    consumer.rdy(10);
    return consumer;
  }

  /** The headers and the body, as a Youzan client reads them. */
  private static String read(ReceivedMessage message) {
    ByteBuffer content = ByteBuffer.wrap(message.body());
    byte version = content.get();
    byte[] headers = new byte[version == 0 ? 0 : content.getShort()];
    content.get(headers);
    return version + " " + new String(headers, UTF_8) + " " + UTF_8.decode(content);
  }

  private static void publish(String topic) throws IOException {
    try (NsqConnection producer = BROKER.connect()) {
      producer.send(CommandBytes.withBody("PUB_EXT " + topic + " 0", extended(ORDER, "one")));
      assertThat(producer.reply().text()).isEqualTo("OK");
      producer.pub(topic, "two");
      byte[] batch = CommandBytes.batch(List.of(extended("{}", "three"), extended(ORDER, "four")));
      producer.send(CommandBytes.withBody("MPUB_EXT " + topic, batch));
      assertThat(producer.reply().text()).isEqualTo("OK");
    }
  }

  /** Youzan's Go client expects this. */
  @Test
  void aPublishWithATraceIdReturnsTheMessagePosition() throws Exception {
    String topic = BROKER.topic();
    BROKER.http().post("/topic/create?topic=" + topic);
    BROKER.http().post("/channel/create?topic=" + topic + "&channel=c");
    byte[] traced = ByteBuffer.allocate(11).putLong(7).put("one".getBytes(UTF_8)).array();
    List<byte[]> commands =
        List.of(
            CommandBytes.withBody("PUB_TRACE " + topic + " 0", traced),
            CommandBytes.withBody(
                "PUB_EXT " + topic + " 0", extended("{\"##trace_id\":\"7\"}", "one")),
            CommandBytes.withBody(
                "MPUB_TRACE " + topic + " 0", CommandBytes.batch(List.of(traced))));
    try (NsqConnection producer = BROKER.connect();
        NsqConnection consumer = subscribed(topic, "c")) {
      for (byte[] command : commands) {
        producer.send(command);
        ByteBuffer reply = ByteBuffer.wrap(producer.reply().data());
        ReceivedMessage message = consumer.delivery();
        assertThat(read(message)).isEqualTo("4 {\"##trace_id\":\"7\"} one");
        assertThat(reply.remaining()).isEqualTo(30);
        assertThat(reply.getShort()).isEqualTo((short) ('O' << 8 | 'K'));
        assertThat("%016x".formatted(reply.getLong())).isEqualTo(message.id());
        assertThat(reply.getLong()).isEqualTo(command == commands.get(2) ? 0 : 7);
        assertThat(reply.getLong()).isEqualTo(Long.parseLong(message.id(), 16));
        assertThat(reply.getInt()).isEqualTo(1);
        consumer.fin(message.id());
      }
    }
    Publication copied = Publication.of(topic, traced).withHeader("##trace_id", "7");
    try (Producer producer = Producer.to("127.0.0.1:" + BROKER.process().tcp().getPort())) {
      assertThat(producer.send(copied)).succeedsWithin(Duration.ofSeconds(30));
    }
  }

  @Test
  void headersAreSentOnlyOnRequest() throws Exception {
    String topic = BROKER.topic();
    BROKER.http().post("/topic/create?topic=" + topic);
    BROKER.http().post("/channel/create?topic=" + topic + "&channel=plain");
    BROKER.http().post("/channel/create?topic=" + topic + "&channel=extended");
    publish(topic);
    try (NsqConnection consumer = subscribed(topic, "extended")) {
      List<String> seen = new ArrayList<>();
      ReceivedMessage first = consumer.delivery();
      seen.add(read(first));
      for (int n = 0; n < 3; n++) {
        seen.add(read(consumer.delivery()));
      }
      assertThat(seen)
          .containsExactly("4 " + ORDER + " one", "0  two", "0  three", "4 " + ORDER + " four");
      consumer.req(first.id(), Duration.ZERO);
      ReceivedMessage again = consumer.delivery();
      assertThat(again.attempt()).isEqualTo(2);
      assertThat(read(again)).isEqualTo("4 " + ORDER + " one");
    }
    try (NsqConnection consumer = BROKER.connect()) {
      consumer.sub(topic, "plain");
      consumer.rdy(10);
      for (String body : List.of("one", "two", "three", "four")) {
        assertThat(consumer.delivery().text()).isEqualTo(body);
      }
    }
  }

  @Test
  void storedMessagesCanBeReadFromAnyOffset() throws Exception {
    String topic = BROKER.topic();
    publish(topic);
    String query = "/message/read?topic=" + topic + "&from=";
    HttpProbe.Response all = BROKER.http().get(query + "beginning");
    assertThat(stored(all))
        .containsExactly(
            "3 \u0004\0\u0015" + ORDER + "one",
            "2 two",
            "2 three",
            "3 \u0004\0\u0015" + ORDER + "four");
    long end = Long.parseLong(all.header("Herald-End").orElseThrow());
    assertThat(all.header("Herald-Next")).contains("" + end);
    assertThat(stored(BROKER.http().get(query + "offset:" + (end - 2)))) // inside a batch
        .containsExactly("2 three", "3 \u0004\0\u0015" + ORDER + "four");
    assertThat(stored(BROKER.http().get(query + "end"))).isEmpty();
  }

  @Test
  void aJavaConsumerGetsOnlyMessagesThatMatchItsFilter() throws Exception {
    String topic = BROKER.topic();
    String address = "127.0.0.1:" + BROKER.process().tcp().getPort();
    BlockingQueue<String> received = new LinkedBlockingQueue<>();
    try (Producer producer = Producer.to(address);
        Consumer consumer =
            Consumer.of(topic, "shop")
                .brokers(address)
                .settings(ClientSettings.DEFAULTS.with("header_filter", "tenant=shop"))
                .start(message -> received.add(message.text()))) {
      for (String tenant : List.of("shop", "bank", "shop")) {
        byte[] body = (tenant + received.size()).getBytes(UTF_8);
        producer.send(Publication.of(topic, body).withHeader("tenant", tenant)).get();
      }
      producer.publish(topic, "none".getBytes(UTF_8));
      assertThat(received.take()).startsWith("shop");
      assertThat(received.take()).startsWith("shop");
      Await.until("both are finished", consumer::stats, stats -> stats.finished() == 2);
      assertThat(BROKER.http().channelStats(topic, "shop").path("depth").asLong()).isEqualTo(2);
    }
  }

  @Test
  void theJavaClientReadsFromTheFirstNodeThatResponds() throws Exception {
    String topic = BROKER.topic();
    publish(topic);
    String nodes = "127.0.0.1:1,127.0.0.1:" + BROKER.process().http().getPort();
    TopicReader history = new TopicReader(nodes, topic, ClientSettings.DEFAULTS);
    TopicReader.Partition only = history.partitions().get(0);
    TopicReader.Cursor reading = history.read(0, only.firstOffset(), only.endOffset());
    List<String> seen = new ArrayList<>();
    for (var next = reading.next(); next.isPresent(); next = reading.next()) {
      seen.add(
          next.get().headers().getOrDefault("tenant", "") + new String(next.get().body(), UTF_8));
    }
    assertThat(seen).containsExactly("üone", "two", "three", "üfour");
  }

  /** The type and the content of each frame. */
  private static List<String> stored(HttpProbe.Response answer) {
    ByteBuffer frames = ByteBuffer.wrap(answer.response().body());
    List<String> contents = new ArrayList<>();
    while (frames.hasRemaining()) {
      byte[] frame = new byte[frames.getInt()];
      frames.get(frame);
      contents.add(frame[3] + " " + new String(frame, 30, frame.length - 30, UTF_8));
    }
    return contents;
  }

  /** Uses the filter syntax of Youzan's clients (nsq-facts 8). */
  @Test
  void aConsumerGetsTheMessagesThatMatchItsFilter() throws Exception {
    String topic = BROKER.topic();
    BROKER.http().post("/topic/create?topic=" + topic);
    BROKER.http().post("/channel/create?topic=" + topic + "&channel=c");
    String byTenant =
        "{\"ext_filter\":{\"type\":1,\"filter_ext_key\":\"tenant\",\"filter_data\":\"%s\"}}";
    try (NsqConnection shop = wanting(byTenant.formatted("shop"), topic);
        NsqConnection blue = wanting("{\"desired_tag\":\"blue\"}", topic)) {
      publish(topic, "{\"tenant\":\"shop\"}", "1");
      publish(topic, "{\"tenant\":\"bank\"}", "2");
      publish(topic, "{\"tenant\":\"shop\",\"##client_dispatch_tag\":\"blue\"}", "3");
      publish(topic, "{\"tenant\":\"shop\"}", "4");
      assertThat(shop.delivery().text()).isEqualTo("1");
      assertThat(shop.delivery().text()).isEqualTo("4");
      assertThat(blue.delivery().text()).isEqualTo("3");
      assertThat(BROKER.http().topicStats(topic).at("/channels/0/depth").asInt()).isEqualTo(1);
      try (NsqConnection bank = wanting(byTenant.formatted("bank"), topic)) {
        ReceivedMessage waited = bank.delivery();
        assertThat(waited.text()).isEqualTo("2");
        assertThat(waited.attempt()).isEqualTo(1);
        bank.fin(waited.id());
      }
    }
  }

  @Test
  void patternsThatWouldHangTheNodeAreRejected() throws Exception {
    for (String regex : List.of("(?i)[\\x{100}-\\x{2000}]", "a{0,1000}a{0,1000}a{0,1000}b")) {
      try (NsqConnection client = BROKER.connect()) {
        client.send(CommandBytes.identify(byRegex(regex.replace("\\", "\\\\"))));
        assertThat(client.reply().text()).startsWith("E_BAD_BODY IDENTIFY ext_filter: ");
      }
      String query = "/metrics?topics=" + URLEncoder.encode(regex, UTF_8);
      assertThat(BROKER.http().get(query).status()).isEqualTo(400);
    }
  }

  /** Each message takes several slices of filter time, both when it is new and when requeued. */
  @Test
  void deliveryResumesAfterAnExpensiveFilterWasThrottled() throws Exception {
    String topic = BROKER.topic();
    BROKER.http().post("/topic/create?topic=" + topic);
    BROKER.http().post("/channel/create?topic=" + topic + "&channel=c");
    for (int n = 0; n < 10; n++) {
      publish(topic, "{\"a\":\"" + "a".repeat(4000) + (n % 2 == 0 ? "c" : "b") + "\"}", "" + n);
    }
    try (NsqConnection consumer = wanting(byRegex("a{0,120}b"), topic)) {
      for (int attempt = 1; attempt <= 2; attempt++) {
        List<String> bodies = new ArrayList<>();
        List<ReceivedMessage> messages = new ArrayList<>();
        while (messages.size() < 5) {
          ReceivedMessage message = consumer.delivery();
          messages.add(message);
          bodies.add(message.text());
        }
        assertThat(bodies).containsExactlyInAnyOrder("1", "3", "5", "7", "9");
        for (ReceivedMessage message : messages) {
          consumer.send("REQ " + message.id() + " 0\n");
        }
      }
    }
  }

  private static String byRegex(String regex) {
    return "{\"ext_filter\":{\"type\":2,\"filter_ext_key\":\"a\",\"filter_data\":\"%s\"}}"
        .formatted(regex);
  }

  private static NsqConnection wanting(String identify, String topic) throws IOException {
    NsqConnection consumer = BROKER.connect();
    consumer.identify(identify);
    consumer.sub(topic, "c");
    consumer.rdy(10);
    return consumer;
  }

  private static void publish(String topic, String headers, String body) throws IOException {
    try (NsqConnection producer = BROKER.connect()) {
      producer.send(CommandBytes.withBody("PUB_EXT " + topic, extended(headers, body)));
      assertThat(producer.reply().text()).isEqualTo("OK");
    }
  }

  @Test
  void malformedHeadersAreRejected() throws IOException {
    rejects(extended("[1]", "x"), "E_INVALID_JSON_HEADER PUB_EXT headers must be a JSON object");
    rejects(extended("{\"a\"", "x"), "E_INVALID_JSON_HEADER PUB_EXT headers must be a JSON object");
    rejects(extended(ORDER, ""), "E_BAD_BODY PUB_EXT has no body after its headers");
    rejects(new byte[] {0}, "E_BAD_BODY PUB_EXT has no body after its headers");
    rejects(
        extended("{\"a\":\"" + "x".repeat(4089) + "\"}", "x"),
        "E_INVALID_JSON_HEADER PUB_EXT headers too big 4097 > 4096");
  }

  private static void rejects(byte[] content, String error) throws IOException {
    try (NsqConnection producer = BROKER.connect()) {
      producer.send(CommandBytes.withBody("PUB_EXT t", content));
      assertThat(producer.reply().text()).isEqualTo(error);
    }
  }

  @Test
  void headersCanBePublishedOverHttpAndSurviveDeadLettering() throws Exception {
    String topic = BROKER.topic();
    HttpProbe http = BROKER.http();
    http.post("/topic/create?topic=" + topic);
    http.post("/channel/create?topic=" + topic + "&channel=c");
    http.post("/channel/config?topic=" + topic + "&channel=c&max-attempts=1");
    String path = "/pub?topic=" + topic + "&ext=" + URLEncoder.encode("{\"a\":\"1\"}", UTF_8);
    String id = publishWithHeader(path);
    String message = http.get("/message/trace?topic=" + topic + "&id=" + id).text();
    assertThat(message).contains("\"headers\":{\"a\":\"1\",\"tenant\":\"shop\"}");
    String search = "/message/search?topic=" + topic + "&header=tenant=";
    assertThat(http.get(search + "shop").json().path("messages")).hasSize(1);
    assertThat(http.get(search + "sho").json().path("messages")).isEmpty();
    String expected = "4 {\"a\":\"1\",\"tenant\":\"shop\"} body";
    try (NsqConnection consumer = subscribed(topic, "c")) {
      ReceivedMessage poison = consumer.delivery();
      assertThat(read(poison)).isEqualTo(expected);
      consumer.req(poison.id(), Duration.ZERO);
      Await.until(
          "the dead letter has been sent back",
          () ->
              http.post("/channel/redrive?topic=" + topic + "&channel=c")
                  .text()
                  .contains("\"redriven\":1"));
      assertThat(read(consumer.delivery())).isEqualTo(expected);
    }
  }

  private static String publishWithHeader(String path) throws IOException {
    URI node = URI.create("http://127.0.0.1:" + BROKER.process().http().getPort() + path);
    HttpURLConnection request = (HttpURLConnection) node.toURL().openConnection();
    request.setDoOutput(true);
    request.setRequestProperty("X-Nsqext-Tenant", "shop");
    request.getOutputStream().write("body".getBytes(UTF_8));
    assertThat(request.getResponseCode()).isEqualTo(200);
    return request.getHeaderField("Herald-Message-Id");
  }

  @Test
  void theJavaClientSupportsHeaders() throws Exception {
    String topic = BROKER.topic();
    String address = "127.0.0.1:" + BROKER.process().tcp().getPort();
    BlockingQueue<String> seen = new LinkedBlockingQueue<>();
    try (Producer producer = Producer.to(address)) {
      Publication plain = Publication.of(topic, "body".getBytes(UTF_8));
      Publication tagged = plain.withHeader("tenant", "ü");
      producer.send(plain).get();
      producer.send(tagged).get();
      producer.send(tagged.after(Duration.ofMillis(1)).withPartitionKey("k")).get();
    }
    try (Consumer consumer =
        Consumer.of(topic, "c")
            .brokers(address)
            .start(message -> seen.add(message.headers() + " " + message.text()))) {
      consumer.maxInFlight(3);
      assertThat(List.of(seen.take(), seen.take(), seen.take()))
          .containsExactlyInAnyOrder("{} body", "{tenant=ü} body", "{tenant=ü} body");
    }
  }

  /** The messages are batched, because there is no connection yet. */
  @Test
  void inABatchOnlyTheMessageWithTooManyHeadersIsRejected() throws Exception {
    String topic = BROKER.topic();
    Publication plain = Publication.of(topic, "body".getBytes(UTF_8));
    try (Producer producer = Producer.to("127.0.0.1:" + BROKER.process().tcp().getPort())) {
      List<CompletableFuture<?>> good = new ArrayList<>();
      good.add(producer.send(plain.withHeader("tenant", "shop")));
      CompletableFuture<?> bad = producer.send(plain.withHeader("big", "x".repeat(5000)));
      good.add(producer.send(plain));
      good.add(producer.send(plain.withHeader("tenant", "ü")));
      for (CompletableFuture<?> each : good) {
        each.get(Await.limitMillis(), TimeUnit.MILLISECONDS);
      }
      assertThat(bad)
          .failsWithin(Duration.ofSeconds(30))
          .withThrowableThat()
          .withMessageContaining("E_INVALID_JSON_HEADER");
    }
    try (NsqConnection consumer = subscribed(topic, "c")) {
      assertThat(
              List.of(
                  read(consumer.delivery()), read(consumer.delivery()), read(consumer.delivery())))
          .containsExactlyInAnyOrder(
              "4 {\"tenant\":\"shop\"} body", "0  body", "4 {\"tenant\":\"ü\"} body");
    }
  }
}
