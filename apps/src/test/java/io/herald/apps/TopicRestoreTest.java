package io.herald.apps;

import static io.herald.apps.NodeUnderTest.next;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import com.fasterxml.jackson.databind.JsonNode;
import com.sun.net.httpserver.HttpServer;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** {@code herald restore --topic} into a running node. Each test has its own topics. */
class TopicRestoreTest {
  private static final Duration DELAY = Duration.ofMinutes(30);

  @TempDir private static Path directory;
  private static NodeUnderTest node;

  @BeforeAll
  static void start() throws Exception {
    node = new NodeUnderTest(directory.resolve("data"), "--segment-bytes=1MiB");
  }

  @AfterAll
  static void stop() throws Exception {
    node.stop();
  }

  @Test
  void eachChannelGetsItsUnfinishedMessagesWithTheirDetails() throws Exception {
    create("a&partition_num=2", "billing", "audit");
    node.post("/topic/config?topic=a&retention-age=240h&publish-rate=1000");
    node.post("/channel/config?topic=a&channel=billing&max-attempts=3");
    for (int n = 0; n < 6; n++) {
      node.publish("a&header.n=" + n + "&key=k" + n, "m" + n);
    }
    node.publish("a&defer=" + DELAY.toMillis(), "later");
    List<ReceivedMessage> before;
    try (NsqConnection consumer = node.consumer("a", "billing", 6)) {
      before = take(consumer, 6);
      for (ReceivedMessage each : before) {
        if (each.text().equals("m0")) {
          consumer.req(each.id(), DELAY);
        } else if (!each.text().equals("m3")) {
          consumer.fin(each.id());
        }
      }
      awaitLag("a", "billing", 3);
    }
    node.post("/channel/pause?topic=a&channel=audit");
    List<JsonNode> settings = settings("a", "billing");
    List<String> details = details("a", "audit");
    Instant due = dueTime("a", "billing", "m0");
    backUpAndDelete("a");

    assertThat(restore(0, "a")).contains("2 channels, 10 unfinished messages and 0 dead letters");

    assertThat(settings("a", "billing")).isEqualTo(settings);
    assertThat(details("a", "audit")).hasSize(6).containsExactlyInAnyOrderElementsOf(details);
    assertThat(channel("a", "audit").path("paused").asBoolean()).isTrue();
    try (NsqConnection consumer = node.consumer("a", "billing", 6)) {
      ReceivedMessage only = next(consumer);
      assertThat(only.text()).isEqualTo("m3");
      assertThat(before)
          .anyMatch(old -> old.text().equals("m3") && old.timestamp() == only.timestamp());
      Await.until("m0 is deferred", () -> bodies("a", "billing", "deferred"), it -> it.size() == 2);
      assertThat(bodies("a", "billing", "deferred")).containsExactlyInAnyOrder("m0", "later");
      assertThat(dueTime("a", "billing", "m0")).isCloseTo(due, within(1, ChronoUnit.MINUTES));
    }
    assertThat(restore(1, "a")).contains("already exists and has 10 messages", "--merge");
    assertThat(merge(0, "a")).contains("none were added");
  }

  @Test
  void deadLettersAreNeitherLostNorDuplicated() throws Exception {
    create("b", "own", "shares");
    create("b2", "shares");
    node.post("/channel/config?topic=b&channel=own&max-attempts=1");
    for (String topic : List.of("b", "b2")) {
      node.post(
          "/channel/config?channel=shares&max-attempts=1&dead-letter-topic=bd&topic=" + topic);
      node.publish(topic, "m0");
      node.publish(topic, "m1");
      fail(topic, "shares", 2);
    }
    fail("b", "own", 2);
    node.post("/channel/redrive?topic=b&channel=own&contains=m0"); // for this channel alone
    node.post("/topic/config?topic=b.own.dead&retention-age=99h");
    JsonNode settings = node.get("/topic/config?topic=b.own.dead");
    backUp("b");
    node.post("/channel/redrive?topic=b&channel=shares&contains=m1"); // lost with the topic
    node.post("/topic/delete?topic=b");
    node.post("/topic/delete?topic=b.own.dead");

    assertThat(restore(0, "b")).contains("1 unfinished message and 3 dead letters (1 still");
    node.post("/topic/delete?topic=b");
    assertThat(restore(0, "b")).contains("3 dead letters (3 still existed)");

    assertThat(node.get("/topic/config?topic=b.own.dead")).isEqualTo(settings);
    assertThat(bodies("b2", "shares", "dead")).containsExactly("m0", "m1");
    for (String channel : List.of("own", "shares")) {
      node.post("/channel/redrive?topic=b&channel=" + channel);
      assertThat(bodies("b", channel, "ready")).containsExactly("m0", "m1");
    }
  }

