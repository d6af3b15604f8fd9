package io.herald.tools.sink;

import static io.herald.tools.pipe.PartOptions.require;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.client.Secret;
import io.herald.common.concurrent.DaemonThread;
import io.herald.common.text.JsonPath;
import io.herald.tools.pipe.Fault;
import io.herald.tools.pipe.Item;
import io.herald.tools.pipe.Output;
import io.herald.tools.step.JsonBody;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.InvalidRecordException;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.InterruptException;
import org.apache.kafka.common.errors.InvalidTimestampException;
import org.apache.kafka.common.errors.InvalidTopicException;
import org.apache.kafka.common.errors.RecordBatchTooLargeException;
import org.apache.kafka.common.errors.RecordTooLargeException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Publishes to Kafka. A message is finished when all in-sync replicas have its record. Kafka's
 * producer retries without duplicates. Only if it gives up, or if this process is killed, can a
 * record be stored twice; the duplicates then have the same {@code nsq-id} header.
 *
 * <p>Each topic of a write has its own thread, because the producer blocks while a topic is
 * missing.
 */
@Command(name = "kafka", description = "Publish each message to Apache Kafka.")
public final class KafkaOutput implements Output {
  private static final String EPHEMERAL = "#ephemeral"; // Kafka allows no # in names
  private static final Pattern TOPIC_NAME = Pattern.compile("(?!\\.\\.?$)[a-zA-Z0-9._-]{1,249}");

  @Option(
      names = "--bootstrap-server",
      paramLabel = "HOST:PORT",
      required = true,
      split = ",",
      description = "Kafka bootstrap servers; repeatable.")
  private final List<String> brokers = new ArrayList<>();

  @Option(
      names = "--topic-prefix",
      paramLabel = "TEXT",
      defaultValue = "",
      description = "Prefix for topic names in Kafka.")
  private String topicPrefix;

  @Option(
      names = "--topic-map",
      paramLabel = "TOPIC=NAME",
      description = "Kafka name for a topic, used without the prefix; repeatable.")
  private final Map<String, String> topicMap = new LinkedHashMap<>();

  @Option(
      names = "--key",
      paramLabel = "FIELD",
      description = {
        "JSON field to use as the record key, such as user.id (default: the message's partition key).",
        "Messages with the same key go to the same partition. Without a key, Kafka chooses the partition."
      })
  private JsonPath keyPath;

  @Option(
      names = "--keep-timestamps",
      description =
          "Give records the messages' publish times (default: the time of sending). Kafka then"
              + " deletes a backlog that is older than its retention at once.")
  private boolean keepsTimestamps;

  @Option(
      names = "--kafka-opt",
      paramLabel = "NAME=VALUE",
      description =
          "Kafka producer setting, such as compression.type=zstd; repeatable."
              + " NAME=@FILE reads a secret from a file.")
  private final Map<String, String> settings = new LinkedHashMap<>();

  private final Map<String, Secret> values = new HashMap<>();
  private final ExecutorService threads =
      Executors.newCachedThreadPool(new DaemonThread("herald-output"));
  private final AtomicLong successes = new AtomicLong(); // writes that have stored something
  private KafkaProducer<byte[], byte[]> producer; // guarded by this; null once discarded

  private record Row(Item item, ProducerRecord<byte[], byte[]> record) {}

  /** Kafka silently ignores the settings of a layer that {@code security.protocol} leaves out. */
  @Override
  public void check() {
    require(
        TOPIC_NAME.matcher(topicPrefix + "x").matches(),
        "--topic-prefix " + topicPrefix + " is not valid in a Kafka topic name");
    for (String name : topicMap.values()) {
      require(
          TOPIC_NAME.matcher(name).matches(),
          "--topic-map: " + name + " is not a valid Kafka topic name");
    }
    String protocol = settings.getOrDefault("security.protocol", "").toLowerCase(Locale.ROOT);
    for (String name : settings.keySet()) {
      for (String layer : List.of("ssl", "sasl")) {
        require(
            !name.startsWith(layer + ".") || protocol.contains(layer),
            "--kafka-opt=%s needs a --kafka-opt=security.protocol with %s"
                .formatted(name, layer.toUpperCase(Locale.ROOT)));
      }
    }
  }

