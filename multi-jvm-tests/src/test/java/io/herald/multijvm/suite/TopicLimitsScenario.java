package io.herald.multijvm.suite;

import static java.util.Collections.nCopies;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Retention and size limits of a topic; {@code RetentionScenario} checks the store itself. */
abstract class TopicLimitsScenario extends ClientScenario {
  private static final int BODY_BYTES = 10_000;
  private static final int BATCH = 10;

  @BeforeEach
  void createChannel() throws Exception {
    broker.http().change("/topic/create?topic=" + topic);
    broker.http().change("/channel/create?topic=" + topic + "&channel=c");
  }

  private void configure(String settings) throws Exception {
    broker.http().change("/topic/config?topic=" + topic + "&" + settings);
  }

  private void publish(int count) throws Exception {
    try (NsqConnection producer = broker.connect()) {
      for (int sent = 0; sent < count; sent += BATCH) {
        producer.mpub(topic, nCopies(BATCH, new byte[BODY_BYTES]));
      }
    }
  }

  private JsonNode describe() throws Exception {
    return broker.http().get("/topic/describe?topic=" + topic).json();
  }

  @Test
  void finishedMessagesAreDeletedAfterTheRetentionAge() throws Exception {
    publish(300);
    try (NsqConnection consumer = broker.connect()) {
      consumer.sub(topic, "c");
      consumer.rdy(100);
      for (int n = 0; n < 300; n++) {
        consumer.fin(consumer.delivery().id());
      }
      Await.until(
          "all are finished",
          this::describe,
          seen -> seen.at("/channels/0/lag_messages").asInt(-1) == 0);
    }
    assertThat(describe().path("bytes").asLong()).isGreaterThan(300L * BODY_BYTES);
    configure("retention-age=0s");
    Await.until(
        "segments are deleted", this::describe, seen -> seen.path("bytes").asLong() < 1 << 20);
  }

  @Test
  void aFullTopicRejectsPublishesUntilItsLimitIsRaised() throws Exception {
    configure("limit-bytes=1MiB");
    String full =
        "topic " + topic + " is full: partition 0 has [0-9]+ bytes, its limit-bytes is 1048576";
    assertThatThrownBy(() -> publish(500)).hasMessageMatching("E_MPUB_FAILED " + full);
    HttpProbe.Response rejected = broker.http().post("/pub?topic=" + topic, "one more");
    assertThat(rejected.status()).isEqualTo(503);
    assertThat(rejected.json().path("message").asText()).matches(".*" + full);
    configure("limit-bytes=1GiB");
    publish(BATCH);
  }

  /** Publishes are retried, because space is freed only after the FINs have been stored. */
  @Test
  @Tag("long")
  void aDeferredMessageDoesNotKeepATopicFull() throws Exception {
    configure("limit-bytes=2MiB");
    byte[] body = new byte[60_000];
    String later =
        broker
            .http()
            .post("/pub?defer=86400000&topic=" + topic, "later")
            .header("Herald-Message-Id")
            .orElseThrow();
    try (NsqConnection consumer = broker.connect()) {
      consumer.sub(topic, "c");
      consumer.rdy(10);
      for (int n = 0; n < 100; n++) {
        Await.until(
            "message " + n + " is stored",
            () -> broker.http().post("/pub?topic=" + topic, body),
            answer -> answer.status() == 200);
        consumer.fin(consumer.delivery().id());
      }
    }
    assertThat(describe().path("bytes").asLong()).isLessThan(3 << 20);
    assertThat(broker.http().get("/message/trace?topic=" + topic + "&id=" + later).text())
        .contains("deferred", "later");
  }

  /** It fills --max-body-size; as frames, its messages take 6.4 MiB. */
  @Test
  void theLargestMpubIsStored() throws Exception {
    int count = ((5 << 20) - 4) / (4 + 100);
    try (NsqConnection producer = broker.connect()) {
      producer.mpub(topic, nCopies(count, new byte[100]));
    }
    assertThat(describe().at("/channels/0/lag_messages").asInt()).isEqualTo(count);
  }

  /** With frame headers and due times, its messages take 30 MB. */
  @Test
  void aDeferredMpubOfManySmallMessagesIsStored() throws Exception {
    int count = 560_000;
    HttpProbe.Response answer =
        broker.http().post("/mpub?defer=1&topic=" + topic, "abc\n".repeat(count));
    assertThat(answer.text()).isEqualTo("OK");
    try (NsqConnection consumer = broker.connect()) {
      consumer.sub(topic, "c");
      consumer.rdy(1);
      assertThat(consumer.delivery().body()).asString().isEqualTo("abc");
    }
    broker.http().change("/topic/delete?topic=" + topic);
  }

  @Test
  void aFullTopicMayDropItsOldestMessages() throws Exception {
    configure("limit-bytes=2MiB&when-full=drop-oldest");
    publish(500);
    Await.until(
        "every message is dropped or waits",
        this::describe,
        seen ->
            seen.path("bytes").asLong() < 3 << 20
                && seen.at("/channels/0/dropped").asInt() > 0
                && seen.at("/channels/0/dropped").asInt()
                        + seen.at("/channels/0/lag_messages").asInt()
                    == 500);
  }
}
