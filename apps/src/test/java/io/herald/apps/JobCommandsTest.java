package io.herald.apps;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.client.ClientSettings;
import io.herald.client.Producer;
import io.herald.client.Publication;
import io.herald.client.TopicDeclaration;
import io.herald.testkit.Await;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reminders, schedules and timeouts through the commands, HTTP and the Java client. */
class JobCommandsTest {
  private static final String PAST = "2020-01-01T00:00:00Z";

  private static NodeUnderTest node;

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    node = new NodeUnderTest(directory);
  }

  @AfterAll
  static void stop() throws Exception {
    node.stop();
  }

  /** The bodies that a new consumer gets before a message that is published last. */
  private static List<String> delivered(String topic) throws Exception {
    node.post("/pub?topic=" + topic + "&at=" + PAST, "last");
    List<String> bodies = new ArrayList<>();
    Await.until(
        "the last message arrives",
        () -> {
          JsonNode batch = node.post("/channel/receive?channel=c&wait=1s&topic=" + topic);
          bodies.addAll(batch.findValuesAsText("body"));
          return bodies.remove("last");
        });
    return bodies;
  }

  private static Instant dueTime(String topic, String body) throws Exception {
    JsonNode found = node.get("/message/search?topic=" + topic + "&contains=" + body);
    return Instant.parse(found.at("/messages/0/scheduled_for").asText());
  }

  @Test
  void theCommandsReplaceAndCancelReminders() throws Exception {
    node.herald("publish", "cli", "first", "--key=a", "--at=" + PAST);
    node.herald("publish", "cli", "second", "--key=a", "--at=" + PAST, "--replace");
    node.herald("publish", "cli", "canceled", "--key=b c", "--at=" + PAST);
    assertThat(node.herald("message", "cancel", "cli", "--key=b c"))
        .isEqualTo("canceled any deferred messages with key b c in topic cli\n");
    Instant later = Instant.now().plusSeconds(3600).truncatedTo(ChronoUnit.SECONDS);
    node.herald("publish", "cli", "later", "--at=" + later);

    assertThat(delivered("cli")).containsExactly("second");
    assertThat(dueTime("cli", "later")).isEqualTo(later);
    node.post(404, "/message/cancel?topic=missing&key=k");
    node.post(400, "/message/cancel?topic=cli&key=a&at=5");
    for (String wrong :
        List.of("at=1&defer=0", "at=2999-01-01T00:00:00Z", "replace=true", "at=x")) {
      assertThat(node.publish(400, "cli&" + wrong, "x").toString()).contains("BAD_OPTION");
    }
  }

  @Test
  void theJavaClientReplacesAndCancelsReminders() throws Exception {
    Instant later = Instant.now().plusSeconds(3600).truncatedTo(ChronoUnit.SECONDS);
    try (Producer producer = Producer.to(node.running().tcp().toString())) {
      for (String body : List.of("a1", "a2", "b1")) {
        Publication reminder = Publication.of("java", body.getBytes(UTF_8));
        producer.publish(reminder.at(Instant.parse(PAST)).replacing(body.substring(0, 1)));
      }
      producer.cancel("java", "b");
      producer.publish(Publication.of("java", "later".getBytes(UTF_8)).at(later));
    }
    assertThat(delivered("java")).containsExactly("a2");
    assertThat(dueTime("java", "later")).isEqualTo(later);
  }

  @Test
  void aScheduleLivesFromSetToDelete() throws Exception {
    assertThat(
            node.herald(
                "schedule", "set", "s", "n", "--cron=30 2 1 1 *", "--zone=Asia/Tokyo", "--body=é"))
        .matches("set schedule n of topic s; it runs next at \\d+-01-01T02:30:00\\+09:00\n");
    assertThat(node.herald("schedule", "list", "s").lines())
        .satisfiesExactly(
            title -> assertThat(title).matches("NAME +CRON +ZONE +NEXT +LAST +BODY"),
            row -> assertThat(row).matches("n +30 2 1 1 \\* +Asia/Tokyo +\\S+ +never +é"));

    String id = node.herald("schedule", "run", "s", "n").strip();
    JsonNode message = node.get("/message/trace?topic=s&id=" + id);
    assertThat(message.path("body").asText()).isEqualTo("é");
    assertThat(message.path("key").asText()).isEqualTo("n");

    node.herald("schedule", "delete", "s", "n");
    assertThat(node.herald("schedule", "list", "s")).isEqualTo("no schedules\n");
    assertThat(node.herald(List.of(1), "schedule", "run", "s", "n"))
        .contains("topic s has no schedule n");
  }

  @Test
  void declaredSchedulesAreCreatedAndChangedButNeverDeleted(@TempDir Path directory)
      throws Exception {
    String yaml = "d:\r\n  schedules:\r\n    010:\r\n      cron: 0 0 1 1 *\r\n      body: no\r\n";
    String file = Files.writeString(directory.resolve("topics.yaml"), yaml).toString();
    assertThat(node.herald("topic", "apply", file, "--dry-run"))
        .isEqualTo("dry run: topic d: created, schedule 010 created\n");
    node.get(404, "/topic/schedule?topic=d");
    assertThat(node.herald("topic", "apply", file)).endsWith("schedule 010 created\n");
    assertThat(node.herald("topic", "apply", file)).isEqualTo("topic d: unchanged\n");

    TopicDeclaration.of("d")
        .withSchedule("a", "@yearly", ZoneId.of("Europe/Berlin"), "x")
        .withSchedule("b", "@yearly", ZoneOffset.UTC, "y")
        .apply(ClientSettings.DEFAULTS, node.running().http().toString());
    assertThat(node.get("/topic/schedule?topic=d").findValuesAsText("body"))
        .containsExactly("no", "x", "y");
    Files.writeString(Path.of(file), yaml.replace("no", "yes"));
    assertThat(node.herald("topic", "apply", file)).isEqualTo("topic d: schedule 010 changed\n");
  }

  @Test
  void anIndependentNodeAcceptsAScheduleOnlyIfItWasChosen(@TempDir Path directory)
      throws Exception {
    String lookup = "--lookupd-tcp-address=" + node.running().lookupTcp().orElseThrow();
    NodeUnderTest peer = new NodeUnderTest(directory, lookup);
    try {
      assertThat(peer.herald(List.of(1), "schedule", "set", "i", "n", "--cron=@yearly", "--body=x"))
          .contains("add --this-node");
      peer.get(404, "/topic/schedule?topic=i");
      peer.herald("schedule", "set", "i", "n", "--cron=@yearly", "--body=x", "--this-node");
    } finally {
      peer.stop();
    }
  }

  @Test
  void httpConsumersLearnTheirTimeoutsAndTheCap() throws Exception {
    node.post(
        "/topic/apply?topic=long",
        "{\"channels\":{\"c\":{\"msg-timeout\":\"2h\",\"max-msg-timeout\":\"2h\"}}}");
    node.publish("long", "job");
    JsonNode message = node.post("/channel/receive?topic=long&channel=c").at("/messages/0");
    Instant timeout = Instant.parse(message.path("timeout_at").asText());
    assertThat(timeout).isBetween(Instant.now().plusSeconds(7000), Instant.now().plusSeconds(7201));

    String touch =
        "/channel/touch?topic=long&channel=c&receipt=" + message.path("receipt").asText();
    JsonNode touched =
        Await.until("the cap applies", () -> node.post(touch), it -> it.has("at_max_timeout"));
    assertThat(Instant.parse(touched.path("timeout_at").asText()))
        .isBetween(timeout.minusSeconds(60), timeout.plusSeconds(60));
  }
}
