package io.herald.multijvm.storage;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/**
 * Tests moving a channel through a topic's retained messages and starting new channels within them,
 * on a node in a separate process. Each test uses a separate topic.
 */
@HeraldOnly("cannot read again")
@Timeout(900)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("long")
class ReplayTest {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final int BATCH = 100;
  private static final int READY = 500;

  private final ExecutorService threads = Executors.newCachedThreadPool();
  private Path dataPath;
  private BrokerProcess node;
  private HttpProbe http;
  private String topic;
  private int topics;

  @BeforeAll
  void start() throws Exception {
    dataPath = WorkDirectory.create();
    begin();
  }

  private void begin() throws Exception {
    LaunchOptions options =
        LaunchOptions.defaults()
            .withDataPath(dataPath)
            .withHerald("--durability", "process")
            .withHerald("--segment-bytes", "1MiB");
    node = BrokerProcess.start(options);
    http = new HttpProbe(node.http());
  }

  @AfterAll
  void stop() throws Exception {
    threads.shutdownNow();
    node.close();
    WorkDirectory.delete(dataPath);
  }

  @BeforeEach
  void chooseTopic() {
    topic = "replay" + topics++;
  }

  private JsonNode done(String path) throws Exception {
    HttpProbe.Response answer = http.post(path);
    assertThat(answer.status()).as(answer.text()).isEqualTo(200);
    return answer.response().body().length == 0 ? null : answer.json();
  }

  private void expectRejection(String path, int status, String message) throws Exception {
    HttpProbe.Response answer = http.post(path);
    assertThat(answer.text()).contains(message);
    assertThat(answer.status()).isEqualTo(status);
  }

  private List<byte[]> bodies(int count) {
    Random random = new Random(1);
    List<byte[]> bodies = new ArrayList<>();
    for (int n = 0; n < count; n++) {
      byte[] body = new byte[1 + random.nextInt(3000)];
      random.nextBytes(body);
      bodies.add(body);
    }
    return bodies;
  }

  /** Uses /mpub, so that batches are distributed round-robin across the partitions. */
  private void publish(String topic, List<byte[]> bodies) throws Exception {
    for (int from = 0; from < bodies.size(); from += BATCH) {
      List<byte[]> batch = bodies.subList(from, Math.min(bodies.size(), from + BATCH));
      ByteArrayOutputStream bytes = new ByteArrayOutputStream();
      DataOutputStream out = new DataOutputStream(bytes);
      out.writeInt(batch.size());
      for (byte[] body : batch) {
        out.writeInt(body.length);
        out.write(body);
      }
      assertThat(http.post("/mpub?binary=true&topic=" + topic, bytes.toByteArray()).text())
          .isEqualTo("OK");
    }
  }

  private NsqConnection subscribed(String topic, String channel) throws IOException {
    NsqConnection connection = NsqConnection.open(node.tcp());
    connection.readTimeout(LIMIT);
    connection.sub(topic, channel);
    connection.rdy(READY);
    return connection;
  }

  private static List<ReceivedMessage> consume(NsqConnection connection, int count)
      throws IOException {
    List<ReceivedMessage> all = new ArrayList<>();
    for (int n = 0; n < count; n++) {
      ReceivedMessage delivery = connection.delivery();
      assertThat(delivery.attempt()).as("%s", delivery).isEqualTo(1);
      connection.fin(delivery.id());
      all.add(delivery);
    }
    return all;
  }

  private static List<String> shown(List<byte[]> bodies) {
    return bodies.stream().map(HexFormat.of()::formatHex).toList();
  }

  private static List<String> shownBodies(List<ReceivedMessage> deliveries) {
    return shown(deliveries.stream().map(ReceivedMessage::body).toList());
  }

  /** FINs are processed asynchronously. */
  private void awaitFinished(String channel, String to, int replayed) throws Exception {
    String dryRun =
        "/channel/seek?dry_run=true&topic=" + topic + "&channel=" + channel + "&to=" + to;
    Await.until(
        replayed + " messages are finished",
        LIMIT,
        () -> replayedBy(dryRun),
        count -> count == replayed);
  }

  private int replayedBy(String dryRun) throws Exception {
    return done(dryRun).get("replayed").asInt();
  }

  @Test
  void rewindingTwiceReplaysTheSameBytesInOrderWithoutAffectingAnotherChannel() throws Exception {
    List<byte[]> bodies = bodies(2_000);
    List<String> published = shown(bodies);
    done("/topic/create?topic=" + topic + "&partition_num=1");
    done("/channel/create?topic=" + topic + "&channel=again");
    done("/channel/create?topic=" + topic + "&channel=live");
    publish(topic, bodies);
    try (NsqConnection again = subscribed(topic, "again");
        NsqConnection live = subscribed(topic, "live")) {
      assertThat(shownBodies(consume(again, 2_000))).isEqualTo(published);
      Future<List<ReceivedMessage>> other =
          threads.submit((Callable<List<ReceivedMessage>>) () -> consume(live, 2_000));
      for (int round = 0; round < 2; round++) {
        awaitFinished("again", "beginning", 2_000);
        JsonNode moved = done("/channel/seek?topic=" + topic + "&channel=again&to=beginning");
        assertThat(moved.get("replayed").asInt()).isEqualTo(2_000);
        assertThat(moved.get("skipped").asInt()).isZero();
        assertThat(shownBodies(consume(again, 2_000))).isEqualTo(published);
      }
      assertThat(shownBodies(other.get(LIMIT.toSeconds(), TimeUnit.SECONDS))).isEqualTo(published);
    }
  }

