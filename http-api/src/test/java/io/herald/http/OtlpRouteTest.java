package io.herald.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.UnknownFieldSet;
import io.herald.broker.limit.PublishTraffic;
import io.herald.broker.request.BrokerException;
import io.herald.config.Endpoint;
import io.herald.config.TopicSettings;
import io.herald.http.HttpProbe.Reply;
import io.herald.http.response.HeraldJson;
import io.herald.protocol.name.TopicName;
import io.herald.protocol.otlp.LogEntry;
import io.herald.protocol.otlp.OtlpEncoding;
import io.herald.testkit.Await;
import io.opentelemetry.proto.collector.logs.v1.ExportLogsPartialSuccess;
import io.opentelemetry.proto.collector.logs.v1.ExportLogsServiceResponse;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The status codes and response bodies of OTLP/HTTP. */
class OtlpRouteTest {
  private static final String JSON = "Content-Type: application/json; charset=utf-8";
  private static final String PROTOBUF = "Content-Type: application/x-protobuf";
  private static final String PATH = "/v1/logs";
  private static final String OWN = PATH + "?topic=own";

  private static Callers callers;
  private static TestNode node;

  @BeforeAll
  static void start(@TempDir Path directory) {
    callers =
        new Callers(directory)
            .token("shop", "publish", "own", "second")
            .token("till", "publish", "own")
            .token("monitor", "read")
            .write();
    node = TestNode.start(callers.flags());
  }

  @AfterAll
  static void stop() {
    node.close();
  }

  @BeforeEach
  void reset() {
    node.broker.publishes.clear();
    node.broker.rejectPublish = null;
    node.broker.publishesBeforeRejection = 0;
  }

  private static Reply post(String target, byte[] body, String... headers) {
    return node.probe()
        .send(
            "POST",
            target,
            body,
            Stream.concat(Stream.of(headers), Stream.of(callers.header("shop")))
                .toArray(String[]::new));
  }

  /** A request with the same records for each service. */
  private static byte[] request(List<String> bodies, String... services) {
    List<LogEntry> entries = new ArrayList<>();
    for (String service : services) {
      bodies.forEach(body -> entries.add(LogEntry.of(body.getBytes(UTF_8), service, 0, Map.of())));
    }
    return LogEntry.request(entries);
  }

  /** The HTTP status, and the message of the google.rpc.Status. */
  private static String status(Reply reply, OtlpEncoding encoding) throws IOException {
    assertThat(reply.headers()).containsEntry("content-type", encoding.mediaType());
    return reply.code()
        + " "
        + (encoding == OtlpEncoding.JSON
            ? HeraldJson.MAPPER.readTree(reply.body()).get("message").asText()
            : UnknownFieldSet.parseFrom(reply.body())
                .getField(2)
                .getLengthDelimitedList()
                .get(0)
                .toStringUtf8());
  }

  @Test
  void anEmptyRequestSucceedsInItsEncoding() {
    Reply binary = post(OWN, new byte[0], PROTOBUF);
    Reply json = post(OWN, "{}".getBytes(UTF_8), JSON);

    assertThat(binary.code() + binary.text()).isEqualTo("200");
    assertThat(binary.headers()).containsEntry("content-type", "application/x-protobuf");
    assertThat(json.code() + json.text()).isEqualTo("200{}");
    assertThat(json.headers()).containsEntry("content-type", "application/json");
    assertThat(node.broker.publishes).isEmpty();
  }

  @Test
  void theHeaderNamesTheTopicUnlessTheQueryDoes() {
    post(PATH, request(List.of("x"), "a", ""), PROTOBUF, "Herald-Topic: second");
    post(OWN, request(List.of("x"), "b"), PROTOBUF, "Herald-Topic: second");

    assertThat(node.broker.publishes)
        .map(it -> it.topic() + "/" + it.key() + "/" + it.metadata().publisherName())
        .containsExactly("second/a/a", "second//127.0.0.1", "own/b/b");
  }

  @ParameterizedTest
  @EnumSource
  void everyErrorIsAStatusInTheEncodingOfTheRequest(OtlpEncoding encoding) throws IOException {
    String type = "Content-Type: " + encoding.mediaType();
    byte[] bad = "{bad".getBytes(UTF_8);
    HttpProbe plain =
        new HttpProbe(
            node.server
                .bind(new Endpoint("127.0.0.1", 0), node.routes.routes().requiringTls(() -> 1))
                .toCompletableFuture()
                .join()
                .port());
    Map<String, Reply> replies =
        Map.of(
            "400 BAD_BODY", post(OWN, bad, type),
            "400 BAD_ENCODING", post(OWN, bad, type, "Content-Encoding: gzip"),
            "400 INVALID_ARG", post(OWN + "&once=1", bad, type),
            "401 UNAUTHORIZED", node.probe().send("POST", OWN, bad, type),
            "403 FORBIDDEN", post(PATH, bad, type, "Herald-Topic: other"),
            "403 TLS_REQUIRED", plain.send("POST", OWN, bad, type),
            "404 NOT_FOUND", post("/v1/traces", bad, type),
            "405 METHOD_NOT_ALLOWED",
                node.probe().send("PUT", OWN, bad, type, callers.header("shop")),
            "413 BODY_TOO_BIG", post(OWN, new byte[(20 << 20) + 1], type),
            "415 UNSUPPORTED_ENCODING", post(OWN, bad, type, "Content-Encoding: br"));

    for (Map.Entry<String, Reply> each : replies.entrySet()) {
      assertThat(status(each.getValue(), encoding)).startsWith(each.getKey() + ": ");
    }
    assertThat(status(post(OWN, bad), OtlpEncoding.JSON)).startsWith("415 UNSUPPORTED_MEDIA_TYPE");
  }

