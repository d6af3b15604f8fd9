package io.herald.apps;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.testkit.Await;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code herald replay} and {@code /channel/replay} with a complete node. */
class ReplayTest {
  private static NodeUnderTest node;

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    node = new NodeUnderTest(directory);
  }

  @AfterAll
  static void stop() throws Exception {
    node.stop();
  }

  /** Creates a topic with the channels c and other. */
  private static void create(String topic, int partitions) throws Exception {
    node.post(
        "/topic/apply?topic=" + topic,
        "{\"channels\":\"c,other\",\"partitions\":" + partitions + "}");
  }

  private static void endAll(String topic) throws Exception {
    node.post("/topic/empty?channels=true&topic=" + topic);
  }

  private static JsonNode peek(String topic, String channel, String state) throws Exception {
    return node.get(
            "/channel/peek?limit=1000&topic=%s&channel=%s&state=%s"
                .formatted(topic, channel, state))
        .path("messages");
  }

  private static List<String> ready(String topic, String channel) throws Exception {
    return peek(topic, channel, "ready").findValuesAsText("body");
  }

  private static JsonNode replay(String topic, String query) throws Exception {
    return node.post("/channel/replay?channel=c&topic=" + topic + "&" + query);
  }

  @Test
  void aFilterReplaysOnlyItsMessagesToOneChannelInOrder() throws Exception {
    create("filtered", 2);
    List<String> bodies =
        IntStream.range(0, 1000)
            .mapToObj(n -> "{\"n\":%d,\"bad\":%b}".formatted(n, n % 50 == 0))
            .toList();
    node.post("/mpub?topic=filtered&key=k&header.tenant=shop", String.join("\n", bodies));
    endAll("filtered");

    assertThat(node.herald("replay", "filtered/c", "--from=1h", "--field=bad=true", "--dry-run"))
        .endsWith("would replay 20 messages to filtered/c\n");
    assertThat(ready("filtered", "c")).isEmpty();
    assertThat(node.herald("replay", "filtered", "c", "--from=beginning", "--field=bad=true"))
        .isEqualTo("replayed 20 messages to filtered/c\n");

    assertThat(ready("filtered", "c"))
        .isEqualTo(bodies.stream().filter(body -> body.contains("true")).toList());
    JsonNode copy = peek("filtered", "c", "ready").get(19);
    assertThat(copy.path("key").asText()).isEqualTo("k");
    assertThat(copy.at("/headers/tenant").asText()).isEqualTo("shop");
    assertThat(ready("filtered", "other")).isEmpty();
    node.counts("filtered", "other");
  }

  @Test
  void aRangeHasBothEndsAndMustNotBeReversed() throws Exception {
    create("range", 2);
    for (int n = 0; n < 4; n++) {
      node.post("/pub?topic=range&partition=" + n % 2, "m" + n);
    }
    JsonNode all = node.get("/message/search?topic=range").path("messages");
    endAll("range");
    String second = all.at("/1/id").asText();
    Instant third = Instant.parse(all.at("/2/published_at").asText());

    replay("range", "from=id:" + second + "&to=" + all.at("/2/timestamp").asLong());
    assertThat(ready("range", "c")).containsExactlyInAnyOrder("m1", "m2");
    String displayed = "&to=" + third.truncatedTo(ChronoUnit.SECONDS);
    assertThat(replay("range", "from=beginning&contains=m2&dry_run=true" + displayed).toString())
        .contains("\"replayed\":1,");
    assertThat(node.get("/message/search?topic=range" + displayed).findValuesAsText("body"))
        .contains("m2");
    for (String wrong : List.of("from=1h&to=2h", "to=1h", "from=offset:1", "from=1h&skip=x")) {
      node.post(400, "/channel/replay?topic=range&channel=c&" + wrong);
    }
    node.post(404, "/channel/replay?topic=range&channel=none&from=1h");
    node.post(404, "/channel/replay?topic=range&channel=c&from=1h&partition=2");
  }

  @Test
  void aRetryWithTheSameKeyStoresOnlyWhatIsMissing() throws Exception {
    create("retried", 1);
    node.post("/mpub?topic=retried", "a\nb\nc");
    endAll("retried");

    assertThat(replay("retried", "from=beginning&once=k&limit=2").path("more").asBoolean())
        .isTrue();
    assertThat(replay("retried", "from=beginning&once=k").toString())
        .contains("\"replayed\":1,\"duplicates\":2,", "\"more\":false");
    assertThat(ready("retried", "c")).containsExactly("a", "b", "c");

    endAll("retried");
    assertThat(node.herald("replay", "retried", "c", "--from=beginning"))
        .contains("replayed 3 messages", "left out 3 messages: copied by an earlier replay");
    assertThat(ready("retried", "c")).containsExactly("a", "b", "c");
  }

  @Test
  void pagesCoverAllPartitionsAndNoLaterMessages() throws Exception {
    create("paged", 3);
    String lines = IntStream.range(0, 1200).mapToObj(n -> "m" + n).collect(joining("\n"));
    node.post("/mpub?topic=paged&partition=0", lines);
    node.post("/mpub?topic=paged&partition=2", "x\ny");
    endAll("paged");
    String first = node.herald("replay", "paged", "c", "--from=beginning", "--limit=1100");
    assertThat(first).startsWith("replayed 1100 messages");

    node.post("/pub?topic=paged&partition=2", "later");
    endAll("paged");
    String resume = first.substring(first.indexOf("--resume=")).strip();
    assertThat(node.herald("replay", "paged", "c", "--from=beginning", resume))
        .isEqualTo("replayed 102 messages to paged/c\n");
    assertThat(ready("paged", "c")).hasSize(102).contains("m1100", "m1199", "x", "y");
  }

  @Test
  void noMessageIsDeliveredEarlyOrInAdditionToItsUnfinishedOriginal() throws Exception {
    create("pending", 1);
    node.post("/pub?topic=pending&defer=3600000", "emptied");
    endAll("pending");
    node.post("/pub?topic=pending&defer=3600000", "deferred");
    node.publish("pending", "waiting");

    assertThat(replay("pending", "from=beginning").toString())
        .contains("\"replayed\":1,", "\"unfinished\":2,");
    JsonNode copy = node.get("/message/search?topic=pending&contains=emptied").at("/messages/1");
    assertThat(Instant.parse(copy.path("scheduled_for").asText()))
        .isAfter(Instant.now().plusSeconds(3000));
  }

  @Test
  void aReplacedReminderIsNotRevived() throws Exception {
    create("replaced", 1);
    node.post("/pub?topic=replaced&key=k&at=1", "old");
    node.post("/pub?topic=replaced&key=k&at=1&replace=true", "new");
    String channel = "?topic=replaced&channel=c";
    JsonNode received = node.post("/channel/receive" + channel).at("/messages/0");
    node.post("/channel/finish" + channel, received.path("receipt").asText());
    node.post("/message/cancel?topic=replaced&key=k"); // too late for the finished one

    assertThat(node.herald("replay", "replaced", "c", "--from=beginning"))
        .contains("replayed 1 message", "left out 1 message: canceled or replaced");
    assertThat(ready("replaced", "c")).containsExactly("new");
  }

  @Test
  void expiredMessagesAreReplayedOnlyAfterTheTtlIsRaised() throws Exception {
    create("stale", 1);
    node.publish("stale", "old");
    endAll("stale");
    node.post("/topic/config?topic=stale&ttl=1ms&confirm=true");
    Await.until(
        "it has expired",
        () -> replay("stale", "from=beginning&dry_run=true").path("expired").asInt() == 1);
    assertThat(replay("stale", "from=beginning").path("replayed").asInt()).isZero();

    node.post("/topic/config?topic=stale&ttl=");
    replay("stale", "from=beginning");
    assertThat(ready("stale", "c")).containsExactly("old");
  }

  @Test
  void copiesDoNotExceedTheSizeLimit() throws Exception {
    create("full", 1);
    node.publish("full", "x".repeat(600_000));
    node.publish("full", "x".repeat(600_000));
    node.post("/channel/empty?topic=full&channel=c");
    node.post("/topic/config?topic=full&limit-bytes=1MiB&confirm=true");
    node.post(503, "/channel/replay?topic=full&channel=c&from=beginning");
    assertThat(ready("full", "c")).isEmpty();
  }
}