  @Override
  public void open() {
    check();
    settings.forEach((name, value) -> values.put(name, Secret.parse(value)));
    producer();
  }

  private synchronized KafkaProducer<byte[], byte[]> producer() {
    if (producer == null) {
      producer = newProducer();
    }
    return producer;
  }

  private KafkaProducer<byte[], byte[]> newProducer() {
    // The pipe logs and retries records that Kafka does not accept within this time.
    Map<String, Object> all =
        new HashMap<>(
            Map.of(
                ProducerConfig.BOOTSTRAP_SERVERS_CONFIG, brokers,
                ProducerConfig.CLIENT_ID_CONFIG, "herald-pipe",
                ProducerConfig.ACKS_CONFIG, "all",
                ProducerConfig.ENABLE_IDEMPOTENCE_CONFIG, true,
                ProducerConfig.REQUEST_TIMEOUT_MS_CONFIG, "10000",
                ProducerConfig.DELIVERY_TIMEOUT_MS_CONFIG, "30000",
                ProducerConfig.MAX_BLOCK_MS_CONFIG, "10000"));
    values.forEach((name, value) -> all.put(name, value.value()));
    return new KafkaProducer<>(all, new ByteArraySerializer(), new ByteArraySerializer());
  }

  @Override
  public String target(Item item) {
    return topic(item.topic());
  }

  @Override
  public CompletionStage<List<Failure>> write(List<Item> items) {
    // All records are built first, so that nothing is sent twice if the pipe has to isolate an
    // invalid item.
    return CompletableFuture.supplyAsync(() -> byTopic(items), threads).thenCompose(this::storeAll);
  }

  private Map<String, List<Row>> byTopic(List<Item> items) {
    Map<String, List<Row>> rows = new LinkedHashMap<>();
    for (Item item : items) {
      ProducerRecord<byte[], byte[]> record = record(item);
      rows.computeIfAbsent(record.topic(), any -> new ArrayList<>()).add(new Row(item, record));
    }
    return rows;
  }

  private CompletionStage<List<Failure>> storeAll(Map<String, List<Row>> byTopic) {
    List<CompletableFuture<List<Failure>>> parts =
        byTopic.values().stream()
            .map(rows -> CompletableFuture.supplyAsync(() -> store(rows), threads))
            .toList();
    return CompletableFuture.allOf(parts.toArray(CompletableFuture<?>[]::new))
        .thenApply(done -> parts.stream().flatMap(part -> part.join().stream()).toList());
  }

  /** Stores the records of one topic. */
  private List<Failure> store(List<Row> rows) {
    long successesBefore = successes.get();
    KafkaProducer<byte[], byte[]> used = null;
    List<Throwable> errors;
    try {
      used = producer();
      errors = send(used, rows);
    } catch (KafkaException | IllegalStateException e) {
      discard(used); // it is unusable now, for example after an authorization failure
      return rows.stream()
          .map(row -> new Failure(row.item(), reason(e), Fault.DESTINATION))
          .toList();
    }
    if (errors.contains(null)) {
      successes.incrementAndGet();
    } else if (successes.get() == successesBefore
        && errors.stream().allMatch(KafkaOutput::mayBeAboutProducer)) {
      discard(used);
    }
    return failures(rows, errors);
  }

  /** Returns the error of each record, or null if it is stored. */
  private static List<Throwable> send(KafkaProducer<byte[], byte[]> producer, List<Row> rows) {
    List<Future<RecordMetadata>> answers = new ArrayList<>(rows.size());
    Future<RecordMetadata> answer = null;
    for (Row row : rows) {
      // After a timeout, every other send would block just as long.
      if (answer == null || !answer.isDone() || !(failure(answer) instanceof TimeoutException)) {
        answer = producer.send(row.record());
      }
      answers.add(answer);
    }
    List<Throwable> errors = new ArrayList<>(answers.size());
    answers.forEach(each -> errors.add(failure(each)));
    return errors;
  }

