package io.herald.multijvm.suite;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Collections.nCopies;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.client.Producer;
import io.herald.client.Publication;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.protocol.message.MessageId;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The low-priority partition of a topic with {@code when-limited=overflow}. */
abstract class OverflowScenario extends ClientScenario {
  private static final String LOW = "&header.priority=low";

  @BeforeEach
  void createChannel() throws Exception {
    broker.http().change("/topic/create?partition_num=1&topic=" + topic);
    broker.http().change("/channel/create?channel=c&topic=" + topic);
  }

  private void configure(String settings) throws Exception {
    broker.http().change("/topic/config?topic=" + topic + "&" + settings);
  }

  /** Enables the overflow, and waits until the node uses it. Some messages may precede that. */
  private void enable(String settings) throws Exception {
    configure("when-limited=overflow" + settings);
    Await.until("the overflow is used", () -> isOverflow(pub(LOW, "early")), is -> is);
    broker.http().change("/channel/empty?channel=c&topic=" + topic);
  }

  private String pub(String options, String body) throws Exception {
    HttpProbe.Response response = broker.http().post("/pub?topic=" + topic + options, body);
    assertThat(response.status()).as(response.text()).isEqualTo(200);
    return response.header("Herald-Message-Id").orElseThrow();
  }

  private void mpub(String options, String line, int count) throws Exception {
    String lines = (line + "\n").repeat(count);
    assertThat(broker.http().post("/mpub?topic=" + topic + options, lines).text()).isEqualTo("OK");
  }

  private static boolean isOverflow(String id) {
    return MessageId.partition(Long.parseLong(id, 16)) == MessageId.OVERFLOW_PARTITION;
  }

  private JsonNode describe() throws Exception {
    return broker.http().get("/topic/describe?topic=" + topic).json();
  }

  /** The unfinished messages of each partition; the overflow is last. */
  private List<Integer> lags() throws Exception {
    List<Integer> lags = new ArrayList<>();
    describe()
        .path("partitions")
        .forEach(it -> lags.add(it.at("/channels/0/lag_messages").asInt()));
    return lags;
  }

  private static String next(NsqConnection consumer) throws Exception {
    ReceivedMessage message = consumer.delivery();
    consumer.fin(message.id());
    return new String(message.body(), UTF_8);
  }

  @Test
  void theExcessOfOnePublisherIsStoredInTheOverflowAndAllIsDelivered() throws Exception {
    try (NsqConnection consumer = broker.connect();
        NsqConnection flood = broker.connect()) {
      consumer.sub(topic, "c"); // before there is an overflow
      enable("&publish-rate=20&publish-limit-by=header:app");
      for (int n = 0; n < 5; n++) {
        flood.mpub(topic, nCopies(600, "flood".getBytes(UTF_8)));
      }
      assertThat(isOverflow(pub("&header.app=quiet", "quiet"))).isFalse();
      assertThat(lags().get(1)).isGreaterThanOrEqualTo(600);
      configure("when-limited=&publish-rate=");
      consumer.rdy(100);
      List<String> bodies = new ArrayList<>();
      while (bodies.size() < 3001) {
        bodies.add(next(consumer));
      }
      assertThat(bodies).containsOnly("flood", "quiet").containsOnlyOnce("quiet");
    }
    Await.until("priority=low is ignored", () -> isOverflow(pub(LOW, "late")), is -> !is);
  }

  @Test
  void normalMessagesOvertakeTheOverflowEvenWithRdyOne() throws Exception {
    enable("&overflow-share=0");
    mpub(LOW, "low", 5000);
    try (NsqConnection consumer = broker.connect()) {
      consumer.sub(topic, "c");
      consumer.rdy(1);
      assertThat(next(consumer)).isEqualTo("low");
      mpub("", "normal", 30);
      Await.until("a normal message", () -> next(consumer), body -> body.equals("normal"));
      for (int n = 1; n < 30; n++) {
        assertThat(next(consumer)).isEqualTo("normal");
      }
      assertThat(next(consumer)).isEqualTo("low");
    }
  }

