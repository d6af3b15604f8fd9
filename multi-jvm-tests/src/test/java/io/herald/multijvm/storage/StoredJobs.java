package io.herald.multijvm.storage;

import static java.time.ZoneOffset.UTC;
import static java.time.temporal.ChronoUnit.MINUTES;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.testkit.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/**
 * The part of a sample that release 1.1.0 added: reminders, schedules, outcomes, failing jobs and
 * compressed batches. The checks name the expected values, and use only the HTTP API, so they hold
 * however a later build stores these things.
 *
 * <p>Times are minutes after {@link #start}. A sample is complete before {@link #SOON}, and is read
 * between {@link #MISSED} and {@link #LATE}.
 */
final class StoredJobs {
  /** A downtime after which every reminder is due. */
  static final Duration UNTIL_ALL_ARE_DUE = Duration.ofHours(1);

  /** A hundred of these are a batch that a leader compresses, and all are more than a segment. */
  static final List<String> BATCH_LINES =
      IntStream.range(0, 1600).mapToObj(n -> n + " GET /orders 200".repeat(60)).toList();

  private static final int SOON = 10;
  private static final int MISSED = 15;
  private static final int LATE = 50;

  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final String FILE = "jobs.json";
  private static final String START = "start";

  /** Three of these fill a segment. */
  private static final String PADDING = " ".repeat(400_000);

  /** A sealed segment with this many markers moves them to a block. */
  private static final int MARKERS_PER_BLOCK = 1024;

  /** Where release 1.1.0 keeps a marker. Each has reminders with its own keys. */
  private static final List<String> PLACES = List.of("block", "manifest", "segment");

  private static final Map<String, String> JOB_SETTINGS =
      Map.of(
          "max-attempts", "3",
          "retry-delay", "5m",
          "max-retry-delay", "8m",
          "msg-timeout", "2h",
          "max-msg-timeout", "3h",
          "max-in-flight", "1");

  private final HttpProbe http;

  /** The ID of each message by {@code TOPIC/BODY}, and {@link #START}. Empty in older samples. */
  private final Map<String, String> facts = new TreeMap<>();

  StoredJobs(HttpProbe http) {
    this.http = http;
  }

  /** Starts the schedules, which take up to a minute to fire. */
  void begin() throws Exception {
    facts.put(START, Instant.now().plusSeconds(70).truncatedTo(MINUTES).toString());
    create("cron", "c");
    schedule("fired", minute(0) + "+*+*+*+*");
    schedule("missed", minute(0) + "," + minute(SOON) + "," + minute(MISSED) + "+*+*+*+*");
    schedule("deleted", minute(SOON) + "+*+*+*+*");
    http.change("/topic/schedule/delete?topic=cron&name=deleted");
    schedule("leap", "0+0+29+2+*&zone=Asia/Tokyo");
  }

  void write() throws Exception {
    writeMarkers();
    writeReminders();
    writeOutcomes();
    writeFailures();
    writeBlockedKey();
    writeBatches();
    await("/channel/peek?topic=cron&channel=c", json -> json.path("messages").size() == 2);
    verifyStates(); // the release itself reports what its successors must report
  }

  void record(Path directory) throws IOException {
    if (!facts.isEmpty()) {
      JSON.writerWithDefaultPrettyPrinter().writeValue(directory.resolve(FILE).toFile(), facts);
    }
  }

  /** Does nothing with a sample from before release 1.1.0. */
  void verify(Path directory) throws Exception {
    if (Files.notExists(directory.resolve(FILE))) {
      return;
    }
    facts.putAll(
        JSON.readValue(
            directory.resolve(FILE).toFile(), new TypeReference<Map<String, String>>() {}));
    verifyStates();
    verifyDeduplication();
    verifyMarkers("c", false);
    verifyReminders();
    verifySchedules();
    verifyFailures();
    verifyBlockedKey();
    assertThat(finish("batches", "c", BATCH_LINES.size()).equals(BATCH_LINES)).isTrue();
  }

