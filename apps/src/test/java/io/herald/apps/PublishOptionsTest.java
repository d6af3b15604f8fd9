package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.params.provider.Arguments.arguments;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.client.Producer;
import io.herald.client.Publication;
import io.herald.protocol.message.MessageId;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.NsqConnection;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Every publish option, with every command and over both transports, on a complete node. */
class PublishOptionsTest {
  private static final int PARTITIONS = 7;
  private static final String OK = "OK";
  private static final byte[] BODY = {'x'};
  private static final ObjectMapper JSON = new ObjectMapper();

  @TempDir private static Path directory;
  private static NodeUnderTest node;
  private static int topics;

  /** A way to publish. Over TCP, the options are part of the topic, as stock clients send them. */
  private enum Way {
    PUB(1),
    MPUB(2),
    DPUB(1),
    PUB_EXT(1),
    HTTP_PUB(1),
    HTTP_DEFERRED(1),
    HTTP_MPUB(2),
    HTTP_BINARY(2);

    static final int MESSAGES = Stream.of(values()).mapToInt(way -> way.messages).sum();

    private final int messages;

    Way(int messages) {
      this.messages = messages;
    }

    /** Returns OK, or the error in the form {@code CODE text}. */
    String publish(String topic, String options, String... headers) throws IOException {
      String target = topic + " " + options;
      String query = "?topic=" + topic + "&" + options.replace(' ', '&');
      List<byte[]> two = List.of(BODY, BODY);
      return switch (this) {
        case PUB -> tcp(CommandBytes.pub(target, BODY));
        case MPUB -> tcp(CommandBytes.mpub(target, two));
        case DPUB -> tcp(CommandBytes.dpub(target, 1, BODY));
        case PUB_EXT -> tcp(CommandBytes.withBody("PUB_EXT " + target + " 0", bytes("\0\2{}x")));
        case HTTP_PUB -> http("/pub" + query, BODY, headers);
        case HTTP_DEFERRED -> http("/pub" + query + "&defer=1", BODY, headers);
        case HTTP_MPUB -> http("/mpub" + query, bytes("x\nx"), headers);
        case HTTP_BINARY ->
            http("/mpub" + query + "&binary=true", CommandBytes.batch(two), headers);
      };
    }
  }

  private static final List<Way> HTTP = List.of(Way.HTTP_PUB, Way.HTTP_MPUB, Way.HTTP_BINARY);

  @BeforeAll
  static void start() throws Exception {
    node = new NodeUnderTest(directory, "--max-body-size=100000", "--durability=process");
  }

  @AfterAll
  static void stop() throws Exception {
    node.stop();
  }

  private static byte[] bytes(String text) {
    return text.getBytes(UTF_8);
  }

  private static String tcp(byte[] command) throws IOException {
    try (NsqConnection client = node.connection()) {
      client.send(command);
      return client.reply().text().replaceFirst("^E_(\\S+) \\S+", "$1");
    }
  }

  /** Uses a socket, because HTTP clients refuse to send raw UTF-8. */
  private static String http(String target, byte[] body, String... headers) throws IOException {
    try (Socket socket =
        new Socket(InetAddress.getLoopbackAddress(), node.running().http().port())) {
      socket.setSoTimeout((int) Await.scaled(NodeUnderTest.TIMEOUT).toMillis());
      List<String> head = new ArrayList<>(List.of("POST " + target + " HTTP/1.1", "Host: h"));
      head.addAll(List.of(headers));
      head.addAll(List.of("Connection: close", "Content-Length: " + body.length, "", ""));
      // One write, because closing a socket with an unread body would reset the connection.
      ByteArrayOutputStream request = new ByteArrayOutputStream();
      request.writeBytes(bytes(String.join("\r\n", head)));
      request.writeBytes(body);
      request.writeTo(socket.getOutputStream());
      String response = new String(socket.getInputStream().readAllBytes(), UTF_8);
      String text = response.substring(response.indexOf("\r\n\r\n") + 4);
      assertThat(response).matches(text.equals(OK) ? "(?s)HTTP/1.1 200 .*" : "(?s)HTTP/1.1 4.*");
      return text.equals(OK)
          ? OK
          : JSON.readTree(text).path("message").asText().replace(" - ", " ");
    }
  }

