package io.herald.multijvm.suite;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The requests of NSQ's own nsqadmin and nsq_stat (nsq, internal/clusterinfo/data.go). */
abstract class NsqadminScenario extends ClientScenario {
  private List<HttpProbe> producers(int count) throws Exception {
    JsonNode listed =
        Await.until(
            "lookup names " + count + " nodes",
            () -> broker.lookup().get("/lookup?topic=" + topic).json().path("producers"),
            seen -> seen.size() == count);
    List<HttpProbe> producers = new ArrayList<>();
    for (JsonNode each : listed) {
      producers.add(
          new HttpProbe(
              new InetSocketAddress(
                  InetAddress.getLoopbackAddress(), each.get("http_port").asInt())));
    }
    return producers;
  }

  private void create(int partitions) throws Exception {
    broker.http().change("/topic/create?partition_num=" + partitions + "&topic=" + topic);
    broker.http().change("/channel/create?channel=c&topic=" + topic);
  }

  @Test
  void everyNodeReportsATopicAndSumsOverNodesCountItOnce() throws Exception {
    create(1);
    broker.http().change("/channel/pause?channel=c&topic=" + topic);
    broker.http().post("/mpub?topic=" + topic, "a\nb\nc");
    long unfiltered = 0;
    long local = 0;
    for (BrokerProcess node : broker.nodes()) {
      HttpProbe http = new HttpProbe(node.http());
      Await.until(
          "the depth is 3",
          () -> http.get("/stats?format=json&channel=c&topic=" + topic).json().path("topics"),
          seen -> seen.size() == 1 && seen.at("/0/channels/0/depth").asInt() == 3);
      unfiltered += messages(http.get("/stats?format=json").json());
      local += messages(http.get("/stats?format=json&local=true&topic=" + topic).json());
    }
    assertThat(unfiltered).isEqualTo(3);
    assertThat(local).isEqualTo(3);
    if (!BrokerProcess.isNsqd()) {
      HttpProbe console = new HttpProbe(broker.process().console());
      Await.until(
          "the console counts each message once",
          () -> console.get("/api/topics/" + topic).json().path("message_count").asInt(),
          count -> count == 3);
      JsonNode all = broker.http().get("/stats?cluster=true&format=json&topic=" + topic).json();
      assertThat(all.findValuesAsText("topic_name")).containsExactly(topic);
    }
  }

  @Test
  @HeraldOnly("nsqd has no console")
  void aConsumerOfAllPartitionsCountsOnce() throws Exception {
    create(broker.nodes().size());
    List<HttpProbe> leaders = producers(broker.nodes().size());
    try (NsqConnection consumer = broker.connect()) {
      consumer.sub(topic, "c");
      for (HttpProbe leader : leaders) {
        Await.until(
            "each leader lists the consumer",
            () -> leader.topicStats(topic).at("/channels/0/client_count").asInt(),
            count -> count == 1);
      }
      HttpProbe console = new HttpProbe(broker.process().console());
      JsonNode channel = console.get("/api/topics/" + topic + "/c").json();
      assertThat(channel.path("client_count").asInt()).isEqualTo(1);
      assertThat(channel.path("clients")).hasSize(1);
      JsonNode page =
          Await.until(
              "the console has polled all leaders",
              () -> console.get("/view/channel?channel=c&topic=" + topic).json(),
              seen ->
                  seen.path("parts")
                      .findValuesAsText("consumers")
                      .equals(Collections.nCopies(leaders.size(), "1")));
      assertThat(page.at("/channel/consumers").asInt()).isEqualTo(1);
      assertThat(page.path("clients")).hasSize(1);
    }
  }

  private long messages(JsonNode stats) {
    long sum = 0;
    for (JsonNode each : stats.path("topics")) {
      sum +=
          each.path("topic_name").asText().equals(topic) ? each.get("message_count").asLong() : 0;
    }
    return sum;
  }

  @Test
  void aDeletionSucceedsAtEveryLookupAndEveryProducer() throws Exception {
    create(broker.nodes().size());
    List<HttpProbe> producers = producers(broker.nodes().size());
    Await.until(
        "lookup lists the channel",
        () -> broker.lookup().get("/channels?topic=" + topic).text(),
        text -> text.contains("\"c\""));
    for (String deletion : List.of("/channel/delete?channel=c&topic=", "/topic/delete?topic=")) {
      broker.lookup().change(deletion + topic);
      for (BrokerProcess node : broker.nodes()) {
        if (!node.equals(broker.process())) {
          new HttpProbe(node.lookupHttp()).change(deletion + topic);
        }
      }
      for (HttpProbe producer : producers) {
        producer.change(deletion + topic);
      }
    }
    assertThat(broker.http().post("/topic/delete?topic=" + broker.topic()).status()).isEqualTo(404);
  }
}