  /** Continues {@link #verify} after a restart, with a downtime of {@link #UNTIL_ALL_ARE_DUE}. */
  void verifyLateReminders() throws Exception {
    if (facts.isEmpty()) {
      return;
    }
    consume("reminders", "c", "pending", "replacement", "newest");
    expect(
        "reminders", "c", "canceled", "replaced", "canceled", "replaced-later", "canceled-later");
    consume("markers", "c", "block-late", "manifest-late", "segment-late");
    http.change("/channel/unpause?topic=markers&channel=paused");
    verifyMarkers("paused", true);
    http.change("/channel/create?topic=unread&channel=c");
    consume("unread", "c", "replacement");
    expect("unread", "c", "canceled", "replaced", "canceled");
  }

  /**
   * A channel that has seen a canceled reminder stores that it has ended. These topics pass nothing
   * to a channel, so only their markers keep the reminders from being delivered.
   */
  private void writeMarkers() throws Exception {
    create("markers", "c", "paused");
    http.change("/topic/config?topic=markers&archive=false");
    http.change("/topic/pause?topic=markers");
    http.change("/channel/pause?topic=markers&channel=paused");
    for (String place : PLACES) {
      remind("markers", place + "-canceled", place + "-a", SOON);
      remind("markers", place + "-canceled-late", place + "-a", LATE);
      publish("markers", place + "-undelayed", "&key=" + place + "-a");
      remind("markers", place + "-replaced", place + "-b", SOON);
      remind("markers", place + "-kept", place + "-c", SOON);
    }
    for (int n = 0; n < MARKERS_PER_BLOCK; n++) {
      cancel("markers", "unused-" + n);
    }
    for (String place : PLACES) {
      cancel("markers", place + "-a");
      remind("markers", place + "-late", place + "-a", LATE);
      remind("markers", place + "-replacement", place + "-b&replace=true", SOON);
      for (int n = 0; n < 3 && !place.equals("segment"); n++) {
        publish("markers", place + "-" + n + PADDING, "");
      }
    }
    create("unread");
    remind("unread", "replaced", "a", SOON);
    remind("unread", "canceled", "b", SOON);
    cancel("unread", "b");
    remind("unread", "replacement", "a&replace=true", LATE);
  }

  private void verifyMarkers(String channel, boolean areAllDue) throws Exception {
    http.change("/topic/unpause?topic=markers");
    List<String> due = new ArrayList<>();
    for (String place : PLACES) {
      due.addAll(List.of(place + "-undelayed", place + "-kept", place + "-replacement"));
      if (!place.equals("segment")) {
        due.addAll(List.of(place + "-0", place + "-1", place + "-2"));
      }
      if (areAllDue) {
        due.add(place + "-late");
      }
    }
    consume("markers", channel, due.toArray(String[]::new));
    for (String place : PLACES) {
      expect("markers", channel, "canceled", place + "-canceled", place + "-replaced");
      expect("markers", channel, "canceled", place + "-canceled-late");
      expect("markers", channel, areAllDue ? "finished" : "deferred", place + "-late");
    }
  }

  private void writeReminders() throws Exception {
    create("reminders", "c");
    publish("reminders", "retried", "&key=retried&defer=1");
    requeue("reminders", "retried", "&delay=" + SOON + "m");
    cancel("reminders", "retried"); // spares a reminder that has been delivered
    remind("reminders", "overdue", "overdue", SOON);
    for (String key : List.of("pending", "replaced-later", "canceled-later")) {
      remind("reminders", key, key, LATE);
    }
    remind("reminders", "replaced", "replaced", SOON);
    remind("reminders", "replacement", "replaced&replace=true", LATE);
    remind("reminders", "canceled", "canceled", SOON);
    cancel("reminders", "canceled");
  }

  private void verifyReminders() throws Exception {
    consume("reminders", "c", "retried", "overdue");
    cancel("reminders", "canceled-later");
    remind("reminders", "newest", "replaced-later&replace=true", LATE);
    expect("reminders", "c", "canceled", "replaced-later", "canceled-later");
    expect("reminders", "c", "deferred", "pending", "replacement", "newest");
  }