  @Test
  void theDeadLettersOfADeletedDeadLetterTopicCanBeRedriven() throws Exception {
    create("c", "work");
    create("c.work.dead", "redrive", "alerts");
    node.post("/channel/config?topic=c&channel=work&max-attempts=1");
    node.publish("c", "m0");
    node.publish("c", "m1");
    fail("c", "work", 2);
    node.post("/channel/redrive?topic=c&channel=work&contains=m0");
    backUp("c.work.dead");
    node.post("/topic/delete?topic=c.work.dead");

    restore(0, "c.work.dead");
    merge(0, "c.work.dead");

    assertThat(bodies("c", "work", "dead")).containsExactly("m1");
    assertThat(bodies("c.work.dead", "alerts", "ready")).hasSize(2);
  }

  @Test
  void heldMessagesAreHeldAgain() throws Exception {
    node.publish("d", "for the first channel");
    create("d2", "work");
    node.publish("d2", "released");
    node.post("/topic/pause?topic=d2");
    node.publish("d2", "held");
    backUpAndDelete("d");
    backUpAndDelete("d2");

    restore(0, "d");
    restore(0, "d2");

    node.post("/channel/create?topic=d&channel=first");
    assertThat(bodies("d", "first", "ready")).containsExactly("for the first channel");
    assertThat(bodies("d2", "work", "ready")).containsExactly("released");
    node.post("/topic/unpause?topic=d2");
    assertThat(bodies("d2", "work", "ready")).containsExactly("released", "held");
  }

  @Test
  void keysKeepTheirPartitionsInATopicThatClientsHaveCreatedAgain() throws Exception {
    create("e&partition_num=2", "work");
    node.post("/channel/config?topic=e&channel=work&order-by=key");
    node.post("/topic/partition/expand?topic=e&partition_num=3");
    for (int n = 0; n < 4; n++) {
      node.publish("e&key=" + n % 2, "m" + n);
    }
    List<String> details = details("e", "work");
    backUpAndDelete("e");
    create("e&partition_num=3");
    assertThat(restore(1, "e")).contains("already exists and has 3 partitions");
    node.post("/topic/delete?topic=e");
    create("e", "work", "new");

    restore(0, "e");

    JsonNode described = node.get("/topic/describe?topic=e");
    assertThat(described.path("partitions")).hasSize(3);
    assertThat(described.path("key_partitions").asInt()).isEqualTo(2);
    assertThat(details("e", "work")).containsExactlyInAnyOrderElementsOf(details);
    assertThat(bodies("e", "work", "ready")).containsSubsequence("m0", "m2");
    assertThat(bodies("e", "new", "ready")).isEmpty();
  }

  @Test
  void schedulesAndUncanceledRemindersAreRestored() throws Exception {
    create("jobs", "work");
    String schedule = "/topic/schedule?topic=jobs&cron=0+0+29+2+*&zone=Asia/Tokyo&name=";
    node.post(schedule + "kept", "old");
    node.post(schedule + "changed", "old");
    for (String key : List.of("sealed", "open", "overdue", "replaced")) {
      node.publish("jobs&at=1&key=" + key, key);
    }
    node.post("/message/cancel?topic=jobs&key=sealed");
    node.publish("jobs", "x".repeat(1 << 20));
    node.post("/message/cancel?topic=jobs&key=open");
    node.publish("jobs&at=1&key=replaced&replace=true", "replacement");
    backUpAndDelete("jobs");
    node.post(schedule + "changed", "new");

    assertThat(merge(0, "jobs")).contains("1 schedule", "3 unfinished messages");

    JsonNode schedules = node.get("/topic/schedule?topic=jobs");
    assertThat(schedules.findValuesAsText("body")).containsExactly("new", "old");
    assertThat(schedules.findValuesAsText("zone")).containsOnly("Asia/Tokyo");
    node.post("/message/cancel?topic=jobs&key=overdue");
    try (NsqConnection consumer = node.consumer("jobs", "work", 9)) {
      assertThat(next(consumer).text()).hasSize(1 << 20);
      assertThat(next(consumer).text()).isEqualTo("replacement");
    }
  }

