package io.herald.apps;

import static io.herald.apps.NodeUnderTest.next;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.NsqConnection;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reminders over the NSQ protocol, as standard clients send them. Each test has its own topic. */
class RemindersTest {
  private static final Instant TOMORROW =
      Instant.now().plus(Duration.ofDays(1)).truncatedTo(ChronoUnit.MILLIS);

  @TempDir private static Path directory;
  private static NodeUnderTest node;

  @BeforeAll
  static void start() throws Exception {
    node = new NodeUnderTest(directory, "--durability=process");
  }

  @AfterAll
  static void stop() throws Exception {
    node.stop();
  }

  private static void create(String topic, String... channels) throws Exception {
    node.post("/topic/create?topic=" + topic);
    for (String channel : channels) {
      node.post("/channel/create?topic=" + topic + "&channel=" + channel);
    }
  }

  private static byte[] pub(String target, String body) {
    return CommandBytes.pub(target, body.getBytes(UTF_8));
  }

  /** Sends commands in one write, so that they share an append, and expects an OK for each. */
  private static void send(byte[]... commands) throws IOException {
    var all = new ByteArrayOutputStream();
    List.of(commands).forEach(all::writeBytes);
    try (NsqConnection client = node.connection()) {
      client.send(all.toByteArray());
      for (int n = 0; n < commands.length; n++) {
        assertThat(client.reply().text()).isEqualTo("OK");
      }
    }
  }

  private static JsonNode stored(String topic) throws Exception {
    return node.get("/message/search?topic=" + topic).path("messages");
  }

  @Test
  void everyChannelGetsOnlyWhatWasNeitherReplacedNorCanceled() throws Exception {
    create("a", "one", "two");
    byte[] x = "x".getBytes(UTF_8);
    send(
        pub("a key=k at=1 replace=true", "first"),
        CommandBytes.dpub("a key=k replace=true", 0, "second".getBytes(UTF_8)),
        CommandBytes.mpub("a key=gone at=1", List.of(x, x)),
        pub("a key=gone", "not deferred"),
        pub("a key=gone cancel=true", ""),
        pub("a key=gone at=1", "after the cancellation"),
        pub("a key=last at=1", "canceled alone"));
    send(pub("a key=last cancel=true", "ignored"));
    send(pub("a key=k at=1 replace=true once=o", "third"));
    send(pub("a key=k at=1 replace=true once=o", "duplicate"), pub("a", "end"));

    for (String channel : List.of("one", "two")) {
      try (NsqConnection consumer = node.consumer("a", channel, 9)) {
        for (String body : List.of("not deferred", "after the cancellation", "third", "end")) {
          assertThat(next(consumer).text()).isEqualTo(body);
        }
      }
      node.restart();
    }
    assertThat(stored("a")).hasSize(9);
    assertThat(node.get("/verify?topic=a").path("consistent").asBoolean()).isTrue();
  }

  @Test
  void aDueTimeIsStoredExactlyUnlessItIsBeyondTheLimit() throws Exception {
    byte[] x = "x".getBytes(UTF_8);
    send(
        pub("b at=" + TOMORROW, "x"),
        CommandBytes.mpub("b at=" + TOMORROW.toEpochMilli(), List.of(x, x)));
    try (NsqConnection client = node.connection()) {
      client.send(pub("b at=" + TOMORROW.plus(Duration.ofDays(30)), "x"));
      assertThat(client.reply().text())
          .startsWith("E_BAD_OPTION")
          .contains("at: must be no later than", "--max-defer-timeout");
    }

    assertThat(stored("b").findValuesAsText("scheduled_for"))
        .map(Instant::parse)
        .containsExactly(TOMORROW, TOMORROW, TOMORROW);
  }

  @Test
  void aCancellationNeedsItsTopicButNoBody() throws Exception {
    create("e");
    node.restart();
    send("PUB e key=k cancel=true\n".getBytes(UTF_8));
    try (NsqConnection client = node.connection()) {
      client.send(pub("misspelled key=k cancel=true", ""));
      assertThat(client.reply().text()).startsWith("E_TOPIC_NOT_EXIST");
    }
    node.get(404, "/message/search?topic=misspelled");
  }

  @Test
  void expandingKeepsKeysInPlaceOnlyWhileMessagesAreDeferred() throws Exception {
    String expand = "/topic/partition/expand?topic=c&partition_num=";
    create("c", "work");
    send(pub("c key=k", "not deferred"));
    node.post(expand + 2);
    assertThat(keyPartitions("c")).isEqualTo(2);
    send(pub("c key=k at=" + TOMORROW, "reminder"));

    assertThat(node.post(expand + 3).toString()).contains("can be canceled");

    assertThat(keyPartitions("c")).isEqualTo(2);
    assertThat(node.post(expand + 3 + "&remap-keys=true").toString()).contains("may miss");
  }

  private static int keyPartitions(String topic) throws Exception {
    return node.get("/topic/describe?topic=" + topic).path("key_partitions").asInt();
  }

  @Test
  void aReminderNeverGoesToTheOverflow() throws Exception {
    create("d", "work");
    node.post("/topic/config?topic=d&when-limited=overflow");
    send(pub("d key=k header.priority=low at=1", "over TCP"));
    node.publish("d&key=k&header.priority=low&defer=1", "over HTTP");
    send(pub("d key=k cancel=true", ""), pub("d key=k header.priority=low", "low"));

    assertThat(node.get("/message/search?topic=d&partition=1024").findValuesAsText("body"))
        .containsExactly("low");
    try (NsqConnection consumer = node.consumer("d", "work", 9)) {
      assertThat(next(consumer).text()).isEqualTo("low");
    }
  }
}
