package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A node serves requests transparently while it is still opening its stored topics. */
@Tag("long")
class ManyTopicsTest {
  private static final int TOPICS = 100;

  @TempDir Path data;

  @Test
  void topicsAreUsableImmediatelyAfterStartup() throws Exception {
    NodeUnderTest node = new NodeUnderTest(data);
    for (int n = 0; n < TOPICS; n++) {
      node.post("/topic/create?topic=t" + n);
      node.post("/channel/create?topic=t" + n + "&channel=c");
      node.publish("t" + n, "message " + n);
    }
    node.publish("t98&defer=1000", "later");

    node.restart();
    String last = "t" + (TOPICS - 1);
    node.post("/topic/delete?topic=" + last); // known, though not opened yet
    node.post(404, "/topic/delete?topic=" + last);
    try (NsqConnection consumer = node.consumer("t50", "c", 1)) {
      assertThat(NodeUnderTest.next(consumer).body()).asString().isEqualTo("message 50");
    }
    assertThat(node.get("/stats?format=json&topic=t97").at("/topics/0/channels/0/depth").asInt())
        .isOne();
    JsonNode topics =
        Await.until(
                "all topics have loaded",
                () -> node.get("/stats?format=json"),
                stats -> {
                  assertThat(stats.path("topics"))
                      .as("no false zero")
                      .allMatch(
                          topic ->
                              topic.path("topic_name").asText().equals("t50")
                                  || topic.at("/channels/0/depth").asInt() > 0);
                  return !stats.has("loading") && stats.path("topics").size() == TOPICS - 1;
                })
            .path("topics");

    for (JsonNode topic : topics) {
      assertThat(topic.path("channels").path(0).path("message_count").isNumber()).isTrue();
      assertThat(topic.path("channels")).as(topic.toString()).hasSize(1);
    }
    assertThat(node.get("/verify").path("topics")).hasSize(TOPICS - 1);
    try (NsqConnection consumer = node.consumer("t98", "c", 2)) {
      assertThat(NodeUnderTest.next(consumer).body()).asString().isEqualTo("message 98");
      assertThat(NodeUnderTest.next(consumer).body()).asString().isEqualTo("later");
      assertThat(node.get("/verify?idle=false").findValuesAsText("topic")).contains("t98");
    }
    node.stop();
  }
}
