package io.herald.console;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.console.NsqadminResponses.Channel;
import io.herald.console.NsqadminResponses.ChannelStats;
import io.herald.console.NsqadminResponses.NodeTopics;
import io.herald.console.NsqadminResponses.Topic;
import io.herald.console.NsqadminResponses.TopicStats;
import io.herald.http.response.HeraldJson;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The nsqadmin JSON, built from the {@code /stats} responses of nsqds. */
class NsqadminResponsesTest {
  private static final String CLIENT =
      """
      {"client_id": "worker", "hostname": "%s", "version": "V2", "remote_address": "10.0.0.9:5",
       "state": 3, "ready_count": 5, "in_flight_count": 1, "message_count": 9, "finish_count": 8,
       "requeue_count": 0, "connect_ts": 1000, "sample_rate": 0, "deflate": false, "snappy": true,
       "user_agent": "go-nsq/1.1.0", "tls": false, "tls_cipher_suite": "", "tls_version": "",
       "tls_negotiated_protocol": "", "tls_negotiated_protocol_is_mutual": false}""";

  /** A topic with one channel that has one client. */
  private static final String STATS =
      """
      {"version": "1.3.0", "topics": [
        {"topic_name": "t", "depth": 5, "backend_depth": 2, "message_count": %d, "paused": %b,
         "e2e_processing_latency": {"count": 0, "percentiles": null},
         "channels": [
           {"channel_name": "ch", "depth": 3, "backend_depth": 1, "in_flight_count": 1,
            "deferred_count": 0, "message_count": 9, "requeue_count": 2, "timeout_count": 1,
            "client_count": 1, "paused": false, "clients": [%s],
            "e2e_processing_latency": {"count": %d,
              "percentiles": [{"quantile": 0.99, "value": %d}]}}]}]}""";

  private static final List<TopicStats> ONE = stats("one", 100, false, 10, 1000);
  private static final List<TopicStats> TWO = stats("two", 50, true, 30, 3000);

  private static List<TopicStats> stats(
      String host, int messages, boolean isPaused, int count, int nanos) {
    String json = STATS.formatted(messages, isPaused, CLIENT.formatted(host + "-c"), count, nanos);
    try {
      JsonNode stats = HeraldJson.MAPPER.readTree(json);
      return NsqadminResponses.topics(stats, host + ":4151", host, 1060);
    } catch (IOException broken) {
      throw new AssertionError(json, broken);
    }
  }

  private static JsonNode json(Record answer) throws Exception {
    return HeraldJson.MAPPER.readTree(HeraldJson.text(answer));
  }

  private static List<String> fields(JsonNode object) {
    List<String> names = new ArrayList<>();
    object.fieldNames().forEachRemaining(names::add);
    return names;
  }

  @Test
  void aNodeWithoutTheTopicContributesNothing() throws Exception {
    JsonNode stats = HeraldJson.MAPPER.readTree("{\"topics\": null}");

    assertThat(NsqadminResponses.topics(stats, "one:4151", "one", 1060)).isEmpty();
  }

  @Test
  void aTopicIsTheSumOfItsNodes() throws Exception {
    List<TopicStats> parts = Stream.of(TWO, ONE).flatMap(List::stream).toList();

    JsonNode topic = json(new Topic(TopicStats.sum("t", parts), "WARNING: x"));

    assertThat(fields(topic))
        .containsExactly(
            "node",
            "hostname",
            "topic_name",
            "depth",
            "memory_depth",
            "backend_depth",
            "message_count",
            "nodes",
            "channels",
            "paused",
            "e2e_processing_latency",
            "message");
    assertThat(topic.path("node").asText()).isEqualTo("*");
    assertThat(topic.path("depth").asInt()).isEqualTo(10);
    assertThat(topic.path("memory_depth").asInt()).isEqualTo(6);
    assertThat(topic.path("message_count").asInt()).isEqualTo(150);
    assertThat(topic.path("paused").asBoolean()).as("on one of them").isTrue();
    assertThat(topic.path("message").asText()).isEqualTo("WARNING: x");
    assertThat(topic.path("nodes").findValuesAsText("hostname"))
        .as("sorted by host")
        .startsWith("one");
    JsonNode channel = topic.path("channels").path(0);
    assertThat(channel.path("node").asText()).isEqualTo("*");
    assertThat(channel.path("depth").asInt()).isEqualTo(6);
  }

  @Test
  void aChannelListsItsClientsAndAveragesTheirLatency() throws Exception {
    ChannelStats sum =
        ChannelStats.sum(
            Stream.of(ONE, TWO).map(topics -> topics.get(0).channels().get(0)).toList());

    JsonNode channel = json(new Channel(sum, ""));

    assertThat(channel.toString())
        .startsWith(
            "{\"node\":\"*\",\"hostname\":\"\",\"topic_name\":\"t\",\"channel_name\":\"ch\","
                + "\"depth\":6,\"memory_depth\":4,\"backend_depth\":2,\"in_flight_count\":2,"
                + "\"deferred_count\":0,\"requeue_count\":4,\"timeout_count\":2,")
        .contains("\"message_count\":18,\"client_count\":2,\"nodes\":[{\"node\":\"one:4151\"");
    assertThat(channel.path("client_count").asInt()).isEqualTo(2);
    JsonNode client = channel.path("clients").path(1);
    assertThat(client.path("node").asText()).isEqualTo("two:4151");
    assertThat(client.path("connected").asLong()).as("nanoseconds").isEqualTo(60_000_000_000L);
    assertThat(client.path("auth_identity").asText("missing")).isEmpty();
    assertThat(fields(client)).hasSize(24).contains("tls_negotiated_protocol_is_mutual");
    JsonNode latency = channel.path("e2e_processing_latency");
    assertThat(latency.toString())
        .isEqualTo(
            "{\"count\":40,\"percentiles\":[{\"average\":2500,\"count\":40,\"max\":3000,"
                + "\"min\":1000,\"quantile\":0.99}],\"topic\":\"t\",\"channel\":\"ch\",\"host\":\"*\"}");
  }

  @Test
  void anUnknownChannelYieldsOnlyAMessage() throws Exception {
    assertThat(json(new Channel(null, "")).toString()).isEqualTo("{\"message\":\"\"}");
  }

  @Test
  void aNodeHasTotals() throws Exception {
    JsonNode node = json(NodeTopics.of("one:4151", ONE));

    assertThat(fields(node))
        .containsExactly("node", "topics", "total_messages", "total_clients", "message");
    assertThat(node.path("total_messages").asInt()).isEqualTo(100);
    assertThat(node.path("total_clients").asInt()).isEqualTo(1);
  }

  @Test
  void changesUseNsqadminNames() {
    assertThat(Notifications.action("channel/pause")).isEqualTo("pause_channel");
    assertThat(Notifications.action("topic/delete")).isEqualTo("delete_topic");
    assertThat(Notifications.action("topic/tombstone")).isEqualTo("tombstone_topic_producer");
    assertThat(Notifications.action("cluster/drain")).isEqualTo("cluster_drain");
  }
}
