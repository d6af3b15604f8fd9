package io.herald.multijvm.suite;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.protocol.message.MessageId;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Where ordering keys come from, and the rules that keep each key in one partition. */
abstract class OrderingKeysScenario extends ClientScenario {
  private static final String NEEDS_ONE = "needs a topic with one partition, not 2";

  private HttpProbe.Response post(String path, String query, String body) throws Exception {
    return Await.until(
        path + " is decided",
        () -> broker.http().post(path + "?topic=" + topic + query, body),
        response -> response.status() < 500);
  }

  private HttpProbe.Response apply(String declaration) throws Exception {
    return post("/topic/apply", "", declaration.replace('\'', '"'));
  }

  private HttpProbe.Response configure(String settings) throws Exception {
    return post("/channel/config", "&channel=c&" + settings, "");
  }

  private HttpProbe.Response expand(String total) throws Exception {
    return post("/topic/partition/expand", "&partition_num=" + total, "");
  }

  private static JsonNode accepted(HttpProbe.Response response) throws Exception {
    assertThat(response.status()).as(response.text()).isEqualTo(200);
    return response.json();
  }

  private static void rejected(HttpProbe.Response response) {
    assertThat(response.text()).contains(NEEDS_ONE);
    assertThat(response.status()).isEqualTo(400);
  }

