package io.herald.multijvm;

import static io.herald.client.ClientSettings.DEFAULTS;
import static io.herald.client.ClientSettings.MAX_IN_FLIGHT;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.client.Consumer;
import io.herald.client.TopicDeclaration;
import io.herald.multijvm.faults.harness.FaultProxy;
import io.herald.multijvm.faults.harness.ProxyRules;
import io.herald.testkit.Await;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A pipe between two topics, with a round trip of 80 ms to each. */
@Tag("long")
@HeraldOnly("neither deduplicates nor takes timestamps")
class PipeLongLinkTest {
  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final Duration LATENCY = Duration.ofMillis(40);
  private static final int PORTION = 500;

  private final String from = BROKER.topic();
  private final String to = BROKER.topic();
  private FaultProxy source;
  private FaultProxy destination;
  private PipeProcess pipe;
  private int published;
  private long publishedBytes;

  @BeforeEach
  void createTopicsAndLinks() throws Exception {
    for (String topic : List.of(from, to)) {
      BROKER.http().change("/topic/create?partition_num=2&topic=" + topic);
      BROKER.http().change("/channel/create?channel=check&topic=" + topic);
    }
    BROKER.http().change("/channel/create?channel=pipe&topic=" + from);
    source = FaultProxy.withLatency(BROKER.process().tcp(), LATENCY);
    destination = FaultProxy.withLatency(BROKER.process().tcp(), LATENCY);
  }

  @AfterEach
  void stop() throws Exception {
    if (pipe != null) {
      pipe.close();
    }
    source.close();
    destination.close();
  }

  @Test
  void brokenLinksCauseNoDuplicatesAndMessagesKeepTheirTimestamps() throws Exception {
    start(List.of(), List.of());
    publish(10_000);
    awaitAllFinished();
    assertThat(source.bytesToClients()).isLessThan(publishedBytes / 2);
    assertThat(destination.bytesToServer()).isLessThan(publishedBytes / 2);

    source.rules(ProxyRules.oneWay(false)); // the FINs are lost
    publish(1_000);
    awaitMoreCopiesThan(10_000);
    restore(source);
    awaitAllFinished();

    destination.rules(ProxyRules.oneWay(true)); // the OKs are lost
    publish(1_000);
    awaitMoreCopiesThan(11_000);
    long before = source.bytesToClients();
    source.cut(); // the source redelivers what the pipe is still writing
    Await.until("the redeliveries pass", LIMIT, source::bytesToClients, now -> now > before + 4096);
    restore(destination);

    for (int cuts = 0; cuts < 4; cuts++) { // at random moments
      int copies = copies();
      publish(5_000);
      awaitMoreCopiesThan(copies);
      (cuts % 2 == 0 ? source : destination).cut();
    }
    awaitAllFinished();
    assertThat(copies()).isEqualTo(published);
    assertThat(timestamps(to)).isEqualTo(timestamps(from));
  }

  @Test
  void withoutTheNativeSnappyLibraryBothLinksAreStillCompressed() throws Exception {
    start(List.of(), List.of(), "-Dorg.xerial.snappy.tempdir=/dev/null/unusable");
    publish(2_000);
    awaitAllFinished();
    assertThat(pipe.logTail()).contains("using deflate");
    assertThat(source.bytesToClients()).isLessThan(publishedBytes / 2);
    assertThat(destination.bytesToServer()).isLessThan(publishedBytes / 2);
  }

  @Test
  void theWindowHoldsManySmallMessagesOrFewLargeOnes() throws Exception {
    int window = 8 << 20;
    start(
        List.of("--max-in-flight-bytes=" + window, "--compression=none"),
        List.of("--compression=none", "--new-timestamps"));
    publish(20_000);
    Await.until(() -> "the window is small: " + pipe.logTail(), LIMIT, this::growsBeyond5000);
    awaitAllFinished();
    assertThat(source.bytesToClients()).isGreaterThan(publishedBytes);
    assertThat(destination.bytesToServer()).isGreaterThan(publishedBytes);
    assertThat(timestamps(to).get(line(0))).isGreaterThan(timestamps(from).get(line(0)));

    destination.rules(ProxyRules.SILENT);
    byte[] large = new byte[256 << 10];
    for (int n = 0; n < 100; n++) { // three windows; the first may arrive under the old ready count
      assertThat(BROKER.http().post("/pub?topic=" + from, large).status()).isEqualTo(200);
      published++;
    }
    awaitChannel(now -> readyCount(now) <= window / large.length);
    destination.heal();
    awaitAllFinished();
    assertThat(copies()).isEqualTo(published);
  }