  private static String topic() throws Exception {
    String topic = "t" + topics++;
    node.post("/topic/create?topic=" + topic + "&partition_num=" + PARTITIONS);
    node.post("/channel/create?topic=" + topic + "&channel=c");
    return topic;
  }

  private static List<JsonNode> receive(String topic, int count) throws Exception {
    List<JsonNode> all = new ArrayList<>();
    Await.until(
        count + " messages have arrived",
        () -> {
          node.post("/channel/receive?channel=c&max=100&wait=1s&topic=" + topic)
              .path("messages")
              .forEach(all::add);
          return all.size() >= count;
        });
    assertThat(all).hasSize(count);
    return all;
  }

  private static JsonNode stored(String topic) throws Exception {
    return node.get("/message/search?topic=" + topic).path("messages");
  }

  private static void assertHas(JsonNode message, String key, Map<String, String> headers) {
    assertThat(message.path("key").textValue()).isEqualTo(key);
    assertThat(message.get("headers"))
        .isEqualTo(headers.isEmpty() ? null : JSON.valueToTree(headers));
    if (key != null) {
      assertThat(MessageId.partition(MessageId.decode(bytes(message.path("id").asText()), 0)))
          .isEqualTo(Math.floorMod(key.hashCode(), PARTITIONS));
    }
  }

  static Stream<Arguments> accepted() {
    return Stream.of(
        arguments("", null, Map.of()),
        arguments("key=customer-5", "customer-5", Map.of()),
        arguments("key=José", "José", Map.of()),
        arguments("key=Jos%C3%A9 key=José", "José", Map.of()),
        arguments("key=a+b%20c%2B%25%26=", "a b c+%&=", Map.of()),
        arguments("key=" + "%6B".repeat(255), "k".repeat(255), Map.of()),
        arguments("header.Tenant=shop header.empty=", null, Map.of("Tenant", "shop", "empty", "")),
        arguments(
            "header.año=%22é%0A header.%23%23b=2 header.c=3 header.c=3 key=k header.d=a=b",
            "k", Map.of("año", "\"é\n", "##b", "2", "c", "3", "d", "a=b")));
  }

  @ParameterizedTest
  @MethodSource("accepted")
  void anOptionHasTheSameEffectEverywhere(String options, String key, Map<String, String> headers)
      throws Exception {
    String topic = topic();
    for (Way way : Way.values()) {
      assertThat(way.publish(topic, options)).as(way.name()).isEqualTo(OK);
    }
    receive(topic, Way.MESSAGES).forEach(message -> assertHas(message, key, headers));
  }

  static Stream<Arguments> rejected() {
    String rule = ": must be 1 to 255 bytes of UTF-8, without control characters";
    String unknown = ": unknown option; did you mean ";
    String header = "INVALID_JSON_HEADER header";
    return Stream.of(
        arguments("key=", "BAD_KEY key" + rule),
        arguments("once=", "BAD_KEY once" + rule),
        arguments("once", "BAD_KEY once" + rule),
        arguments("key=a%0Ab", "BAD_KEY key" + rule),
        arguments("key=" + "é".repeat(128), "BAD_KEY key" + rule),
        arguments("once=" + "k".repeat(256), "BAD_KEY once" + rule),
        arguments("key=Jos%E9", "BAD_KEY key: must be UTF-8"),
        arguments("key=a key=b", "BAD_KEY key: has two different values"),
        arguments("once=a once=b", "BAD_KEY once: has two different values"),
        arguments("header.a=1 header.a=2", header + ".a: has two different values"),
        arguments("header.=1", header + ".: must have the form header.NAME=VALUE"),
        arguments("header.a", header + ".a: must have the form header.NAME=VALUE"),
        arguments(
            "header.a=" + "v".repeat(4096),
            header + "s: must be at most 4096 bytes as JSON (--max-header-size)"),
        arguments("replace=true", "BAD_OPTION replace: needs a key"),
        arguments("run_at=1", "BAD_OPTION run_at" + unknown + "at?"),
        arguments("onec=a", "BAD_OPTION onec" + unknown + "once?"),
        arguments("Once=a", "BAD_OPTION Once" + unknown + "once?"),
        arguments("idempotency_key=a", "BAD_OPTION idempotency_key" + unknown + "once?"),
        arguments("kye=a", "BAD_OPTION kye" + unknown + "key?"),
        arguments("partitionKey=a", "BAD_OPTION partitionKey" + unknown + "key?"),
        arguments("headers.x=a", "BAD_OPTION headers.x" + unknown + "header.x?"),
        arguments("haeder_x=a", "BAD_OPTION haeder_x" + unknown + "header.x?"),
        arguments("header=x=a", "BAD_OPTION header" + unknown + "header.NAME?"));
  }

