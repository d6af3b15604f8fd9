package io.herald.tools.sink;

import static io.herald.tools.pipe.PartOptions.require;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.herald.client.Secret;
import io.herald.common.text.JsonPath;
import io.herald.tools.pipe.BlockingOutput;
import io.herald.tools.pipe.Fault;
import io.herald.tools.pipe.Item;
import io.herald.tools.step.JsonBody;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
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
import org.apache.kafka.common.serialization.ByteArraySerializer;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Publishes to Kafka. A message is finished when all in-sync replicas have its record. Kafka's
 * producer retries without duplicates. Only if it gives up, or if this process is killed, can a
 * record be stored twice; the duplicates then have the same {@code nsq-id} header.
 */
@Command(name = "kafka", description = "Publish each message to Apache Kafka.")
public final class KafkaOutput extends BlockingOutput {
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
  private String key;

  @Option(
      names = "--kafka-opt",
      paramLabel = "NAME=VALUE",
      description =
          "Kafka producer setting, such as compression.type=zstd; repeatable."
              + " NAME=@FILE reads a secret from a file.")
  private final Map<String, String> settings = new LinkedHashMap<>();

  private final Map<String, Secret> values = new HashMap<>();
  private JsonPath keyPath;
  private KafkaProducer<byte[], byte[]> producer;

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
    keyPath = key == null ? null : JsonPath.parse(key);
    settings.forEach((name, value) -> values.put(name, Secret.parse(value)));
    producer = newProducer();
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
  protected List<Failure> store(List<Item> items) throws IOException {
    List<Future<RecordMetadata>> answers = send(items);
    List<Failure> failures = new ArrayList<>();
    for (int i = 0; i < answers.size(); i++) {
      Throwable failure = failure(answers.get(i));
      if (failure != null) {
        failures.add(new Failure(items.get(i), reason(failure), fault(failure)));
      }
    }
    if (failures.size() == items.size()
        && failures.stream().allMatch(each -> each.fault() == Fault.DESTINATION)) {
      discardProducer();
      throw new IOException(failures.get(0).reason()); // all failed, so the pipe backs off
    }
    return failures;
  }

  private List<Future<RecordMetadata>> send(List<Item> items) throws IOException {
    // Build all records first, so that nothing is sent twice if the pipe has to isolate an invalid
    // item.
    List<ProducerRecord<byte[], byte[]>> rows = items.stream().map(this::row).toList();
    List<Future<RecordMetadata>> answers = new ArrayList<>(items.size());
    Map<String, Future<RecordMetadata>> unknown = new HashMap<>();
    try {
      producer = producer == null ? newProducer() : producer;
      for (ProducerRecord<byte[], byte[]> row : rows) {
        Future<RecordMetadata> answer = unknown.get(row.topic());
        if (answer == null) {
          answer = producer.send(row);
          if (answer.isDone() && failure(answer) instanceof TimeoutException) {
            unknown.put(row.topic(), answer); // every other send would block just as long
          }
        }
        answers.add(answer);
      }
    } catch (KafkaException | IllegalStateException e) {
      discardProducer(); // it is unusable now, for example after an authorization failure
      throw new IOException(reason(e), e);
    }
    return answers;
  }

  /** The next producer reads the secrets and certificates again, which may have been rotated. */
  private void discardProducer() {
    if (producer != null) {
      producer.close(Duration.ZERO);
      producer = null;
    }
  }

  private ProducerRecord<byte[], byte[]> row(Item item) {
    ProducerRecord<byte[], byte[]> row =
        new ProducerRecord<>(
            topic(item.topic()), null, item.at().toEpochMilli(), key(item), item.body());
    row.headers().add("nsq-id", item.id().getBytes(US_ASCII));
    item.headers().forEach((name, text) -> row.headers().add(name, text.getBytes(UTF_8)));
    return row;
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
  protected void end() {
    if (producer != null) {
      producer.close();
    }
  }

  @Override
  public String toString() {
    return "Kafka at " + String.join(",", brokers);
  }
}