  /** An occurrence is not repeated, and only the latest of the missed ones is published. */
  private void verifySchedules() throws Exception {
    List<String> runs = new ArrayList<>();
    for (JsonNode run : finishMessages("cron", "c", 3)) {
      Instant scheduled = time(run.at("/headers/herald-scheduled-at"));
      runs.add(text(run, "key", "body") + " " + Duration.between(start(), scheduled).toMinutes());
    }
    assertThat(runs)
        .containsExactlyInAnyOrder(
            "fired run-fired 0", "missed run-missed 0", "missed run-missed " + MISSED);
    JsonNode schedules = await("/topic/schedule?topic=cron", json -> true).path("schedules");
    assertThat(schedules.findValuesAsText("name")).containsExactly("fired", "leap", "missed");
    assertThat(time(schedules.at("/0/last_at"))).isEqualTo(start());
    assertThat(time(schedules.at("/0/next_at"))).isEqualTo(at(60));
    assertThat(text(schedules.get(1), "cron", "zone", "body"))
        .isEqualTo("0 0 29 2 * Asia/Tokyo run-leap");
    assertThat(schedules.get(1).has("last_at")).isFalse();
    assertThat(time(schedules.at("/2/last_at"))).isEqualTo(at(MISSED));
    assertThat(await("/message/search?topic=cron", json -> true).path("messages")).hasSize(3);
  }

  private void writeOutcomes() throws Exception {
    create("outcomes", "c", "emptied", "skipped");
    http.change("/channel/config?topic=outcomes&channel=skipped&skip=true");
    publish("outcomes", "finished", "");
    consume("outcomes", "c", "finished");
    for (String body : List.of("dead", "redriven")) {
      publish("outcomes", body, "");
      requeue("outcomes", body, "&dead=" + body);
    }
    JsonNode letter = deadLetter("outcomes", "redriven");
    facts.put("outcomes.c.dead/redriven", letter.path("dead_letter_id").asText());
    http.change("/channel/redrive?topic=outcomes&channel=c&reason=redriven");
    http.change("/channel/empty?topic=outcomes&channel=emptied");
    String id = publish("outcomes", "canceled", "&defer=86400000");
    expect("outcomes", "c", "deferred", "canceled");
    http.change("/channel/cancel?topic=outcomes&channel=c&id=" + id);
  }

  private void writeFailures() throws Exception {
    create("jobs", "c");
    publish("jobs", "twice", "");
    receive("jobs", "c", "&max=1&timeout=1s");
    expect("jobs", "c", "waiting", "twice");
    for (var setting : JOB_SETTINGS.entrySet()) {
      http.change("/channel/config?topic=jobs&channel=c&" + setting);
    }
    requeue("jobs", "twice", "&reason=busy");
    publish("jobs", "once", "");
    requeue("jobs", "once", "&reason=busy");
    create("running", "c");
    publish("running", "interrupted", "");
    requeue("running", "interrupted", "");
    receive("running", "c", "&max=1&timeout=" + SOON + "m");
  }

  /** A third failure is the last, and an earlier one is followed by the channel's delay. */
  private void verifyFailures() throws Exception {
    Map<String, JsonNode> deliveries = new TreeMap<>();
    for (int n = 0; n < 2; n++) {
      JsonNode received = receive("jobs", "c", "&max=2");
      assertThat(received).as("max-in-flight is 1").hasSize(1);
      JsonNode job = received.get(0);
      deliveries.put(text(job, "body", "attempts"), job);
      http.change("/channel/requeue?topic=jobs&channel=c&reason=again", text(job, "receipt"));
    }
    assertThat(deliveries).containsOnlyKeys("once 2", "twice 3");
    assertThat(text(deadLetter("jobs", "twice"), "attempts", "reason")).isEqualTo("3 again");
    Instant delivered = time(deliveries.get("once 2").get("timeout_at")).minus(2 * 60, MINUTES);
    assertThat(time(expect("jobs", "c", "deferred", "once").get("deferred_until")))
        .as("msg-timeout is 2h, and max-retry-delay is 8m")
        .isBetween(delivered.plus(6, MINUTES), delivered.plus(10, MINUTES));
    assertThat(text(finishMessages("running", "c", 1).get(0), "body", "attempts"))
        .as("an interrupted delivery is no failure")
        .isEqualTo("interrupted 2");
  }

