package io.herald.multijvm.suite;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.sun.net.httpserver.HttpServer;
import io.herald.multijvm.harness.HttpProbe;
import io.herald.multijvm.harness.PipeProcess;
import io.herald.testkit.Await;
import io.herald.testkit.NsqConnection;
import io.herald.testkit.ReceivedMessage;
import io.opentelemetry.api.common.Attributes;
import io.opentelemetry.api.logs.Severity;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanContext;
import io.opentelemetry.api.trace.TraceFlags;
import io.opentelemetry.api.trace.TraceState;
import io.opentelemetry.context.Context;
import io.opentelemetry.exporter.otlp.http.logs.OtlpHttpLogRecordExporter;
import io.opentelemetry.proto.collector.logs.v1.ExportLogsServiceRequest;
import io.opentelemetry.proto.logs.v1.ResourceLogs;
import io.opentelemetry.sdk.logs.SdkLoggerProvider;
import io.opentelemetry.sdk.logs.data.LogRecordData;
import io.opentelemetry.sdk.logs.export.SimpleLogRecordProcessor;
import io.opentelemetry.sdk.resources.Resource;
import io.opentelemetry.sdk.testing.exporter.InMemoryLogRecordExporter;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.zip.GZIPInputStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** OpenTelemetry logs from the official SDK, through limits, to consumers and to the pipe. */
abstract class OtlpScenario extends ClientScenario {
  private static final String TRACE = "0af7651916cd43dd8448eb211c80319c";
  private static final String SPAN = "b7ad6b7169203331";
  private static final int FLOOD = 2000;

  @BeforeEach
  void createChannel() throws Exception {
    broker.http().change("/topic/create?partition_num=1&topic=" + topic);
    broker.http().change("/channel/create?channel=c&topic=" + topic);
  }

  private static List<LogRecordData> records(String service, int count) {
    InMemoryLogRecordExporter emitted = InMemoryLogRecordExporter.create();
    Span span =
        Span.wrap(
            SpanContext.create(TRACE, SPAN, TraceFlags.getSampled(), TraceState.getDefault()));
    try (SdkLoggerProvider logs =
        SdkLoggerProvider.builder()
            .setResource(
                Resource.builder().put("service.name", service).setSchemaUrl("urn:r").build())
            .addLogRecordProcessor(SimpleLogRecordProcessor.create(emitted))
            .build()) {
      for (int n = 0; n < count; n++) {
        logs.loggerBuilder("payments")
            .setInstrumentationVersion("1.2")
            .build()
            .logRecordBuilder()
            .setContext(Context.root().with(span))
            .setSeverity(Severity.WARN)
            .setBody(service + " " + n)
            .setAllAttributes(
                Attributes.builder()
                    .put("order.id", n)
                    .put("share", 1.0)
                    .put("tags", "a", "é")
                    .build())
            .emit();
      }
      return emitted.getFinishedLogRecordItems();
    }
  }

  /** Sends one request without retries, and returns whether it succeeded. */
  private boolean export(String url, String compression, List<LogRecordData> records) {
    try (OtlpHttpLogRecordExporter exporter =
        OtlpHttpLogRecordExporter.builder()
            .setEndpoint(url)
            .addHeader("Herald-Topic", topic)
            .setCompression(compression)
            .setRetryPolicy(null)
            .setTimeout(Duration.ofMinutes(2))
            .build()) {
      return exporter.export(records).join(3, TimeUnit.MINUTES).isSuccess();
    }
  }

  private boolean export(List<LogRecordData> records) {
    return export(broker.http().url("/v1/logs"), "gzip", records);
  }

  /** Sets a limit, which the service {@code loud} exhausts for longer than any test takes. */
  private void flood(String action) throws Exception {
    broker
        .http()
        .change(
            "/topic/config?publish-rate=1&publish-limit-by=publisher&when-limited="
                + action
                + "&topic="
                + topic);
    Await.until("the node has the limit", () -> !limitCounts().isMissingNode());
    assertThat(export(records("loud", FLOOD))).isTrue();
  }

  private JsonNode limitCounts() throws Exception {
    return broker.http().get("/stats?format=json&topic=" + topic).json().at("/publish_limits/0");
  }

  private int stored() throws Exception {
    return broker.http().get("/topic/describe?topic=" + topic).json().path("messages").asInt();
  }

