package io.herald.multijvm.integrations;

import static io.herald.client.ClientSettings.DEFAULTS;
import static io.herald.client.ClientSettings.MAX_IN_FLIGHT;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.mapping;
import static java.util.stream.Collectors.toList;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.client.Consumer;
import io.herald.client.Message;
import io.herald.client.TopicDeclaration;
import io.herald.multijvm.faults.harness.FaultProxy;
import io.herald.multijvm.faults.harness.ProxyRules;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.LaunchOptions;
import io.herald.multijvm.harness.PipeProcess;
import io.herald.multijvm.harness.SharedBroker;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs {@code herald pipe} as a process. Links between topics have a round trip of 80 ms. The tools
 * module tests the failures of each output.
 */
@Tag("long")
@HeraldOnly("neither deduplicates nor takes timestamps")
class PipeTest {
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final Duration LATENCY = Duration.ofMillis(40);
  private static final int PORTION = 500;
  private static final int LARGEST = 256 << 10;

  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  @RegisterExtension
  static final SharedBroker COPY =
      SharedBroker.with(LaunchOptions.defaults().with("--max-msg-size", Integer.toString(LARGEST)));

  private final String from = BROKER.topic();
  private final String to = COPY.topic();
  private FaultProxy source;
  private FaultProxy destination;
  private PipeProcess pipe;
  private int published;
  private long publishedBytes;

