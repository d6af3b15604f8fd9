package io.herald.http;

import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.headers.RawHeader;
import io.herald.broker.Broker;
import io.herald.broker.auth.Caller;
import io.herald.broker.limit.PublishLimitException;
import io.herald.broker.request.BrokerException;
import io.herald.broker.request.Cancellation;
import io.herald.broker.request.Published;
import io.herald.cluster.runtime.NodeClock;
import io.herald.common.text.Printable;
import io.herald.config.BrokerSettings;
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
import java.io.IOException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/**
 * POST /v1/logs. Each service in a request publishes separately, so that its limit does not affect
 * the others (docs/design/integrations.md).
 */
final class OtlpRoute {
  /** The limit of the OpenTelemetry Collector's receiver, for which senders size their batches. */
  private static final int BODY_BYTES_MAX = 20 << 20;

  /** How long a conversion runs before other requests may use its thread. */
  private static final long SLICE_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

  private static final int SHOWN_MAX = 64;

  /** Of several errors, the response reports an unknown outcome first, and the longest wait. */
  private static final Comparator<HttpError> PRECEDENCE =
      Comparator.<HttpError, Boolean>comparing(error -> error.status() != 429)
          .thenComparingInt(HttpError::status)
          .thenComparingLong(HttpError::retryAfterSeconds);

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
    long allowed = Math.max(BODY_BYTES_MAX, limits.maxBodySize());
    long bytesMax = Math.min(allowed, runtime.memory().bytesMax() / 3);
    HttpError tooBig =
        bytesMax < allowed
            ? HttpError.tooBigForMemory()
            : new HttpError(
                413,
                "BODY_TOO_BIG",
                "the body exceeds " + bytesMax + " bytes; send smaller batches");
    long expected = exchange.expectedBytes(bytesMax, Exchange.EXPECTED_CHUNKED_BYTES);
    if (expected > bytesMax) {
      throw tooBig;
    }
    return exchange.spend(
        runtime.memory().publishes(),
        heapBytes(expected),
        reservation ->
            exchange
                .body(bytesMax, tooBig, this::heapBytes)
                .thenCompose(
                    body -> {
                      reservation.shrink(heapBytes(body.length));
                      return new Export(exchange, topic, encoding, body).run();
                    }));
  }

  private long heapBytes(long bodyBytes) {
    return LogMessages.heapBytes(bodyBytes, limits.maxMsgSize());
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

  /**
   * One request, which alternates between converting a round of records and storing it. Its batches
   * are numbered across all rounds and services.
   */
  private final class Export {
    private final Exchange exchange;
    private final TopicName topic;
    private final OtlpEncoding encoding;
    private final byte[] body;
    private final Executor decoder;
    private final Lazy<String> key;
    private final CompletableFuture<Void> ended = new CompletableFuture<>();
    private LogMessages messages; // null before the first step
    private int batches;

    // Guarded by this while a round is being stored.
    private BitSet stored = new BitSet();
    private final Map<DedupKey, Boolean> isWithinLimit =
        new HashMap<>(); // by hash: names can be long
    private Object incarnation; // null until the topic is open
    private long firstId = MessageId.NONE;
    private Throwable failure; // null = none
    private String failedService;

    Export(Exchange exchange, TopicName topic, OtlpEncoding encoding, byte[] body) {
      this.exchange = exchange;
      this.topic = topic;
      this.encoding = encoding;
      this.body = body;
      this.decoder = exchange.decoder();
      this.key = new Lazy<>(() -> PartialExports.key(topic, sender(exchange), body));
    }

    CompletionStage<HttpResponse> run() {
      decoder.execute(this::proceed);
      return ended.thenApplyAsync(done -> response(), runtime.executor());
    }

    private void proceed() {
      try {
        if (exchange.cancellation().isCanceled()) {
          onFailed("", Cancellation.error());
          ended.complete(null);
        } else if (convert()) {
          var unused = store().whenComplete((done, any) -> onRoundEnded());
        } else {
          decoder.execute(this::proceed);
        }
      } catch (IOException malformed) {
        String before = stored.isEmpty() ? "" : "; the records before the error are stored";
        ended.completeExceptionally(
            new HttpError(
                400, "BAD_BODY", "not an OTLP logs request: " + malformed.getMessage() + before));
      } catch (RuntimeException bug) {
        ended.completeExceptionally(bug);
      }
    }

    /** Converts records for one time slice, and returns whether a round is ready. */
    private boolean convert() throws IOException {
      long began = NodeClock.monotonicNanos();
      if (messages == null) {
        messages = new LogMessages(body, encoding, limits.maxMsgSize());
        incarnation = incarnation(topic);
        stored = partial.take(key, incarnation, began);
      }
      while (!messages.step()) {
        if (NodeClock.monotonicNanos() - began > SLICE_NANOS) {
          return false;
        }
      }
      return true;
    }

    /** Publishes the round, except for the services that are over their limit. */
    private synchronized CompletableFuture<Void> store() {
      List<CompletableFuture<Void>> all = new ArrayList<>();
      messages
          .takeRound()
          .forEach(
              (service, batch) -> {
                int number = batches++;
                Boolean isAllowed = isWithinLimit.get(DedupKey.of(service)); // null = not yet known
                if (!stored.get(number) && (isAllowed == null || isAllowed)) {
                  all.add(
                      send(service, batch, isAllowed == null)
                          .handleAsync(
                              (published, cause) -> onSent(service, number, published, cause),
                              runtime.executor())
                          .toCompletableFuture());
                }
              });
      return CompletableFuture.allOf(all.toArray(CompletableFuture<?>[]::new));
    }

    private CompletionStage<Published> send(String service, List<byte[]> batch, boolean isFirst) {
      exchange.client(broker.stats()).published(topic, batch.size());
      PublishMetadata from = exchange.publisher(service);
      String partitionKey = DedupKey.isValid(service) ? service : "";
      return isFirst
          ? broker.publish(topic, partitionKey, batch, 0, from, exchange.cancellation())
          : broker.publishRest(
              topic, partitionKey, -1, batch, 0, from, false, exchange.cancellation());
    }

    private synchronized Void onSent(
        String service, int batch, Published published, Throwable cause) {
      isWithinLimit.merge(DedupKey.of(service), cause == null, Boolean::logicalAnd);
      if (cause == null) {
        stored.set(batch);
        incarnation = incarnation == null ? incarnation(topic) : incarnation;
        firstId = batch == 0 ? published.firstId() : firstId;
      } else {
        onFailed(service, cause);
      }
      return null;
    }

    private synchronized void onFailed(String service, Throwable cause) {
      if (failure == null || PRECEDENCE.compare(HttpError.of(cause), HttpError.of(failure)) > 0) {
        failure = cause;
        failedService = service;
      }
    }

    /** Only a publish limit is specific to a service. Other failures would repeat in each round. */
    private synchronized void onRoundEnded() {
      if (messages.isDone() || (failure != null && HttpError.of(failure).status() != 429)) {
        ended.complete(null);
      } else {
        decoder.execute(this::proceed);
      }
    }

    private synchronized HttpResponse response() {
      if (failure != null) {
        throw failed();
      }
      String warning = messages.warning();
      HttpResponse ok = Responses.otlp(encoding, encoding.response(messages.rejected(), warning));
      if (firstId != MessageId.NONE) {
        ok = ok.addHeader(RawHeader.create("Herald-Message-Id", MessageId.toString(firstId)));
      }
      if (warning.isEmpty()) {
        return ok;
      }
      HttpError error = new HttpError(messages.isTooLarge() ? 413 : 400, "BAD_BODY", warning);
      return ok.addAttribute(Responses.REJECTION, error)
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
            NodeClock.monotonicNanos() + TimeUnit.SECONDS.toNanos(error.retryAfterSeconds()));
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
