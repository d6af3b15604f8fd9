package io.herald.multijvm.integrations;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import io.herald.tools.pipe.Feed;
import io.herald.tools.pipe.Input;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.PartOptions;
import io.herald.tools.pipe.Pipe;
import io.herald.tools.pipe.Receipt;
import io.herald.tools.sink.KafkaOutput;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Kafka's rules about invalid records, timestamps and missing topics. */
@Tag("long")
@Tag("kafka")
class KafkaOutputTest {
  private static final long OLD_MILLIS = 1_600_000_000_000L;
  private static KafkaProcess kafka;

  private Pipe pipe;
  private Feed feed;

  @BeforeAll
  static void startKafka() throws Exception {
    kafka = KafkaProcess.start("auto.create.topics.enable=false", "log.retention.ms=-1");
  }

  @AfterAll
  static void stopKafka() throws Exception {
    kafka.close();
  }

  @AfterEach
  void closePipe() {
    pipe.close();
  }

  @Test
  void theLastCopiesOfAKeyAreInOrderAfterInvalidRecords() throws Exception {
    kafka.create("prices", Map.of("cleanup.policy", "compact")); // which requires a key
    List<Item> items =
        IntStream.range(0, 1_000)
            .mapToObj(i -> item("prices", i).withKey(i % 200 == 150 ? "" : "tea"))
            .toList();
    start();
    feed.offer(0, items);
    await(stats -> stats.stored() == 995 && stats.rejected() == 5);

    List<String> lastCopies = new ArrayList<>();
    for (String body : bodies("prices")) {
      lastCopies.remove(body);
      lastCopies.add(body);
    }
    assertThat(lastCopies)
        .isEqualTo(items.stream().filter(each -> !each.key().isEmpty()).map(Item::text).toList());
  }

  @Test
  void retentionCountsFromTheWriteUnlessTimestampsAreKept() throws Exception {
    kafka.create("old", Map.of());
    long before = System.currentTimeMillis();
    for (String option : List.of("--key=none", "--keep-timestamps")) {
      start(option);
      feed.offer(0, List.of(item("old", 0)));
      await(stats -> stats.stored() == 1);
      pipe.close();
    }

    List<ConsumerRecord<byte[], byte[]>> records = kafka.read("old");
    assertThat(records.get(0).timestamp()).isGreaterThanOrEqualTo(before);
    assertThat(records.get(0).headers().lastHeader("nsq-timestamp").value())
        .asString(UTF_8)
        .isEqualTo(OLD_MILLIS + "000000");
    assertThat(records.get(1).timestamp()).isEqualTo(OLD_MILLIS);
  }

  @Test
  void aMissingTopicDelaysOnlyItsOwnMessages() throws Exception {
    kafka.create("present", Map.of());
    start();
    List<Item> late = new ArrayList<>();
    for (int i = 0; i < 20; i++) {
      late.add(item("missing", i));
      feed.offer(0, List.of(late.get(i), item("present", i)));
      int count = i + 1;
      await(stats -> stats.stored() == count);
    }

    kafka.create("missing", Map.of());
    await(stats -> stats.stored() == 40);
    assertThat(bodies("missing")).isEqualTo(late.stream().map(Item::text).toList());
  }

  private static Item item(String topic, int number) {
    byte[] body = (number + " " + "x".repeat(200)).getBytes(UTF_8);
    return new Item(topic, "id" + number, OLD_MILLIS * 1_000_000, 1, body, Receipt.NONE);
  }

  private static List<String> bodies(String topic) {
    return kafka.read(topic).stream().map(each -> new String(each.value(), UTF_8)).toList();
  }

  private void await(Predicate<Pipe.Stats> condition) {
    Await.until("the pipe handles the messages", Duration.ofMinutes(2), pipe::stats, condition);
  }

  private void start(String... options) throws Exception {
    KafkaOutput output = new KafkaOutput();
    List<String> words = new ArrayList<>(List.of(options));
    words.add("--bootstrap-server=" + kafka.address());
    PartOptions.commandLine(output).parseArgs(words.toArray(String[]::new));
    Input input =
        new Input() {
          @Override
          public void start(Feed started) {
            feed = started;
          }

          @Override
          public void close(Duration timeout) {}
        };
    pipe = Pipe.start(input, List.of(), output);
  }
}
