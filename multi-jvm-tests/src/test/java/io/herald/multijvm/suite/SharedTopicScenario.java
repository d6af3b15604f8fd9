package io.herald.multijvm.suite;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.ClusterConsumer;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Behavior that needs several nodes with a shared store. */
abstract class SharedTopicScenario extends ClientScenario {
  private static final int FLOOD = 2000;

  /** These are the requests of nsqadmin's tombstone action. */
  @Test
  void removingATopicFromOneNodeDeletesNothing() throws Exception {
    broker.http().change("/topic/create?topic=" + topic);
    broker.http().change("/channel/create?channel=c&topic=" + topic);
    broker.http().post("/pub?topic=" + topic, "kept");
    for (int round = 0; round < broker.nodes().size() - 1; round++) { // the leader, then a standby
      JsonNode listed =
          Await.until(
              "lookup names one node",
              () -> broker.lookup().get("/lookup?topic=" + topic).json().path("producers"),
              producers -> producers.size() == 1);
      int port = listed.at("/0/http_port").asInt();
      broker.lookup().change("/topic/tombstone?topic=" + topic + "&node=127.0.0.1:" + port);
      HttpProbe node = new HttpProbe(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
      assertThat(node.post("/topic/delete?topic=" + topic).status()).isEqualTo(409);
    }
    try (ClusterConsumer consumer = new ClusterConsumer(broker.process(), topic, "c", 1)) {
      assertThat(consumer.finishNext().text()).isEqualTo("kept");
    }
    broker.lookup().change("/topic/delete?topic=" + topic);
    new HttpProbe(broker.leader().http()).change("/topic/delete?topic=" + topic);
  }

  /** A node that shares the limit with another one needs twice as long to pay off its debt. */
  @Test
  void aPublishLimitIsDividedAmongTheNodes() throws Exception {
    HttpProbe other = new HttpProbe(broker.leader().http());
    other.change("/topic/create?topic=" + topic);
    other.change("/topic/config?publish-rate=1&when-limited=reject&topic=" + topic);
    for (HttpProbe node : List.of(broker.http(), other)) {
      node.change("/topic/create?topic=" + topic);
      Await.until(
          "the node has the limit",
          () -> node.get("/stats?format=json&topic=" + topic).json().path("publish_limits").has(0));
    }
    for (HttpProbe node : List.of(broker.http(), other)) {
      assertThat(node.post("/mpub?topic=" + topic, "line\n".repeat(FLOOD)).status()).isEqualTo(200);
    }
    Await.until(
        "the node has half of the limit",
        () -> other.post("/pub?topic=" + topic, "line").header("Retry-After").orElse("0"),
        seconds -> Long.parseLong(seconds) > 1.5 * FLOOD);
    JsonNode all = broker.http().get("/topic/publishers?cluster=true&topic=" + topic).json();
    assertThat(all.path("answers")).hasSize(broker.nodes().size());
  }

  @Test
  void everyNodeSearchesAllPartitionsAndReportsThePublisher() throws Exception {
    broker.http().change("/topic/create?partition_num=2&topic=" + topic);
    List<String> publishers = new ArrayList<>();
    publishers.add(publishToBothPartitions(broker.process(), "early"));
    long between = System.currentTimeMillis() + 20;
    Await.until("some time has passed", () -> System.currentTimeMillis() > between + 20);
    publishers.add(publishToBothPartitions(broker.leader(), "late"));
    for (BrokerProcess node : broker.nodes()) {
      HttpProbe http = new HttpProbe(node.http());
      for (String filter : List.of("contains=early", "to=" + between, "from=" + between)) {
        JsonNode found = http.get("/message/search?topic=" + topic + "&" + filter).json();
        assertThat(found.path("messages").findValuesAsText("partition"))
            .as("%s: %s", filter, found)
            .containsExactlyInAnyOrder("0", "1");
        for (String id : found.path("messages").findValuesAsText("id")) {
          JsonNode trace = http.get("/message/trace?topic=" + topic + "&id=" + id).json();
          assertThat(trace.path("published_by").asText())
              .isEqualTo(publishers.get(filter.startsWith("from") ? 1 : 0));
          assertThat(trace.path("publisher_client_id").asText())
              .isEqualTo(trace.path("body").asText() + "-shop");
        }
      }
    }
  }

  /** Returns the publisher's address. */
  private String publishToBothPartitions(BrokerProcess node, String body) throws Exception {
    try (NsqConnection publisher = NsqConnection.open(node.tcp())) {
      publisher.identify("{\"client_id\":\"" + body + "-shop\"}");
      publisher.pub(topic + " key=a", body);
      publisher.pub(topic + " key=b", body);
      return "127.0.0.1:" + publisher.localAddress().getPort();
    }
  }
}
