package io.herald.multijvm.suite;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/**
 * Replays the requests of KEDA's scalers {@code nsq} and {@code metrics-api}, as
 * docs/guide/kubernetes.md configures them.
 */
abstract class KedaScenario extends ClientScenario {
  private static final HttpClient CLIENT =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  private String at(String path) {
    return path + "?topic=" + topic + "&channel=c";
  }

  /** The metric of the NSQ scaler, or -1 if it would report an error. */
  private long depth() throws Exception {
    Set<InetSocketAddress> producers = new HashSet<>();
    for (BrokerProcess node : broker.nodes()) {
      InetSocketAddress lookup = node.lookupHttp();
      URI uri =
          URI.create(
              "http://"
                  + lookup.getHostString()
                  + ":"
                  + lookup.getPort()
                  + "/lookup?topic="
                  + topic);
      HttpResponse<String> found =
          CLIENT.send(
              HttpRequest.newBuilder(uri)
                  .header("Accept", "application/json; charset=utf-8")
                  .build(),
              HttpResponse.BodyHandlers.ofString());
      if (found.statusCode() != 200 && found.statusCode() != 404) {
        return -1;
      }
      for (JsonNode each : new ObjectMapper().readTree(found.body()).path("producers")) {
        producers.add(
            new InetSocketAddress(
                each.get("broadcast_address").asText(), each.get("http_port").asInt()));
      }
    }
    long sum = 0;
    for (InetSocketAddress producer : producers) {
      HttpProbe.Response stats =
          new HttpProbe(producer)
              .get("/stats?format=json&include_clients=false&include_mem=false&topic=" + topic);
      if (stats.status() != 200) {
        return -1;
      }
      for (JsonNode entry : stats.json().path("topics")) {
        sum += depthOf(entry);
      }
    }
    return sum;
  }

  private static long depthOf(JsonNode topicStats) {
    for (JsonNode channel : topicStats.path("channels")) {
      if (channel.get("channel_name").asText().equals("c")) {
        return channel.get("paused").asBoolean() ? 0 : channel.get("depth").asLong();
      }
    }
    return topicStats.get("depth").asLong();
  }

  /** The metric of the metrics API scaler, or -1 if it would report an error. */
  private long processable() throws Exception {
    return broker
        .http()
        .get(at("/channel/keys") + "&limit=1")
        .json()
        .path("processable")
        .asLong(-1);
  }

  private void expect(long depth, long processable) throws Exception {
    List<Long> expected = List.of(depth, processable);
    Await.until(
        "the scalers report " + expected, () -> List.of(depth(), processable()), expected::equals);
  }

  private void publish(int count, String options) throws Exception {
    assertThat(broker.http().post("/mpub?topic=" + topic + options, "m\n".repeat(count)).status())
        .isEqualTo(200);
  }

  @Test
  void theBacklogOfAllPartitionsCountsOnce() throws Exception {
    expect(0, -1);
    broker.http().change("/topic/create?partition_num=3&topic=" + topic);
    for (int partition = 0; partition < 3; partition++) {
      publish(4, "&partition=" + partition);
    }
    expect(12, -1);
    broker.http().change(at("/channel/create"));
    expect(12, 12);
    broker.http().change(at("/channel/pause"));
    expect(0, 0);
    broker.http().change(at("/channel/unpause"));
    try (NsqConnection consumer = broker.connect()) {
      consumer.sub(topic, "c");
      consumer.rdy(100);
      expect(0, 12);
    }
  }

  @Test
  void deferredMessagesStartAConsumerWhenTheyAreDue() throws Exception {
    broker.http().change("/topic/create?topic=" + topic);
    broker.http().change(at("/channel/create"));
    publish(1, "");
    try (NsqConnection consumer = broker.connect()) {
      consumer.sub(topic, "c");
      consumer.rdy(1);
      String id = consumer.delivery().id();
      consumer.rdy(0);
      consumer.req(id, Duration.ofSeconds(1));
      awaitChannel("c", "/requeue_count", 1);
    }
    broker.http().post("/pub?defer=3600000&topic=" + topic, "later");
    broker.http().post("/pub?defer=500&topic=" + topic, "soon");
    awaitChannel("c", "/deferred_count", 1);
    expect(2, 2);
  }

  private void block(String orderBy) throws Exception {
    broker.http().change("/topic/create?topic=" + topic);
    broker.http().change(at("/channel/create"));
    broker.http().change(at("/channel/config") + "&order-on-failure=block&order-by=" + orderBy);
    publish(50, "&key=ann");
    expect(50, 1);
    try (NsqConnection consumer = broker.connect()) {
      consumer.sub(topic, "c");
      consumer.rdy(1);
      consumer.send("REQ " + consumer.delivery().id() + " 0 dead=broken\n");
      expect(0, 0);
      awaitChannel("c", "/blocked_depth", 50);
    }
    awaitChannel("c", "/client_count", 0);
  }

  @Test
  void messagesBehindABlockedKeyStartNoConsumer() throws Exception {
    block("key");
    publish(5, "&key=bob");
    publish(5, "&key=eve");
    expect(10, 1);
    try (NsqConnection consumer = broker.connect()) {
      consumer.sub(topic, "c");
      consumer.rdy(10);
      expect(2, 2);
    }
  }

  @Test
  void aBlockedPartitionStartsAConsumerWhenItIsUnblocked() throws Exception {
    block("partition");
    publish(5, "&key=bob");
    awaitChannel("c", "/blocked_depth", 55);
    expect(0, 0);
    broker.http().change(at("/channel/unblock") + "&action=retry");
    expect(55, 1);
  }
}
