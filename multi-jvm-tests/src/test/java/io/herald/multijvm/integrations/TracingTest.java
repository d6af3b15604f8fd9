package io.herald.multijvm.integrations;

import static io.herald.client.ClientSettings.DEFAULTS;
import static io.herald.client.ClientSettings.OPEN_TELEMETRY;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.spi.ILoggingEvent;
import io.herald.client.ClientSettings;
import io.herald.client.Consumer;
import io.herald.client.MessageHandler;
import io.herald.client.Producer;
import io.herald.client.Publication;
import io.herald.multijvm.harness.HeraldOnly;
import io.herald.multijvm.harness.SharedBroker;
import io.herald.testkit.Await;
import io.herald.testkit.CapturedLog;
import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.common.AttributeKey;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.context.Scope;
import io.opentelemetry.sdk.OpenTelemetrySdk;
import io.opentelemetry.sdk.testing.exporter.InMemorySpanExporter;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.data.LinkData;
import io.opentelemetry.sdk.trace.data.SpanData;
import io.opentelemetry.sdk.trace.export.SimpleSpanProcessor;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Follows one OpenTelemetry trace from an application request through topics to the last handler.
 */
@HeraldOnly("has no headers")
@Tag("long")
class TracingTest {
  private static final String REMOTE = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

  @RegisterExtension static final SharedBroker BROKER = SharedBroker.withDefaults();

  private final InMemorySpanExporter spans = InMemorySpanExporter.create();
  private final OpenTelemetry telemetry =
      OpenTelemetrySdk.builder()
          .setTracerProvider(
              SdkTracerProvider.builder()
                  .addSpanProcessor(SimpleSpanProcessor.create(spans))
                  .build())
          .build();
  private final ClientSettings settings = DEFAULTS.with(OPEN_TELEMETRY, Optional.of(telemetry));

  private static String address() {
    return "127.0.0.1:" + BROKER.process().tcp().getPort();
  }

  private static Producer producer(ClientSettings settings) {
    return Producer.builder().brokers(address()).settings(settings).start();
  }

  private static Consumer.Builder consumer(String topic, ClientSettings settings) {
    return Consumer.of(topic, "c").brokers(address()).settings(settings);
  }

  private static MessageHandler passingOn(Producer producer, String topic) {
    return message -> message.finishAfter(producer.send(topic, message.body()));
  }

  private Map<String, SpanData> awaitSpans(int count) {
    return Await.until("spans", spans::getFinishedSpanItems, all -> all.size() >= count).stream()
        .collect(Collectors.toMap(SpanData::getName, Function.identity()));
  }

  private static Object attribute(SpanData span, String name) {
    return span.getAttributes().asMap().entrySet().stream()
        .filter(each -> each.getKey().getKey().equals(name))
        .map(Map.Entry::getValue)
        .findAny()
        .orElse(null);
  }

  @Test
  void aMessageAndWhatItsHandlerPublishesAreOneTrace() throws Exception {
    String first = BROKER.topic();
    String second = BROKER.topic();
    Span request = telemetry.getTracer("shop").spanBuilder("request").startSpan();
    try (Producer producer = producer(settings);
        Consumer one = consumer(first, settings).start(passingOn(producer, second));
        Consumer two = consumer(second, settings).startBatches(messages -> {})) {
      try (Scope scope = request.makeCurrent()) {
        assertThat(scope).isNotNull();
        producer.publish(first, "order".getBytes(UTF_8));
      }
      request.end();
      Map<String, SpanData> seen = awaitSpans(5);

      SpanData sent = seen.get("send " + first);
      assertThat(sent.getKind()).isEqualTo(SpanKind.PRODUCER);
      assertThat(sent.getParentSpanId()).isEqualTo(request.getSpanContext().getSpanId());
      assertThat(attribute(sent, "messaging.system")).isEqualTo("nsq");
      assertThat(attribute(sent, "messaging.operation.type")).isEqualTo("send");
      assertThat(attribute(sent, "messaging.destination.name")).isEqualTo(first);

      SpanData processed = seen.get("process " + first);
      assertThat(processed.getKind()).isEqualTo(SpanKind.CONSUMER);
      assertThat(processed.getParentSpanId()).isEqualTo(sent.getSpanId());
      assertThat(processed.getLinks()).extracting(LinkData::getSpanContext).hasSize(1);
      assertThat(attribute(processed, "messaging.destination.subscription.name")).isEqualTo("c");
      assertThat(attribute(processed, "messaging.message.id").toString()).hasSize(16);
      assertThat(attribute(processed, "server.port"))
          .isEqualTo((long) BROKER.process().tcp().getPort());

      SpanData passedOn = seen.get("send " + second);
      assertThat(passedOn.getParentSpanId()).isEqualTo(processed.getSpanId());
      assertThat(passedOn.getTraceId()).isEqualTo(request.getSpanContext().getTraceId());

      SpanData batch = seen.get("process " + second);
      assertThat(attribute(batch, "messaging.batch.message_count")).isEqualTo(1L);
      assertThat(batch.getLinks())
          .extracting(link -> link.getSpanContext().getSpanId())
          .containsExactly(passedOn.getSpanId());
      assertThat(batch.getParentSpanId()).isEqualTo(passedOn.getSpanId());
      assertThat(one.stats().requeued() + two.stats().requeued()).isZero();
    }
  }

