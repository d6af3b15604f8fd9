package io.herald.multijvm.suite;

import static io.herald.client.ClientSettings.DEFAULTS;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.client.Consumer;
import io.herald.client.Message;
import io.herald.client.Producer;
import io.herald.client.Publication;
import io.herald.client.TopicDeclaration;
import io.herald.client.TopicReader;
import io.herald.protocol.message.MessageId;
import io.herald.testkit.Await;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Partition keys and timestamps in the Java client. */
abstract class JavaKeyScenario extends ClientScenario {
  @Test
  void consumersAndReadersGetTheKeyBesideTheHeaders() throws Exception {
    broker.http().change("/topic/create?ordered=true&topic=" + topic);
    broker.http().change("/channel/create?channel=c&topic=" + topic);
    try (Producer producer = Producer.to(tcp())) {
      producer.publish(message("1").withPartitionKey("José 5"));
      producer.publish(message("2"));
      producer.publish(message("3").withHeader("a", "b"));
      producer.publish(message("4").withHeader("a", "b").withPartitionKey("k"));
    }
    List<String> expected = List.of("José 5{}1", "{}2", "{a=b}3", "k{a=b}4");
    List<Message> received = new CopyOnWriteArrayList<>();
    try (Consumer consumer = Consumer.of(topic, "c").brokers(tcp()).start(received::add)) {
      Await.until("all are finished", consumer::stats, stats -> stats.finished() == 4);
    }
    assertThat(received)
        .map(each -> each.partitionKey() + each.headers() + each.text())
        .isEqualTo(expected);
    assertThat(received).map(Message::orderedPartition).containsOnly(OptionalInt.of(0));

    TopicReader reader = new TopicReader(address(broker.process().http()), topic, DEFAULTS);
    TopicReader.Partition partition = reader.partitions().get(0);
    TopicReader.Cursor cursor = reader.read(0, partition.firstOffset(), partition.endOffset());
    for (String each : expected) {
      TopicReader.Stored stored = cursor.next().orElseThrow();
      assertThat(stored.partitionKey() + stored.headers() + new String(stored.body(), UTF_8))
          .isEqualTo(each);
    }
    assertThat(broker.http().get("/message/read?topic=" + topic).text())
        .as("without keys=true")
        .doesNotContain("José");
  }

  /**
   * The supplied timestamps are from 2001, so the messages would expire if the broker used them.
   */
  @Test
  void suppliedTimestampsReachConsumersAndReadersButExpireNothing() throws Exception {
    TopicDeclaration.of(topic)
        .with("ttl", "1h")
        .withChannel("c")
        .apply(DEFAULTS, address(broker.process().lookupHttp()));
    long old = 1_000_000_000_000_000_000L;
    int count = 1_000; // more runs than fit in one command
    try (Producer producer = Producer.to(tcp())) {
      for (int n = 0; n < count; n++) {
        var unused =
            producer.send(message("" + n).withPartitionKey("k").withTimestampNanos(old - 7L * n));
      }
      producer.publish(message("new").withPartitionKey("k"));
    }
    List<Message> received = new CopyOnWriteArrayList<>();
    try (Consumer consumer =
        Consumer.of(topic, "c")
            .brokers(tcp())
            .settings(DEFAULTS.with("max_in_flight", "3000"))
            .start(
                message -> {
                  received.add(message);
                  if (message.text().equals("5") && message.attempts() == 1) {
                    message.requeueWithoutBackoff(Duration.ZERO);
                  }
                })) {
      Await.until("all are finished", consumer::stats, stats -> stats.finished() > count);
    }
    for (Message each : received) {
      if (each.text().equals("new")) {
        assertThat(each.timestampNanos()).isGreaterThan(old);
      } else {
        assertThat(each.timestampNanos()).isEqualTo(old - 7 * Long.parseLong(each.text()));
      }
    }
    TopicReader reader = new TopicReader(address(broker.process().http()), topic, DEFAULTS);
    int index = MessageId.partition(Long.parseLong(received.get(0).id(), 16));
    TopicReader.Partition partition = reader.partitions().get(index);
    TopicReader.Cursor cursor =
        reader.read(index, partition.firstOffset() + 1, partition.endOffset());
    assertThat(cursor.next().orElseThrow().timestampNanos()).isEqualTo(old - 7);
  }

  @Test
  void manyHandlerThreadsKeepEachKeyInOrderDespiteRequeues() throws Exception {
    int keys = 20;
    int count = 10 * keys;
    TopicDeclaration.of(topic)
        .withChannel("c", Map.of("order-by", "key", "order-on-failure", "block"))
        .apply(DEFAULTS, address(broker.process().lookupHttp()));
    try (Producer producer = Producer.to(tcp())) {
      List<CompletableFuture<?>> sent = new ArrayList<>();
      for (int n = 0; n < count; n++) {
        sent.add(producer.send(message("" + n).withPartitionKey("k" + n % keys)));
      }
      sent.forEach(CompletableFuture::join);
    }
    List<Message> handled = new CopyOnWriteArrayList<>();
    try (Consumer consumer =
        Consumer.of(topic, "c")
            .brokers(tcp())
            .settings(DEFAULTS.with("handler_threads", "8").with("max_in_flight", "100"))
            .start(
                message -> {
                  if (message.attempts() == 1 && Integer.parseInt(message.text()) % 7 == 0) {
                    message.requeueWithoutBackoff(Duration.ZERO);
                  } else {
                    handled.add(message);
                  }
                })) {
      Await.until("all are finished", consumer::stats, stats -> stats.finished() >= count);
    }
    assertThat(handled).map(Message::orderedPartition).containsOnly(OptionalInt.empty());
    for (int key = 0; key < keys; key++) {
      String name = "k" + key;
      assertThat(handled)
          .filteredOn(each -> each.partitionKey().equals(name))
          .map(each -> Integer.parseInt(each.text()))
          .isEqualTo(IntStream.iterate(key, n -> n < count, n -> n + keys).boxed().toList());
    }
  }

  private Publication message(String body) {
    return Publication.of(topic, body.getBytes(UTF_8));
  }

  private String tcp() {
    return address(broker.process().tcp());
  }

  private static String address(InetSocketAddress address) {
    return address.getHostString() + ":" + address.getPort();
  }
}
