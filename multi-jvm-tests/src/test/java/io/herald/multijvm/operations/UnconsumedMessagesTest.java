package io.herald.multijvm.operations;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.broker.stats.Stuck;
import io.herald.multijvm.harness.BrokerProcess;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.SharedBroker;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A node reports discarded and stuck messages by channel, even if it sums all other metrics. */
@HeraldOnly("nsqd has no such metrics")
@Tag("long")
class UnconsumedMessagesTest {
  /** Not the default node, on which other tests use up the named series. */
  @RegisterExtension
  static final SharedBroker BROKER =
      SharedBroker.with(
          LaunchOptions.defaults()
              .withHerald("--metrics-detail", "totals")
              .withHerald("--retention-check-interval", "1s"));

  private static final String DISCARDED = "recently_discarded";

  private String topic;

  @BeforeEach
  void publishThreeMessages() throws Exception {
    topic = BROKER.topic();
    assertThat(BROKER.http().post("/mpub?topic=" + topic, "a\nb\nc").status()).isEqualTo(200);
  }

  private void change(String path, String query) throws Exception {
    BROKER
        .http()
        .change(
            path + "?topic=" + topic + (path.startsWith("/channel") ? "&channel=c" : "") + query);
  }

  private void expect(String metric, String channel, String reason, String value) throws Exception {
    String sample =
        "herald_%s_messages{channel=\"%s\",reason=\"%s\",topic=\"%s\"} %s"
            .formatted(metric, channel, reason, topic, value);
    AlertRulesTest.assertLabelsExist(
        Await.until(
            sample, () -> BROKER.http().get("/metrics").text(), text -> text.contains(sample)));
  }

  @ParameterizedTest
  @CsvSource({
    "/channel/empty, '', recently_discarded, removed",
    "/channel/delete, '', recently_discarded, removed",
    "/topic/empty, &channels=true, recently_discarded, removed",
    "/topic/delete, '', recently_discarded, removed",
    "/channel/seek, &to=end&confirm=true, recently_discarded, removed",
    "/channel/config, &skip=true&confirm=true, recently_discarded, skipped",
    "/topic/config, &ttl=1s&confirm=true, recently_discarded, expired",
    "/channel/pause, '', stuck, paused"
  })
  void theBacklogOfAChannel(String path, String query, String metric, String reason)
      throws Exception {
    change("/channel/create", "");
    Await.until(
        "the backlog", () -> BROKER.http().channelStats(topic, "c").path("depth").asInt() == 3);
    change(path, query);
    expect(metric, "c", reason, "3.0");
  }

  @ParameterizedTest
  @CsvSource({
    "/topic/empty, '', removed",
    "/topic/delete, '', removed",
    "/topic/config, &ttl=1s&confirm=true, expired"
  })
  void theBacklogOfATopicWithoutChannels(String path, String query, String reason)
      throws Exception {
    expect("stuck", "", "no_channel", "3.0");
    change(path, query);
    expect(DISCARDED, "", reason, "3.0");
  }

  @Test
  void aFullTopic() throws Exception {
    change("/channel/create", "");
    change("/topic/config", "&limit-bytes=1MiB&when-full=drop-oldest");
    for (int n = 0; n < 6; n++) {
      assertThat(BROKER.http().post("/pub?topic=" + topic, new byte[500_000]).status())
          .isEqualTo(200);
    }
    expect(DISCARDED, "c", "topic_full", "");
  }

  @Test
  void sampling() throws Exception {
    assertThat(BROKER.http().post("/mpub?topic=" + topic, "a\n".repeat(100)).status())
        .isEqualTo(200);
    try (NsqConnection consumer = BROKER.connect()) {
      consumer.identify("{\"sample_rate\":1}");
      consumer.sub(topic, "c");
      consumer.rdy(200);
      expect(DISCARDED, "c", "filtered", "");
    }
  }

  @Test
  void deadLetters() throws Exception {
    change("/channel/create", "");
    change("/channel/config", "&max-attempts=1&dead-letter-topic=failed");
    try (NsqConnection consumer = BROKER.connect()) {
      consumer.sub(topic, "c");
      consumer.rdy(3);
      for (int n = 0; n < 3; n++) {
        consumer.req(consumer.delivery().id(), Duration.ZERO);
      }
      expect(DISCARDED, "c", "dead_lettered", "3.0");
    }
    topic = "failed";
    expect("stuck", "redrive", "dead_letters", "3.0");
  }

  @Test
  void endlessRetriesWithADelay() throws Exception {
    try (NsqConnection consumer = BROKER.connect()) {
      consumer.sub(topic, "c");
      consumer.rdy(3);
      var message = consumer.delivery();
      for (; message.attempt() < Stuck.RETRYING_FROM_ATTEMPT; message = consumer.delivery()) {
        consumer.req(message.id(), Duration.ZERO);
      }
      consumer.req(message.id(), Duration.ofMinutes(30));
      expect("stuck", "c", "retrying", "3.0");
    }
  }

  @Test
  void finishedMessagesAreReclaimable() throws Exception {
    change("/channel/create", "");
    for (int n = 0; n < 5; n++) { // more than the other tests store
      assertThat(BROKER.http().post("/pub?topic=" + topic, new byte[1_000_000]).status())
          .isEqualTo(200);
    }
    assertThat(reclaimableBytes()).isLessThan(5e6);
    change("/channel/empty", "");
    Await.until(
        "they are reclaimable", UnconsumedMessagesTest::reclaimableBytes, bytes -> bytes >= 5e6);
  }

  @Test
  void corruptionAndACrashAreReportedButACleanRestartIsNot(@TempDir Path data) throws Exception {
    LaunchOptions options = LaunchOptions.defaults().withDataPath(data);
    try (BrokerProcess node = BrokerProcess.start(options)) {
      var http = new HttpProbe(node.http());
      http.change("/topic/create?topic=t");
      http.change("/channel/create?topic=t&channel=c");
      for (String body : List.of("first", "damage me", "last")) {
        assertThat(http.post("/pub?topic=t", body).status()).isEqualTo(200);
      }
      node.signalTerminate();
      assertThat(node.awaitEnd(Duration.ofMinutes(2))).isZero();
    }
    try (Stream<Path> files = Files.walk(data.resolve("journal"))) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        Files.writeString(
            file, Files.readString(file, ISO_8859_1).replace("damage me", "corrupted"), ISO_8859_1);
      }
    }
    try (BrokerProcess node = BrokerProcess.start(options);
        NsqConnection consumer = NsqConnection.open(node.tcp())) {
      consumer.sub("t", "c");
      consumer.rdy(3);
      consumer.delivery();
      consumer.delivery();
      assertThat(new HttpProbe(node.http()).get("/metrics").text())
          .contains(
              "{kind=\"crash\"} 0", "{kind=\"disk_damage\"} 1", "reason=\"lost\",topic=\"t\"} 1");
      node.kill9();
    }
    try (BrokerProcess node = BrokerProcess.start(options)) {
      assertThat(new HttpProbe(node.http()).get("/metrics").text()).contains("{kind=\"crash\"} 1");
    }
  }

  private static double reclaimableBytes() throws Exception {
    return BROKER
        .http()
        .get("/metrics")
        .text()
        .lines()
        .filter(line -> line.startsWith("herald_disk_reclaimable_bytes"))
        .mapToDouble(line -> Double.parseDouble(line.substring(line.indexOf(' '))))
        .sum();
  }
}