  @Test
  void anHttpConsumerGetsNormalMessagesAndTheGuaranteedShare() throws Exception {
    enable("&overflow-share=20");
    mpub(LOW, "low", 1000);
    mpub("", "normal", 1000);
    String receive = "/channel/receive?channel=c&max=10&wait=10s&topic=" + topic;
    Await.until( // a partition that responds late is left out of a response
        "8 normal and 2 low",
        () ->
            broker.http().post(receive).json().findValuesAsText("body").stream().sorted().toList(),
        bodies -> bodies.size() == 10 && bodies.indexOf("normal") == 2);
  }

  @Test
  void aRetryWithAnotherPriorityIsADuplicate() throws Exception {
    enable("");
    String normal = pub("&once=a", "a");
    String low = pub("&once=b" + LOW, "b");
    assertThat(isOverflow(normal)).isFalse();
    assertThat(isOverflow(low)).isTrue();
    assertThat(pub("&once=a" + LOW, "a")).isEqualTo(normal);
    assertThat(pub("&once=b", "b")).isEqualTo(low);
    configure("when-limited=");
    assertThat(pub("&once=b", "b")).isEqualTo(low);
    assertThat(lags()).containsExactly(1, 1);
  }

  @Test
  void theJavaProducerKeepsPrioritiesApart() throws Exception {
    enable("");
    InetSocketAddress tcp = broker.process().tcp();
    try (Producer producer = Producer.to(tcp.getHostString() + ":" + tcp.getPort())) {
      Publication normal = Publication.of(topic, "m".getBytes(UTF_8));
      Publication low = normal.withHeader("priority", "low");
      IntStream.range(0, 100)
          .mapToObj(n -> producer.send(n % 20 < 5 ? normal : low))
          .toList()
          .forEach(CompletableFuture::join);
    }
    assertThat(lags()).containsExactly(25, 75);
  }

  @Test
  void aFullOverflowDoesNotAffectNormalMessages() throws Exception {
    enable("&overflow-limit-bytes=1MiB");
    pub("", "normal");
    String body = "x".repeat(100_000);
    HttpProbe.Response rejected =
        Await.until(
            "the overflow is full",
            () -> broker.http().post("/pub?topic=" + topic + LOW, body),
            response -> response.status() == 503);
    assertThat(rejected.text()).contains("partition 1024 has", "overflow-limit-bytes");
    pub("&once=a", "normal");
    configure("overflow-when-full=drop-oldest&confirm=true");
    for (int n = 0; n < 10; n++) {
      pub(LOW, body);
    }
    Await.until("some are dropped", this::describe, it -> it.at("/channels/0/dropped").asInt() > 0);
    assertThat(lags().get(0)).isEqualTo(2);
  }

  @Test
  void theOverflowIsNotOneOfTheTopicsPartitions() throws Exception {
    broker.http().change("/channel/pause?channel=c&topic=" + topic);
    enable("");
    assertThat(describe().at("/partitions/1/channels/0/paused").asBoolean()).isTrue();
    broker.http().change("/topic/partition/expand?partition_num=2&topic=" + topic);
    for (int n = 0; n < 6; n++) {
      assertThat(isOverflow(pub("&key=" + n, "m"))).isFalse();
      assertThat(isOverflow(pub("", "m"))).isFalse();
    }
    assertThat(describe().path("partitions").findValuesAsText("partition"))
        .containsExactly("0", "1", "1024");
    broker.http().change("/topic/delete?topic=" + topic);
  }

  @Test
  void orderAndOverflowExcludeEachOther() throws Exception {
    String orderBy = "/channel/config?channel=c&topic=" + topic + "&order-by=";
    String overflow = "/topic/config?when-limited=overflow&topic=";
    broker.http().change(orderBy + "key");
    assertThat(broker.http().post(overflow + topic).text()).contains("channel c has order-by");
    broker.http().change(orderBy);
    configure("when-limited=overflow");
    assertThat(broker.http().post(orderBy + "key").text()).contains("cannot have order-by");
    String ordered = broker.topic();
    broker.http().change("/topic/create?ordered=true&topic=" + ordered);
    assertThat(broker.http().post(overflow + ordered).text()).contains("an ordered topic cannot");
  }
}
