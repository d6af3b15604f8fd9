package io.herald.multijvm.suite;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LookupConnection;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** nsqlookupd's HTTP endpoints (nsq-facts 4). */
abstract class LookupHttpScenario extends ClientScenario {
  @Test
  void pingAndInfoRespond() throws Exception {
    HttpProbe lookup = broker.lookup();
    assertThat(lookup.get("/ping").text()).isEqualTo("OK");
    assertThat(lookup.get("/ping").header("X-NSQ-Content-Type")).isEmpty();
    assertThat(keys(lookup.get("/info").json())).containsExactly("version");
    assertThat(lookup.get("/info").header("X-NSQ-Content-Type")).contains("nsq; version=1.0");
  }

  @ParameterizedTest
  @CsvSource({
    "GET, /nothing, 404, NOT_FOUND",
    "POST, /lookup?topic=x, 405, METHOD_NOT_ALLOWED",
    "GET, /topic/create?topic=x, 405, METHOD_NOT_ALLOWED",
    "GET, /lookup, 400, MISSING_ARG_TOPIC",
    "GET, /lookup?topic=unknown, 404, TOPIC_NOT_FOUND",
    "GET, /lookup?topic=a%20b, 404, TOPIC_NOT_FOUND",
    "GET, /channels, 400, MISSING_ARG_TOPIC",
    "POST, /topic/create, 400, MISSING_ARG_TOPIC",
    "POST, /topic/create?topic=a%20b, 400, INVALID_ARG_TOPIC",
    "POST, /topic/delete, 400, MISSING_ARG_TOPIC",
    "POST, /topic/tombstone, 400, MISSING_ARG_TOPIC",
    "POST, /topic/tombstone?topic=x, 400, MISSING_ARG_NODE",
    "POST, /channel/create, 400, MISSING_ARG_TOPIC",
    "POST, /channel/create?topic=a%20b, 400, INVALID_ARG_TOPIC",
    "POST, /channel/create?topic=x, 400, MISSING_ARG_CHANNEL",
    "POST, /channel/create?topic=x&channel=a%20b, 400, INVALID_ARG_CHANNEL",
    "POST, /channel/delete?topic=x, 400, MISSING_ARG_CHANNEL",
    "POST, /channel/delete?topic=x&channel=unknown, 404, CHANNEL_NOT_FOUND"
  })
  void anInvalidRequestIsRejected(String method, String path, int status, String message)
      throws Exception {
    HttpProbe.Response answer = broker.lookup().request(method, path, new byte[0]);
    assertThat(answer.text()).isEqualTo("{\"message\":\"" + message + "\"}");
    assertThat(answer.status()).isEqualTo(status);
    assertThat(answer.header("X-NSQ-Content-Type")).contains("nsq; version=1.0");
  }

  /** With a shared store, several nodes delete it at once, and each still sees the others. */
  @Test
  @HeraldOnly("has no partitions")
  void anEphemeralChannelOfSeveralPartitionsIsNotListedAfterItsDeletion() throws Exception {
    Await.until(
        "the topic exists",
        () -> broker.http().post("/topic/create?partition_num=4&topic=" + topic).status() == 200);
    try (NsqConnection consumer = broker.connect()) {
      consumer.sub(topic, "tail#ephemeral");
      awaitListed(topic, "tail#ephemeral");
    }
    Await.until(
        "it is not listed",
        () -> broker.lookup().get("/channels?topic=" + topic).json().path("channels").isEmpty());
  }