  @ParameterizedTest
  @ValueSource(strings = {"wait", "refuse"})
  void aPublishLimitAtTheDestinationOnlySlowsThePipe(String whenLimited) throws Exception {
    TopicDeclaration.of(to)
        .with("publish-rate", 2_000)
        .with("when-limited", whenLimited)
        .apply(DEFAULTS, "127.0.0.1:" + BROKER.process().lookupHttp().getPort());
    publish(8_000);
    start(List.of("--compression=deflate"), List.of("--compression=deflate"));
    awaitAllFinished();
    assertThat(copies()).isEqualTo(published);
    assertThat(BROKER.http().channelStats(from, "pipe").path("requeue_count").asInt()).isZero();
  }

  /** Whether that many are in flight. A backlog is kept, since only arrivals raise the limit. */
  private boolean growsBeyond5000() throws Exception {
    JsonNode channel = BROKER.http().channelStats(from, "pipe");
    if (channel.path("depth").asInt() < 10_000) {
      publish(10_000);
    }
    return channel.path("in_flight_count").asInt() > 5_000;
  }

  private void start(List<String> inputOptions, List<String> outputOptions, String... javaOptions)
      throws Exception {
    List<String> words = new ArrayList<>(List.of("from", "topic", from, flag(source.address())));
    words.addAll(inputOptions);
    words.addAll(List.of("to", "topic", to, flag(destination.address())));
    words.addAll(outputOptions);
    pipe = new PipeProcess(words, javaOptions);
  }

  private static String flag(InetSocketAddress address) {
    return "--nsqd-tcp-address=127.0.0.1:" + address.getPort();
  }

  private static void restore(FaultProxy link) {
    link.cut();
    link.heal();
  }

  private static String line(int n) {
    return "2026-12-30 20:31:07 INFO [shop-backend] the order was accepted and sent to the"
        + " warehouse; status=accepted region=eu-central customer=anonymous order="
        + n;
  }

  private void publish(int count) throws Exception {
    for (int left = count; left > 0; left -= PORTION) {
      StringBuilder lines = new StringBuilder();
      for (int n = 0; n < PORTION; n++) {
        lines.append(line(published++)).append('\n');
      }
      publishedBytes += lines.length();
      assertThat(BROKER.http().post("/mpub?topic=" + from, lines.toString()).status())
          .isEqualTo(200);
    }
  }

  private int copies() throws Exception {
    return BROKER.http().topicStats(to).path("message_count").asInt();
  }

  private void awaitMoreCopiesThan(int count) throws Exception {
    Await.until(() -> "nothing is copied: " + pipe.logTail(), LIMIT, () -> copies() > count);
  }

  private void awaitChannel(Predicate<JsonNode> condition) throws Exception {
    Await.until(
        "the pipe's channel", LIMIT, () -> BROKER.http().channelStats(from, "pipe"), condition);
  }

  private static int readyCount(JsonNode channel) {
    return channel.path("clients").path(0).path("ready_count").asInt();
  }

  private static boolean isEmpty(JsonNode channel) {
    return channel.path("depth").asInt() + channel.path("in_flight_count").asInt() == 0;
  }

  private void awaitAllFinished() throws Exception {
    awaitMoreCopiesThan(published - 1);
    awaitChannel(PipeLongLinkTest::isEmpty);
  }

  /** Consumes the topic, and returns the timestamp of each body. */
  private Map<String, Long> timestamps(String topic) {
    Map<String, Long> all = new ConcurrentHashMap<>();
    try (Consumer consumer =
        Consumer.of(topic, "check")
            .brokers("127.0.0.1:" + BROKER.process().tcp().getPort())
            .settings(DEFAULTS.with(MAX_IN_FLIGHT, 2_500))
            .start(message -> all.put(message.text(), message.timestampNanos()))) {
      Await.until(() -> topic + ": " + consumer.stats(), LIMIT, () -> all.size() == published);
    }
    return all;
  }
}
