package io.herald.multijvm.storage;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.herald.broker.delivery.Outcomes.Outcome;
import io.herald.config.RuntimeSettings;
import io.herald.multijvm.harness.ClusterConsumer;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Uses every feature that leaves something in a store, and checks the result in a later build. The
 * writer records what its HTTP API reports about each topic, channel and message, and the reader
 * must report the same. A new feature therefore needs only a step in {@link #write}.
 */
final class EveryFeature {

  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final String RESPONSES = "responses.json";

  /** Three of these fill a segment. */
  private static final String PADDING = " ".repeat(400_000);

  /** This many messages with padding reach the 8 MiB after which a segment gets a snapshot. */
  private static final int MESSAGES_PER_SNAPSHOT = 21;

  /** Longer than any TTL here, and than a delay that a node accepts by default. */
  static final Duration LONG_DELAY = Duration.ofDays(100);

  private static final String LONG_DEFER = "&defer=" + LONG_DELAY.toMillis();

  private static final int PACKED_MESSAGES = 70_000;

  /** The response fields that depend only on stored data. */
  private static final Pattern DURABLE =
      Pattern.compile(
          ".*/(id|timestamp|key|headers/.*|body|size|published_by|only_for|scheduled_for|state|attempts"
              + "|deferred_until|timeline/.*|messages/\\d+/reason|value|paused|ordered|order_by"
              + "|key_partitions|held|dropped|expired|dead_lettered|consistent|code|cron|zone)");

  /** Which of these states a message has depends on how far the channel has read ahead. */
  private static final Set<String> QUEUED =
      Set.of("unread", "waiting", "waiting_for_key", "fetching");

  /** These are all recorded as finished, because a restart forgets which one it was. */
  private static final Set<String> ENDED =
      Stream.of(Outcome.values()).map(Outcome::word).collect(Collectors.toSet());

  private static final String TOPIC_SETTINGS =
      "retention-age=100h&retention-bytes=2GiB&limit-bytes=1GiB&when-full=drop-oldest&ttl=90h"
          + "&trace-one-in=7&compression=none&publish-rate=900&publish-byte-rate=9MiB"
          + "&publish-limit-by=header:tenant&when-limited=reject&overflow-limit-bytes=8MiB"
          + "&overflow-when-full=drop-oldest&overflow-share=9&archive=false&local-retention-age=5h"
          + "&local-retention-bytes=7MiB";
  private static final String CHANNEL_SETTINGS =
      "max-attempts=4&dead-letter-topic=failed&trace-one-in=3&unwanted=finish&envelope=cloudevents"
          + "&rate-limit=50&rate-limit-bytes=1MiB&skip=true&expire-unused=80h&order-by=json:a.b"
          + "&order-on-failure=block&retry-delay=3s&max-retry-delay=7m&msg-timeout=5m"
          + "&max-msg-timeout=20m&max-in-flight=6";

  private final InetSocketAddress tcp;
  private final HttpProbe http;
  private final StoredJobs jobs;

  /** The requests whose responses are recorded. */
  private final Set<String> queries = new TreeSet<>();

  EveryFeature(InetSocketAddress tcp, HttpProbe http) {
    this.tcp = tcp;
    this.http = http;
    this.jobs = new StoredJobs(http);
  }

  /** Adds the settings that both the writer and the reader need. */
  static LaunchOptions configure(LaunchOptions options) {
    return configure(options, "1MiB");
  }

  /** The settings for {@link #writeDelays} and {@link #writeOpenSnapshot}. */
  static LaunchOptions configureLargeSegments(LaunchOptions options) {
    return configure(options, "10MiB");
  }

  private static LaunchOptions configure(LaunchOptions options, String segmentBytes) {
    return options
        .with("--max-req-timeout", LONG_DELAY.toHours() + "h")
        .withHerald("--max-defer-timeout", LONG_DELAY.toHours() + "h")
        .withMaxHeapMebibytes(256)
        .withHerald("--dedup-window", "24h")
        .withHerald("--segment-bytes", segmentBytes)
        .withHerald("--retention-check-interval", "1s");
  }

  /** Fills a new store; {@code hasFiles} is false for Cassandra, which has no archive. */
  void write(boolean hasFiles) throws Exception {
    jobs.begin();
    writeSettings();
    writeMetadata();
    writeFailures();
    writeMoves();
    writeLimits();
    writeSegments();
    writeSealedRedrive();
    writeDelays(4);
    writeSnapshots();
    writeKeysForFirstChannel();
    jobs.write();
    if (hasFiles) {
      await("/topic/describe?topic=compressed", json -> json.get("disk_bytes").asInt() < 1 << 20);
      await("/topic/describe?topic=archived", json -> json.get("archived_bytes").asInt() > 0);
      await("/topic/describe?topic=batches", json -> json.get("archived_bytes").asInt() > 0);
    }
  }

  /** Enough keys for a key block, with messages that an ephemeral channel has seen. */
  private void writeKeysForFirstChannel() throws Exception {
    http.change("/topic/create?topic=tailed");
    for (int n = 0; n < 1100; n++) {
      post("/pub?topic=tailed&once=" + n, "x");
    }
    http.change("/channel/create?topic=tailed&channel=tail%23ephemeral");
    http.change("/channel/delete?topic=tailed&channel=tail%23ephemeral");
    queries.add("/topic/describe?topic=tailed");
  }

  private void writeSettings() throws Exception {
    RuntimeSettings.TOPIC.all().forEach(each -> assertThat(TOPIC_SETTINGS).contains(each.name()));
    RuntimeSettings.CHANNEL
        .all()
        .forEach(each -> assertThat(CHANNEL_SETTINGS).contains(each.name()));
    create("Settings", TOPIC_SETTINGS);
    channel("Settings", "c", CHANNEL_SETTINGS);
    publish("Settings", "skipped", "");
    for (String topic : List.of("deleted", "recreated")) {
      create(topic, "");
      publish(topic, "gone", "");
      http.change("/topic/delete?topic=" + topic);
    }
    create("recreated", "");
    publish("recreated", "new", "");
  }

  private void writeMetadata() throws Exception {
    http.change("/topic/create?topic=orders&partition_num=2&ordered=true");
    create("orders", "");
    channel("orders", "deleted", "");
    http.change("/channel/pause?topic=orders&channel=c");
    for (String key : List.of("a", "b", "c")) {
      publish("orders", key, "&header.tenant=shop&key=" + key);
    }
    http.change("/channel/delete?topic=orders&channel=deleted");
    http.change("/topic/partition/expand?topic=orders&partition_num=3");
    create("events", "");
    channel("events", "c", "envelope=cloudevents");
    try (NsqConnection publisher = NsqConnection.open(tcp)) {
      publisher.identify("{\"client_id\":\"shop\"}");
      publisher.pub("events header.tenant=shop timestamps=1500000000000000000", "event");
    }
    queries.add("/channel/peek?topic=events&channel=c");
    create("packed", "archive=false&compression=none");
    long first =
        Long.parseLong(
            post("/mpub?topic=packed&defer=86400000", "x\n".repeat(PACKED_MESSAGES)), 16);
    queries.add("/message/trace?topic=packed&id=%016x".formatted(first + PACKED_MESSAGES - 1));
  }

  private void writeFailures() throws Exception {
    create("work", "trace-one-in=1");
    settle("work", "delayed", "requeue?delay=24h&reason=later");
    settle("work", "finished", "finish?");
    settle("work", "dead", "requeue?dead=invalid");
    settle("work", "redriven", "requeue?dead=outage");
    settle("work", "retried", "requeue?reason=busy");
    String dead = "/channel/peek?topic=work&channel=c&state=dead";
    await(dead, json -> json.path("messages").size() == 2);
    http.change("/channel/redrive?topic=work&channel=c&reason=outage");
    queries.add(dead);
    publish("work", "deferred", "&defer=86400000");
    http.change(
        "/channel/cancel?topic=work&channel=c&id="
            + publish("work", "canceled", "&defer=86400000"));
    create("blocked", "");
    channel("blocked", "c", "order-by=key&order-on-failure=block");
    settle("blocked", "first", "requeue?dead=invalid");
    publish("blocked", "second", "&key=k");
    publish("blocked", "other", "&key=other");
  }

  private void writeMoves() throws Exception {
    create("moved", "");
    channel("moved", "emptied", "");
    settle("moved", "1", "finish?");
    String second = settle("moved", "2", "finish?");
    http.change("/channel/seek?topic=moved&channel=c&to=id:" + second);
    http.change("/channel/create?topic=moved&channel=late&from=beginning");
    http.change("/channel/empty?topic=moved&channel=emptied");
    create("held", "");
    http.change("/topic/pause?topic=held");
    publish("held", "discarded", "");
    http.change("/topic/empty?topic=held&channels=true");
    publish("held", "kept", "");
  }

  private void writeLimits() throws Exception {
    create("expired", "ttl=1s");
    publish("expired", "old", "");
    await("/verify?topic=expired", json -> json.findValuesAsText("expired").contains("1"));
    create("flood", "publish-rate=1&when-limited=overflow");
    for (int n = 0; n < 8; n++) {
      publish("flood", "" + n, "");
    }
    await("/message/search?topic=flood&partition=1024", json -> !json.path("messages").isEmpty());
  }

  private void writeSegments() throws Exception {
    create("compressed", "archive=false");
    create("archived", "local-retention-age=0s");
    create("dropped", "archive=false&limit-bytes=1MiB&when-full=drop-oldest");
    create("compacted", "archive=false&retention-age=0s");
    settle("compacted", "straggler", "requeue?delay=24h");
    for (int n = 0; n < 4; n++) {
      for (String topic : List.of("compressed", "archived", "dropped")) {
        publish(topic, n + PADDING, "&header.tenant=shop&key=k");
      }
      String id = settle("compacted", n + PADDING, "finish?");
      queries.remove("/message/trace?topic=compacted&id=" + id); // may be deleted at any time
    }
    for (String topic : List.of("dropped", "compacted")) {
      await("/topic/describe?topic=" + topic, json -> json.get("bytes").asInt() < 1 << 20);
    }
  }

  /** A sealed segment has a message that is for one of two channels. */
  private void writeSealedRedrive() throws Exception {
    create("addressed", "archive=false");
    channel("addressed", "other", "");
    settle("addressed", "redriven", "requeue?dead=outage");
    await(
        "/channel/peek?topic=addressed&channel=c&state=dead",
        json -> json.path("messages").size() == 1);
    http.change("/channel/empty?topic=addressed&channel=other");
    http.change("/channel/redrive?topic=addressed&channel=c");
    for (int n = 0; n < 4; n++) {
      publish("addressed", n + PADDING, "");
    }
  }

  /**
   * Defers messages for {@link #LONG_DELAY}. One of them is in a sealed segment whose other
   * messages expire during the downtime.
   *
   * @param paddings how many messages with padding it takes to seal a segment
   */
  void writeDelays(int paddings) throws Exception {
    create("delays", "");
    settle("delays", "requeued", "requeue?delay=" + LONG_DELAY.toHours() + "h");
    publish("delays", "deferred", LONG_DEFER);
    create("ttl", "archive=false&ttl=" + StoredData.DOWNTIME.dividedBy(2).toSeconds() + "s");
    queries.remove("/verify?topic=ttl"); // counts the expired messages
    for (int n = 0; n < paddings; n++) {
      post("/pub?topic=ttl", n + PADDING);
      if (n == 1) {
        publish("ttl", "deferred", LONG_DEFER);
      }
    }
  }

  /** The newest event of an open segment is in its snapshot, so a node replays none of them. */
  void writeOpenSnapshot() throws Exception {
    create("open", "ttl=5h");
    publish("open", "deferred", LONG_DEFER);
    for (int n = 0; n < MESSAGES_PER_SNAPSHOT; n++) {
      publish("open", n + PADDING, "");
    }
  }

  /** Stores enough events for a snapshot of a topic and of a manifest. */
  private void writeSnapshots() throws Exception {
    create("snapshots", "retention-age=100h");
    for (int n = 0; n < 105; n++) {
      http.change("/topic/pause?topic=snapshots");
      http.change("/topic/unpause?topic=snapshots");
    }
    publish("snapshots", "after", "");
  }

  /** Takes a thousand requests, and is the same in every store. */
  void writeCursorSnapshot() throws Exception {
    create("cursor", "");
    publish("cursor", "before", "");
    for (int n = 0; n < 600; n++) {
      http.change("/channel/seek?topic=cursor&channel=c&to=beginning");
      http.change("/channel/empty?topic=cursor&channel=c");
    }
    publish("cursor", "after", "");
  }

  /** A replicated store takes a snapshot of a segment after 500 events, or later if it has keys. */
  void writeSegmentSnapshot() throws Exception {
    create("segment", "");
    for (int n = 0; n < 600; n++) {
      post("/pub?topic=segment&once=" + n, "x");
    }
    publish("segment", "after", "");
  }

  /** Records the responses, and ends with a publish that becomes due during the downtime. */
  void record(Path directory) throws Exception {
    http.awaitStoredCursors();
    Map<String, Map<String, String>> responses = new TreeMap<>();
    for (String query : queries) {
      responses.put(query, durableFields(query));
    }
    JSON.writerWithDefaultPrettyPrinter()
        .writeValue(directory.resolve(RESPONSES).toFile(), responses);
    jobs.record(directory);
    create("last", "");
    publish("last", "due", "&defer=" + StoredData.DOWNTIME.dividedBy(2).toMillis());
  }

  /** Compares the responses with the recorded ones, and then uses the data. */
  void verify(Path directory) throws Exception {
    Map<String, Map<String, String>> recorded = recorded(directory);
    compare(recorded, query -> true);
    // Archives that are older than a step lack its topics.
    if (recorded.containsKey("/topic/describe?topic=delays")) {
      verifyDelays(recorded);
    }
    if (recorded.containsKey("/topic/describe?topic=addressed")) {
      consume("addressed", "redriven", "0", "1", "2", "3");
      consumeFrom("addressed", "other", "0", "1", "2", "3");
    }
    if (recorded.containsKey("/topic/describe?topic=tailed")) {
      assertThat(send("/pub?topic=tailed&once=0", "x").header("Herald-Duplicate")).contains("true");
    }
    jobs.verify(directory);
    useData();
  }

  /** Checks what {@link #writeDelays} and {@link #writeOpenSnapshot} have stored. */
  void verifyDelaysAndOpenSnapshot(Path directory) throws Exception {
    Map<String, Map<String, String>> recorded = recorded(directory);
    compare(recorded, query -> true);
    verifyDelays(recorded);
    consume(
        "open",
        IntStream.range(0, MESSAGES_PER_SNAPSHOT).mapToObj(n -> "" + n).toArray(String[]::new));
  }

  /** Continues that check once {@link #LONG_DELAY} has passed. */
  void verifyDueMessages() throws Exception {
    consume("delays", "requeued", "deferred");
    consume("ttl", "deferred");
    consume("open", "deferred");
  }

  /** A channel that delivers a new message has decided about all the older ones. */
  private void verifyDelays(Map<String, Map<String, String>> recorded) throws Exception {
    for (String topic : List.of("delays", "ttl")) {
      publish(topic, "new", "");
      consume(topic, "new");
      compare(recorded, query -> query.startsWith("/message/trace?topic=" + topic + "&"));
    }
    http.awaitStoredCursors();
  }

  private static Map<String, Map<String, String>> recorded(Path directory) throws IOException {
    return JSON.readValue(directory.resolve(RESPONSES).toFile(), new TypeReference<>() {});
  }

  private void compare(Map<String, Map<String, String>> responses, Predicate<String> isSelected)
      throws Exception {
    for (var recorded : responses.entrySet()) {
      if (isSelected.test(recorded.getKey())) {
        Await.until(
            recorded.toString(),
            LIMIT,
            () -> durableFields(recorded.getKey()),
            fields -> fields.entrySet().containsAll(recorded.getValue().entrySet()));
      }
    }
  }

  private void useData() throws Exception {
    for (String known :
        List.of("orders&key=a&once=a", "archived&once=0", "compacted&once=0", "flood&once=7")) {
      assertThat(send("/pub?topic=" + known, "again").header("Herald-Duplicate"))
          .as(known)
          .contains("true");
    }
    http.change("/channel/unpause?topic=orders&channel=c");
    http.change("/topic/unpause?topic=held");
    publish("recreated", "upgraded", "");
    consume("orders", "a", "b", "c");
    consume("held", "kept");
    consume("work", "retried", "redriven");
    consume("blocked", "other");
    http.change("/channel/unblock?topic=blocked&channel=c&action=skip");
    await(
        "/channel/peek?topic=blocked&channel=c&state=dead",
        json -> json.findValuesAsText("body").contains("first"));
    consume("moved", "2");
    consume("flood", "0", "1", "2", "3", "4", "5", "6", "7");
    consume("compressed", "0", "1", "2", "3");
    consume("archived", "0", "1", "2", "3");
    consume("snapshots", "after");
    consume("last", "due");
    try (ClusterConsumer consumer = new ClusterConsumer(tcp, "events", "c", 1)) {
      assertThat(consumer.finishNext().text()).contains("specversion", "shop", "2017-07-14T02:40");
    }
  }

  /** After {@link #verify} and a restart, checks logs that both builds have written to. */
  void verifyChanges() throws Exception {
    consume("recreated", "new", "upgraded");
    await("/topic/describe?topic=held", json -> json.path("paused").asText().equals("false"));
    await("/verify", json -> json.path("consistent").asBoolean());
  }

  /** After {@link #verify} and a downtime of {@link StoredJobs#UNTIL_ALL_ARE_DUE}. */
  void verifyLateReminders() throws Exception {
    jobs.verifyLateReminders();
  }

  private void consume(String topic, String... bodies) throws IOException {
    consumeFrom(topic, "c", bodies);
  }

  private void consumeFrom(String topic, String channel, String... bodies) throws IOException {
    try (ClusterConsumer consumer = new ClusterConsumer(tcp, topic, channel, 10)) {
      assertThat(consumer.finishUntil(Set.of(bodies), message -> message.text().strip()))
          .as(topic)
          .containsExactlyInAnyOrder(bodies);
    }
  }

  private Map<String, String> durableFields(String query) throws Exception {
    Map<String, String> fields = new TreeMap<>();
    flatten(
        "",
        Await.until(query, LIMIT, () -> http.get(query), seen -> seen.status() < 500).json(),
        fields);
    return fields;
  }

  /** Identifies settings and channels by name, because a later release may list more of them. */
  private static void flatten(String path, JsonNode json, Map<String, String> fields) {
    if (json.isArray()) {
      for (int n = 0; n < json.size(); n++) {
        JsonNode element = json.get(n);
        String name = element.path("name").asText(element.path("channel").asText("" + n));
        flatten(path + "/" + name, element, fields);
      }
    } else if (json.isObject()) {
      json.properties()
          .forEach(each -> flatten(path + "/" + each.getKey(), each.getValue(), fields));
    } else if (DURABLE.matcher(path).matches()) {
      String value = json.asText().strip();
      boolean hasEnded = path.endsWith("/state") && ENDED.contains(value);
      fields.put(path, QUEUED.contains(value) ? "queued" : hasEnded ? "finished" : value);
    }
  }

  /** Creates a topic with the channel {@code c}. */
  private void create(String topic, String settings) throws Exception {
    http.change("/topic/create?topic=" + topic);
    if (!settings.isEmpty()) {
      http.change("/topic/config?topic=" + topic + "&" + settings);
      queries.add("/topic/config?topic=" + topic);
    }
    queries.addAll(List.of("/topic/describe?topic=" + topic, "/verify?topic=" + topic));
    channel(topic, "c", "");
  }

  private void channel(String topic, String channel, String settings) throws Exception {
    String query = "?topic=" + topic + "&channel=" + channel;
    http.change("/channel/create" + query);
    if (!settings.isEmpty()) {
      http.change("/channel/config" + query + "&" + settings);
    }
    queries.add("/channel/config" + query);
  }

  /** Publishes with the body as the deduplication key, and returns the message ID. */
  private String publish(String topic, String body, String options) throws Exception {
    String id = post("/pub?topic=" + topic + "&once=" + body.strip() + options, body);
    queries.add("/message/trace?topic=" + topic + "&id=" + id);
    return id;
  }

  /** Publishes a message, receives it, and then finishes or requeues it. */
  private String settle(String topic, String body, String operation) throws Exception {
    String id = publish(topic, body, "&key=k&header.tenant=shop");
    String channel = "&topic=" + topic + "&channel=c";
    JsonNode message = send("/channel/receive?max=1" + channel, "").json().at("/messages/0");
    assertThat(message.path("id").asText()).isEqualTo(id);
    send("/channel/" + operation + channel, message.path("receipt").asText());
    return id;
  }

  private String post(String path, String body) throws Exception {
    return send(path, body).header("Herald-Message-Id").orElseThrow();
  }

  private HttpProbe.Response send(String path, String body) throws Exception {
    HttpProbe.Response response =
        Await.until(path, LIMIT, () -> http.post(path, body), seen -> seen.status() < 500);
    assertThat(response.status()).as("%s: %s", path, response.text()).isEqualTo(200);
    return response;
  }

  private void await(String query, Predicate<JsonNode> isExpected) throws Exception {
    Await.until(
        query,
        LIMIT,
        () -> http.get(query).json(),
        json -> !json.has("code") && isExpected.test(json));
  }
}