  @Test
  void theNodeIsFoundByItsTopics() throws Exception {
    HttpProbe lookup = broker.lookup();
    broker.http().post("/topic/create?topic=" + topic);
    broker.http().post("/channel/create?topic=" + topic + "&channel=channel");
    awaitListed(topic, "channel");

    JsonNode found = // a second connection would halve the throughput of some clients
        Await.until(
            "only the leader is listed",
            () -> lookup.get("/lookup?topic=" + topic).json(),
            seen ->
                seen.path("producers").size() == 1
                    && seen.at("/producers/0/tcp_port").asInt() == broker.leader().tcp().getPort());
    assertThat(keys(found)).containsExactlyInAnyOrder("channels", "producers");
    JsonNode producer = found.at("/producers/0");
    assertThat(keys(producer))
        .containsExactlyInAnyOrder(
            "remote_address",
            "hostname",
            "broadcast_address",
            "tcp_port",
            "http_port",
            "version",
            "topology_zone",
            "topology_region");
    assertThat(producer.get("broadcast_address").asText()).isEqualTo("127.0.0.1");

    assertThat(producer.get("http_port").asInt()).isEqualTo(broker.leader().http().getPort());
    assertThat(lookup.get("/topics").json().get("topics"))
        .anyMatch(name -> name.asText().equals(topic));

    JsonNode node = thisNode();
    assertThat(node.get("topics")).anyMatch(name -> name.asText().equals(topic));
    assertThat(node.get("tombstones")).hasSameSizeAs(node.get("topics"));
    assertThat(node.get("remote_address").isTextual()).isTrue();
  }

  @Test
  void aConsumerMayRequestAStandbyNode() throws Exception {
    broker.http().change("/topic/create?topic=" + topic);
    Await.until(
        "a cluster names two nodes",
        () -> broker.lookup().get("/lookup?standby=true&topic=" + topic).json().path("producers"),
        seen -> seen.size() == Math.min(2, broker.nodes().size()));
  }

  @Test
  void topicsAndChannelsMayBeCreatedAndDeletedManually() throws Exception {
    HttpProbe lookup = broker.lookup();
    succeeds(lookup.post("/channel/create?topic=" + topic + "&channel=channel"));
    JsonNode found = lookup.get("/lookup?topic=" + topic).json();
    assertThat(found.at("/channels/0").asText()).isEqualTo("channel");
    assertThat(found.get("producers")).isEmpty();
    assertThat(lookup.get("/channels?topic=" + topic).text())
        .isEqualTo("{\"channels\":[\"channel\"]}");
    succeeds(lookup.post("/channel/delete?topic=" + topic + "&channel=channel"));
    assertThat(lookup.get("/channels?topic=" + topic).text()).isEqualTo("{\"channels\":[]}");
    succeeds(lookup.post("/topic/create?topic=" + topic));
    succeeds(lookup.post("/topic/delete?topic=" + topic));
    assertThat(lookup.get("/lookup?topic=" + topic).status()).isEqualTo(404);
    succeeds(lookup.post("/topic/delete?topic=" + topic));
    assertThat(lookup.get("/channels?topic=unknown").text()).isEqualTo("{\"channels\":[]}");
  }

  @Test
  void aTopicStartsWithTheChannelsKnownToLookup() throws Exception {
    for (String channel : List.of("one", "two", "passing%23ephemeral")) {
      succeeds(broker.lookup().post("/channel/create?topic=" + topic + "&channel=" + channel));
    }
    assertThat(broker.http().post("/pub?topic=" + topic, "first").text()).isEqualTo("OK");
    assertThat(broker.http().topicStats(topic).get("channels")).hasSize(2);
    for (int n = 0; n < 2; n++) { // a channel is notified after the publisher
      String depth = "/channels/" + n + "/depth";
      Await.until(
          "the message is in both channels",
          Duration.ofSeconds(30),
          () -> broker.http().topicStats(topic),
          stats -> stats.at(depth).asInt() == 1);
    }
  }

  @Test
  @HeraldOnly("creates the channels again until they are deleted at nsqlookupd, too")
  void aRecreatedTopicDoesNotInheritItsDeletedChannels() throws Exception {
    HttpProbe nsqd = broker.http();
    nsqd.post("/topic/create?topic=" + topic);
    nsqd.post("/channel/create?topic=" + topic + "&channel=channel");
    awaitListed(topic, "channel");
    succeeds(nsqd.post("/topic/delete?topic=" + topic));
    nsqd.post("/pub?topic=" + topic, "first");
    assertThat(nsqd.topicStats(topic).get("channels")).isEmpty();
    assertThat(nsqd.topicStats(topic).get("depth").asInt()).isEqualTo(1);
  }

