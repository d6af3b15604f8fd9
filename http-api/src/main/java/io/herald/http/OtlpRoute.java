package io.herald.http;

import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.headers.RawHeader;
import io.herald.broker.Broker;
import io.herald.broker.limit.PublishLimitException;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Published;
import io.herald.config.BrokerSettings;
import io.herald.config.ClientMemory;
import io.herald.config.HeapBudget;
import io.herald.http.access.Caller;
import io.herald.http.response.HttpError;
import io.herald.http.response.Responses;
import io.herald.http.route.Exchange;
import io.herald.http.server.HttpRuntime;
import io.herald.http.server.Lazy;
import io.herald.protocol.message.DedupKey;
import io.herald.protocol.message.MessageId;
import io.herald.protocol.message.PublishMetadata;
import io.herald.protocol.name.TopicName;
import io.herald.protocol.otlp.LogMessages;
import io.herald.protocol.otlp.OtlpEncoding;
import io.herald.protocol.text.Printable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;

/**
 * POST /v1/logs. Each service in a request publishes separately, so that its limit does not affect
 * the others (decision 72).
 */
final class OtlpRoute {
  /** The limit for a request's messages, as a multiple of --max-body-size. */
  private static final int EXPANSION_MAX = 16;

  /** The size of the frames that a reservation assumes: a multiple of the body, with a maximum. */
  private static final int EXPECTED_EXPANSION = 8;

  private static final int EXPECTED_FRAME_BYTES_MAX = 4 << 20;
  private static final int SHOWN_MAX = 64;

  /** Of several errors, the response reports an unknown outcome first, and the longest wait. */
  private static final Comparator<HttpError> PRECEDENCE =
      Comparator.comparingInt(HttpError::status).thenComparingLong(HttpError::retryAfterSeconds);

  private final HttpRuntime runtime;
  private final Broker broker;
  private final BrokerSettings limits;
  private final PartialExports partial = new PartialExports();

  OtlpRoute(HttpRuntime runtime, Broker broker, BrokerSettings limits) {
    this.runtime = runtime;
    this.broker = broker;
    this.limits = limits;
  }

  CompletionStage<HttpResponse> logs(Exchange exchange) {
    TopicName topic = topic(exchange);
    OtlpEncoding encoding =
        exchange
            .otlpEncoding()
            .orElseThrow(
                () ->
                    new HttpError(
                        415,
                        "UNSUPPORTED_MEDIA_TYPE",
                        "Content-Type must be application/x-protobuf or application/json"));
    long bytesMax = Math.min(limits.maxBodySize(), runtime.memory().bytesMax() / 3);
    HttpError tooBig =
        bytesMax < limits.maxBodySize()
            ? HttpError.tooBigForMemory()
            : tooBig("the body exceeds " + bytesMax + " bytes (--max-body-size)");
    long bytes = exchange.expectedBytes(bytesMax);
    if (bytes > bytesMax) {
      throw tooBig;
    }
    long frameBytes = Math.min(EXPECTED_EXPANSION * bytes, EXPECTED_FRAME_BYTES_MAX);
    return exchange.spend(
        runtime.memory().publishes(),
        bytes + ClientMemory.ofPublish(bytes, 0) + frameBytes,
        reservation ->
            exchange
                .body(bytesMax, tooBig)
                .thenApplyAsync(
                    body -> new Export(exchange, topic, body, convert(body, encoding, reservation)),
                    exchange.decoder())
                .thenComposeAsync(export -> export.publish(encoding), runtime.executor()));
  }

  private static TopicName topic(Exchange exchange) {
    for (String name : exchange.query().toMap().keySet()) {
      if (!name.equals("topic")) {
        throw HttpError.invalid(
            Printable.of(name, SHOWN_MAX) + ": unknown parameter; this endpoint accepts topic");
      }
    }
    if (exchange.query().find("topic").isEmpty()) {
      throw new HttpError(400, "MISSING_ARG_TOPIC", "add ?topic=NAME or the header Herald-Topic");
    }
    return exchange.topic();
  }

  private static String sender(Exchange exchange) {
    return exchange.caller().map(Caller::name).orElse("") + " " + exchange.peer();
  }

  /** A topic's publish counters identify it, because they are dropped when it is deleted. */
  private Object incarnation(TopicName topic) {
    return broker.stats().traffic().find(topic);
  }

  private static HttpError tooBig(String reason) {
    return new HttpError(413, "BODY_TOO_BIG", reason + "; send smaller batches");
  }

  private LogMessages convert(
      byte[] body, OtlpEncoding encoding, HeapBudget.Reservation reservation) {
    LongConsumer onGrowth =
        bytes -> {
          if (bytes > runtime.memory().bytesMax()) {
            throw HttpError.tooBigForMemory();
          }
          if (!reservation.covers(bytes)) {
            throw HttpError.lowOnMemory();
          }
        };
    try {
      return LogMessages.of(
          body,
          encoding,
          limits.maxMsgSize(),
          (long) EXPANSION_MAX * limits.maxBodySize(),
          onGrowth);
    } catch (LogMessages.TooLargeException tooLarge) {
      throw tooBig(tooLarge.getMessage());
    } catch (IOException malformed) {
      throw new HttpError(400, "BAD_BODY", "not an OTLP logs request: " + malformed.getMessage());
    }
  }

