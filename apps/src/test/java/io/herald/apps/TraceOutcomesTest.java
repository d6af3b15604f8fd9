package io.herald.apps;

import static io.herald.apps.NodeUnderTest.next;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A trace tells how a message ended, and calls it finished only if a consumer finished it. */
@Tag("long")
class TraceOutcomesTest {
  private static NodeUnderTest node;

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    node = new NodeUnderTest(directory);
  }

  @AfterAll
  static void stop() throws Exception {
    node.stop();
  }

  private static void expectOutcomes(Map<String, String> idsByOutcome) {
    idsByOutcome.forEach(
        (outcome, id) ->
            assertThat(node.herald("trace", "t", id)).containsPattern("\nc +" + outcome + "\\b"));
  }

  @Test
  void eachOutcomeHasItsOwnStateAlsoAfterARestart() throws Exception {
    String channel = create("t");
    Map<String, String> ids = new LinkedHashMap<>(); // by outcome
    ids.put("emptied", publish("t", ""));
    node.post("/channel/empty" + channel);
    ids.put("skipped", publish("t", ""));
    node.post("/channel/seek" + channel + "&to=end&confirm=true");
    ids.put("canceled", publish("t", "&defer=3600000"));
    node.post("/channel/cancel" + channel + "&id=" + ids.get("canceled"));
    try (NsqConnection consumer = node.connection()) {
      consumer.sub("t", "c");
      consumer.rdy(1);
      ids.put("finished", publish("t", ""));
      consumer.fin(next(consumer).id());
      await("t", ids.get("finished"), "finished");
    }
    expectOutcomes(ids);

    node.restart();
    expectOutcomes(ids);
    node.post("/channel/seek" + channel + "&to=beginning");
    try (NsqConnection consumer = node.consumer("t", "c", 1)) {
      consumer.fin(next(consumer).id());
      await("t", ids.get("emptied"), "finished");
    }
  }

  @Test
  void aMessageThatNoConsumerSelectsIsFiltered() throws Exception {
    create("sampled");
    try (NsqConnection consumer = node.connection()) {
      consumer.identify("{\"sample_rate\":1}");
      consumer.sub("sampled", "c");
      consumer.rdy(100);
      Await.until(
          "a message is filtered",
          () -> inChannel("sampled", publish("sampled", "")).path("state").asText(),
          "filtered"::equals);
    }
  }

  @Test
  void aMessageLeadsToItsDeadLetterAndItsCopy() throws Exception {
    String channel = create("d");
    String other = publish("d", "");
    String id = publish("d", "");
    for (int n = 0; n < 2; n++) {
      JsonNode taken = node.post("/channel/receive" + channel + "&max=1&wait=20s");
      String receipt = taken.at("/messages/0/receipt").asText();
      node.post("/channel/requeue" + channel + "&dead=broken" + n + "&receipt=" + receipt);
    }
    JsonNode dead = await("d", id, "dead_lettered");
    assertThat(dead.path("reason").asText()).isEqualTo("broken1");
    assertThat(dead.path("attempts").asInt()).isOne();
    assertThat(node.herald("trace", "d", id)).contains("no redrive is known");

    node.post("/channel/redrive" + channel); // the copies differ only in their IDs
    JsonNode ready = node.get("/channel/peek" + channel).get("messages");
    String letter = dead.at("/dead_letter/id").asText();
    String redriven = "redriven: herald trace d " + ready.at("/1/id").asText();
    for (int life = 0; life < 2; life++) {
      assertThat(inChannel("d", other).at("/dead_letter/redriven_as")).isEqualTo(ready.at("/0/id"));
      assertThat(node.herald("trace", "d", id))
          .contains("c: failed: broken1", "dead letter: herald trace d.c.dead " + letter, redriven);
      assertThat(node.herald("trace", "d.c.dead", letter))
          .contains("after 1 attempt: broken1", "original: herald trace d " + id, redriven);
      if (life == 0) {
        node.restart();
      }
    }
    node.post("/topic/delete?topic=d.c.dead");
    assertThat(await("d", id, "dead_lettered").path("note").asText()).contains("dead letter, but");
  }

  /** Returns the query for the topic's channel. */
  private static String create(String topic) throws Exception {
    node.post("/topic/create?topic=" + topic);
    node.post("/channel/create?channel=c&topic=" + topic);
    return "?channel=c&topic=" + topic;
  }

  private static String publish(String topic, String options) throws Exception {
    node.publish(topic + options, "job");
    return node.get("/message/search?order=newest&limit=1&topic=" + topic)
        .at("/messages/0/id")
        .asText();
  }

  private static JsonNode inChannel(String topic, String id) throws Exception {
    return node.get("/message/trace?topic=" + topic + "&id=" + id).at("/channels/0");
  }

  private static JsonNode await(String topic, String id, String state) throws Exception {
    return Await.until(
        id + " is " + state,
        () -> inChannel(topic, id),
        seen -> seen.path("state").asText().equals(state));
  }
}