  @Test
  void twoPartitionsSeekTogetherAndKeepTheirPositionsAfterAKill() throws Exception {
    done("/topic/create?topic=" + topic + "&partition_num=2");
    done("/channel/create?topic=" + topic + "&channel=c");
    List<byte[]> bodies = bodies(400);
    publish(topic, bodies.subList(0, 200));
    Instant between = Instant.now().plusMillis(2);
    Await.until(
        "the clock is behind " + between,
        LIMIT,
        Instant::now,
        now -> now.isAfter(between.plusMillis(2)));
    publish(topic, bodies.subList(200, 400));
    List<String> late = shown(bodies.subList(200, 400));
    String time = "timestamp:" + between.toEpochMilli();
    try (NsqConnection c = subscribed(topic, "c")) {
      List<ReceivedMessage> first = consume(c, 400);
      assertThat(shownBodies(first)).containsExactlyInAnyOrderElementsOf(shown(bodies));
      awaitFinished("c", "beginning", 400);

      assertThat(replayedBy("/channel/seek?dry_run=true&topic=" + topic + "&channel=c&to=" + time))
          .isEqualTo(200);
      done("/channel/seek?topic=" + topic + "&channel=c&to=" + time);
      assertThat(shownBodies(consume(c, 200))).containsExactlyInAnyOrderElementsOf(late);
      awaitFinished("c", "beginning", 400);

      String id = first.get(0).id();
      JsonNode moved = done("/channel/seek?topic=" + topic + "&channel=c&to=id:" + id);
      assertThat(moved.get("partitions")).hasSize(2);
      assertThat(consume(c, moved.get("replayed").asInt()))
          .extracting(ReceivedMessage::id)
          .contains(id);

      done("/channel/create?topic=" + topic + "&channel=new&from=" + time);
      expectRejection(
          "/channel/create?topic=" + topic + "&channel=new&from=end", 409, "CHANNEL_EXISTS");
      try (NsqConnection fresh = subscribed(topic, "new")) {
        assertThat(shownBodies(consume(fresh, 200))).containsExactlyInAnyOrderElementsOf(late);
        awaitFinished("new", time, 200);
        fresh.cls(); // deliveries before the kill get a higher attempt count
        done("/channel/seek?topic=" + topic + "&channel=new&to=beginning");
      }
      awaitFinished("c", "beginning", 400);
      done("/channel/seek?topic=" + topic + "&channel=c&to=beginning&partition=1");
      done("/channel/seek?topic=" + topic + "&channel=c&to=end&confirm=true");
    }
    node.kill9();
    begin();
    try (NsqConnection c = subscribed(topic, "c");
        NsqConnection rewound = subscribed(topic, "new")) {
      assertThat(shownBodies(consume(rewound, 400)))
          .containsExactlyInAnyOrderElementsOf(shown(bodies));
      assertThat(c.delivery(Duration.ofMillis(500))).as("moved to the end").isEmpty();
      publish(topic, List.of(new byte[] {42}));
      assertThat(consume(c, 1).get(0).body()).containsExactly(42);
    }
  }

  @Test
  void aPositionOutsideTheLogIsRejectedAndNothingMoves() throws Exception {
    String seek = "/channel/seek?topic=" + topic + "&channel=c&to=";
    expectRejection(seek + "beginning", 404, "TOPIC_NOT_FOUND");
    done("/topic/create?topic=" + topic + "&partition_num=2");
    expectRejection(seek + "beginning", 404, "CHANNEL_NOT_FOUND");
    expectRejection(seek + "beginning&dry_run=true", 404, "CHANNEL_NOT_FOUND");
    done("/channel/create?topic=" + topic + "&channel=c");
    publish(topic, bodies(400));
    expectRejection(
        seek + "timestamp:1000", 400, "is before the retained range, which starts at partition 0");
    expectRejection(seek + "offset:1", 400, "partition 1: offset ");
    expectRejection(seek + "offset:281474976710655", 400, "is beyond the end of partition 0");
    expectRejection(seek + "beginning&partition=2", 404, "the topic has partitions 0 to 1");
    expectRejection(seek + "id:0007000000000001", 404, "the topic has partitions 0 to 1");
    expectRejection(
        "/channel/create?topic=" + topic + "&channel=d&from=timestamp:1000",
        400,
        "is before the retained range");
    assertThat(http.get("/stats?format=json&topic=" + topic).text()).doesNotContain("\"d\"");
    try (NsqConnection c = subscribed(topic, "c")) {
      consume(c, 400);
    }
    done("/topic/create?topic=passing%23ephemeral");
    expectRejection(
        "/channel/seek?topic=passing%23ephemeral&channel=c&to=end",
        400, "have no retained messages");
  }

  @Test
  void youzanRequestBodiesAlsoMoveTheChannel() throws Exception {
    done("/topic/create?topic=" + topic + "&partition_num=1");
    done("/channel/create?topic=" + topic + "&channel=c");
    List<byte[]> bodies = bodies(300);
    publish(topic, bodies);
    String path = "/channel/setoffset?topic=" + topic + "&channel=c";
    try (NsqConnection c = subscribed(topic, "c")) {
      consume(c, 300);
      awaitFinished("c", "beginning", 300);
      assertThat(http.post(path, "msgcount:290").status()).isEqualTo(200);
      assertThat(shownBodies(consume(c, 10))).isEqualTo(shown(bodies.subList(290, 300)));
      assertThat(http.post(path, "msgcount:301").status()).isEqualTo(400);
      assertThat(http.post(path, "virtual_queue:5").status()).isEqualTo(400);
      assertThat(http.post(path, "special:-1").status()).isEqualTo(200);
      assertThat(c.delivery(Duration.ofMillis(300))).isEmpty();
    }
  }
}
