package io.herald.apps;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A new topic gets its channels from an external nsqlookupd, even if that fails at first. */
@Tag("long")
class ChannelDiscoveryTest {
  @TempDir private Path directory;

  private FakeNsqlookupd lookupd;
  private NodeUnderTest node;

  private void start(String... flags) throws Exception {
    lookupd = new FakeNsqlookupd();
    String[] all = Arrays.copyOf(flags, flags.length + 1);
    all[flags.length] = "--lookupd-tcp-address=" + lookupd.tcpAddress();
    node = new NodeUnderTest(directory, all);
  }

  @AfterEach
  void stop() throws Exception {
    node.stop();
    lookupd.close();
  }

  @Test
  void channelsThatAreFoundLateMissNothingEvenAfterARestart() throws Exception {
    start(
        "--http-client-request-timeout=" + Await.shortTimeout().toMillis() + "ms",
        "--retention-age=0s",
        "--retention-check-interval=100ms");
    lookupd.has("orders", false, Map.of("billing", false, "mail", false, "audit", true));
    lookupd.fail("/channels", FakeNsqlookupd.HANG);
    lookupd.fail("/lookup", 500);
    node.publish("orders", "first");
    lookupd.fail("/channels", 503);
    finish("billing", "first");
    node.restart();
    node.publish("orders", "second");
    finish("billing", "second");
    awaitRetry();
    finish("mail", "first", "second"); // its consumer is faster than the retry

    lookupd.recover();
    awaitChannels("orders", Map.of("billing", "0", "mail", "0", "audit", "2 paused"));
    node.post("/channel/unpause?topic=orders&channel=audit");
    finish("audit", "first", "second");
    awaitDeletion("orders");
  }

  @Test
  void whatIsPausedOnTheOldNsqdStartsPaused() throws Exception {
    start("--http-client-request-timeout=1m");
    lookupd.has("orders", false, Map.of("billing", false, "audit", true));
    try (NsqConnection audit = node.consumer("orders", "audit", 1)) {
      node.publish("orders", "first");
      finish("billing", "first");
      assertThat(channels("orders")).containsEntry("audit", "1 paused");
      audit.nop();
    }
    lookupd.has("stock", true, Map.of("billing", false));
    node.publish("stock", "held");
    assertThat(stats("stock").path("paused").asBoolean()).isTrue();
    assertThat(channels("stock")).isEqualTo(Map.of("billing", "0"));
  }

  @Test
  void aRetryUndoesNeitherAnUnpauseNorADeletion() throws Exception {
    start("--http-client-request-timeout=1m");
    lookupd.has("orders", false, Map.of("audit", true, "old", false));
    lookupd.fail("/channels", 500);
    node.publish("orders", "first");
    awaitChannels("orders", Map.of("audit", "1 paused"));
    awaitRetry(); // it has confirmed the pause by then
    node.post("/channel/unpause?topic=orders&channel=audit");
    node.post("/channel/create?topic=orders&channel=old");
    node.post("/channel/delete?topic=orders&channel=old");

    lookupd.has("orders", false, Map.of("audit", true, "old", false, "mail", false));
    lookupd.recover();
    awaitChannels("orders", Map.of("audit", "1", "mail", "1"));
  }

  @Test
  void retentionResumesAfterTheRetryTimeout() throws Exception {
    start("--lookupd-retry-timeout=1s", "--retention-age=0s", "--retention-check-interval=100ms");
    lookupd.fail("/channels", 500);
    node.publish("orders", "first");
    finish("billing", "first");
    awaitDeletion("orders");
  }

  @Test
  void anUnreachableNsqdDoesNotHoldUpRetention() throws Exception {
    start("--retention-age=0s", "--retention-check-interval=100ms");
    lookupd.has("orders", false, Map.of("billing", false));
    lookupd.fail("/stats", 500);
    node.publish("orders", "first");
    finish("billing", "first");
    awaitDeletion("orders");
  }

  @Test
  void aRestartDoesNotUndoAnUnpause() throws Exception {
    start("--http-client-request-timeout=1m");
    lookupd.has("orders", true, Map.of("audit", true));
    lookupd.fail("/channels", 500);
    node.publish("orders", "first");
    awaitChannels("orders", Map.of("audit", "0 paused"));
    awaitRetry(); // it has confirmed the pause by then
    node.post("/topic/unpause?topic=orders");
    node.post("/channel/unpause?topic=orders&channel=audit");
    node.restart();

    lookupd.has("orders", true, Map.of("audit", true, "mail", true));
    awaitChannels("orders", Map.of("audit", "1", "mail", "1 paused"));
    assertThat(stats("orders").path("paused").asBoolean()).isFalse();
  }

  private void awaitRetry() {
    int queries = lookupd.requestCount("/channels");
    Await.until("it retries", () -> lookupd.requestCount("/channels") > queries);
  }

  private void awaitDeletion(String topic) throws Exception {
    Await.until(
        "the finished messages are deleted",
        () -> node.get("/message/search?topic=" + topic).path("messages"),
        messages -> messages.isArray() && messages.isEmpty());
  }

  private void finish(String channel, String... bodies) throws Exception {
    try (NsqConnection consumer = node.consumer("orders", channel, 1)) {
      for (String body : bodies) {
        ReceivedMessage message = NodeUnderTest.next(consumer);
        assertThat(message.text()).isEqualTo(body);
        consumer.fin(message.id());
      }
      Await.until("it has finished", () -> "0".equals(channels("orders").get(channel)));
    }
  }

  private void awaitChannels(String topic, Map<String, String> expected) throws Exception {
    Await.until("the channels are " + expected, () -> channels(topic), expected::equals);
  }

  private JsonNode stats(String topic) throws Exception {
    return node.get("/stats?format=json&topic=" + topic).path("topics").path(0);
  }

  /** The number of unfinished messages in each channel, and whether it is paused. */
  private Map<String, String> channels(String topic) throws Exception {
    Map<String, String> channels = new TreeMap<>();
    for (JsonNode each : stats(topic).path("channels")) {
      long unfinished = each.path("depth").asLong() + each.path("in_flight_count").asLong();
      channels.put(
          each.path("channel_name").asText(),
          unfinished + (each.path("paused").asBoolean() ? " paused" : ""));
    }
    return channels;
  }
}
