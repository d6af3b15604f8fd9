package io.herald.multijvm;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.mapping;
import static java.util.stream.Collectors.toList;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.client.Consumer;
import io.herald.client.Message;
import io.herald.testkit.Await;
import io.herald.testkit.FreePort;
import io.herald.testkit.NsqConnection;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * A copy to another broker is complete despite crashes, and has no duplicates with {@code
 * --idempotent}.
 */
@Tag("long")
class PipeToTopicTest {
  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final String COPY = "copy";
  private static final int LARGEST = 1_000;

  @Test
  void everyMessageIsCopiedOnceDespiteCrashes() throws Exception {
    PipeSource source = new PipeSource(BROKER);
    Path data = WorkDirectory.create();
    String address = FreePort.address();
    LaunchOptions options =
        LaunchOptions.defaults()
            .withDataPath(data)
            .with("--tcp-address", address)
            .with("--max-msg-size", Integer.toString(LARGEST));
    List<String> words = new ArrayList<>(source.words());
    words.addAll(List.of("to", "topic", COPY, "--idempotent", "--nsqd-tcp-address=" + address));
    BrokerProcess copy = BrokerProcess.start(options);
    try (PipeProcess pipe = new PipeProcess(words)) {
      source.publish(0.2);
      source.awaitProgress();
      pipe.kill9();
      pipe.restart();
      source.publish(0.2);
      source.awaitProgress();
      copy.kill9();
      source.publish(0.2);
      source.publish(new byte[LARGEST + 1]);
      copy = BrokerProcess.start(options);
      source.awaitProgress();
      copy.pause();
      source.publish(0.2);
      Await.pass(Duration.ofSeconds(2));
      pipe.kill9();
      copy.resume();
      pipe.restart();
      source.publish(1);
      source.awaitEmpty(pipe);
      assertThat(pipe.stop()).isZero();
      check(copy, address);
    } finally {
      copy.close();
      WorkDirectory.delete(data);
    }
    assertThat(source.dead()).isEqualTo(1);
  }

  /** Half of the messages have a key, and the others only the order of their partition. */
  @Test
  @HeraldOnly("has no partitions")
  void keysAndTheOrderOfPartitionsSurviveTheCopy() throws Exception {
    String from = BROKER.topic();
    String to = BROKER.topic();
    for (String topic : List.of(from, to)) {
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
          publisher.pub(hasKey ? from + " key=" + key : from, body);
          expected.computeIfAbsent(key, any -> new ArrayList<>()).add(body);
        }
      }
    }
    String address = "127.0.0.1:" + BROKER.process().tcp().getPort();
    String flag = "--nsqd-tcp-address=" + address;
    Queue<Message> copies = new ConcurrentLinkedQueue<>();
    try (PipeProcess pipe =
            new PipeProcess(List.of("from", "topic", from, flag, "to", "topic", to, flag));
        Consumer consumer = Consumer.of(to, "pipe").brokers(address).start(copies::add)) {
      Await.until(() -> consumer.stats() + pipe.logTail(), LIMIT, () -> copies.size() >= 200);
    }
    Map<String, List<String>> byKey =
        copies.stream()
            .collect(groupingBy(Message::partitionKey, mapping(Message::text, toList())));
    assertThat(byKey).isEqualTo(expected);
    assertThat(
            copies.stream()
                .filter(copy -> copy.partitionKey().startsWith("partition-"))
                .map(Message::orderedPartition)
                .distinct())
        .hasSize(4);
  }

  private static void check(BrokerProcess copy, String address) throws Exception {
    Queue<String> received = new ConcurrentLinkedQueue<>();
    HttpProbe http = new HttpProbe(copy.http());
    try (Consumer consumer =
        Consumer.of(COPY, "readers")
            .brokers(address)
            .start(message -> received.add(message.text()))) {
      Await.until(
          () -> received.size() + " have come; " + consumer.stats(),
          LIMIT,
          () ->
              received.size() >= PipeSource.MESSAGES
                  && http.channelStats(COPY, "readers").path("depth").asInt() == 0);
    }
    PipeSource.check("the copy", received);
    if (!BrokerProcess.isNsqd()) {
      assertThat(received).hasSize(PipeSource.MESSAGES);
    }
  }
}