  @Test
  void spansRecordFailuresAndAMessageKeepsItsExistingTrace() throws Exception {
    String topic = BROKER.topic();
    try (Producer producer = producer(settings);
        Consumer consumer =
            consumer(topic, settings)
                .start(
                    message -> {
                      throw new IOException("no room");
                    })) {
      Publication traced =
          Publication.of(topic, "order".getBytes(UTF_8)).withHeader("traceparent", REMOTE);
      producer.send(traced).get();
      Map<String, SpanData> seen = awaitSpans(2);
      SpanData sent = seen.get("send " + topic);
      assertThat(sent.getKind()).isEqualTo(SpanKind.CLIENT);
      assertThat(sent.getLinks())
          .extracting(link -> link.getSpanContext().getTraceId())
          .containsExactly(REMOTE.split("-", -1)[1]);
      SpanData failed = seen.get("process " + topic);
      assertThat(failed.getTraceId()).isEqualTo(REMOTE.split("-", -1)[1]);
      assertThat(failed.getStatus().getStatusCode()).isEqualTo(StatusCode.ERROR);
      assertThat(failed.getAttributes().get(AttributeKey.stringKey("error.type")))
          .isEqualTo("java.io.IOException");
      assertThat(consumer.stats().received()).isPositive();
    }
  }

  @Test
  void theLogOfAFailedMessageHasItsTraceAndTheException() throws Exception {
    String topic = BROKER.topic();
    try (CapturedLog log = CapturedLog.of(Consumer.class);
        Producer producer = producer(DEFAULTS);
        Consumer consumer =
            consumer(topic, DEFAULTS)
                .start(
                    message -> {
                      throw new IOException("no room");
                    })) {
      Publication order = Publication.of(topic, "order".getBytes(UTF_8));
      producer.send(order.withHeader("traceparent", REMOTE)).get();
      String start = topic + "/c: the handler";
      ILoggingEvent line =
          Await.until(
                  "the failure is logged",
                  () ->
                      log.events().stream()
                          .filter(event -> event.getFormattedMessage().startsWith(start))
                          .findFirst(),
                  Optional::isPresent)
              .orElseThrow();
      assertThat(line.getFormattedMessage()).endsWith(" of trace " + REMOTE.split("-", -1)[1]);
      assertThat(line.getThrowableProxy().getMessage()).isEqualTo("no room");
      assertThat(consumer.stats().received()).isPositive();
    }
  }

  /** As if there were no OpenTelemetry. */
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void withoutOpenTelemetryHandlersPropagateTheTrace(boolean areBatches) throws Exception {
    ClientSettings plain = DEFAULTS.with(OPEN_TELEMETRY, Optional.of(OpenTelemetry.noop()));
    String first = BROKER.topic();
    String second = BROKER.topic();
    BlockingQueue<Map<String, String>> headers = new LinkedBlockingQueue<>();
    try (Producer producer = producer(plain);
        Consumer one =
            areBatches
                ? consumer(first, plain)
                    .startBatches(batch -> passingOn(producer, second).handle(batch.get(0)))
                : consumer(first, plain).start(passingOn(producer, second));
        Consumer two = consumer(second, plain).start(message -> headers.add(message.headers()))) {
      Publication order = Publication.of(first, "order".getBytes(UTF_8));
      producer.send(order.withHeader("traceparent", REMOTE).withHeader("tenant", "shop")).get();
      assertThat(headers.take()).isEqualTo(Map.of("traceparent", REMOTE));
      producer.send(order).get();
      assertThat(headers.take()).isEmpty();
      assertThat(one.stats().requeued() + two.stats().requeued()).isZero();
    }
  }
}