  @Test
  @HeraldOnly("lists them until they are deleted at nsqlookupd, too")
  void aDeletedChannelAndADeletedTopicAreNoLongerListed() throws Exception {
    HttpProbe lookup = broker.lookup();
    broker.http().change("/topic/create?topic=" + topic);
    broker.http().change("/channel/create?topic=" + topic + "&channel=channel");
    awaitListed(topic, "channel");
    broker.http().change("/channel/delete?topic=" + topic + "&channel=channel");
    Await.until(
        "the channel is gone",
        () -> lookup.get("/channels?topic=" + topic).json().path("channels").isEmpty());
    broker.http().change("/topic/delete?topic=" + topic);
    Await.until("the topic is gone", () -> lookup.get("/lookup?topic=" + topic).status() == 404);
    assertThat(lookup.get("/topics").text()).doesNotContain('"' + topic + '"');
  }

  @Test
  void aTombstoneHidesAProducerFromLookupOnly() throws Exception {
    String other = broker.topic();
    HttpProbe lookup = broker.lookup();
    try (LookupConnection nsqd = LookupConnection.open(broker.process().lookupTcp())) {
      nsqd.identifyAs("10.1.1.1", 24150, 24151);
      nsqd.command("REGISTER " + topic);
      nsqd.command("REGISTER " + other);
      succeeds(lookup.post("/topic/tombstone?topic=" + topic + "&node=10.9.9.9:1"));
      assertThat(lookup.get("/lookup?topic=" + topic).json().get("producers")).hasSize(1);

      succeeds(lookup.post("/topic/tombstone?topic=" + topic + "&node=10.1.1.1:24151"));
      assertThat(lookup.get("/lookup?topic=" + topic).json().get("producers")).isEmpty();
      assertThat(lookup.get("/lookup?topic=" + other).json().get("producers")).hasSize(1);
      JsonNode node = node(24150);
      for (int i = 0; i < node.get("topics").size(); i++) {
        assertThat(node.get("tombstones").get(i).asBoolean())
            .isEqualTo(node.get("topics").get(i).asText().equals(topic));
      }
    }
  }

  @Test
  void debugShowsEachRegistration() throws Exception {
    try (LookupConnection nsqd = LookupConnection.open(broker.process().lookupTcp())) {
      nsqd.identifyAs("10.2.2.2", 34150, 34151);
      nsqd.command("REGISTER " + topic + " channel");
      JsonNode debug = broker.lookup().get("/debug").json();
      JsonNode row = debug.path("channel:" + topic + ":channel").path(0);
      assertThat(keys(row))
          .contains(
              "id",
              "hostname",
              "broadcast_address",
              "tcp_port",
              "http_port",
              "version",
              "last_update",
              "tombstoned",
              "tombstoned_at");
      assertThat(row.get("id").asText()).isEqualTo("127.0.0.1:" + nsqd.localPort());
      assertThat(row.get("tombstoned").asBoolean()).isFalse();
      assertThat(debug.has("topic:" + topic + ":")).isTrue();
      assertThat(debug.path("client::").size()).isGreaterThanOrEqualTo(2);
    }
  }

  private JsonNode thisNode() throws Exception {
    return node(broker.leader().tcp().getPort());
  }

  private JsonNode node(int tcpPort) throws Exception {
    for (JsonNode node : broker.lookup().get("/nodes").json().get("producers")) {
      if (node.get("tcp_port").asInt() == tcpPort) {
        return node;
      }
    }
    throw new AssertionError("no node with TCP port " + tcpPort);
  }

  private void awaitListed(String topic, String channel) throws Exception {
    Await.until(
        "/channels has the channel",
        () -> broker.lookup().get("/channels?topic=" + topic).text(),
        text -> text.equals("{\"channels\":[\"" + channel + "\"]}"));
  }

  private static void succeeds(HttpProbe.Response answer) {
    assertThat(answer.status()).as(answer.text()).isEqualTo(200);
    assertThat(answer.text()).isEmpty();
  }

  private static List<String> keys(JsonNode object) {
    List<String> keys = new ArrayList<>();
    object.fieldNames().forEachRemaining(keys::add);
    return keys;
  }
}