  /**
   * Kafka fails a whole batch for one invalid record, and accepts the later batches. A record that
   * will be retried must not end up as the last of its key, so the later ones are retried too.
   */
  private static List<Failure> failures(List<Row> rows, List<Throwable> errors) {
    List<Failure> failures = new ArrayList<>();
    Set<ByteBuffer> retriedKeys = new HashSet<>();
    for (int i = 0; i < rows.size(); i++) {
      Item item = rows.get(i).item();
      byte[] key = rows.get(i).record().key();
      Throwable error = errors.get(i);
      if (error != null) {
        failures.add(new Failure(item, reason(error), fault(error)));
        if (key != null && fault(error) == Fault.DESTINATION) {
          retriedKeys.add(ByteBuffer.wrap(key));
        }
      } else if (key != null
          && !retriedKeys.isEmpty()
          && retriedKeys.contains(ByteBuffer.wrap(key))) {
        failures.add(new Failure(item, "an earlier record of its key failed", Fault.DESTINATION));
      }
    }
    return failures;
  }

  private static boolean mayBeAboutProducer(Throwable error) {
    return fault(error) == Fault.DESTINATION && !(error instanceof TopicAuthorizationException);
  }

  /** The next producer reads the secrets and certificates again, which may have been rotated. */
  private synchronized void discard(KafkaProducer<byte[], byte[]> used) {
    if (used != null && used.equals(producer)) {
      producer = null;
      used.close(Duration.ZERO);
    }
  }

  private ProducerRecord<byte[], byte[]> record(Item item) {
    Long timestamp = keepsTimestamps ? item.at().toEpochMilli() : null;
    ProducerRecord<byte[], byte[]> record =
        new ProducerRecord<>(target(item), null, timestamp, key(item), item.body());
    record.headers().add("nsq-id", item.id().getBytes(US_ASCII));
    record.headers().add("nsq-timestamp", Long.toString(item.timestampNanos()).getBytes(US_ASCII));
    item.headers().forEach((name, text) -> record.headers().add(name, text.getBytes(UTF_8)));
    return record;
  }

  private String topic(String name) {
    String mapped = topicMap.get(name);
    return mapped == null ? topicPrefix + name.replace(EPHEMERAL, "") : mapped;
  }

  private byte[] key(Item item) {
    if (keyPath == null) {
      return item.key().isEmpty() ? null : item.key().getBytes(UTF_8);
    }
    String text = keyPath.text(JsonBody.find(item));
    return text == null ? null : text.getBytes(UTF_8);
  }

  /** Waits for the response; returns null if the record is stored. */
  private static Throwable failure(Future<RecordMetadata> answer) {
    try {
      answer.get();
      return null;
    } catch (ExecutionException e) {
      return e.getCause();
    } catch (InterruptedException e) {
      throw new InterruptException(e);
    }
  }

  private static Fault fault(Throwable failure) {
    if (failure instanceof RecordTooLargeException
        || failure instanceof RecordBatchTooLargeException
        || failure instanceof InvalidRecordException
        || failure instanceof InvalidTimestampException) {
      return Fault.MESSAGE;
    }
    // The name of a topic comes from both the options and the message.
    return failure instanceof InvalidTopicException ? Fault.EITHER : Fault.DESTINATION;
  }

  private static String reason(Throwable failure) {
    if (failure instanceof TimeoutException && failure.getMessage().contains("metadata")) {
      return "no broker is reachable, or the topic does not exist: " + failure.getMessage();
    }
    return failure.getClass().getSimpleName() + ": " + failure.getMessage();
  }

  @Override
  public synchronized void abandon() {
    discard(producer);
  }

  /** Every write has completed, so the producer has nothing left to send. */
  @Override
  public void close() {
    abandon();
    threads.shutdown();
  }

  @Override
  public String toString() {
    return "Kafka at " + String.join(",", brokers);
  }
}