  @ParameterizedTest
  @MethodSource("rejected")
  void anInvalidOptionHasTheSameErrorEverywhere(String options, String error) throws Exception {
    for (Way way : Way.values()) {
      assertThat(way.publish("rejected", options)).as(way.name()).isEqualTo(error);
    }
    node.get(404, "/message/search?topic=rejected");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "color=17 | BAD_OPTION color: unknown option; the options are key, once, at, replace,"
            + " cancel and header.NAME | OK",
        "source=web t=1 a=2 timestamp=3 _at=4 | BAD_OPTION source: unknown option | OK",
        "key=k cancle=true | BAD_OPTION cancle: unknown option"
            + " | BAD_OPTION cancle: unknown option; did you mean POST /message/cancel?",
        "format=json trace_id=1 _=2 | BAD_OPTION format: unknown option | OK",
        "delay=5 | BAD_OPTION delay: unknown option; use DPUB"
            + " | BAD_OPTION delay: unknown option; did you mean defer?",
        "_whatever 0 | OK | OK",
        "key=John _Smith | BAD_OPTION _Smith: not an option; write a space as %20 | OK",
        "key=a&once=b | BAD_OPTION key: separate options with spaces | OK",
        "key=100% | BAD_KEY key: must be URL-encoded | INVALID_REQUEST"
      })
  void eachTransportKeepsItsOwnSyntax(String options, String overTcp, String overHttp)
      throws Exception {
    assertThat(Way.PUB.publish("syntax", options)).startsWith(overTcp);
    assertThat(Way.HTTP_PUB.publish("syntax", options)).isEqualTo(overHttp);
  }

  @Test
  void aDeduplicationKeyIsTheSameInEverySpelling() throws Exception {
    String topic = topic();
    String key = "José \"1+1\"";
    for (Way way : Way.values()) {
      assertThat(way.publish(topic, "once=José+%221%2B1%22")).isEqualTo(OK);
      assertThat(way.publish(topic, "once=Jos%C3%A9%20%221%2b1%22")).isEqualTo(OK);
    }
    for (Way way : HTTP) {
      assertThat(way.publish(topic, "", "Idempotency-Key: " + key)).isEqualTo(OK);
      assertThat(way.publish(topic, "", "idempotency-key: \"José \\\"1+1\\\"\"")).isEqualTo(OK);
      assertThat(way.publish(topic, "once=José+%221%2B1%22", "Idempotency-Key: " + key))
          .isEqualTo(OK);
      assertThat(way.publish(topic, "once=a", "Idempotency-Key: b"))
          .isEqualTo("BAD_KEY Idempotency-Key (the same as once): has two different values");
    }
    try (Producer producer = Producer.to(node.running().tcp().toString())) {
      producer.send(Publication.of(topic, BODY).withDedupKey(key)).get();
    }
    assertThat(stored(topic)).hasSize(1);
  }

  @Test
  void anOptionOverridesYouzansHeaders() throws Exception {
    String topic = topic();
    String ext = "ext=%7B%22a%22:%22ext%22,%22b%22:%22ext%22%7D header.a=option";
    for (Way way : HTTP) {
      assertThat(way.publish(topic, ext, "X-Nsqext-A: x", "X-Nsqext-C: x")).isEqualTo(OK);
    }
    byte[] prefixed = bytes("\0\35{\"a\":\"ext\",\"b\":\"ext\",\"c\":\"x\"}x");
    assertThat(tcp(CommandBytes.withBody("PUB_EXT " + topic + " header.a=option", prefixed)))
        .isEqualTo(OK);
    for (JsonNode message : receive(topic, 6)) {
      assertHas(message, null, Map.of("a", "option", "b", "ext", "c", "x"));
    }
  }

  @Test
  void theHeadersOfABatchCountOnceForEachMessage() throws Exception {
    String option = "header.a=" + "v".repeat(1000);
    List<byte[]> bodies = Stream.generate(() -> BODY).limit(100).toList();
    assertThat(tcp(CommandBytes.mpub("large " + option, bodies)))
        .matches("BAD_BODY body too big .*, counting the headers of each message");
    assertThat(http("/mpub?topic=large&" + option, bytes("x\n".repeat(100))))
        .matches("BODY_TOO_BIG .*, counting the headers of each message");
  }

  @Test
  void pipelinedPublishesKeepTheirOwnOptionsAndCountTowardOneTopic() throws Exception {
    node.post("/topic/create?topic=one&partition_num=1&ordered=true");
    try (NsqConnection client = node.connection()) {
      client.identify("{\"client_id\":\"not-a-key\"}");
      List<String> options = List.of("", " key=a", " key=a header.h=1", "", " key=b");
      client.send(String.join("", options.stream().map(PublishOptionsTest::pubToOne).toList()));
      for (int n = 0; n < options.size(); n++) {
        assertThat(client.reply().text()).isEqualTo(OK);
      }
      assertThat(node.get("/stats?format=json").findValues("pub_counts").toString())
          .contains("[{\"topic\":\"one\",\"count\":5}]");
    }
    assertThat(stored("one"))
        .extracting(message -> message.path("key").asText() + message.path("headers"))
        .containsExactlyInAnyOrder("", "a", "a{\"h\":\"1\"}", "", "b");
  }

  private static String pubToOne(String options) {
    return new String(CommandBytes.pub("one" + options, BODY), UTF_8);
  }

  @Test
  void aKeySurvivesDeadLetteringARestartAndARedrive() throws Exception {
    String topic = topic();
    String channel = "?topic=" + topic + "&channel=c";
    String key = "José +%";
    try (Producer producer = Producer.to(node.running().tcp().toString())) {
      producer.send(Publication.of(topic, BODY).withPartitionKey(key)).get();
    }
    assertHas(stored(topic).get(0), key, Map.of());
    try (NsqConnection consumer = node.consumer(topic, "c", 1)) {
      String id = NodeUnderTest.next(consumer).id();
      assertThat(node.get("/message/trace?topic=" + topic + "&id=" + id).findValuesAsText("key"))
          .containsExactly(key);
      consumer.send("REQ " + id + " 0 dead=no\n");
      Await.until(
          "the message is a dead letter",
          () -> node.get("/verify?topic=" + topic).findValuesAsText("dead_lettered").contains("1"));
    }
    node.restart();
    JsonNode letter = stored(topic + ".c.dead").get(0);
    assertThat(letter.path("key").asText()).isEqualTo(key);
    assertThat(JSON.readTree(letter.path("body").asText()).path("key").asText()).isEqualTo(key);
    assertHas(node.get("/channel/peek" + channel + "&state=dead").at("/messages/0"), key, Map.of());
    node.post("/channel/redrive" + channel);
    assertThat(stored(topic)).hasSize(2).allSatisfy(each -> assertHas(each, key, Map.of()));
  }
}
