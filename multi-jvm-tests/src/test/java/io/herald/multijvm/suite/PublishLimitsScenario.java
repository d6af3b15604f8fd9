package io.herald.multijvm.suite;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.testkit.Await;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.Frame;
import io.herald.testkit.NsqConnection;
import java.nio.ByteBuffer;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests publish-rate and when-limited. The limit is one message per second, so that one large
 * publish exhausts it for longer than any test takes.
 */
abstract class PublishLimitsScenario extends ClientScenario {
  private static final int FLOOD = 2000;

  /** Returns once the node applies the limit. */
  private void limit(String settings) throws Exception {
    broker.http().change("/topic/create?topic=" + topic);
    broker.http().change("/topic/config?topic=" + topic + "&publish-rate=1&" + settings);
    Await.until("the node has the limit", () -> !counts(broker.http()).isMissingNode());
  }

  private JsonNode counts(HttpProbe node) throws Exception {
    return node.get("/stats?format=json&topic=" + topic).json().at("/publish_limits/0");
  }

  private NsqConnection connect(String identity) throws Exception {
    NsqConnection connection = broker.connect();
    connection.identify(identity);
    return connection;
  }

  private void flood(NsqConnection connection) throws Exception {
    connection.mpub(topic, Collections.nCopies(FLOOD, "line".getBytes(UTF_8)));
  }

  private void send(NsqConnection connection) throws Exception {
    connection.send(CommandBytes.pub(topic, "one more".getBytes(UTF_8)));
  }

  @Test
  void waitDelaysTheOkAndHttpGets429UntilTheLimitIsRemoved() throws Exception {
    limit("when-limited=wait");
    try (NsqConnection publisher = broker.connect()) {
      flood(publisher);
      send(publisher);
      Await.until("it is delayed", () -> counts(broker.http()).path("delayed_count").asInt() == 1);
      for (String path : new String[] {"/pub?topic=", "/mpub?topic=", "/pub?defer=1&topic="}) {
        HttpProbe.Response rejected = broker.http().post(path + topic, "line");
        assertThat(rejected.status()).as(path).isEqualTo(429);
        assertThat(rejected.response().headers().firstValueAsLong("Retry-After").orElse(0))
            .isBetween(FLOOD / 2L, 2L * FLOOD);
      }
      assertThat(broker.http().get("/metrics?topic=" + topic).text())
          .contains("herald_topic_limit_delayed_messages_total{topic=\"" + topic + "\"} 1\n")
          .contains("herald_topic_limit_rejected_messages_total{topic=\"" + topic + "\"} 3\n");
      broker.http().change("/topic/config?topic=" + topic + "&publish-rate=");
      assertThat(publisher.reply().text()).isEqualTo("OK");
    }
    assertThat(broker.http().get("/topic/describe?topic=" + topic).json().path("messages").asInt())
        .isEqualTo(FLOOD + 1);
  }

  @Test
  void delayedPublishesAreDiscardedWhenTheInputEnds() throws Exception {
    limit("when-limited=wait");
    try (NsqConnection publisher = broker.connect()) {
      flood(publisher);
      send(publisher);
      Await.until("it is delayed", () -> counts(broker.http()).path("delayed_count").asInt() == 1);
      send(publisher);
      publisher.shutdownOutput();
      Frame reply = publisher.read();
      while (reply.isHeartbeat()) {
        reply = publisher.read();
      }
      assertThat(reply.text()).startsWith("E_PUB_FAILED the client closed its connection");
    }
    assertThat(broker.http().get("/topic/describe?topic=" + topic).json().path("messages").asInt())
        .isEqualTo(FLOOD);
  }

  @Test
  @Tag("long")
  void aDelayedPublisherGetsHeartbeatsAndIsNotDisconnected() throws Exception {
    limit("when-limited=wait");
    try (NsqConnection publisher = broker.connect()) {
      flood(publisher);
      // One write, so that the short interval applies only while the publish is delayed.
      byte[] identify = CommandBytes.identify("{\"heartbeat_interval\":1000}");
      byte[] pub = CommandBytes.pub(topic, "held".getBytes(UTF_8));
      publisher.send(
          ByteBuffer.allocate(identify.length + pub.length).put(identify).put(pub).array());
      assertThat(publisher.read().text()).isEqualTo("OK");
      for (int beat = 0; beat < 3; beat++) {
        assertThat(publisher.read().text()).isEqualTo("_heartbeat_");
        publisher.nop();
      }
    }
  }