  @BeforeEach
  void createTopicsAndLinks() throws Exception {
    BROKER.http().change("/topic/create?partition_num=2&topic=" + from);
    BROKER.http().change("/channel/create?channel=check&topic=" + from);
    BROKER.http().change("/channel/create?channel=pipe&topic=" + from);
    COPY.http().change("/topic/create?partition_num=2&topic=" + to);
    COPY.http().change("/channel/create?channel=check&topic=" + to);
    source = FaultProxy.withLatency(BROKER.process().tcp(), LATENCY);
    destination = FaultProxy.withLatency(COPY.process().tcp(), LATENCY);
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
  void everyMessageBecomesAWholeLineDespiteACrashAndAFullDisk(@TempDir Path directory)
      throws Exception {
    PipeSource topic = new PipeSource(BROKER);
    List<String> words = new ArrayList<>(topic.words());
    words.addAll(List.of("to", "file", "--output-dir=" + directory));
    pipe = new PipeProcess(words);
    topic.publish(0.2);
    topic.awaitProgress();
    pipe.kill9();
    pipe.restart();
    topic.publish(0.1);
    topic.awaitEmpty(pipe);

    pipe.limitFiles(Integer.toString(3 * PipeSource.MESSAGES)); // a quarter of all lines
    topic.publish(1);
    Await.until(pipe::logTail, LIMIT, () -> pipe.logTail().contains("File too large"));
    pipe.limitFiles("unlimited");
    topic.awaitEmpty(pipe);

    assertThat(pipe.stop()).isZero();
    List<String> lines = new ArrayList<>();
    try (Stream<Path> files = Files.list(directory)) {
      for (Path file : files.toList()) {
        lines.addAll(withoutTornWrite(Files.readAllLines(file)));
      }
    }
    PipeSource.check("the files", lines);
    assertThat(topic.dead()).isZero();
  }

  /** The kernel can end a killed process's write between two pages, and only there. */
  private static List<String> withoutTornWrite(List<String> lines) {
    List<String> whole = new ArrayList<>();
    long offset = 0;
    for (String line : lines) {
      boolean isTorn =
          (offset + line.length()) % 4096 == 0
              && IntStream.range(0, PipeSource.MESSAGES)
                  .noneMatch(n -> PipeSource.body(n).equals(line));
      if (!isTorn) {
        whole.add(line);
      }
      offset += line.length() + 1;
    }
    return whole;
  }

  @Test
  void brokenLinksCauseNoDuplicatesAndMessagesKeepTheirTimestamps() throws Exception {
    start(List.of(), List.of());
    publish(2_000);
    awaitAllFinished();
    assertThat(source.bytesToClients()).isLessThan(publishedBytes / 2);
    assertThat(destination.bytesToServer()).isLessThan(publishedBytes / 2);

    source.rules(ProxyRules.oneWay(false)); // the FINs are lost
    publish(1_000);
    awaitMoreCopiesThan(2_000);
    restore(source);
    awaitAllFinished();

    destination.rules(ProxyRules.oneWay(true)); // the OKs are lost
    publish(1_000);
    awaitMoreCopiesThan(3_000);
    long before = source.bytesToClients();
    source.cut(); // the source redelivers what the pipe is still writing
    Await.until("the redeliveries pass", LIMIT, source::bytesToClients, now -> now > before + 4096);
    restore(destination);

    for (int cuts = 0; cuts < 2; cuts++) { // at random moments
      int copies = copies();
      publish(2_000);
      awaitMoreCopiesThan(copies);
      (cuts % 2 == 0 ? source : destination).cut();
    }
    awaitAllFinished();
    assertThat(copies()).isEqualTo(published);
    assertThat(timestamps(COPY, to)).isEqualTo(timestamps(BROKER, from));
  }

  @Test
  void anIdempotentCopySurvivesACrashAndDeadLettersWhatIsTooLarge() throws Exception {
    start(List.of(), List.of("--idempotent"));
    publish(PORTION);
    awaitAllFinished();
    destination.rules(ProxyRules.oneWay(true)); // the OKs are lost
    publish(PORTION);
    awaitMoreCopiesThan(PORTION);

    pipe.kill9();
    restore(destination);
    pipe.restart();
    assertThat(BROKER.http().post("/pub?topic=" + from, new byte[LARGEST + 1]).status())
        .isEqualTo(200);

    Await.until(
        pipe::logTail,
        LIMIT,
        () -> BROKER.http().topicStats(from + ".pipe.dead").path("message_count").asInt() == 1);
    awaitAllFinished();
    assertThat(copies()).isEqualTo(published);
  }

  /** Half of the messages have a key, and the others only the order of their partition. */
  @Test
  void keysAndTheOrderOfPartitionsSurviveTheCopy() throws Exception {
    String original = BROKER.topic();
    String copy = BROKER.topic();
    for (String topic : List.of(original, copy)) {
      BROKER.http().change("/topic/create?ordered=true&partition_num=4&topic=" + topic);
      BROKER.http().change("/channel/create?channel=pipe&topic=" + topic);
    }
    Map<String, List<String>> expected = new HashMap<>();
    for (int partition = 0; partition < 4; partition++) {
      try (NsqConnection publisher = BROKER.connect()) {
        publisher.identify("{\"client_id\":\"" + partition + "\"}"); // hashes to that partition
        for (int n = 0; n < 50; n++) {
          boolean hasKey = n % 2 == 0;
          String key = hasKey ? "k" + n % 14 : "partition-" + partition;
          String body = partition + "." + n;
          publisher.pub(hasKey ? original + " key=" + key : original, body);
          expected.computeIfAbsent(key, any -> new ArrayList<>()).add(body);
        }
      }
    }
    String address = "127.0.0.1:" + BROKER.process().tcp().getPort();
    String flag = "--nsqd-tcp-address=" + address;
    Queue<Message> copies = new ConcurrentLinkedQueue<>();
    try (PipeProcess process =
            new PipeProcess(List.of("from", "topic", original, flag, "to", "topic", copy, flag));
        Consumer consumer = Consumer.of(copy, "pipe").brokers(address).start(copies::add)) {
      Await.until(() -> consumer.stats() + process.logTail(), LIMIT, () -> copies.size() >= 200);
    }
    Map<String, List<String>> byKey =
        copies.stream()
            .collect(groupingBy(Message::partitionKey, mapping(Message::text, toList())));
    assertThat(byKey).isEqualTo(expected);
    assertThat(
            copies.stream()
                .filter(each -> each.partitionKey().startsWith("partition-"))
                .map(Message::orderedPartition)
                .distinct())
        .hasSize(4);
  }

  @Test
  void theWindowAdmitsFewLargeMessagesAndCompressionAndTimestampsAreOptional() throws Exception {
    int window = 8 << 20;
    start(
        List.of("--max-in-flight-bytes=" + window, "--compression=none"),
        List.of("--compression=none", "--new-timestamps"));
    publish(1_000);
    awaitAllFinished();
    assertThat(source.bytesToClients()).isGreaterThan(publishedBytes);
    assertThat(destination.bytesToServer()).isGreaterThan(publishedBytes);
    assertThat(timestamps(COPY, to).get(line(0)))
        .isGreaterThan(timestamps(BROKER, from).get(line(0)));

    destination.rules(ProxyRules.SILENT);
    byte[] large = new byte[200_000];
    for (int n = 0;
        n < 2 * window / large.length;
        n++) { // some may arrive under the old ready count
      assertThat(BROKER.http().post("/pub?topic=" + from, large).status()).isEqualTo(200);
      published++;
    }
    awaitChannel(now -> readyCount(now) <= window / large.length);
    destination.heal();

    awaitAllFinished();
    assertThat(copies()).isEqualTo(published);
  }

  @Test
  void neitherAPublishLimitNorAMissingSnappyLibraryStopsThePipe() throws Exception {
    start(List.of(), List.of(), "-Dorg.xerial.snappy.tempdir=/dev/null/unusable");
    for (String whenLimited : List.of("wait", "reject")) {
      TopicDeclaration.of(to)
          .with("publish-rate", 2_000)
          .with("when-limited", whenLimited)
          .apply(DEFAULTS, "127.0.0.1:" + COPY.process().lookupHttp().getPort());
      publish(5_000);
      awaitAllFinished();
    }

    assertThat(copies()).isEqualTo(published);
    assertThat(BROKER.http().channelStats(from, "pipe").path("requeue_count").asInt()).isZero();
    assertThat(pipe.logTail()).contains("using deflate");
    assertThat(source.bytesToClients()).isLessThan(publishedBytes / 2);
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
    return COPY.http().topicStats(to).path("message_count").asInt();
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
    awaitChannel(PipeTest::isEmpty);
  }

  /** Consumes the topic, and returns the timestamp of each body. */
  private Map<String, Long> timestamps(SharedBroker broker, String topic) {
    Map<String, Long> all = new ConcurrentHashMap<>();
    try (Consumer consumer =
        Consumer.of(topic, "check")
            .brokers("127.0.0.1:" + broker.process().tcp().getPort())
            .settings(DEFAULTS.with(MAX_IN_FLIGHT, 2_500))
            .start(message -> all.put(message.text(), message.timestampNanos()))) {
      Await.until(() -> topic + ": " + consumer.stats(), LIMIT, () -> all.size() == published);
    }
    return all;
  }
}
