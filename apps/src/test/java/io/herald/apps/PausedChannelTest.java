package io.herald.apps;

import static io.herald.apps.NodeUnderTest.next;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A channel's pause applies to partitions that are added later, and ends with the channel. */
class PausedChannelTest {
  private static NodeUnderTest node;

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    node = new NodeUnderTest(directory);
  }

  @AfterAll
  static void stop() throws Exception {
    node.stop();
  }

  private static String create(String topic, String channel) throws Exception {
    String subject = "?topic=" + topic + "&channel=" + channel.replace("#", "%23");
    node.post("/topic/create?topic=" + topic);
    node.post("/channel/create" + subject);
    return subject;
  }

  private static JsonNode stats(String subject) throws Exception {
    return node.get("/stats" + subject + "&format=json").at("/topics/0/channels/0");
  }

  @ParameterizedTest
  @CsvSource({"expanded, c", "overflow, c", "expanded-e, c#ephemeral", "overflow-e, c#ephemeral"})
  void anAddedPartitionDeliversNothingUntilTheChannelIsUnpaused(String topic, String channel)
      throws Exception {
    String subject = create(topic, channel);
    try (NsqConnection consumer = node.consumer(topic, channel, 10)) {
      node.post("/channel/pause" + subject);
      boolean isOverflow = topic.startsWith("overflow");
      node.post(
          isOverflow
              ? "/topic/config?when-limited=overflow&topic=" + topic
              : "/topic/partition/expand?partition_num=2&topic=" + topic);
      Await.until(
          "the channel runs in the new partition",
          () ->
              node.get("/topic/describe?topic=" + topic).findValues("channels").stream()
                  .filter(all -> all.size() == 1)
                  .count(),
          partitions -> partitions >= 2);
      node.publish(topic + (isOverflow ? "&header.priority=low" : "&partition=1"), "held");

      Await.until(
          "the message waits", () -> stats(subject).path("depth").asInt(), depth -> depth == 1);
      assertThat(stats(subject).path("paused").asBoolean()).isTrue();
      assertThat(stats(subject).path("overflow_depth").asInt()).isEqualTo(isOverflow ? 1 : 0);
      node.post("/channel/unpause" + subject);
      assertThat(new String(next(consumer).body(), UTF_8)).isEqualTo("held");
    }
  }

  @Test
  void aRecreatedChannelInheritsNeitherThePauseNorTheSettings() throws Exception {
    String subject = create("again", "c");
    node.post("/channel/config" + subject + "&skip=true");
    node.post("/channel/pause" + subject);
    node.post("/channel/delete" + subject);
    node.post("/channel/create" + subject);
    node.publish("again", "one");
    try (NsqConnection consumer = node.consumer("again", "c", 1)) {
      assertThat(new String(next(consumer).body(), UTF_8)).isEqualTo("one");
    }
  }

  @Test
  void aPublishCannotNameTheOverflow() throws Exception {
    create("named", "c");
    node.post("/topic/config?topic=named&when-limited=overflow");
    node.publish(400, "named&partition=1024", "one");
  }
}