  @Test
  void rejectAffectsOnlyTheLoudPublisherEvenAfterItReconnects() throws Exception {
    limit("when-limited=reject&publish-limit-by=publisher");
    try (NsqConnection loud = connect("{\"client_id\":\"loud\"}")) {
      flood(loud);
    }
    try (NsqConnection loud = connect("{\"client_id\":\"loud\"}");
        NsqConnection quiet = connect("{\"client_id\":\"quiet\"}")) {
      send(loud);
      assertThat(loud.reply().text())
          .startsWith(
              "E_PUB_FAILED topic " + topic + " is over its publish limit (publish-rate=1,");
      quiet.pub(topic, "fine");
    }
    assertThat(broker.http().post("/pub?topic=" + topic, "fine").status()).isEqualTo(200);
  }

  @ParameterizedTest
  @ValueSource(strings = {"wait", "reject", "overflow"})
  void quietPublishersDoNotPayForAnothersBatch(String action) throws Exception {
    limit("when-limited=" + action);
    try (NsqConnection loud = connect("{\"client_id\":\"loud\"}");
        NsqConnection quiet = connect("{\"client_id\":\"quiet\"}")) {
      flood(loud);
      quiet.pub(topic, "fine");
    }
    assertThat(broker.http().post("/pub?topic=" + topic, "fine").status()).isEqualTo(200);
    assertThat(counts(broker.http()).path("delayed_count").asInt()).isZero();
    assertThat(counts(broker.http()).path("overflowed_count").asInt()).isZero();
  }

  @Test
  void aHeaderValueHasOneLimitOverTcpAndHttp() throws Exception {
    limit("when-limited=reject&publish-limit-by=header:tenant");
    String path = "/mpub?topic=" + topic + "&header.tenant=";
    assertThat(broker.http().post(path + "a", "line\n".repeat(FLOOD)).status()).isEqualTo(200);
    assertThat(broker.http().post(path + "b", "line").status()).isEqualTo(200);
    try (NsqConnection publisher = broker.connect()) {
      publisher.send("PUB " + topic + " header.tenant=a\n\0\0\0\1x");
      assertThat(publisher.reply().text()).contains("publish-limit-by=header:tenant");
    }
  }

  @Test
  void deadLettersAndRedrivesAreNotLimited() throws Exception {
    limit("when-limited=reject");
    String channel = "?topic=" + topic + "&channel=c";
    broker.http().change("/channel/create" + channel);
    broker.http().change("/topic/create?topic=" + topic + ".c.dead");
    broker.http().change("/topic/config?topic=" + topic + ".c.dead&publish-byte-rate=1");
    try (NsqConnection client = broker.connect()) {
      flood(client);
      client.sub(topic, "c");
      client.rdy(2);
      String[] ids = {client.delivery().id(), client.delivery().id()};
      for (int n = 0; n < ids.length; n++) {
        client.send("REQ " + ids[n] + " 0 dead=bad\n");
        awaitChannel("c", "/dead_lettered_count", n + 1);
      }
    }
    assertThat(broker.http().post("/channel/redrive" + channel).status()).isEqualTo(200);
    assertThat(broker.http().get("/topic/describe?topic=" + topic).json().path("messages").asInt())
        .isEqualTo(FLOOD + 2);
  }

  @Test
  void theBusiestPublishersOfATopicWithoutALimitAreListed() throws Exception {
    broker.http().change("/topic/create?topic=" + topic);
    try (NsqConnection loud = connect("{\"client_id\":\"loud\"}")) {
      Await.until(
          "both are listed, because a stalled test could outlast the window",
          () -> {
            flood(loud);
            broker.http().post("/pub?topic=" + topic, "line");
            return broker.http().get("/topic/publishers?topic=" + topic).json();
          },
          listed -> listed.findValuesAsText("publisher").equals(List.of("loud", "127.0.0.1")));
    }
    broker.http().post("/pub?header.herald-publisher=behind-proxy&topic=" + topic, "line");
    JsonNode named = broker.http().get("/topic/publishers?topic=" + topic).json();
    assertThat(named.findValuesAsText("publisher")).contains("behind-proxy");
    assertThat(broker.http().get("/topic/publishers?topic=no-such-topic").status()).isEqualTo(404);
  }
}