  private void writeBlockedKey() throws Exception {
    create("ledger", "c");
    http.change(
        "/channel/config?topic=ledger&channel=c&order-by=key&order-on-failure=block&max-attempts=2");
    publish("ledger", "first", "&key=alice");
    publish("ledger", "second", "&key=alice");
    requeue("ledger", "first", "&reason=busy");
    requeue("ledger", "first", "&reason=overdrawn");
    publish("ledger", "other", "&key=bob");
  }

  private void verifyBlockedKey() throws Exception {
    consume("ledger", "c", "other");
    expect("ledger", "c", "waiting_for_key", "second");
    JsonNode keys = await("/channel/keys?topic=ledger&channel=c", json -> json.has("keys"));
    assertThat(text(keys.at("/keys/0"), "key", "state", "attempts", "reason", "waiting"))
        .isEqualTo("alice blocked 2 overdrawn 1");
    http.change("/channel/unblock?topic=ledger&channel=c&action=retry");
    assertThat(finish("ledger", "c", 2)).containsExactly("first", "second");
  }

  private void writeBatches() throws Exception {
    create("batches", "c");
    http.change("/topic/config?topic=batches&local-retention-age=0s");
    for (int first = 0; first < BATCH_LINES.size(); first += 100) {
      String batch = String.join("\n", BATCH_LINES.subList(first, first + 100));
      facts.put("batches/" + first, id(http.change("/mpub?topic=batches&once=" + first, batch)));
    }
  }

  /** What neither the downtime nor a restart changes. */
  private void verifyStates() throws Exception {
    expect("reminders", "c", "canceled", "replaced", "canceled");
    for (String body : List.of("pending", "replacement")) {
      JsonNode pending = expect("reminders", "c", "deferred", body);
      assertThat(time(pending.get("deferred_until"))).as(body).isEqualTo(at(LATE));
    }
    expect("outcomes", "c", "finished", "finished");
    expect("outcomes", "c", "dead_lettered", "dead");
    expect("outcomes", "c", "canceled", "canceled");
    expect("outcomes", "emptied", "emptied", "finished", "dead");
    expect("outcomes", "skipped", "skipped", "finished", "dead");
    expect("outcomes.c.dead", "redrive", "redriven", "redriven");
    assertThat(text(deadLetter("outcomes", "dead"), "attempts", "reason")).isEqualTo("1 dead");
    assertThat(text(expect("ledger", "c", "blocked", "first"), "attempts")).isEqualTo("2");
    assertThat(text(trace("jobs", "c", "once"), "attempts")).isEqualTo("1");
    assertThat(text(trace("jobs", "c", "twice"), "attempts")).isEqualTo("2");
    Map<String, String> settings = new TreeMap<>();
    await("/channel/config?topic=jobs&channel=c", json -> true)
        .findParents("value")
        .forEach(each -> settings.put(text(each, "name"), text(each, "value")));
    assertThat(settings).containsAllEntriesOf(JOB_SETTINGS);
  }

  /** Later checks would notice if these were stored, or had replaced a reminder. */
  private void verifyDeduplication() throws Exception {
    for (String known :
        List.of("markers/block-kept", "outcomes/finished", "batches/0", "batches/1500")) {
      expectDuplicate(known, "");
    }
    expectDuplicate("reminders/pending", "&key=pending&replace=true&at=" + at(SOON));
  }

  private void expectDuplicate(String known, String options) throws Exception {
    HttpProbe.Response response =
        http.change("/pub?topic=" + known.replace("/", "&once=") + options, "again");
    assertThat(response.header("Herald-Duplicate")).as(known).contains("true");
    assertThat(id(response)).as(known).isEqualTo(facts.get(known));
  }

  private Instant start() {
    return Instant.parse(facts.get(START));
  }

  private Instant at(int minutes) {
    return start().plus(minutes, MINUTES);
  }

  private int minute(int minutes) {
    return at(minutes).atOffset(UTC).getMinute();
  }

  private void create(String topic, String... channels) throws Exception {
    http.change("/topic/create?topic=" + topic);
    for (String channel : channels) {
      http.change("/channel/create?topic=" + topic + "&channel=" + channel);
    }
  }