  @ParameterizedTest
  @ValueSource(strings = {"header:tenant", "json:customer.id", "publisher"})
  void aKeyThatDoesNotRoutePublishesNeedsOnePartition(String key) throws Exception {
    String channels = "'channels':{'c':{'order-by':'" + key + "'}}";
    rejected(apply("{'partitions':2," + channels + "}"));
    assertThat(accepted(apply("{" + channels + "}")).path("changes").toString())
        .as("the rejected declaration created nothing")
        .startsWith("[\"created\"");
    rejected(expand("2"));
    rejected(expand("2&remap-keys=true"));
    rejected(apply("{'partitions':2}"));
    accepted(apply("{'partitions':2,'channels':{'c':{'order-by':'none'}}}"));
    rejected(configure("order-by=" + key));
    rejected(apply("{" + channels + "}"));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 3})
  void eachEventOfABatchGoesOnceToThePartitionOfItsKey(int partitions) throws Exception {
    accepted(apply("{'partitions':" + partitions + ",'channels':{'c':{}}}"));
    String event =
        "{\"specversion\":\"1.0\",\"id\":\"%d\",\"source\":\"s\",\"type\":\"t\",\"partitionkey\":\"%c\"}";
    List<String> events =
        IntStream.range(0, 24).mapToObj(n -> event.formatted(n, 'a' + n % 4)).toList();
    Map<String, String> type = Map.of("Content-Type", "application/cloudevents-batch+json");
    for (int from : new int[] {0, 0, 12}) { // duplicates would arrive before the last batch
      byte[] batch = events.subList(from, from + 12).toString().getBytes(UTF_8);
      String target = "/pub?topic=" + topic + "&once=" + from;
      Await.until(
          "the batch is stored",
          () -> broker.http().postWith(type, target, batch).text(),
          "OK"::equals);
    }
    Map<String, JsonNode> byBody = new HashMap<>();
    while (byBody.size() < events.size()) {
      for (JsonNode message :
          accepted(post("/channel/receive", "&channel=c&max=100&wait=5s", "")).path("messages")) {
        assertThat(byBody.put(message.path("body").asText(), message)).isNull();
      }
    }
    long[] nextOffsets = new long[partitions];
    for (int n = 0; n < events.size(); n++) {
      JsonNode message = byBody.get(events.get(n));
      int key = 'a' + n % 4;
      long id = Long.parseUnsignedLong(message.path("id").asText(), 16);
      assertThat(message.path("key").asText()).isEqualTo(Character.toString(key));
      assertThat(MessageId.partition(id)).isEqualTo(key % partitions);
      assertThat(MessageId.offset(id)).isGreaterThanOrEqualTo(nextOffsets[key % partitions]);
      nextOffsets[key % partitions] = MessageId.offset(id) + 1;
    }
  }

  /** Offering these messages, learning their keys and wrapping them each take several slices. */
  @Test
  void aChannelThatYieldsDeliversEverythingInOrder() throws Exception {
    accepted(apply("{'channels':{'c':{'order-by':'json:a','envelope':'cloudevents'}}}"));
    String body = "{\"x\":\"" + "x".repeat(200_000) + "\",\"a\":1,\"b\":1,\"n\":\"<%d>\"}";
    try (NsqConnection client = broker.connect()) {
      client.sub(topic, "c");
      client.mpub(
          topic, IntStream.range(0, 8).mapToObj(n -> body.formatted(n).getBytes(UTF_8)).toList());
      client.rdy(10);
      for (int n = 0; n < 8; n++) {
        var message = client.delivery();
        assertThat(message.text().contains("<" + n + ">")).as("message %d", n).isTrue();
        if (n == 1) {
          accepted(configure("order-by=json:b"));
        }
        client.fin(message.id());
      }
    }
  }

  /** The partitions that the keys a, b and c (97, 98 and 99) are published to. */
  private List<Integer> partitionsOfKeys(BrokerProcess node) throws Exception {
    List<Integer> partitions = new ArrayList<>();
    for (String key : List.of("a", "b", "c")) {
      HttpProbe.Response stored =
          new HttpProbe(node.http()).post("/pub?topic=" + topic + "&key=" + key, "x");
      String id =
          stored.header("Herald-Message-Id").orElseThrow(() -> new AssertionError(stored.text()));
      partitions.add(Integer.parseInt(id.substring(0, 4), 16));
    }
    return partitions;
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "'ordered':true,'channels':['c']",
        "'channels':{'c':{'order-by':'key'}}",
        "'channels':{'c':{'order-by':'partition'}}"
      })
  void orderedKeysStayOnTheirPartitionsUntilTheyAreRemapped(String order) throws Exception {
    accepted(apply("{" + order + "}"));
    assertThat(accepted(apply("{'partitions':2}")).path("warnings").toString())
        .contains("keys stay on 1 of the 2 partitions");
    assertThat(accepted(expand("3")).path("key_partitions").asInt()).isEqualTo(1);
    for (BrokerProcess node : broker.nodes()) {
      assertThat(partitionsOfKeys(node)).containsExactly(0, 0, 0);
    }
    assertThat(expand("3&remap-keys=true").text()).contains("channel c has unfinished messages");
    assertThat(post("/channel/empty", "&channel=c", "").status()).isEqualTo(200);
    assertThat(accepted(expand("3&remap-keys=true")).path("warnings").toString())
        .contains("Keys were remapped");
    for (BrokerProcess node : broker.nodes()) {
      Await.until("keys are spread", () -> partitionsOfKeys(node), List.of(1, 2, 0)::equals);
    }
  }

  @Test
  void otherKeysAreSpreadAndALaterOrderWarnsOfIt() throws Exception {
    accepted(apply("{'channels':['c']}"));
    assertThat(accepted(configure("order-on-failure=block")).path("warnings").toString())
        .contains("has no effect");
    assertThat(accepted(expand("2")).toString())
        .isEqualTo("{\"partitions\":2,\"key_partitions\":2,\"warnings\":[]}");
    assertThat(accepted(configure("order-by=key")).path("warnings").toString())
        .contains("Set max-attempts");
    assertThat(accepted(configure("order-by=key&max-attempts=3")).path("warnings"))
        .singleElement()
        .satisfies(warning -> assertThat(warning.asText()).startsWith("Keys were remapped"));
  }

  @Test
  void onlyAClientThatAsksIsWarnedWhileNoChannelOrdersByKey() throws Exception {
    accepted(apply("{'channels':['c']}"));
    try (NsqConnection herald = broker.connect();
        NsqConnection stock = broker.connect()) {
      herald.identify("{\"headers\":true}");
      stock.identify("{\"feature_negotiation\":true,\"client_id\":\"stock\"}");
      for (String key : List.of("", "key", "publisher", "partition", "none")) {
        accepted(configure("order-by=" + key));
        String expected = key.matches("key|partition") ? "OK" : "OK not ordered";
        Await.until(key + ": " + expected, () -> replyToKey(herald), expected::equals);
        assertThat(replyToKey(stock)).isEqualTo("OK");
      }
    }
  }

  private String replyToKey(NsqConnection publisher) throws Exception {
    publisher.send(CommandBytes.withBody("PUB " + topic + " key=a", "x".getBytes(UTF_8)));
    return publisher.reply().text();
  }

  /** Publishes over a new connection, with the same value for every kind of key. */
  private void publish(BrokerProcess node, String key, int number) throws Exception {
    try (NsqConnection publisher = NsqConnection.open(node.tcp())) {
      publisher.identify("{\"client_id\":\"" + key + "\"}");
      publisher.pub(topic + " key=" + key + " header.id=" + key, body(key, number));
    }
  }

  private static String body(String key, int number) {
    return "{\"id\":\"%s\",\"n\":%d}".formatted(key, number);
  }

  @ParameterizedTest
  @ValueSource(strings = {"key", "header:id", "json:id", "publisher"})
  void aRedrivenMessageWaitsForItsKey(String key) throws Exception {
    accepted(apply("{'channels':{'c':{'max-attempts':1,'order-by':'" + key + "'}}}"));
    publish(broker.process(), "a", 1);
    publish(broker.leader(), "a", 2);
    try (NsqConnection consumer = broker.connect()) {
      consumer.sub(topic, "c");
      consumer.rdy(10);
      consumer.req(next(consumer, "a", 1).id(), Duration.ZERO);
      ReceivedMessage second = next(consumer, "a", 2);
      Await.until(
          "the dead letter is redriven",
          () -> post("/channel/redrive", "&channel=c", "").json().path("redriven").asInt() == 1);
      publish(broker.process(), "b", 1);
      consumer.fin(next(consumer, "b", 1).id());
      consumer.fin(second.id());
      consumer.fin(next(consumer, "a", 1).id());
    }
  }

  private static ReceivedMessage next(NsqConnection consumer, String key, int number)
      throws Exception {
    ReceivedMessage next = consumer.delivery();
    assertThat(next.text()).isEqualTo(body(key, number));
    return next;
  }
}