  @Test
  void aMergeLeavesOutTheRemindersThatWereCanceledSinceTheDeletion() throws Exception {
    create("due", "late", "work");
    for (String key : List.of("sealed", "open", "replaced", "kept")) {
      node.publish("due&at=1&key=" + key, key);
    }
    backUpAndDelete("due");
    create("due", "work");
    node.post("/message/cancel?topic=due&key=sealed");
    node.publish("due", "x".repeat(1 << 20));
    node.publish("due&at=1&key=missed", "missed");
    node.publish("due&at=1&key=replaced&replace=true", "replacement");
    node.post("/message/cancel?topic=due&key=missed");
    node.post("/message/cancel?topic=due&key=open");
    create("due", "late");

    assertThat(merge(0, "due")).contains("2 unfinished messages", "left out 6 reminders");

    node.publish("due&at=1", "last");
    for (String channel : List.of("late", "work")) {
      try (NsqConnection consumer = node.consumer("due", channel, 9)) {
        assertThat(take(consumer, 4))
            .map(each -> each.text().replaceFirst("x+", "x"))
            .containsExactlyInAnyOrder("x", "replacement", "kept", "last");
      }
    }
  }

  @Test
  void orderSurvives() throws Exception {
    create("f&ordered=true", "work");
    node.post("/channel/config?topic=f&channel=work&order-by=publisher");
    node.publish("f", "m0");
    backUpAndDelete("f");
    create("f");
    assertThat(restore(1, "f")).contains("already exists and is not ordered");
    node.post("/topic/delete?topic=f");

    restore(0, "f");

    assertThat(node.get("/topic/describe?topic=f").path("ordered").asBoolean()).isTrue();
    assertThat(details("f", "work")).singleElement().asString().contains("127.0.0.1");
  }

  @Test
  void limitsDropNoRestoredMessages() throws Exception {
    create("g", "one", "two", "three");
    node.post("/topic/config?topic=g&when-limited=overflow");
    node.publish("g&header.priority=low", "low");
    node.post("/topic/config?topic=g&when-limited=&limit-bytes=4MiB&when-full=drop-oldest");
    for (int n = 0; n < 6; n++) {
      node.publish("g", "x".repeat(500_000));
    }
    List<String> details = details("g", "one");
    backUpAndDelete("g");

    assertThat(restore(0, "g")).contains("run herald topic config g limit-bytes=4MiB");

    for (String channel : List.of("one", "two", "three")) {
      awaitLag("g", channel, 7);
    }
    assertThat(node.get("/topic/describe?topic=g").at("/partitions/1/messages").asInt())
        .isEqualTo(3);
    assertThat(details("g", "one")).isNotEmpty().isSubsetOf(details);
  }

  /** A channel leaves most of these in the log, and its cursor lists them as finished. */
  @Test
  void manyDeferredMessagesSurvive() throws Exception {
    create("h", "work");
    String target = "/mpub?topic=h&defer=" + DELAY.toMillis();
    var many =
        HttpRequest.newBuilder(URI.create("http://" + node.running().http() + target))
            .POST(BodyPublishers.ofString("later\n".repeat(5000), UTF_8));
    assertThat(HttpClient.newHttpClient().send(many.build(), BodyHandlers.ofString()).body())
        .isEqualTo("OK");
    node.publish("h", "now");
    try (NsqConnection consumer = node.consumer("h", "work", 1)) {
      consumer.fin(next(consumer).id());
      awaitLag("h", "work", 5000);
    }
    backUpAndDelete("h");

    restore(0, "h");

    awaitChannel("h", "work", it -> it.path("deferred").asInt() == 5000);
  }