  private void schedule(String name, String cron) throws Exception {
    http.change("/topic/schedule?topic=cron&name=" + name + "&cron=" + cron, "run-" + name);
  }

  /** Publishes with the body as the deduplication key, and returns the message ID. */
  private String publish(String topic, String body, String options) throws Exception {
    String id = id(http.change("/pub?topic=" + topic + "&once=" + body.strip() + options, body));
    facts.put(topic + "/" + body.strip(), id);
    return id;
  }

  private void remind(String topic, String body, String key, int minutes) throws Exception {
    publish(topic, body, "&key=" + key + "&at=" + at(minutes));
  }

  private void cancel(String topic, String key) throws Exception {
    http.change("/message/cancel?topic=" + topic + "&key=" + key);
  }

  private void requeue(String topic, String body, String options) throws Exception {
    JsonNode message = receive(topic, "c", "&max=1").get(0);
    assertThat(text(message, "body")).isEqualTo(body);
    http.change("/channel/requeue?channel=c&topic=" + topic + options, text(message, "receipt"));
  }

  /** Returns at least one message. */
  private JsonNode receive(String topic, String channel, String options) throws Exception {
    String path = "/channel/receive?topic=" + topic + "&channel=" + channel + options;
    return Await.until(
        path, LIMIT, () -> http.change(path, "").json().path("messages"), got -> !got.isEmpty());
  }

  private void consume(String topic, String channel, String... bodies) throws Exception {
    assertThat(finish(topic, channel, bodies.length))
        .as("%s/%s", topic, channel)
        .containsExactlyInAnyOrder(bodies);
  }

  private List<String> finish(String topic, String channel, int count) throws Exception {
    return finishMessages(topic, channel, count).stream()
        .map(message -> text(message, "body").strip())
        .toList();
  }

  /** Finishes at least this many messages, and any others that arrive with them. */
  private List<JsonNode> finishMessages(String topic, String channel, int count) throws Exception {
    List<JsonNode> all = new ArrayList<>();
    while (all.size() < count) {
      JsonNode messages = receive(topic, channel, "&max=1000");
      messages.forEach(all::add);
      String receipts = String.join("\n", messages.findValuesAsText("receipt"));
      http.change("/channel/finish?topic=" + topic + "&channel=" + channel, receipts);
    }
    return all;
  }

  /** Waits until these messages have a state in a channel, and returns the last one's trace. */
  private JsonNode expect(String topic, String channel, String state, String... bodies)
      throws Exception {
    JsonNode last = JSON.missingNode();
    for (String body : bodies) {
      last =
          Await.until(
              "%s is %s in %s/%s".formatted(body, state, topic, channel),
              LIMIT,
              () -> trace(topic, channel, body),
              json -> text(json, "state").equals(state));
    }
    return last;
  }

  private JsonNode trace(String topic, String channel, String body) throws Exception {
    String query = "/message/trace?topic=" + topic + "&id=" + facts.get(topic + "/" + body);
    Predicate<JsonNode> isListed = json -> json.findValuesAsText("channel").contains(channel);
    return element(await(query, isListed).path("channels"), "channel", channel);
  }

  private JsonNode deadLetter(String topic, String body) throws Exception {
    String query = "/channel/peek?topic=" + topic + "&channel=c&state=dead";
    JsonNode page = await(query, json -> json.findValuesAsText("body").contains(body));
    return element(page.path("messages"), "body", body);
  }

  private JsonNode await(String query, Predicate<JsonNode> isExpected) throws Exception {
    return Await.until(
        query,
        LIMIT,
        () -> http.get(query).json(),
        json -> !json.has("code") && isExpected.test(json));
  }

  private static JsonNode element(JsonNode array, String field, String value) {
    return array
        .valueStream()
        .filter(each -> text(each, field).equals(value))
        .findFirst()
        .orElseThrow();
  }

  private static String text(JsonNode json, String... fields) {
    return String.join(
        " ", List.of(fields).stream().map(each -> json.path(each).asText()).toList());
  }

  private static Instant time(JsonNode text) {
    return OffsetDateTime.parse(text.asText()).toInstant();
  }

  private static String id(HttpProbe.Response response) {
    return response.header("Herald-Message-Id").orElseThrow();
  }
}
