package io.herald.http.stats;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.herald.broker.stats.BrokerStats;
import io.herald.broker.stats.ChannelStats;
import io.herald.broker.stats.Count;
import io.herald.broker.stats.TopicStats;
import io.herald.protocol.name.ChannelName;
import io.herald.protocol.name.TopicName;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class StatsReadingTest {
  private static final JsonNode NO_TOPICS = JsonNodeFactory.instance.objectNode();
  private static final String CHANNEL = "/topics/0/channels/0";

  /** A node that has counted {@code own} messages itself, and whose consumers have these IDs. */
  private static ObjectNode node(long inherited, long own, long... consumers) {
    ObjectNode stats = JsonNodeFactory.instance.objectNode();
    ObjectNode topic = stats.putArray("topics").addObject().put("topic_name", "t");
    ObjectNode channel = topic.putArray("channels").addObject().put("channel_name", "c");
    for (ObjectNode each : List.of(topic, channel)) {
      each.put("message_count", inherited + own).put("inherited_count", inherited);
    }
    channel.put("finish_count", own).put("client_count", consumers.length);
    for (long id : consumers) {
      channel.withArray("client_ids").add(id);
      channel.withArray("clients").addObject().put("client_id", "same").put("ready_count", 5);
    }
    return stats;
  }

  /** The topic's and the channel's rates over one second. */
  private static List<Double> rates(Map<String, JsonNode> before, Map<String, JsonNode> now) {
    TopicSum topic = StatsReading.of(now, 1_000_000_000).topics(StatsReading.of(before, 0)).get(0);
    ChannelSum channel = topic.channels().get(0);
    return List.of(
        topic.publishedPerSecond(),
        topic.finishedPerSecond(),
        channel.receivedPerSecond(),
        channel.finishedPerSecond());
  }

  private static JsonNode withPartitions(int partitions, ObjectNode node) {
    ((ObjectNode) node.at("/topics/0")).put("partitions", partitions);
    return node;
  }

  @Test
  void onlyWhatANodeHasCountedItselfIsTraffic() {
    assertThat(rates(Map.of("a", node(9000, 100)), Map.of("a", node(9000, 103)))).containsOnly(3.0);
    assertThat(rates(Map.of("a", NO_TOPICS), Map.of("a", node(0, 3))))
        .as("a new topic")
        .containsOnly(3.0);
  }

  @Test
  void aRateIsUnknownIfSomeOfTheTrafficWasCountedElsewhere() {
    assertThat(
            rates(
                Map.of("a", withPartitions(1, node(0, 100)), "b", node(0, 9000)),
                Map.of("a", withPartitions(2, node(9000, 103)))))
        .as("b stops, and its partition moves")
        .containsOnly(Rates.UNKNOWN);
    assertThat(
            rates(
                Map.of("a", NO_TOPICS, "b", node(0, 5)),
                Map.of("a", node(9000, 3), "b", node(0, 7))))
        .as("a node gets its first partition")
        .containsOnly(Rates.UNKNOWN);
    assertThat(rates(Map.of("a", node(0, 100)), Map.of("a", node(0, 103), "b", node(0, 9000))))
        .as("b responds again")
        .containsOnly(Rates.UNKNOWN);
    assertThat(rates(Map.of("a", node(9000, 100)), Map.of("a", node(0, 50))))
        .as("a partition leaves")
        .containsOnly(Rates.UNKNOWN);
  }

  @Test
  void aLeaderThatWasMissingFromAnotherNodesResponseHasNoRateYet() {
    ObjectNode forwarded = node(0, 9000);
    ((ObjectNode) forwarded.at("/topics/0")).put("node", "b");
    assertThat(rates(Map.of("a", NO_TOPICS), Map.of("a", forwarded))).containsOnly(Rates.UNKNOWN);
  }

  @Test
  void theLocalCountersSeparateWhatWasInherited() {
    TopicStats topic = new BrokerStats(Instant.EPOCH, 0).topic(new TopicName("t"));
    ChannelStats channel = topic.channel(new ChannelName("c"));
    channel.partition(0).continueFrom(Count.MESSAGES, 9000);
    channel.partition(0).add(Count.MESSAGES, 3);

    TopicSum sum = TopicSum.of("a", List.of(TopicPart.of(topic)), List.of(), 1).get(0);

    assertThat(sum.channels().get(0).receivedPerSecond()).isEqualTo(3);
  }

  @Test
  void aConsumerOfSeveralNodesCountsOnce() {
    JsonNode a = node(0, 0, 1, 2);
    JsonNode b = node(0, 0, 3, 1);
    JsonNode nsqd = node(0, 0, 1);
    ((ObjectNode) nsqd.at(CHANNEL)).remove("client_ids");

    TopicSum topic =
        StatsReading.of(Map.of("a", a, "b", b, "nsqd", nsqd), 0).topics(StatsReading.NONE).get(0);

    assertThat(topic.consumers()).isEqualTo(4);
    assertThat(topic.channels().get(0).consumers()).isEqualTo(4);
    assertThat(ChannelSum.clients(List.of(a.at(CHANNEL), b.at(CHANNEL), nsqd.at(CHANNEL))))
        .extracting(client -> client.path("ready_count").asInt())
        .containsExactly(10, 5, 5, 5);
    assertThat(a.at(CHANNEL + "/clients/0/ready_count").asInt()).as("unchanged").isEqualTo(5);
  }
}