  @Test
  void aMissingTopicIsExplainedAndLeavesNothingBehind() throws Exception {
    node.publish("i2", "another topic");
    backUp("i");

    String output = restore(1, "i");

    assertThat(output).contains("the backup has no topic i", "--at");
    node.get(404, "/topic/config?topic=i");
    Matcher scratch = Pattern.compile("\\S+herald-restore-\\d+").matcher(output);
    assertThat(scratch.find()).isTrue();
    assertThat(Path.of(scratch.group())).doesNotExist();
  }

  @ParameterizedTest
  @ValueSource(strings = {"future.backup", "future/"})
  void aTimeInTheFutureIsRejected(String name) throws Exception {
    String backup = directory + "/" + name;
    node.herald("backup", backup);

    assertThat(node.herald(List.of(2), "restore", backup, "--topic=j", "--at=2200-05-02T12:00Z"))
        .contains("was read as 2200-05-02T", "in the future");
  }

  @Test
  void theEndOfAPointIsAcceptedFromANodeWhoseClockIsAhead() throws Exception {
    node.publish("k", "m0");
    String backup = directory.resolve("ahead") + "/";
    node.herald("backup", backup);
    node.post("/topic/delete?topic=k");
    Instant ended = Instant.now().plus(DELAY).truncatedTo(ChronoUnit.MILLIS);
    try (Stream<Path> files = Files.walk(Path.of(backup, "points"))) {
      Path index = files.filter(Files::isRegularFile).findAny().orElseThrow();
      String[] parts = index.getFileName().toString().split("-", -1);
      parts[2] = Long.toString(ended.toEpochMilli());
      Files.move(index, index.resolveSibling(String.join("-", parts)));
    }

    node.herald(List.of(2), "restore", backup, "--topic=k", "--at=" + ended.plusSeconds(1));
    node.herald("restore", backup, "--topic=k", "--at=" + ended);

    assertThat(node.get("/topic/describe?topic=k").path("messages").asInt()).isEqualTo(1);
  }

  @Test
  void aMergeGivesWaitingMessagesToAllChannelsAndCanBeRepeated() throws Exception {
    create("l&partition_num=2", "audit", "billing");
    node.post("/topic/config?topic=l&retention-age=240h&trace-one-in=7&limit-bytes=1GiB");
    node.post("/channel/config?topic=l&channel=billing&max-attempts=3");
    node.publish("l", "old");
    backUpAndDelete("l");
    node.publish("l", "new");
    node.post("/topic/config?topic=l&trace-one-in=9");

    merge(0, "l");
    assertThat(merge(0, "l")).contains("none were added").doesNotContain("warning");

    for (String channel : List.of("audit", "billing")) {
      assertThat(bodies("l", channel, "ready")).containsExactlyInAnyOrder("old", "new");
    }
    assertThat(node.get("/topic/describe?topic=l").path("partitions")).hasSize(2);
    assertThat(values("/topic/config?topic=l"))
        .containsOnlyKeys("retention-age", "trace-one-in", "limit-bytes")
        .containsEntry("trace-one-in", "9")
        .containsEntry("limit-bytes", "1GiB");
    assertThat(values("/channel/config?topic=l&channel=billing")).containsKey("max-attempts");
  }

  @Test
  void aMergeGivesEachChannelTheNewMessagesThatItMissed() throws Exception {
    create("m", "first", "late", "absent");
    node.publish("m", "old");
    backUpAndDelete("m");
    create("m", "first", "other");
    node.publish("m&key=k&header.n=1", "early");
    node.publish("m&defer=" + DELAY.toMillis(), "later");
    node.post("/mpub?topic=m", "many\n".repeat(1500));
    create("m", "late");
    node.publish("m", "finished");
    try (NsqConnection consumer = node.consumer("m", "late", 1)) {
      consumer.fin(next(consumer).id());
      awaitLag("m", "late", 0);
    }

    assertThat(merge(0, "m")).contains("copied 1502 new messages");

    awaitLag("m", "first", 1504);
    awaitLag("m", "absent", 1504);
    awaitLag("m", "other", 1503);
    awaitLag("m", "late", 1503);
    assertThat(details("m", "late").get(0)).isEqualTo(details("m", "first").get(0));
    awaitChannel("m", "late", it -> it.path("deferred").asInt() == 1);
  }

