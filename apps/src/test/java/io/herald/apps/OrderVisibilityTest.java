package io.herald.apps;

import static io.herald.apps.NodeUnderTest.next;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.testkit.Await;
import io.herald.testkit.CapturedLog;
import io.herald.testkit.NsqConnection;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** How the statistics, metrics, log and commands show ordered topics and channels. */
@Tag("long")
class OrderVisibilityTest {
  private static NodeUnderTest node;

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    node = new NodeUnderTest(directory);
  }

  @AfterAll
  static void stop() throws Exception {
    node.stop();
  }

  private static JsonNode stats(String topic) throws Exception {
    return node.get("/stats?format=json&topic=" + topic).at("/topics/0");
  }

  @Test
  void anOrderedTopicAndItsChannelsAreMarked() throws Exception {
    node.post("/topic/create?topic=accounts&ordered=true");
    node.post("/channel/create?topic=accounts&channel=audit");
    node.post("/channel/create?topic=accounts&channel=ledger");
    node.post("/channel/config?topic=accounts&channel=ledger&order-by=header:tenant");

    assertThat(stats("accounts").path("ordered").asBoolean()).isTrue();
    assertThat(stats("accounts").findValuesAsText("order_by"))
        .containsExactly("partition", "header:tenant");
    assertThat(node.text("/stats?topic=accounts"))
        .contains(" ordered\n", " order-by: header:tenant keys: 0 key-wait: 0 blocked: 0\n");
    assertThat(node.herald("topic", "describe", "accounts"))
        .contains("in 1 partition, ordered", "channel audit is ordered by partition")
        .contains("channel ledger is ordered by header:tenant")
        .doesNotContain("per node");
    assertThat(node.herald("topic", "list", "--interval=0s")).contains("ORDERED");
    assertThat(node.herald("channel", "list", "accounts", "--interval=0s"))
        .contains("ORDER BY", "header:tenant");
  }

  @Test
  void anUnorderedChannelLooksAsInNsqd() throws Exception {
    node.post("/topic/create?topic=plain");
    node.post("/channel/create?topic=plain&channel=c");

    assertThat(stats("plain").toString()).doesNotContain("order", "key");
    assertThat(node.text("/stats?topic=plain")).doesNotContain("order");
    assertThat(node.text("/metrics?topic=plain")).doesNotContain("_keys{");
    assertThat(node.herald("channel", "list", "plain", "--interval=0s")).doesNotContain("ORDER");
    assertThat(node.herald("channel", "keys", "plain", "c")).contains("is not ordered");
    assertThat(node.herald("channel", "unblock", "plain", "c", "--skip"))
        .contains("no messages are blocked");
    node.post(400, "/channel/unblock?topic=plain&channel=c");
    node.get(404, "/channel/keys?topic=plain&channel=none");
  }

  @Test
  void messagesWithoutAKeyAreCounted() throws Exception {
    node.post("/topic/create?topic=ecs");
    node.post("/channel/create?topic=ecs&channel=c");
    node.post("/channel/config?topic=ecs&channel=c&order-by=json:service.name");
    node.publish("ecs", "{\"service.name\":\"cart\"}");
    node.publish("ecs", "{\"service\":{\"name\":\"cart\"}}");
    node.publish("ecs", "plain text");
    try (NsqConnection consumer = node.consumer("ecs", "c", 5)) {
      assertThat(next(consumer).id()).isNotEqualTo(next(consumer).id());
      Await.until(
          "the counters show it",
          () -> stats("ecs").toString(),
          text ->
              text.contains("\"unkeyed_count\":1") && text.contains("\"waiting_for_key_count\":1"));
      assertThat(node.text("/metrics?topic=ecs"))
          .contains("herald_channel_unkeyed_messages_total{topic=\"ecs\",channel=\"c\"} 1\n");
      assertThat(node.herald("channel", "describe", "ecs", "c")).contains("1 message had no key");
    }
  }

  @Test
  void aBlockedKeyIsReportedEverywhere() throws Exception {
    node.post("/topic/create?topic=cards");
    node.post("/channel/create?topic=cards&channel=c");
    node.post("/channel/config?topic=cards&channel=c&order-by=json:user&order-on-failure=block");
    for (int n = 1; n <= 3; n++) {
      node.publish("cards", "{\"user\":\"ann\",\"n\":" + n + "}");
    }
    try (CapturedLog log = CapturedLog.all();
        NsqConnection consumer = node.consumer("cards", "c", 5)) {
      String id = next(consumer).id();
      consumer.send("REQ " + id + " 0 dead=declined\n");
      Await.until(
          "the key is logged",
          log::lines,
          lines -> lines.toString().contains(id + " with key \"ann\" has failed"));
      Await.until(
          "the counters show it",
          () -> node.text("/stats?topic=cards"),
          text -> text.contains("order-by: json:user keys: 1 key-wait: 2 blocked: 1"));

      assertThat(node.text("/metrics?topic=cards"))
          .contains("herald_channel_active_keys{topic=\"cards\",channel=\"c\"} 1\n")
          .contains("_waiting_for_key_messages{topic=\"cards\",channel=\"c\"} 2\n")
          .contains("herald_channel_blocked_keys{topic=\"cards\",channel=\"c\"} 1\n")
          .contains("herald_channel_order_limit_reached{topic=\"cards\",channel=\"c\"} 0\n");
      assertThat(peek("ready")).containsExactly("blocked", "waiting_for_key", "waiting_for_key");
      assertThat(peek("waiting_for_key")).containsExactly("waiting_for_key", "waiting_for_key");
      assertThat(peek("blocked")).containsExactly("blocked");
      assertThat(node.herald("channel", "keys", "cards", "c"))
          .containsPattern("ann +0 +2 +" + id + " +blocked +1 +declined");
      assertThat(node.herald("channel", "describe", "cards", "c"))
          .contains("ordered by json:user: 1 active key, 2 messages");
      assertThat(node.herald("status", "--interval=0s")).contains("cards/c has 1 blocked key");

      assertThat(node.herald("channel", "unblock", "cards", "c", id, "--retry"))
          .contains("retrying 1 blocked message in cards/c");
      assertThat(next(consumer).id()).isEqualTo(id);
      Await.until(
          "the retry is audited",
          () -> node.get("/audit").findValuesAsText("what"),
          all -> all.contains("POST /channel/unblock"));
    }
  }

  private static List<String> peek(String state) throws Exception {
    return node.get("/channel/peek?topic=cards&channel=c&state=" + state).findValuesAsText("state");
  }
}