  /** Five records of {@code loud} and one of {@code quiet}, as a collector would combine them. */
  private HttpProbe.Response postMixed() throws Exception {
    String service =
        "{'resource':{'attributes':[{'key':'service.name','value':{'stringValue':'%s'}}]},'scopeLogs':[{'logRecords':[%s]}]}";
    String request =
        "{'resourceLogs':["
            + service.formatted("loud", "{},{},{},{},{}")
            + ","
            + service.formatted("quiet", "{}")
            + "]}";
    return broker.http().postJson("/v1/logs?topic=" + topic, request.replace('\'', '"'));
  }

  @Test
  void aConsumerGetsJsonInTheOrderOfEachService() throws Exception {
    broker.http().change("/channel/config?order-by=publisher&channel=c&topic=" + topic);
    assertThat(export(records("shop", 2))).isTrue();
    assertThat(export(broker.http().url("/v1/logs"), "none", records("mail", 1))).isTrue();

    try (NsqConnection consumer = broker.connect()) {
      consumer.sub(topic, "c");
      consumer.rdy(10);
      ReceivedMessage first = consumer.delivery();
      assertThat(new String(first.body(), UTF_8).replace('"', '\''))
          .contains(
              "'severityNumber':13,'body':'shop 0'",
              "'order.id':0",
              "'share':1.0",
              "'tags':['a','é']",
              "'traceId':'" + TRACE + "','spanId':'" + SPAN + "','flags':1",
              "'scope':{'name':'payments','version':'1.2'",
              "'resource':{'attributes':{'service.name':'shop'},'schemaUrl':'urn:r'}");
      assertThat(new String(consumer.delivery().body(), UTF_8)).contains("mail 0");
      consumer.fin(first.id());
      assertThat(new String(consumer.delivery().body(), UTF_8)).contains("shop 1");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"wait", "reject"})
  @Tag("long")
  void aLimitedServiceNeitherDelaysNorDuplicatesTheOthersInItsRequest(String action)
      throws Exception {
    flood(action);
    assertThat(export(records("loud", 1))).isFalse();

    for (int attempt = 0; attempt < 3; attempt++) {
      HttpProbe.Response limited = postMixed();
      assertThat(limited.status()).as(limited.text()).isEqualTo(503);
      assertThat(limited.header("Retry-After")).isPresent();
      assertThat(limited.text()).contains("service loud");
      assertThat(stored()).isEqualTo(FLOOD + 1);
    }

    broker.http().change("/topic/config?publish-rate=&topic=" + topic);
    Await.until("the retry succeeds", () -> postMixed().status() == 200);
    assertThat(stored()).isEqualTo(FLOOD + 6);
  }

  @Test
  @Tag("long")
  void onlyTheLimitedServiceOverflows() throws Exception {
    flood("overflow");

    assertThat(postMixed().text()).isEqualTo("{}");

    assertThat(limitCounts().path("overflowed_count").asInt()).isEqualTo(5);
    Await.until(
        "the partition and the overflow have their messages",
        () ->
            broker
                .http()
                .get("/topic/describe?topic=" + topic)
                .json()
                .path("partitions")
                .valueStream()
                .map(each -> each.at("/channels/0/lag_messages").asInt())
                .toList(),
        lags -> lags.equals(List.of(FLOOD + 1, 5)));
  }

  @Test
  @Tag("long")
  void thePipeSendsWhatTheSdkWouldHaveSent() throws Exception {
    Set<ResourceLogs> received = ConcurrentHashMap.newKeySet();
    HttpServer receiver =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    receiver.createContext(
        "/v1/logs",
        exchange -> {
          try (exchange) {
            received.addAll(
                ExportLogsServiceRequest.parseFrom(new GZIPInputStream(exchange.getRequestBody()))
                    .getResourceLogsList());
            exchange.sendResponseHeaders(200, -1);
          }
        });
    receiver.start();
    String url = "http://127.0.0.1:" + receiver.getAddress().getPort() + "/v1/logs";
    String source =
        "--nsqd-tcp-address=127.0.0.1:"
            + broker.http().get("/info").json().path("tcp_port").asInt();
    try (PipeProcess pipe =
        new PipeProcess(
            List.of("from", "topic", topic, "--channel=c", source, "to", "otlp", "--url=" + url))) {
      List<LogRecordData> records = List.of(records("shop", 1).get(0), records("mail", 1).get(0));
      assertThat(export(url, "gzip", records)).isTrue();
      Set<ResourceLogs> direct = Set.copyOf(received);
      received.clear();

      assertThat(export(records)).isTrue();

      Await.until("both records arrive", Duration.ofMinutes(2), received::size, size -> size >= 2);
      assertThat(received).as(pipe.logTail()).isEqualTo(direct);
    } finally {
      receiver.stop(0);
    }
  }
}