  @Test
  void missedMessagesAreCopiedOnce() throws Exception {
    create("n", "first", "late");
    backUpAndDelete("n");
    create("n", "first");
    node.publish("n", "early");
    create("n", "late");

    merge(0, "n");

    assertThat(merge(0, "n")).doesNotContain("copied");
    assertThat(bodies("n", "late", "ready")).containsExactly("early");
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 5})
  void aMergeKeepsEachKeyInOnePartition(int partitions) throws Exception {
    String topic = "o" + partitions;
    create(topic + "&partition_num=3&ordered=true", "work");
    for (int n = 0; n < 12; n++) {
      node.publish(topic + "&key=" + n % 6, "m" + n);
    }
    backUpAndDelete(topic);
    create(topic + "&partition_num=" + partitions);
    node.publish(topic + "&key=4", "new");

    assertThat(merge(0, topic)).contains("stays unordered", "after the newer ones");
    node.publish(topic + "&key=4", "newest");

    assertThat(channel(topic, "work").path("order_by").asText()).isEqualTo("partition");
    List<JsonNode> all = peek(topic, "work", "ready");
    List<JsonNode> ofKey = all.stream().filter(it -> it.path("key").asInt() == 4).toList();
    assertThat(all).hasSize(14);
    assertThat(ofKey)
        .map(it -> it.path("body").asText())
        .containsExactly("new", "m4", "m10", "newest");
    assertThat(ofKey)
        .map(it -> it.path("partition").asInt())
        .containsOnly("4".hashCode() % partitions);
  }

  @Test
  void aMergeKeepsPausesAndLeavesOutSettingsThatDoNotFit() throws Exception {
    create("p", "work", "skips");
    node.post("/channel/config?topic=p&channel=work&order-by=header:user");
    node.post("/channel/config?topic=p&channel=skips&skip=true");
    node.post("/channel/pause?topic=p&channel=work");
    node.post("/topic/pause?topic=p");
    node.publish("p", "held");
    backUpAndDelete("p");
    create("p&partition_num=2");
    node.publish("p", "new");

    assertThat(merge(0, "p"))
        .contains("order-by=header:user is not set", "skip=true is not set", "paused topic p");

    assertThat(channel("p", "work").path("paused").asBoolean()).isTrue();
    assertThat(bodies("p", "skips", "ready")).containsExactly("new");
    node.post("/topic/unpause?topic=p");
    merge(0, "p");
    assertThat(bodies("p", "work", "ready")).containsExactlyInAnyOrder("new", "held");
  }

  @Test
  void aMergeDoesNotFillATopic() throws Exception {
    create("q", "one", "two", "three");
    node.post("/topic/config?topic=q&limit-bytes=3MiB");
    for (int n = 0; n < 3; n++) {
      node.publish("q", "x".repeat(500_000));
    }
    backUpAndDelete("q");
    node.publish("q", "new");
    node.post("/topic/config?topic=q&limit-bytes=4MiB&when-full=drop-oldest");
    assertThat(merge(1, "q")).contains("raise or remove that limit");
    node.post("/topic/config?topic=q&limit-bytes=&when-full=");

    assertThat(merge(0, "q")).contains("limit-bytes is not set");

    node.publish("q", "accepted");
    awaitLag("q", "three", 5);
  }

  @Test
  void aMergeContinuesAnInterruptedRestore() throws Exception {
    create("r", "one", "two");
    node.post("/topic/config?topic=r&limit-bytes=1GiB");
    for (int n = 0; n < 5; n++) {
      node.publish("r", n + "x".repeat(600_000));
    }
    backUpAndDelete("r");
    assertThat(restoreRejectingBatch(2, "r")).contains("partly restored", "--merge");
    node.publish("r", "new");

    assertThat(merge(0, "r")).contains("10 unfinished messages (2 from an earlier run)");

    assertThat(bodies("r", "one", "ready"))
        .map(it -> it.substring(0, 1))
        .containsExactly("0", "1", "n", "2", "3", "4");
    awaitLag("r", "two", 6);
    assertThat(values("/topic/config?topic=r")).isEqualTo(Map.of("limit-bytes", "1GiB"));
  }

  @Test
  void aMergeThatWouldDuplicateMessagesIsRejected() throws Exception {
    create("s", "work");
    node.publish("s", "old");
    String other = directory.resolve("other.backup").toString();
    node.herald("backup", other);
    backUp("s");
    assertThat(merge(1, "s")).contains("has not been deleted since this point");
    node.post("/topic/delete?topic=s");
    merge(0, "s");

    assertThat(node.herald(List.of(1), "restore", other, "--topic=s", "--merge"))
        .contains("from an earlier restore", "--at=");

    assertThat(bodies("s", "work", "ready")).containsExactly("old");
  }

  @Test
  void aMergeWarnsIfItCannotSeeAllNewMessages() throws Exception {
    create("t", "work");
    backUpAndDelete("t");
    create("t");
    node.post("/topic/config?topic=t&limit-bytes=2MiB&when-full=drop-oldest");
    for (int n = 0; n < 8; n++) {
      node.publish("t", "x".repeat(600_000));
    }
    Await.until(
        "a drop", () -> node.get("/import/status?topic=t"), it -> it.path("trimmed").asBoolean());

    assertThat(merge(0, "t")).contains("no longer retains all of its messages");
  }

  @Test
  void attemptsAndPublishTimesSurviveARestartAndASecondRestore() throws Exception {
    create("u", "work", "idle");
    node.post("/channel/config?topic=u&channel=work&max-attempts=3");
    node.publish("u", "failing");
    requeue("u", "work", Duration.ZERO, Duration.ZERO);
    node.publish("u", "unread");
    JsonNode before = peek("u", "idle", "ready").get(0);
    for (int round = 0; round < 2; round++) {
      backUpAndDelete("u");
      restore(0, "u");
    }
    node.restart();

    JsonNode after = peek("u", "work", "ready").get(0);
    assertThat(bodies("u", "work", "ready")).containsExactly("failing", "unread");
    assertThat(after.path("attempts").asInt()).isEqualTo(2);
    assertThat(after.get("published_at")).isEqualTo(before.get("published_at"));
    Instant published = Instant.parse(before.path("published_at").asText());
    long restored =
        Duration.between(published, Instant.parse(after.path("restored_at").asText())).toMillis();
    assertThat(channel("u", "idle").path("oldest_unfinished_age_ms").asLong())
        .isGreaterThan(restored);
    try (NsqConnection consumer = node.consumer("u", "work", 2)) {
      Map<String, Integer> attempts = new TreeMap<>();
      while (attempts.size() < 2) {
        ReceivedMessage each = next(consumer);
        attempts.put(each.text(), each.attempt());
        if (each.text().equals("failing")) {
          consumer.req(each.id(), Duration.ZERO);
        } else {
          consumer.fin(each.id());
        }
      }
      assertThat(attempts).isEqualTo(Map.of("failing", 3, "unread", 1));
      awaitLag("u", "work", 0);
    }
    JsonNode letter = peek("u", "work", "dead").get(0);
    assertThat(letter.path("attempts").asInt()).isEqualTo(3);
    assertThat(letter.get("timestamp")).isEqualTo(before.get("timestamp"));
    try (NsqConnection consumer = node.consumer("u", "idle", 2)) {
      assertThat(take(consumer, 2)).map(ReceivedMessage::attempt).containsOnly(1);
    }
    node.counts("u", "work");
  }

  @Test
  void aRequeuedMessageKeepsItsDelayAndItsAttempts() throws Exception {
    create("v", "work");
    node.publish("v", "delayed");
    requeue("v", "work", Duration.ZERO, DELAY);
    backUpAndDelete("v");
    restore(0, "v");
    node.publish("v", "next");
    try (NsqConnection consumer = node.consumer("v", "work", 2)) {
      assertThat(next(consumer).text()).isEqualTo("next");
    }
    node.restart();

    assertThat(peek("v", "work", "deferred"))
        .map(it -> it.path("attempts").asInt())
        .containsExactly(2);
  }

  @Test
  void aMessageKeepsItsAttemptsBehindAnotherWithItsKeyAndThenBlocksItAgain() throws Exception {
    create("w", "work");
    node.post(
        "/channel/config?topic=w&channel=work&order-by=key&order-on-failure=block&max-attempts=2");
    node.publish("w&key=k", "blocked");
    node.publish("w&key=k", "behind");
    requeue("w", "work", Duration.ZERO, Duration.ZERO);
    backUpAndDelete("w");
    node.publish("w&key=k", "new");
    merge(0, "w");

    try (NsqConnection consumer = node.consumer("w", "work", 3)) {
      ReceivedMessage first = next(consumer);
      assertThat(first.text()).isEqualTo("new");
      Await.until("two wait", () -> peek("w", "work", "waiting_for_key"), it -> it.size() == 2);
      consumer.fin(first.id());
      Await.until("it blocks", () -> bodies("w", "work", "blocked"), List.of("blocked")::equals);
      node.post("/channel/unblock?topic=w&channel=work&action=retry");
      ReceivedMessage retried = next(consumer);
      assertThat(retried.text() + retried.attempt()).isEqualTo("blocked1");
      consumer.fin(retried.id());
      assertThat(next(consumer).text()).isEqualTo("behind");
    }
  }

  @Test
  void theTtlOfARestoredMessageBeganWhenItWasPublished() throws Exception {
    create("x", "work");
    node.publish("x", "old");
    backUpAndDelete("x");
    Instant deleted = Instant.now();
    Await.until("it is old", Instant::now, deleted.plusSeconds(3)::isBefore);
    create("x", "work");
    restore(0, "x");

    assertThat(node.post(409, "/topic/config?topic=x&ttl=3s").toString())
        .contains("may discard up to 1");
    node.post("/topic/config?topic=x&ttl=3s&confirm=true");
    node.publish("x", "new");

    try (NsqConnection consumer = node.consumer("x", "work", 1)) {
      assertThat(next(consumer).text()).isEqualTo("new");
    }
  }

  /** Requeues the channel's first message once for each delay. */
  private static void requeue(String topic, String channel, Duration... delays) throws Exception {
    try (NsqConnection consumer = node.consumer(topic, channel, 1)) {
      for (int n = 1; n <= delays.length; n++) {
        ReceivedMessage message = next(consumer);
        consumer.rdy(n == delays.length ? 0 : 1);
        consumer.req(message.id(), delays[n - 1]);
      }
      awaitChannel(topic, channel, it -> it.path("in_flight").asInt() == 0);
    }
  }

  /** Restores through a proxy that rejects one of the batches, counted from 1. */
  private static String restoreRejectingBatch(int number, String topic) throws Exception {
    HttpClient http = HttpClient.newHttpClient();
    AtomicInteger batches = new AtomicInteger();
    var proxy = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    proxy.createContext(
        "/",
        exchange -> {
          URI uri = URI.create("http://" + node.running().http() + exchange.getRequestURI());
          var body = BodyPublishers.ofByteArray(exchange.getRequestBody().readAllBytes());
          boolean rejects =
              uri.getPath().endsWith("/messages") && batches.incrementAndGet() == number;
          var request =
              HttpRequest.newBuilder(uri)
                  .method(rejects ? "PUT" : exchange.getRequestMethod(), body);
          var response = http.sendAsync(request.build(), BodyHandlers.ofByteArray()).join();
          exchange.sendResponseHeaders(response.statusCode(), 0);
          exchange.getResponseBody().write(response.body());
          exchange.close();
        });
    proxy.start();
    try {
      var out = new ByteArrayOutputStream();
      var print = new PrintStream(out, true, UTF_8);
      String server = "--server=127.0.0.1:" + proxy.getAddress().getPort();
      String backup = directory.resolve(topic + ".backup").toString();
      assertThat(
              HeraldCommand.run(null, print, print, "restore", backup, "--topic=" + topic, server))
          .isEqualTo(1);
      return out.toString(UTF_8);
    } finally {
      proxy.stop(0);
    }
  }

  private static String merge(int exitCode, String topic) {
    String backup = directory.resolve(topic + ".backup").toString();
    return node.herald(List.of(exitCode), "restore", backup, "--topic=" + topic, "--merge");
  }

  private static Map<String, String> values(String target) throws Exception {
    Map<String, String> values = new TreeMap<>();
    for (JsonNode each : node.get(target).path("settings")) {
      if (each.hasNonNull("value")) {
        values.put(each.path("name").asText(), each.path("value").asText());
      }
    }
    return values;
  }

  private static void create(String topicAndOptions, String... channels) throws Exception {
    node.post("/topic/create?topic=" + topicAndOptions);
    for (String each : channels) {
      node.post("/channel/create?channel=" + each + "&topic=" + topicAndOptions.split("&", 2)[0]);
    }
  }

  /** A restart stores the cursors, which may otherwise lag. */
  private static void backUp(String name) throws Exception {
    node.restart();
    node.herald("backup", directory.resolve(name + ".backup").toString());
  }

  private static void backUpAndDelete(String topic) throws Exception {
    backUp(topic);
    node.post("/topic/delete?topic=" + topic);
  }

  private static String restore(int exitCode, String topic) {
    String backup = directory.resolve(topic + ".backup").toString();
    return node.herald(List.of(exitCode), "restore", backup, "--topic=" + topic);
  }

  private static List<ReceivedMessage> take(NsqConnection consumer, int count) throws Exception {
    List<ReceivedMessage> all = new ArrayList<>();
    while (all.size() < count) {
      all.add(next(consumer));
    }
    return all;
  }

  private static void fail(String topic, String channel, int count) throws Exception {
    try (NsqConnection consumer = node.consumer(topic, channel, count)) {
      for (ReceivedMessage each : take(consumer, count)) {
        consumer.req(each.id(), Duration.ZERO);
      }
      awaitLag(topic, channel, 0);
    }
  }

  private static JsonNode channel(String topic, String channel) throws Exception {
    for (JsonNode each : node.get("/topic/describe?topic=" + topic).path("channels")) {
      if (each.path("channel").asText().equals(channel)) {
        return each;
      }
    }
    throw new AssertionError("no channel " + channel);
  }

  private static void awaitChannel(String topic, String channel, Predicate<JsonNode> isExpected)
      throws Exception {
    Await.until("the counts of " + channel, () -> channel(topic, channel), isExpected);
  }

  private static void awaitLag(String topic, String channel, int unfinished) throws Exception {
    awaitChannel(topic, channel, it -> it.path("lag_messages").asInt() == unfinished);
  }

  private static List<JsonNode> settings(String topic, String channel) throws Exception {
    return List.of(
        node.get("/topic/config?topic=" + topic),
        node.get("/channel/config?topic=" + topic + "&channel=" + channel));
  }

  private static List<JsonNode> peek(String topic, String channel, String state) throws Exception {
    List<JsonNode> all = new ArrayList<>();
    node.get(
            "/channel/peek?limit=100&topic=%s&channel=%s&state=%s".formatted(topic, channel, state))
        .path("messages")
        .forEach(all::add);
    return all;
  }

  private static List<String> bodies(String topic, String channel, String state) throws Exception {
    return peek(topic, channel, state).stream().map(it -> it.path("body").asText()).toList();
  }

  private static List<String> details(String topic, String channel) throws Exception {
    return peek(topic, channel, "ready").stream()
        .map(it -> "" + it.get("partition") + it.get("key") + it.get("headers") + it.get("body"))
        .toList();
  }

  private static Instant dueTime(String topic, String channel, String body) throws Exception {
    return peek(topic, channel, "deferred").stream()
        .filter(it -> it.path("body").asText().equals(body))
        .map(it -> Instant.parse(it.path("deferred_until").asText()))
        .findAny()
        .orElseThrow();
  }
}
