package io.herald.multijvm.integrations;

import io.herald.multijvm.harness.ChildProcess;
import io.herald.multijvm.harness.WorkDirectory;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.JavaCommand;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.PartitionInfo;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** A single-broker Kafka in a separate process that can be killed and restarted. */
final class KafkaProcess implements AutoCloseable {
  private static final Duration START_LIMIT = Duration.ofMinutes(3);
  private static final Duration PAUSE = Duration.ofMillis(200);
  private static final Duration READ_LIMIT = Duration.ofSeconds(30);

  private final Path home = WorkDirectory.create();
  private final int port = FreePort.onLoopback().getPort();
  private ChildProcess server;

  private KafkaProcess() throws IOException {}

  /** {@code settings} are more lines for {@code server.properties}. */
  static KafkaProcess start(String... settings) throws Exception {
    KafkaProcess kafka = new KafkaProcess();
    int controller = FreePort.onLoopback().getPort();
    Path data = Files.createDirectory(kafka.home.resolve("data"));
    Files.writeString(
        data.resolve("meta.properties"),
        "version=1\ncluster.id=AAAAAAAAAAAAAAAAAAAAAA\nnode.id=1\n"); // what "format" writes
    Files.writeString(
        kafka.home.resolve("server.properties"),
        """
        process.roles=broker,controller
        node.id=1
        controller.quorum.voters=1@127.0.0.1:%1$d
        controller.listener.names=CONTROLLER
        listeners=PLAINTEXT://127.0.0.1:%2$d,CONTROLLER://127.0.0.1:%1$d
        log.dirs=%3$s
        num.partitions=3
        offsets.topic.replication.factor=1
        """
                .formatted(controller, kafka.port, data)
            + String.join("\n", settings));
    try {
      kafka.restart();
    } catch (AssertionError late) {
      kafka.close();
      throw late;
    }
    return kafka;
  }

  String address() {
    return "127.0.0.1:" + port;
  }

  /** Restarts with the same data after {@link #kill9}. */
  void restart() throws Exception {
    List<String> command = JavaCommand.shortLived();
    command.addAll(List.of("-Xmx256m", "-XX:+UseSerialGC"));
    command.addAll(List.of("-cp", LogServers.path("kafka") + "/*", "kafka.Kafka"));
    command.add(home.resolve("server.properties").toString());
    server = ChildProcess.start(command, WorkDirectory.newLog("kafka"));
    Await.until(() -> "Kafka does not listen: " + server.logTail(), START_LIMIT, this::isListening);
  }

  private boolean isListening() {
    Await.pass(PAUSE); // leave it the CPU
    if (!server.isAlive()) {
      throw new AssertionError("Kafka ended: " + server.logTail());
    }
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
      return socket.isConnected();
    } catch (IOException e) {
      return false;
    }
  }

  /** Sends SIGKILL. The data is preserved. */
  void kill9() {
    server.kill9();
  }

  /** Sends SIGSTOP, so that requests hang. */
  void pause() throws Exception {
    server.pause();
  }

  /** SIGCONT. */
  void resume() throws Exception {
    server.resume();
  }

  /** Creates a topic with one partition. */
  void create(String topic, Map<String, String> settings) throws Exception {
    try (Admin admin = Admin.create(Map.of("bootstrap.servers", address()))) {
      admin.createTopics(List.of(new NewTopic(topic, 1, (short) 1).configs(settings))).all().get();
    }
  }

  /** All records of a topic. */
  List<ConsumerRecord<byte[], byte[]>> read(String topic) {
    Map<String, Object> settings = new HashMap<>();
    settings.put("bootstrap.servers", address());
    settings.put("auto.offset.reset", "earliest");
    List<ConsumerRecord<byte[], byte[]>> records = new ArrayList<>();
    try (KafkaConsumer<byte[], byte[]> consumer =
        new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      List<TopicPartition> partitions = new ArrayList<>();
      for (PartitionInfo each : consumer.partitionsFor(topic, READ_LIMIT)) {
        partitions.add(new TopicPartition(topic, each.partition()));
      }
      consumer.assign(partitions);
      Map<TopicPartition, Long> ends = consumer.endOffsets(partitions, READ_LIMIT);
      Await.until(
          () -> records.size() + " records before the ends " + ends,
          READ_LIMIT,
          () -> {
            consumer.poll(Duration.ofMillis(100)).forEach(records::add);
            return partitions.stream().allMatch(each -> consumer.position(each) >= ends.get(each));
          });
    }
    return records;
  }

  @Override
  public void close() throws IOException {
    kill9();
    WorkDirectory.delete(home);
  }
}