  @ParameterizedTest
  @EnumSource
  void everyFailureOfTheBrokerIsRetryableAndHidesPaths(BrokerException.Reason reason)
      throws IOException {
    node.broker.rejectPublish =
        new BrokerException(reason, "cannot write /var/secret/log " + "x".repeat(200));

    Reply reply = post(OWN, request(List.of("x"), "a"), PROTOBUF);

    assertThat(status(reply, OtlpEncoding.PROTOBUF))
        .matches("50[34] \\w+: service a: .*")
        .doesNotContain("secret");
  }

  @Test
  void aRetryStoresOnlyTheRestButARepeatedRequestIsStoredAgain() {
    List<String> bodies = Stream.of("1", "2", "3").map(each -> each.repeat(600_000)).toList();
    byte[] request = request(bodies, "a");
    node.broker.rejectPublish = BrokerException.notStored("the disk is full");
    node.broker.publishesBeforeRejection = 1;
    assertThat(post(OWN, request, PROTOBUF).code()).isEqualTo(503);
    assertThat(post(OWN, request, PROTOBUF).text()).contains("Other records");

    node.broker.rejectPublish = null;
    for (String target : List.of(PATH + "?topic=second", OWN, OWN)) {
      assertThat(post(target, request, PROTOBUF).code()).isEqualTo(200);
    }

    assertThat(node.broker.publishes)
        .map(it -> it.topic() + " " + it.bodies().size())
        .containsExactly("own 2", "second 2", "second 1", "own 1", "own 2", "own 1");
  }

  @Test
  void nothingIsSkippedForAnotherSenderOrARecreatedTopic() {
    TopicName own = new TopicName("own");
    PublishTraffic traffic = node.broker.stats().traffic();
    traffic.opened(own, TopicSettings.DEFAULTS);
    byte[] request = request(List.of("x"), "a", "b");
    node.broker.rejectPublish = BrokerException.notStored("the disk is full");
    node.broker.publishesBeforeRejection = 1;
    assertThat(post(OWN, request, PROTOBUF).code()).isEqualTo(503);
    node.broker.rejectPublish = null;

    node.probe().send("POST", OWN, request, PROTOBUF, callers.header("till"));
    traffic.closed(own);
    traffic.opened(own, TopicSettings.DEFAULTS);
    post(OWN, request, PROTOBUF);

    assertThat(node.broker.publishes)
        .map(MemoryBroker.Publish::key)
        .containsExactly("a", "a", "b", "a", "b");
  }

  @Test
  void anOversizedRecordIsAPartialSuccessAndIsCounted() throws Exception {
    byte[] request = request(List.of("before", "x".repeat(1 << 20), "after"), "a");

    Reply reply = post(PATH, request, PROTOBUF, "Herald-Topic: second");

    assertThat(reply.code()).isEqualTo(200);
    ExportLogsPartialSuccess partial =
        ExportLogsServiceResponse.parseFrom(reply.body()).getPartialSuccess();
    assertThat(partial.getRejectedLogRecords()).isOne();
    assertThat(partial.getErrorMessage()).contains("--max-msg-size");
    assertThat(node.broker.publishes.get(0).bodies()).hasSize(2);
    Await.until(
        "it is counted",
        () -> node.probe().send("GET", "/metrics", new byte[0], callers.header("monitor")).text(),
        page -> page.contains("reason=\"too_large\",topic=\"second\"} 1"));
  }

  @Test
  void aBodyOfAnotherShapeGetsAWarningAndIsCounted() throws Exception {
    Reply reply = post(PATH, "{\"message\":1}".getBytes(UTF_8), JSON, "Herald-Topic: second");

    assertThat(reply.code() + reply.text()).startsWith("200").contains("ignored content");
    Await.until(
        "it is counted",
        () -> node.probe().send("GET", "/metrics", new byte[0], callers.header("monitor")).text(),
        page -> page.contains("reason=\"invalid\",topic=\"second\"} 1"));
  }

  @Test
  void aBatchAboveTheLimitOfNsqIsStoredInOrder() {
    List<String> bodies =
        IntStream.range(0, 8192).mapToObj(n -> n + " " + "x".repeat(700)).toList();

    assertThat(post(OWN, request(bodies, "a"), PROTOBUF).code()).isEqualTo(200);

    assertThat(
            node.broker.publishes.stream()
                .flatMap(each -> each.bodies().stream())
                .map(each -> new String(each, UTF_8).split("\"", -1)[3])
                .toList()
                .equals(bodies))
        .isTrue();
  }

  /** The bodies compress far better than a reservation assumes, and expand again as JSON. */
  @Test
  void everyRequestFinishesWhenThereIsMemoryForFew() throws Exception {
    ByteArrayOutputStream body = new ByteArrayOutputStream();
    try (GZIPOutputStream gzip = new GZIPOutputStream(body)) {
      gzip.write(request(Collections.nCopies(5000, "x"), "a"));
    }
    ExecutorService senders = Executors.newCachedThreadPool();
    try (TestNode small = TestNode.narrow("")) {
      Callable<Integer> send =
          () ->
              small
                  .probe()
                  .send("POST", OWN, body.toByteArray(), PROTOBUF, "Content-Encoding: gzip")
                  .code();

      for (Future<Integer> status : senders.invokeAll(Collections.nCopies(4, send))) {
        assertThat(status.get()).isEqualTo(200);
      }
      assertThat(small.broker.publishes.stream().mapToInt(each -> each.bodies().size()).sum())
          .isEqualTo(20_000);
      Await.until("the memory is released", () -> small.runtime.memory().bytes() == 0);
    } finally {
      senders.shutdown();
    }
  }
}
