package io.herald.client;

import io.herald.client.Producer.PublishResult;
import io.opentelemetry.api.GlobalOpenTelemetry;
import io.opentelemetry.api.OpenTelemetry;
import io.opentelemetry.api.common.AttributeKey;
import io.opentelemetry.api.common.Attributes;
import io.opentelemetry.api.trace.Span;
import io.opentelemetry.api.trace.SpanBuilder;
import io.opentelemetry.api.trace.SpanContext;
import io.opentelemetry.api.trace.SpanKind;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.api.trace.propagation.W3CTraceContextPropagator;
import io.opentelemetry.context.Context;
import io.opentelemetry.context.propagation.TextMapGetter;
import io.opentelemetry.context.propagation.TextMapPropagator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * Creates spans that follow the OpenTelemetry messaging semantic conventions (1.38): "send" lasts
 * until the message is stored, and "process" covers the handler. A channel maps to a subscription
 * in those conventions.
 */
@SuppressWarnings("FutureReturnValueIgnored") // ending a span cannot fail
final class Spans extends Tracing {
  private static final AttributeKey<String> MESSAGE_ID =
      AttributeKey.stringKey("messaging.message.id");

  private static final TextMapGetter<Map<String, String>> HEADER =
      new TextMapGetter<>() {
        @Override
        public Iterable<String> keys(Map<String, String> headers) {
          return headers.keySet();
        }

        @Override
        public String get(Map<String, String> headers, String name) {
          return headers.get(name);
        }
      };

  private final Optional<OpenTelemetry> given;

  /**
   * Creates an instance that uses {@code given} if present, and otherwise the global instance,
   * which may be installed later.
   */
  Spans(Optional<OpenTelemetry> given) {
    this.given = given;
    openTelemetry(); // fail now, not on the first message, if the API is too old
  }

  private OpenTelemetry openTelemetry() {
    return given.isPresent() ? given.get() : GlobalOpenTelemetry.getOrNoop();
  }

  /**
   * Always propagates W3C trace headers, in addition to those that the application has configured.
   */
  private static TextMapPropagator propagator(OpenTelemetry openTelemetry) {
    return TextMapPropagator.composite(
        W3CTraceContextPropagator.getInstance(),
        openTelemetry.getPropagators().getTextMapPropagator());
  }

  private static SpanBuilder span(OpenTelemetry openTelemetry, String operation, String topic) {
    return openTelemetry
        .getTracer("io.herald.client")
        .spanBuilder(operation + " " + topic)
        .setAttribute("messaging.system", "nsq")
        .setAttribute("messaging.operation.name", operation)
        .setAttribute("messaging.operation.type", operation)
        .setAttribute("messaging.destination.name", topic);
  }

  /**
   * Sends a message in a new span. If the message already has a trace context, it is preserved, and
   * the span links to that trace.
   */
  @Override
  CompletableFuture<PublishResult> send(
      Publication publication, Function<Publication, CompletableFuture<PublishResult>> sender) {
    OpenTelemetry openTelemetry = openTelemetry();
    if (openTelemetry == OpenTelemetry.noop()) {
      return super.send(publication, sender);
    }
    TextMapPropagator propagator = propagator(openTelemetry);
    SpanBuilder builder = span(openTelemetry, "send", publication.topic());
    SpanContext origin = origin(propagator.extract(Context.root(), publication.headers(), HEADER));
    Map<String, String> headers = new HashMap<>();
    Span span;
    if (origin.isValid()) {
      span = builder.setSpanKind(SpanKind.CLIENT).addLink(origin).startSpan();
    } else {
      span = builder.setSpanKind(SpanKind.PRODUCER).startSpan();
      propagator.inject(Context.current().with(span), headers, Map::put);
    }
    CompletableFuture<PublishResult> sent = sender.apply(publication.withHeaders(headers));
    sent.whenComplete((stored, failure) -> end(span, failure));
    return sent;
  }

  private static SpanContext origin(Context context) {
    return Span.fromContext(context).getSpanContext();
  }

  @Override
  void handle(Message message, Callable<Void> handler) throws Exception {
    OpenTelemetry openTelemetry = openTelemetry();
    if (openTelemetry == OpenTelemetry.noop()) {
      super.handle(message, handler);
      return;
    }
    Context context =
        propagator(openTelemetry).extract(Context.current(), message.headers(), HEADER);
    SpanContext origin = origin(context);
    String broker = message.broker();
    int colon = broker.lastIndexOf(':');
    SpanBuilder builder =
        span(openTelemetry, "process", message.topic())
            .setParent(context)
            .setAttribute("messaging.destination.subscription.name", message.channel())
            .setAttribute(MESSAGE_ID, message.id())
            .setAttribute("server.address", broker.substring(0, colon))
            .setAttribute("server.port", Long.parseLong(broker.substring(colon + 1)));
    run(origin.isValid() ? builder.addLink(origin) : builder, context, handler);
  }

  @Override
  void handle(List<Message> messages, Callable<Void> handler) throws Exception {
    OpenTelemetry openTelemetry = openTelemetry();
    if (openTelemetry == OpenTelemetry.noop()) {
      super.handle(messages, handler);
      return;
    }
    TextMapPropagator propagator = propagator(openTelemetry);
    SpanBuilder builder =
        span(openTelemetry, "process", messages.get(0).topic())
            .setAttribute("messaging.destination.subscription.name", messages.get(0).channel())
            .setAttribute("messaging.batch.message_count", (long) messages.size());
    for (Message message : messages) {
      SpanContext origin = origin(propagator.extract(Context.root(), message.headers(), HEADER));
      if (origin.isValid()) {
        builder.addLink(origin, Attributes.of(MESSAGE_ID, message.id()));
      }
    }
    Context context = Context.current();
    if (areOneTrace(messages)) {
      context = propagator.extract(context, messages.get(0).headers(), HEADER);
    }
    run(builder.setParent(context), context, handler);
  }

  private static void run(SpanBuilder builder, Context context, Callable<Void> handler)
      throws Exception {
    Span span = builder.setSpanKind(SpanKind.CONSUMER).startSpan();
    try {
      context.with(span).wrap(handler).call();
    } catch (Exception | Error e) {
      end(span, e);
      throw e;
    }
    end(span, null);
  }

  private static void end(Span span, Throwable failure) {
    if (failure != null) {
      boolean isRejected = failure instanceof BrokerRejectedException;
      String type =
          isRejected ? ((BrokerRejectedException) failure).code() : failure.getClass().getName();
      span.setAttribute("error.type", type);
      span.recordException(failure);
      span.setStatus(StatusCode.ERROR, failure.toString());
    }
    span.end();
  }
}
