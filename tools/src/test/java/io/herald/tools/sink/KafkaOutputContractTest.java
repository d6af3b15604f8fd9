package io.herald.tools.sink;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.JavaCommand;
import io.herald.tools.pipe.Output;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;

/**
 * The receiver is a real Kafka, behind a load balancer as its bootstrap server. A compacted topic
 * refuses the message that has no key.
 */
@Tag("long")
@Tag("kafka")
class KafkaOutputContractTest extends OutputContract {
  private static final Path JARS = Path.of("../multi-jvm-tests/log-servers/target/kafka");
  private static final int PORT = FreePort.onLoopback().getPort();
  private static final Map<String, Object> CLIENT =
      Map.of("bootstrap.servers", "127.0.0.1:" + PORT, "default.api.timeout.ms", 180_000);

  @TempDir private static Path home;
  private static Process kafka;

  @BeforeAll
  static void startKafka() throws IOException {
    assumeTrue(Files.isDirectory(JARS), "./mvnw -Pall -DskipTests package makes " + JARS);
    Files.writeString(
        home.resolve("meta.properties"), "version=1\ncluster.id=AAAAAAAAAAAAAAAAAAAAAA\nnode.id=1");
    String settings =
        """
        process.roles=broker,controller
        node.id=1
        controller.quorum.voters=1@127.0.0.1:%1$d
        controller.listener.names=CONTROLLER
        listeners=PLAINTEXT://127.0.0.1:%2$d,CONTROLLER://127.0.0.1:%1$d
        log.dirs=%3$s
        log.cleanup.policy=compact
        message.max.bytes=%4$d
        auto.create.topics.enable=false
        """
            .formatted(FreePort.onLoopback().getPort(), PORT, home, SIZE_LIMIT);
    List<String> command = JavaCommand.shortLived();
    command.addAll(List.of("-Xmx400m", "-cp", JARS + "/*", "kafka.Kafka"));
    command.add(Files.writeString(home.resolve("server.properties"), settings).toString());
    kafka =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(home.resolve("out").toFile())
            .start();
  }

  @AfterAll
  static void stopKafka() throws InterruptedException {
    if (kafka != null) {
      kafka.destroyForcibly().waitFor();
    }
  }

  @Override
  protected Receiver receiver(Trouble trouble) throws Exception {
    String topic = trouble.name();
    try (Admin admin = Admin.create(CLIENT)) {
      admin.createTopics(List.of(new NewTopic(topic, 1, (short) 1))).all().get();
    }
    String key = trouble == Trouble.LIMITS_SIZE ? "text" : "n";
    return new SocketReceiver(trouble) {
      @Override
      public Output output() {
        return NumberedInput.with(
            new KafkaOutput(),
            "--bootstrap-server=" + listen(),
            "--topic-map=orders=" + topic,
            "--key=" + key);
      }

      @Override
      void serve(DataInputStream in, OutputStream out) throws IOException {
        try (Socket broker = new Socket(InetAddress.getLoopbackAddress(), PORT)) {
          DataInputStream responses = new DataInputStream(broker.getInputStream());
          while (true) {
            forward(in, broker.getOutputStream());
            forward(responses, out);
          }
        }
      }

      @Override
      public Collection<String> stored() {
        return read(new TopicPartition(topic, 0));
      }
    };
  }

  private static void forward(DataInputStream from, OutputStream to) throws IOException {
    int size = from.readInt();
    to.write(
        ByteBuffer.allocate(Integer.BYTES + size).putInt(size).put(from.readNBytes(size)).array());
  }

  private static List<String> read(TopicPartition partition) {
    List<String> bodies = new ArrayList<>();
    try (KafkaConsumer<byte[], byte[]> consumer =
        new KafkaConsumer<>(CLIENT, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      consumer.assign(List.of(partition));
      consumer.seek(partition, 0);
      long end = consumer.endOffsets(List.of(partition)).get(partition);
      Await.until(
          "all records are read",
          () -> {
            consumer
                .poll(Duration.ofMillis(100))
                .forEach(each -> bodies.add(new String(each.value(), UTF_8)));
            return consumer.position(partition) >= end;
          });
    }
    return bodies;
  }
}