  /** The publishes of one request. Its batches are numbered across all services. */
  private final class Export {
    private final Exchange exchange;
    private final TopicName topic;
    private final LogMessages messages;
    private final Lazy<String> key;

    // Guarded by this.
    private final BitSet stored;
    private Object incarnation; // null until the topic is open
    private long firstId = MessageId.NONE;
    private Throwable failure; // null = none
    private String failedService;

    Export(Exchange exchange, TopicName topic, byte[] body, LogMessages messages) {
      this.exchange = exchange;
      this.topic = topic;
      this.messages = messages;
      this.key = new Lazy<>(() -> PartialExports.key(topic, sender(exchange), body));
      this.incarnation = incarnation(topic);
      this.stored = partial.take(key, incarnation, System.nanoTime());
    }

    CompletionStage<HttpResponse> publish(OtlpEncoding encoding) {
      List<CompletableFuture<Void>> services = new ArrayList<>();
      int batches = 0;
      for (Map.Entry<String, List<LogMessages.Batch>> each : messages.byService().entrySet()) {
        String service = each.getKey();
        CompletableFuture<Void> inOrder = CompletableFuture.completedFuture(null);
        int first = batches;
        for (LogMessages.Batch batch : each.getValue()) {
          int number = batches++;
          if (!isStored(number)) {
            inOrder =
                inOrder
                    .thenCompose(done -> send(service, batch, number == first))
                    .thenAcceptAsync(published -> onStored(number, published), runtime.executor());
          }
        }
        services.add(inOrder.whenComplete((done, cause) -> onEnded(service, cause)));
      }
      return CompletableFuture.allOf(services.toArray(CompletableFuture<?>[]::new))
          .handleAsync((done, any) -> response(encoding), runtime.executor());
    }

    private CompletionStage<Published> send(String service, List<byte[]> batch, boolean isFirst) {
      PublishMetadata from = PublishMetadata.of(exchange.remoteAddress(), service);
      String partitionKey = DedupKey.isValid(service) ? service : "";
      return isFirst
          ? broker.publish(topic, partitionKey, batch, 0, from, exchange.cancellation())
          : broker.publishRest(topic, partitionKey, -1, batch, 0, from, exchange.cancellation());
    }

    private synchronized boolean isStored(int batch) {
      return stored.get(batch);
    }

    private synchronized void onStored(int batch, Published published) {
      stored.set(batch);
      incarnation = incarnation == null ? incarnation(topic) : incarnation;
      firstId = batch == 0 ? published.firstId() : firstId;
    }

    private synchronized void onEnded(String service, Throwable cause) {
      if (cause != null
          && (failure == null
              || PRECEDENCE.compare(HttpError.of(cause), HttpError.of(failure)) > 0)) {
        failure = cause;
        failedService = service;
      }
    }

    private synchronized HttpResponse response(OtlpEncoding encoding) {
      if (failure != null) {
        throw failed();
      }
      String reason =
          messages.rejected()
              + " of the records are nested too deeply, or exceed "
              + limits.maxMsgSize()
              + " bytes as JSON (--max-msg-size)";
      HttpResponse ok = Responses.otlp(encoding, encoding.response(messages.rejected(), reason));
      if (firstId != MessageId.NONE) {
        ok = ok.addHeader(RawHeader.create("Herald-Message-Id", MessageId.toString(firstId)));
      }
      return messages.rejected() == 0
          ? ok
          : ok.addAttribute(Responses.REJECTION, new HttpError(413, "MSG_TOO_BIG", reason))
              .addAttribute(Responses.TOPIC, topic.value());
    }

    /** Records what is stored, and returns the error. */
    private RuntimeException failed() {
      HttpError error = HttpError.of(failure);
      if (!stored.isEmpty()) {
        partial.put(
            key.get(),
            incarnation,
            stored,
            System.nanoTime() + TimeUnit.SECONDS.toNanos(error.retryAfterSeconds()));
      }
      Throwable cause = HttpError.rootOf(failure);
      if (!(cause instanceof BrokerException || cause instanceof PublishLimitException)) {
        return new CompletionException(cause); // a timeout or a bug, which the route table reports
      }
      String message =
          (failedService.isEmpty()
                  ? ""
                  : "service " + Printable.of(failedService, SHOWN_MAX) + ": ")
              + error.sentence()
              + (stored.isEmpty()
                  ? ""
                  : ". Other records of this request are stored; this node skips them in a retry");
      // The records are valid, but clients would drop them after any other status.
      return Set.of(429, 503, 504).contains(error.status())
          ? error.withMessage(message)
          : new HttpError(503, "NOT_STORED", message);
    }
  }
}
