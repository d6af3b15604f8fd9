package io.herald.multijvm.suite;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.herald.multijvm.harness.Expect;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.testkit.CommandBytes;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** POST /pub and POST /mpub (nsq-facts 3). */
abstract class HttpPublishScenario extends ClientScenario {
  private static final int MAX_MESSAGE = 1024 * 1024;
  private static final int MAX_BODY = 5 * 1024 * 1024;

  @Test
  void aBodyIsPublishedUnchanged() throws Exception {
    accepts(broker.http().post("/pub?topic=" + topic, "line\nand \0 more\r\n"));
    assertThat(consume(topic, 1)).containsExactly("line\nand \0 more\r\n");
  }

  @ParameterizedTest
  @CsvSource({
    "'/pub', x, 400, MISSING_ARG_TOPIC",
    "'/pub?topic=a%20b', x, 400, INVALID_TOPIC",
    "'/pub?topic=', x, 400, INVALID_TOPIC",
    "'/pub?topic=a%20b', '', 400, MSG_EMPTY",
    "'/pub', '', 400, MSG_EMPTY",
    "'/pub?topic=t&defer=x', x, 400, INVALID_DEFER",
    "'/pub?topic=t&defer=', x, 400, INVALID_DEFER",
    "'/pub?topic=t&defer=-1', x, 400, INVALID_DEFER",
    "'/pub?topic=t&defer=99999999999', x, 400, INVALID_DEFER",
    "'/mpub', x, 400, MISSING_ARG_TOPIC",
    "'/mpub?topic=a%20b', x, 400, INVALID_TOPIC"
  })
  void invalidArgumentsAreRejected(String path, String body, int status, String message)
      throws Exception {
    rejects(broker.http().post(path, body), status, message);
  }

  @Test
  void sizesAreLimitedBeforeTheTopicIsRead() throws Exception {
    HttpProbe http = broker.http();
    accepts(http.post("/pub?topic=" + broker.topic(), new byte[MAX_MESSAGE]));
    rejects(http.post("/pub?topic=a%20b", new byte[MAX_MESSAGE + 1]), 413, "MSG_TOO_BIG");
    rejects(http.post("/mpub?topic=a%20b", new byte[MAX_BODY + 1]), 413, "BODY_TOO_BIG");
    rejects(
        http.post("/mpub?topic=" + broker.topic(), new byte[MAX_MESSAGE + 1]), 413, "MSG_TOO_BIG");
  }

  @Test
  @HeraldOnly("ignores Content-Encoding")
  void aCompressedBatchIsDeliveredDecompressed() throws Exception {
    ByteArrayOutputStream body = new ByteArrayOutputStream();
    try (GZIPOutputStream gzip = new GZIPOutputStream(body)) {
      gzip.write("one\ntwo\n".getBytes(UTF_8));
    }
    accepts(broker.http().postGzip("/mpub?topic=" + topic, body.toByteArray()));
    assertThat(consume(topic, 2)).containsExactlyInAnyOrder("one", "two");
  }

  @Test
  void aDeferredMessageIsNotEarly() throws Exception {
    try (NsqConnection consumer = broker.connect()) {
      consumer.sub(topic, "channel");
      consumer.rdy(1);
      long start = System.nanoTime();
      accepts(broker.http().post("/pub?topic=" + topic + "&defer=600", "later"));
      assertThat(consumer.delivery().text()).isEqualTo("later");
      assertThat(System.nanoTime() - start).isGreaterThan(599_000_000L); // millisecond resolution
    }
  }

  @Test
  void aTextBatchIsSplitAtLineFeedsOnlyAndSkipsEmptyLines() throws Exception {
    accepts(broker.http().post("/mpub?topic=" + topic, "one\n\n\ntwo\r\nthree \n four"));
    assertThat(consume(topic, 4)).containsExactlyInAnyOrder("one", "two\r", "three ", " four");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "\n", "\n\n\n"})
  void aTextBatchMayBeEmpty(String body) throws Exception {
    broker.http().post("/topic/create?topic=" + topic);
    accepts(broker.http().post("/mpub?topic=" + topic, body));
    assertThat(broker.http().topicStats(topic).path("message_count").asInt()).isZero();
  }

  @Test
  void aTextBatchWithOneLineTooLongPublishesNothing() throws Exception {
    broker.http().post("/topic/create?topic=" + topic);
    String body = "good\n" + "x".repeat(MAX_MESSAGE + 1) + "\ngood";
    rejects(broker.http().post("/mpub?topic=" + topic, body), 413, "MSG_TOO_BIG");
    assertThat(broker.http().topicStats(topic).path("message_count").asInt()).isZero();
  }

  @ParameterizedTest
  @ValueSource(strings = {"true", "1", "yes", ""})
  void aBinaryBatchIsCountedAndSized(String binary) throws Exception {
    byte[] batch = CommandBytes.batch(List.of("a\nb".getBytes(UTF_8), "c".getBytes(UTF_8)));
    accepts(broker.http().post("/mpub?topic=" + topic + "&binary=" + binary, batch));
    assertThat(consume(topic, 2)).containsExactlyInAnyOrder("a\nb", "c");
  }

  @ParameterizedTest
  @ValueSource(strings = {"false", "0"})
  void aBatchIsTextUnlessBinaryIsRequested(String binary) throws Exception {
    accepts(broker.http().post("/mpub?topic=" + topic + "&binary=" + binary, "a\nb"));
    assertThat(consume(topic, 2)).containsExactlyInAnyOrder("a", "b");
  }

  @ParameterizedTest
  @CsvSource({
    "'0', BAD_BODY",
    "'-1', BAD_BODY",
    "'1048576', BAD_BODY",
    "'1', BAD_MESSAGE",
    "'1 0', BAD_MESSAGE",
    "'1 -1', BAD_MESSAGE",
    "'1 1048577', BAD_MESSAGE",
    "'1 5 0', BAD_MESSAGE"
  })
  void aMalformedBinaryBatchIsRejected(String ints, String message) throws Exception {
    ByteBuffer body = ByteBuffer.allocate(4 * ints.split(" ", -1).length);
    for (String number : ints.split(" ", -1)) {
      body.putInt(Integer.parseInt(number));
    }
    String path = "/mpub?binary=true&topic=" + broker.topic();
    rejects(broker.http().post(path, body.array()), 413, message);
  }

  private List<String> consume(String topic, int count) throws Exception {
    List<String> bodies = new ArrayList<>();
    try (NsqConnection consumer = broker.connect()) {
      consumer.sub(topic, "channel");
      consumer.rdy(count);
      for (int i = 0; i < count; i++) {
        ReceivedMessage delivery = consumer.delivery();
        bodies.add(delivery.text());
        consumer.fin(delivery.id());
      }
      Expect.open(consumer);
    }
    assertThat(broker.http().topicStats(topic).path("message_count").asInt()).isEqualTo(count);
    return bodies;
  }

  private static void accepts(HttpProbe.Response answer) {
    assertThat(answer.text()).isEqualTo("OK");
    assertThat(answer.status()).isEqualTo(200);
    assertThat(answer.header("X-NSQ-Content-Type")).contains("nsq; version=1.0");
  }

  private static void rejects(HttpProbe.Response answer, int status, String message) {
    assertThat(answer.text()).isEqualTo("{\"message\":\"" + message + "\"}");
    assertThat(answer.status()).isEqualTo(status);
  }
}
