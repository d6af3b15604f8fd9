package io.herald.multijvm.suite;

import static org.assertj.core.api.Assertions.assertThat;

import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests settings that throttle a channel or stop its deliveries. */
abstract class ChannelLimitsScenario extends ClientScenario {
  private static final int MESSAGES = 40;

  private void configure(String setting) throws Exception {
    String path = "/channel/config?topic=" + topic + "&channel=c&" + setting;
    assertThat(broker.http().post(path).status()).as(setting).isEqualTo(200);
  }

  private void create() throws Exception {
    broker.http().post("/topic/create?topic=" + topic);
    broker.http().post("/channel/create?topic=" + topic + "&channel=c");
  }

  private void publish() throws Exception {
    List<String> bodies = IntStream.range(0, MESSAGES).mapToObj(n -> "message " + n).toList();
    broker.http().post("/mpub?topic=" + topic, String.join("\n", bodies));
  }

  private void consume(int count) throws Exception {
    try (NsqConnection consumer = broker.connect()) {
      consumer.sub(topic, "c");
      consumer.rdy(count);
      for (int n = 0; n < count; n++) {
        consumer.fin(consumer.delivery().id());
      }
    }
  }

  @Test
  @Tag("long")
  void aRateLimitSlowsConsumersDownAndLosesNothing() throws Exception {
    create();
    for (String limit : List.of("rate-limit=20", "rate-limit=0&rate-limit-bytes=860")) {
      configure(limit); // 43 bytes each, with the frame
      publish();
      long begun = System.nanoTime();
      consume(MESSAGES);
      long millis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - begun);
      assertThat(millis).as(limit).isGreaterThan(1000);
    }
  }

  /** Partition 0 keeps a backlog that it may not deliver, so partition 1 needs the ready count. */
  @Test
  void aPartitionThatCannotDeliverGivesUpItsReadyCount() throws Exception {
    broker.http().post("/topic/create?topic=" + topic + "&partition_num=2");
    broker.http().post("/channel/create?topic=" + topic + "&channel=c");
    configure("order-by=key&order-on-failure=block&max-attempts=1");
    try (NsqConnection client = broker.connect()) {
      client.pub(topic + " key=b", "x".repeat(100_000));
      client.pub(topic + " key=b", "x".repeat(100_000));
      client.sub(topic, "c");
      client.rdy(2);
      client.req(client.delivery().id(), Duration.ZERO);
      for (String key : List.of("a", "c")) {
        assertThat(broker.http().post("/pub?topic=" + topic + "&key=" + key, key).status())
            .isEqualTo(200);
        assertThat(client.delivery().text()).isEqualTo(key);
      }
    }
  }

  /** A partition needs both the channel's tokens and the consumer's only ready count. */
  @Test
  void partitionsThatShareARateLimitAlsoShareAReadyCount() throws Exception {
    broker.http().post("/topic/create?topic=" + topic + "&partition_num=2");
    broker.http().post("/channel/create?topic=" + topic + "&channel=c");
    configure("rate-limit=10");
    List<String> keys = List.of("a", "b", "a", "b", "a", "b");
    try (NsqConnection client = broker.connect()) {
      for (String key : keys) {
        client.pub(topic + " key=" + key, key);
      }
      client.sub(topic, "c");
      client.rdy(1);
      List<String> received = new ArrayList<>();
      while (received.size() < keys.size()) {
        var message = client.delivery();
        received.add(message.text());
        client.fin(message.id());
      }
      assertThat(received).containsExactlyInAnyOrderElementsOf(keys);
    }
  }

  @Test
  void aChannelThatSkipsIsEmptyUntilItDeliversAgain() throws Exception {
    create();
    configure("skip=true");
    publish();
    Await.until(
        "all are skipped",
        () ->
            broker
                .http()
                .get("/topic/describe?topic=" + topic)
                .json()
                .at("/channels/0/lag_messages")
                .asInt(-1),
        depth -> depth == 0);
    configure("skip=false");
    broker.http().post("/pub?topic=" + topic, "next");
    try (NsqConnection consumer = broker.connect()) {
      consumer.sub(topic, "c");
      consumer.rdy(10);
      assertThat(consumer.delivery().text()).isEqualTo("next");
    }
  }
}
